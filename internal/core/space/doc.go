// Package space owns an open space: the lock of its directory, the connections to its servers, and the plans of its accounts and of the
// system account. It also provisions a space, its scoped keys and the durables of its users.
//
// Start in open.go. [Open] returns a [Space] with its contract, its locked directory and its broker: the named servers, the broker that
// runs on the directory, or an embedded broker. A command is a function that takes the Space and returns a [Change]: a plan, and the
// function that applies the plan. Packages revoke, rotate, minting, transfer and apply/spacedir have the other commands.
//
// The package must not decide what a condition of the deployment means for a command; package condition does that. It must not sign or
// push an account except through package accounts. It prints only notes and warnings, to [Env.Notes].
package space
