// Package cbqs is the wire format of the Cowboy Queue System, version 2 (CIP-39): the canonical codec, errors, parameters, signatures,
// grants, snapshots of the chain, and checkpoint receipts with their verifier. Start in frame.go; tags.go lists all messages.
//
// It is pure: time, keys, nonces and snapshots are arguments. Section numbers are those of CIP-39.
package cbqs

// Version is the first byte of every frame and of every structure that has a version.
const Version = 2

// Limits for decoding. Each is the highest value that its chain parameter can have, so that all deployments accept the same bytes (§15).
const (
	MaxFrameBytes        = 5 << 20
	MaxPayloadBytes      = 1 << 20
	MaxErrorMessageBytes = 2048
	MaxLaneIDs           = 4096
	MaxLanePage          = 1024
	MaxEndpoints         = 8
	MaxEndpointBytes     = 2048
)

// Opcode is SYS_CBQS, the system instruction whose payload is an encoded Instruction (§3).
const Opcode = 218
