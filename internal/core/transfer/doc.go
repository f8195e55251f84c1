// Package transfer owns the backup and the restore of a space, and the steps of a move that touch a directory or a server.
//
// Start in backup.go or restore.go. A restore blocks the space's accounts on the servers (block.go), copies the streams, and then admits
// clients again. Its progress is in restoring.json, so the next run can finish a killed run.
//
// The package leaves the format and the encryption of a backup to space/backup, and the order of a move to tool/move. It must not replace
// a stream that holds messages, and must not lose a revocation.
package transfer
