// Package minting owns cotalctl mint: it signs a user's credential with the keys of a space directory, and records the credential before
// anybody gets it.
//
// Start in mint.go. [Batch] mints many files at once, and [Minter] serves a process that runs for long. Package credential compiles and
// signs a single credential without a directory.
//
// The package must not change or push an account. It locks the directory only to record a credential that another command could withdraw.
package minting
