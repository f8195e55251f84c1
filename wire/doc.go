// Package wire parses and checks the Cotal v0.5 wire formats for clients and readers. It has no connection and no clock.
//
// The packages below it have the formats of Cotal's endpoints and of two other protocols. Choose a package by your task:
//
//   - To read Cotal's chat messages, presence or capability handles, use this package.
//   - To define or call a Cotal endpoint, use wire/ep for its codes, definitions and envelopes. Package cotal makes the calls.
//   - To read or write the events of the Agent Event Protocol (AEP), use wire/aep.
//   - To encode or verify the frames, grants and receipts of the Cowboy Queue System (CBQS), use wire/cbqs.
//
// Most readers can skip the other packages:
//
//   - wire/aep/check validates the payloads of AEP events, and the rules between events, for tests and tools.
//   - wire/cbqs/dial decides which addresses a CBQS client may connect to. You need it only to change that policy.
//
// # Cotal's formats
//
// For messages, start at [Receive] in surface.go. It decides whether a reader may show a message (§3 to §5, §12); [ParseSubject] only
// splits a subject. Presence and channel records (§6, §7) and two decision facts (§13.4) have files of their own.
//
// For capability handles (§13.6), start at [ParseHandle] in handle.go. [Handle.Confer] turns a handle into profile parameters, and
// [Widenings] compares it with its parent. [Sign] and [Verifier] make and check signatures against trust anchors (§13.10).
//
// Where the specification lets a client sanitize a token, this package refuses it, because a changed name could route a message elsewhere.
// This package reads no sender from endpoint subjects (§13) or from the retired control rail (§13.11).
//
// Names that end in V03 read v0.3, whose sender is one user key. The caller chooses the version. A chat subject may parse in both versions,
// but no message is accepted by both.
package wire

// ProtocolVersion is the wire version that a participant advertises in [AgentCard.ProtocolVersion] (§6).
const ProtocolVersion = "0.4"
