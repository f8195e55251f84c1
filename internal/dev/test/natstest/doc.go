// Package natstest runs nats-server for tests. It is the one rig for clusters: places.go lays them out, and AwaitReady (ready.go) says when
// a test can rely on them.
//
//	configuration                in the test's process                    as child processes
//	the package's own operator   Start, StartCluster, StartSupercluster   StartProcesses, StartFleet
//	the caller's, for a cluster  StartServers                             StartServers
//	the caller's, as it is       StartConfigured, Run                     StartStock
//
// Every server gets fixed storage limits, except that of StartStock. A test that fails prints the end of its servers' logs.
//
// Tests wait with Await and Patience, and connect with Dial and JetStream. They wait for servers, and never repeat the product to get a
// pass.
//
// Its functions fail the given testing.TB on error and clean up with it. The package knows only NATS, no contracts.
package natstest
