// Package space owns an open space: the lock of its directory, the connections to its servers, and the plans of its accounts and of the
// system account. It also provisions a space, its scoped keys and the durables of its users.
//
// Start in open.go. [Open] returns a [Space] with its contract, its locked directory and its broker: the named servers, the broker that
// runs on the directory, or an embedded broker. A command is a function that takes the Space and returns a [Change]: a plan, and the
// function that applies the plan. Packages revoke, rotate, minting, transfer and apply/spacedir have the other commands.
//
// The package must not decide what a condition of the deployment means for a command; package condition does that. It must not sign or
// push an account except through package accounts. It prints only notes and warnings, to [Env.Notes].
//
// docs/concepts.md defines the words of the project. These recur here:
//   - A contract declares profiles (kinds of client), rows (their permissions) and stores (streams and buckets). A policy is its short form.
//   - A space is one deployment of a contract. Its record is space.yaml. Its directory holds the keys, and may have copies on other machines.
//   - A shared state is a directory that is stored encrypted in git, S3 or Kubernetes. A run on it is detached if another run has the lease
//     or the storage does not answer. Such a run can push to the servers, but saves nothing except a pending revocation.
//   - A broker is one server or one cluster. A link is the connection to one broker. The doctor is the package that checks running servers.
//   - To mint is to sign a user's credential. The system credentials, in creds/, are cotalctl's own users in the system account.
//   - The issuers are the services that mint: the auth callout, and the plane, which issues and revokes the credentials of agents and people.
//   - A directory is a guest if its accounts are under an external operator, such as one that nsc manages. [Join] makes it a guest.
//   - A condition is a lasting state that limits commands. One is that a space is migrating (Away): it has moved, or is being moved or restored.
//   - A cutover switches a space to another contract. A lifecycle is the part of a contract that declares each user's durables and KV entries.
package space
