// Package bench has only benchmarks: they measure the client and the services of a space, each beside a baseline of the same run.
//
//	make bench BENCH=Calls
package bench
