// Package minted answers questions about the credentials that a directory has on record: which are still valid (valid.go), what their
// users are called (names.go), which belong to the same user (identity.go), and which grant more than the contract does now
// (overprivileged.go).
//
// A record is a [keydir.Issued], and a login is the change log's description of one. A credential's tags have the form NAME:VALUE, and
// mostly repeat its parameters. A listed user is one whom the policy names: apply issues its credentials, and mint issues those of others.
//
// The package only reads. It must not sign, revoke, write a file or connect to a server.
package minted
