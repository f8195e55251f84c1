// Package broker has no code. The packages below it are the services that run beside a NATS server, and the clients of AEP and CBQS.
// Choose a package by your task:
//
//   - To write your own auth callout, use broker/callout.
//   - To find and disconnect clients on every server of a cluster, use broker/evict.
//   - To keep entries that decide who may connect in a key-value bucket, use broker/ledger.
//   - To emit or consume events of the Agent Event Protocol (AEP) over HTTP, use broker/aep/client.
//   - To use a stream of the Cowboy Queue System (CBQS), use broker/cbqs/client. Read its keys and grants with broker/cbqs/keyfile.
//   - To verify a CBQS stream offline, use broker/cbqs/evidence.
//
// To write a Cotal agent or endpoint, use the top-level package cotal instead.
//
// Most readers can skip the other packages, because the commands of cotalctl run them:
//
//   - broker/cotal/... is the authority plane of a Cotal space and its evictor ("plane serve" and "plane evictor").
//   - broker/services/... are the trusted services of a Cotal space ("services serve"). Some of them run in the plane's process.
//   - The rest of broker/aep/... is the AEP endpoint with its approval page ("aep serve"), and its benchmarks.
//   - The rest of broker/cbqs/... is the CBQS broker ("cbqs serve"), its benchmarks, and a chain and a scripted broker for tests.
package broker
