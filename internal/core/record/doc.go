// Package record reads what a directory records about a space: its space.yaml, and the contract or policy that this file names.
//
// Start in record.go. [Choice] decides which contract a command uses, and [Loaded] is a space with that contract. Read-only commands
// need no more than these two types.
//
// The package must not lock the directory or connect to a server. Only [Copy.Rewrite] writes, and its caller must hold the lock.
package record
