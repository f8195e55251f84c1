// Package accounts is the only one that changes, signs or pushes an account JWT (docs/design/keys.md#one-writer).
//
// [Writer.Update] in writer.go changes the directory's record under a short lock, and uses no network. [Writer.Converge] in converge.go takes
// nothing from the command: it merges what the servers have into the record, pushes what they lack, and reads back what each one enforces. A
// [Link] leads to one group of joined servers. turn.go keeps runs from undoing each other.
package accounts
