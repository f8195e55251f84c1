// Package spacecmd has the commands that make, remove, back up and move a space or its parts: provision, deprovision and space.
package spacecmd

type SpaceCmd struct {
	Key     spaceKeyCmd     `cmd:"" next:"space backup" help:"Write a private key for backups, and print its public key for --recipient."`
	Backup  spaceBackupCmd  `cmd:"" next:"space restore" help:"Write the accounts, keys, streams and durables of a space to a folder or S3, encrypted."`
	Restore spaceRestoreCmd `cmd:"" next:"broker run,doctor" help:"Bring a space back from a backup, into this or another operator's broker."`
	Move    SpaceMoveCmd    `cmd:"" next:"doctor,space backup" help:"Move a space to another broker, while its clients keep their credentials."`
}
