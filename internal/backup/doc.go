// Package backup writes and reads the backups of spaces, in a folder or an S3-compatible store. It does not know what the parts hold.
//
//	LOCATION/<space>/<id>/000001.age …   the parts, each an age file for the recipients that the user named
//	LOCATION/<space>/<id>/manifest.json  plain, signed by the operator, and written last: without it there is no backup
//
// Whoever can write to the store can encrypt for the recipients too, so only the signature says where a backup comes from.
// A part is stored under its number: no name in a manifest becomes a path here.
package backup
