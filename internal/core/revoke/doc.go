// Package revoke owns cotalctl revoke: it finds the keys that a name, a file or a public key stands for, stores the revocations, and
// pushes them to the servers.
//
// Start in revoke.go. target.go and names.go resolve the argument, set.go builds the revocation set (the users to revoke and
// the signing keys to remove), and push.go plans and pushes it.
//
// A directory is superseded if another copy of it has changed the accounts on the servers. An unrecorded period is a time whose records of
// credentials were lost, as between a backup and its restore. The callout is a space's NATS auth callout service. The plane is a service that
// issues credentials to principals (agents and people), who can get new ones with a secret, which is like a password.
//
// A revocation must not wait for another command or for a slow server, and must not need a contract that loads. The package must not
// change a grant or a stream.
package revoke
