// Package bench contains only benchmarks. They measure the client and the services of a space, and a baseline in the same run.
//
//	make bench BENCH=Calls
package bench
