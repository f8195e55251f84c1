//go:build integration && long && linux

package life_test

import (
	"os"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

const (
	day  = 24 * time.Hour
	year = 365 * day
)

// clock is the file from which all child processes read how far their time is ahead. The time of the test's own process does not change.
type clock struct {
	path       string
	start      time.Time
	mapped     []byte
	both, wall *atomic.Int64
}

func newClock(path string) *clock {
	writeFile(path, string(make([]byte, 16)))
	return openClock(path)
}

func openClock(path string) *clock {
	file := must.Get(os.OpenFile(path, os.O_RDWR, 0))
	defer file.Close()
	mapped := must.Get(syscall.Mmap(int(file.Fd()), 0, 16, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED))
	offsets := (*[2]atomic.Int64)(unsafe.Pointer(&mapped[0]))
	return &clock{path, time.Now(), mapped, &offsets[0], &offsets[1]}
}

func (c *clock) close() { must.OK(syscall.Munmap(c.mapped)) }

func (c *clock) now() time.Time { return time.Now().Add(time.Duration(c.both.Load() + c.wall.Load())) }

// age is the simulated time since the start.
func (c *clock) age() time.Duration { return c.now().Sub(c.start) }

// jump lets time pass, and waits until the processes have noticed and their timers have fired.
func (c *clock) jump(d time.Duration) {
	c.both.Add(int64(d))
	time.Sleep(40 * time.Millisecond)
}

// tick moves only the wall clock. JWTs are dated in seconds, so two commands must not seem to run in the same second.
func (c *clock) tick() { c.wall.Add(int64(2 * time.Second)) }
