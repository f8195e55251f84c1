// Package control routes the commands of AEP-0004 to the one connection that claims their session, on whichever instance it is.
//
// Claims are kept only in memory. Each is published on the claimant's own broker connection, which proves the party, and every instance
// listens. A command is stored by one publish that names its link, and delivered from the log, so none runs without a record.
// The package does not acknowledge commands: targets do, and Window helps those written in Go.
//
// Start in router.go. send.go stores a command, and deliver.go passes it to its link.
package control
