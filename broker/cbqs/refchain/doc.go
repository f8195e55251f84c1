// Package refchain is a small reference chain for tests, the demo and experiments. Do not use it for anything of value.
//
// It runs the eight instructions of CIP-39 version 2 as a pure state machine: the same calls give the same state, gas and
// events. It has no consensus and no signatures, so it trusts the caller that a transaction names. Its state grows with
// every provider and stream. [Serve] keeps it in a file and answers over HTTP, on loopback only. Section numbers are those of CIP-39.
//
// CIP-39 leaves these things open, and docs/design/cbqs.md#the-reference-chain gives the reasons for each choice:
//
//   - Rejections have no numbers, because §14 is for brokers alone. Each is a sentinel error here.
//   - Admission checks run in the order of CIP-39, each once the record that it needs is loaded.
//   - Genesis is height 0. Every change is a new block that is final at once, so one height has one state.
//   - A native balance has 128 bits. Gas is reported and not debited.
//   - The singleton is the version byte and the chain instance id.
//   - Genesis refuses a parameter that is not at its default. [Chain.SetParam] changes it afterwards.
//   - An UpdateProvider without any field is admitted.
package refchain
