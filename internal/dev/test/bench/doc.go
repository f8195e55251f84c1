// Package bench has only benchmarks: they measure the compiler, the audit, the commands and the logins for docs/reference/performance.md, which
// also describes their methods.
//
//	make bench BENCH=Mint
package bench
