// Package transfer backs up and restores a space, and runs the steps of a move. It also adopts a superseded directory (adopt.go).
//
// Start in backup.go or restore.go. A restore blocks all connections to the space's accounts (block.go), copies the streams, and then admits clients
// again. It saves its progress in restoring.json, so the next run can finish a killed run. "Import" means restore here.
//
// A backup has a manifest, and parts: one for each stream, and one with the bundle (the space's files). If the directory has the space already,
// its version or the backup's "wins" (restore_winner.go). The migrating mark (mark.go) keeps other commands away during a restore or a move.
// The plane is a service that issues credentials, and lists them in a ledger in the space's streams. The callout is a NATS auth callout service.
//
// The package leaves the format and the encryption of a backup to space/backup, and the order of a move to tool/move. It must not replace
// a stream that holds messages, and must not lose a revocation.
package transfer
