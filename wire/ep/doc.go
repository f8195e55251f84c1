// Package ep reads and writes the endpoint control surface of Cotal (§13): subjects, envelopes, contracts, facts and records.
// It is pure: it has no connection and no clock. Times are epoch milliseconds.
//
// Package cotal is the client that authors of agents and endpoints use. This package is for those who need the bytes.
package ep
