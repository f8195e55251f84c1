// Package bench has only tests: they measure a CBQS provider beside plain JetStream.
//
//	go test ./broker/cbqs/bench -run Timing -rounds 5 -timing -
package bench
