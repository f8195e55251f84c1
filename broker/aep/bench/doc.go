// Package bench has only benchmarks: they measure an AEP endpoint and, for comparison, the same endpoint without a store.
//
//	make bench BENCH=AEP
package bench
