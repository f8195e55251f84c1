// Package minting owns cotalctl mint: it signs a user's credential with the keys of a space directory, and records the credential before
// the caller receives it.
//
// Start in mint.go. [Batch] mints many files at once, and [Minter] serves a long-running process. Package credential compiles and
// signs a single credential without a directory.
//
// A scoped key is a signing key whose permissions are a template in the account. The plane is a service that issues the credentials of a
// space's principals (agents and people) and endpoints (services). Its ledger is its list of all issued credentials.
//
// Except in [Repair], the package must not change or push an account, and locks the directory only if a credential could undo a revoke or apply.
package minting
