// Package chain gives a broker its view of the chain: the last snapshot of every stream that it serves (CIP-39 §3).
//
// A Source reads one snapshot from a node, a file or a folder. A Cache refreshes the snapshots in the background, so that no request
// waits for the chain after a stream's first use. It refuses a snapshot of another stream, chain instance or provider, and ignores
// one of a lower height. While the chain is silent or repeats one height, the Cache estimates how far the chain has gone.
//
// A snapshot carries no proof. Whoever controls the source decides who may use every stream.
package chain
