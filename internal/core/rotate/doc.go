// Package rotate owns cotalctl rotate: it replaces the signing key of an account (signing_key.go), the system account's key and
// credentials (system.go), and the operator's key (operator.go).
//
// An account's key takes two runs: [AddKey] adds the new key, and [RemoveOldKey] removes the old one after the users have new credentials.
// Every rotation stores the new key before a server trusts that key, so a killed run can be resumed. The package must not change a
// grant or a stream.
package rotate
