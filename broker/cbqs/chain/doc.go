// Package chain caches the latest snapshot of every stream that a broker serves (CIP-39 §3). Start in cache.go.
//
// A Source reads one snapshot from a node, a file or a folder. A Cache refreshes snapshots in the background, so only the first use of a
// stream waits for the chain. It rejects a snapshot of another stream, chain instance or provider, and ignores an older one. While the
// chain is unreachable or stuck at one height, the Cache estimates the current height.
//
// Snapshots carry no proof, so control of the source means control of access to every stream.
package chain
