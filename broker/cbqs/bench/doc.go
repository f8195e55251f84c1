// Package bench has only benchmarks: they measure a CBQS provider beside plain JetStream.
//
//	make bench BENCH=CBQS
package bench
