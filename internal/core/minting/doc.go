// Package minting owns cotalctl mint: it signs a user's credential with the keys of a space directory, and records the credential before
// the caller receives it.
//
// Start in mint.go. [Batch] mints many files at once, and [Minter] serves a long-running process. Package credential compiles and
// signs a single credential without a directory.
//
// The package must not change or push an account. It locks the directory only to record a credential that could undo a revoke or apply.
package minting
