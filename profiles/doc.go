// Package profiles reads profile declarations (trust class, lifetime, parameters and their types) and embeds those of the shipped
// contracts, one directory each. It refuses unknown keys, undeclared types, and grammars that admit a subject separator or wildcard in a
// token. It knows nothing of rows. Start in profile.go.
package profiles
