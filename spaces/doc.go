// Package spaces does from a Go program what the commands provision space, apply, doctor, mint and revoke do. It runs their code on the
// same directory, so a program and the commands can work on one deployment at the same time.
//
// A space is the accounts, keys and streams of one deployment. Its directory holds the keys, and a record of every credential.
//
//   - [Open] names the directory and its servers.
//   - [Dir.Apply] creates or updates a space from a policy, and [Dir.Provision] from a contract such as Cotal's.
//   - [Dir.Doctor] checks the servers.
//   - [Dir.Mint] returns a [Credential] in memory, and [Dir.Revoke] ends it.
//   - [Check] tests and audits a policy, without a directory.
//
// The methods of [Dir] are safe for concurrent use, and print nothing. Their errors are of type [*Error].
//
// The servers must trust the directory's operator. After the first Apply or Provision, the directory has a server.conf with which
// nats-server does so; cotalctl explain cluster says more. Package [github.com/cotalctl/cotalctl/audit] checks permissions without a server.
package spaces
