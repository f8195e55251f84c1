// Package ep reads and writes the wire formats of Cotal's endpoints (§13): subjects (address.go), envelopes (envelope.go), contracts
// (contract.go), facts and records. It has no connection and no clock. Times are epoch milliseconds.
//
// Authors of agents and endpoints use package cotal, which is built on this one.
package ep
