// Package connect opens every client connection of the commands. It has the value that says how to reach a broker (servers.go) and the one
// dialer (dial.go). It also picks a credential's inbox prefix, and explains errors.
package connect
