// Package backup owns the format, encryption and storage of backups, in a folder or an S3-compatible store. It must not touch a NATS server
// or a space directory: the caller defines the contents of the parts. Start in writer.go and reader.go.
//
//	LOCATION/<space>/<id>/000001.age …   the parts, each an age file for the recipients that the user named
//	LOCATION/<space>/<id>/manifest.json  plain, signed by the operator, and written last: without it there is no backup
//
// Anyone who can write to the store can also encrypt for the recipients, so only the signature proves a backup's origin. Parts are stored
// by number, so no name from a manifest is used as a path.
package backup
