// Package connect opens client connections to a broker. It picks the credential's inbox prefix, limits the wait, and explains errors. Start
// in connect.go.
package connect
