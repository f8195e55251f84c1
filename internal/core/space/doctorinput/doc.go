// Package doctorinput builds the doctor's input from a contract and a space directory: what to expect on every server, and short-lived
// credentials to inspect the space with, which are never written to disk. Start at [New] in case.go. [Rounds] connects and runs the doctor.
package doctorinput

// ClientName is the connection name of the doctor.
const ClientName = "cotalctl doctor"
