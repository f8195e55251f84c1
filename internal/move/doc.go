// Package move takes a space from the broker of one directory to that of another, in steps that are on record in the first.
//
//	DIR/moves/<space>.json   the target and the next step; after the last one it says that DIR has an old copy
//	DIR/moves/<space>.lock   held by the command that works on the move
//	DIR/moves/<space>.key    the private key of the copy
//	DIR/moves/<space>.moving the copy, a backup
//
// Every step may be repeated. The target is opened only after the record says that the name leads there, and from then on the source
// is never opened: so at no time do both take clients. The package changes no name. See ADR 103.
package move
