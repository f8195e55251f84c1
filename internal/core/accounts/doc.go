// Package accounts owns every change, signature and push of an account JWT (docs/design/keys.md#one-writer). It must not touch streams, and
// leaves the format of the directory's files to keydir. A [Link] connects to one group of joined servers.
//
// [Writer.Update] edits the directory's accounts under a short lock, without the network. [Writer.PushAndVerify] then merges the servers' JWTs into
// the directory, pushes what they lack, and reads back what each enforces. push_lock.go keeps runs from undoing each other.
//
// A run is one execution of a command, and a broker is one server or a cluster. Package keydir defines the other terms: directory, space, copy,
// revision, listed user and shared state.
package accounts
