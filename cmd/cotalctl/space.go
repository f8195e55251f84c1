package main

// spaceCmd groups what is done to a whole space.
type spaceCmd struct {
	Key     spaceKeyCmd     `cmd:"" help:"Write a private key for backups, and print its recipient."`
	Backup  spaceBackupCmd  `cmd:"" help:"Write the accounts, keys, streams and durables of a space to a folder or S3, encrypted."`
	Restore spaceRestoreCmd `cmd:"" help:"Bring a space back from a backup, into this or another operator's broker."`
	Move    spaceMoveCmd    `cmd:"" help:"Move a space to another broker, while its clients keep their credentials."`
}
