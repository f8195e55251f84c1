// Package record reads what a directory records about a space: its space.yaml, and the contract or policy that this file names.
//
// Start in record.go. [Choice] decides which contract a command uses, and [Loaded] is a space with that contract. Commands that only show
// something need nothing more.
//
// The package must not lock the directory or connect to a server. It writes only in [Copy.Rewrite], for a caller that has the lock.
package record
