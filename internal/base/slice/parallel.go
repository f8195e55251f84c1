package slice

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// Parallel is [Map] on all processors. f must be safe for concurrent use.
func Parallel[A, B any](list []A, f func(A) B) []B {
	out := make([]B, len(list))
	var taken atomic.Int64
	var workers sync.WaitGroup
	for range min(len(list), runtime.GOMAXPROCS(0)) {
		workers.Go(func() {
			for i := taken.Add(1) - 1; i < int64(len(list)); i = taken.Add(1) - 1 {
				out[i] = f(list[i])
			}
		})
	}
	workers.Wait()
	return out
}
