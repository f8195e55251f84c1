//go:build integration && unix

package processes

import (
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// stopwatch measures time, and how much of it the processes of a cluster were ready to run, but had no processor.
type stopwatch struct {
	began  time.Time
	before map[int]time.Duration // by process id
}

func (c *cluster) startStopwatch() stopwatch {
	s := stopwatch{began: time.Now(), before: map[int]time.Duration{}}
	for _, pid := range c.pids {
		s.before[pid] = processorWait(pid)
	}
	return s
}

func (s stopwatch) elapsed() time.Duration { return time.Since(s.began) }

// waits returns the wait of the process that has waited longest, and that of all together.
func (s stopwatch) waits() (longest, total time.Duration) {
	for pid, before := range s.before {
		wait := max(0, processorWait(pid)-before) // the process may have ended
		longest = max(longest, wait)
		total += wait
	}
	return longest, total
}

// processorWait adds up the waits of a process's threads. It is 0 without the /proc of Linux.
func processorWait(pid int) (sum time.Duration) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid)) // the pattern is valid
	for _, thread := range threads {
		text, _ := os.ReadFile(thread) // the thread may have ended
		var ran, waited time.Duration
		if _, err := fmt.Sscan(string(text), &ran, &waited); err == nil {
			sum += waited
		}
	}
	return sum
}
