// Package minted answers questions about the credentials that a directory has on record: which are still valid (valid.go), what their
// users are called (names.go), which belong to the same user (identity.go), and which grant more than the contract does now
// (overprivileged.go).
//
// The package only reads. It must not sign, revoke, write a file or connect to a server.
package minted
