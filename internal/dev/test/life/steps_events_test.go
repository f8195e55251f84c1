//go:build integration && long && linux

package life_test

import (
	"math/rand/v2"
	"strconv"
	"time"
)

var eventKinds = []kind{
	{"day", 14, noServer, drawDay, (*world).waitUntil},
	{"kill", 3, noServer, oneOf("1", "2", "3"), (*world).kill},
	{"start", 2, allServers, nil, func(*world, string) error { return nil }},
}

// drawDay chooses a time just after one of the next due instants, or at a random distance. The step names the day and not the distance, so
// that it keeps its meaning when shrinking removes earlier steps.
func drawDay(w *world, r *rand.Rand) string {
	if due := w.dueTimes(); len(due) > 0 && r.IntN(2) == 0 {
		return w.dayAfter(due[r.IntN(min(len(due), 4))])
	}
	distances := []time.Duration{time.Hour, day, 5 * day, 12 * day, 21 * day, 25 * day, 45 * day, 100 * day}
	if r.IntN(40) == 0 {
		return w.dayAfter(w.clock.now().Add(400 * day))
	}
	return w.dayAfter(w.clock.now().Add(distances[r.IntN(len(distances))]))
}

// dayAfter returns a day that is about two hours after t. Its coarse steps hide how long the commands took, so that a seed repeats.
func (w *world) dayAfter(t time.Time) string {
	return strconv.FormatFloat(days(t.Sub(w.clock.start).Truncate(day/20)+day/10), 'f', 2, 64)
}

// waitUntil lets time pass until a day.
func (w *world) waitUntil(arg string) error {
	n, err := strconv.ParseFloat(arg, 64)
	if err != nil {
		return err
	}
	end := w.clock.start.Add(time.Duration(n * float64(day)))
	w.clock.jump(max(0, end.Sub(w.clock.now())))
	w.note("it is day %.2f", days(w.clock.age()))
	return w.awaitServers()
}

// kill kills a server, unless one is down already.
func (w *world) kill(arg string) error {
	n, err := strconv.ParseUint(arg, 10, 8)
	if err != nil || !w.allRunning() {
		return err
	}
	s := w.servers[(int(n)+len(w.servers)-1)%len(w.servers)]
	w.note("kill -9 server %s", s.Name)
	s.kill()
	return w.awaitServers()
}
