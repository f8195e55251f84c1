// Package move moves a space from the broker of one directory to that of another. Start in steps.go. The source records the progress:
//
//	DIR/moves/<space>.json   the target and the next step; after the move it marks DIR as having an old copy
//	DIR/moves/<space>.lock   held by the command that works on the move
//	DIR/moves/<space>.key    the private key of the copy
//	DIR/moves/<space>.moving the copy, a backup
//
// Every step can be repeated. The target opens only after the record says that the clients' URL leads there, and the source never reopens
// after that, so the two never accept clients at the same time. The package does not change DNS or proxies itself. See docs/design/keys.md#moving.
package move
