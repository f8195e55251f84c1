// Package bench has only benchmarks: they measure a CBQS provider and, for comparison, plain JetStream.
//
//	make bench BENCH=CBQS
package bench
