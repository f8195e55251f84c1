// Package bench has only tests: they measure an AEP endpoint beside the same endpoint without a store.
//
//	go test ./broker/aep/bench -run Timing -rounds 5 -timing -
package bench
