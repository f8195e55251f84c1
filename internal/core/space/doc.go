// Package space provisions spaces, mints their credentials, rotates keys, revokes users, and makes and restores backups.
//
// Start in open.go. [Open] returns a [Space] with its contract, its locked directory and its broker: the named servers, the
// broker that runs on the directory, or an embedded one. Each operation has a file of its name and returns a [Change]: a plan and the
// function that applies it. The package prints only notes and warnings, to [Env].Notes.
package space
