// Package bench has only tests: they measure the client and the services of a space, each beside a baseline of the same run.
//
//	go test ./cotal/bench -run Timing -timing ../../docs/performance.md
//
// With "-timing -" the figures are printed instead.
package bench
