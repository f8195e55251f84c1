package timing

import (
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"
)

// HeapMiB is the live heap of this process.
func HeapMiB() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc) / (1 << 20)
}

// MemoryMB is the resident memory of the processes together. It needs the /proc of Linux.
func MemoryMB(t testing.TB, pids ...int) float64 {
	const resident = 24
	return stat(t, pids, resident) * float64(os.Getpagesize()) / 1e6
}

// CPUPercent returns the combined CPU use of the processes during the given time, in percent of one processor. It needs /proc.
func CPUPercent(t testing.TB, while time.Duration, pids ...int) float64 {
	before, began := CPUSeconds(t, pids...), time.Now()
	time.Sleep(while)
	return 100 * (CPUSeconds(t, pids...) - before) / time.Since(began).Seconds()
}

// CPUSeconds is the processor time that the processes have used together since they began.
func CPUSeconds(t testing.TB, pids ...int) float64 {
	const user, system = 14, 15 // in hundredths of a second
	return stat(t, pids, user, system) / 100
}

// stat adds up fields of /proc/PID/stat, numbered as in proc(5).
func stat(t testing.TB, pids []int, fields ...int) (sum float64) {
	t.Helper()
	for _, pid := range pids {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		if err != nil {
			t.Fatal(err)
		}
		fromThird := strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:])) // field 2 is the name, which may contain spaces
		for _, field := range fields {
			n, err := strconv.ParseFloat(fromThird[field-3], 64)
			if err != nil {
				t.Fatal(err)
			}
			sum += n
		}
	}
	return sum
}
