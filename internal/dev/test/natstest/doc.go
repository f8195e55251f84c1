// Package natstest runs nats-server for tests, in operator mode with a system account and JetStream. Start (server.go), StartCluster and
// StartSupercluster (cluster.go) run servers in the test's process. StartProcesses and StartFleet (fleet.go) run them as separate
// processes.
//
// Its functions fail the given testing.TB on error and clean up with it. The package knows only NATS, no contracts.
package natstest
