package lasting

import (
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/nats/greeting"
)

// detourLife is how long a detour is used after its last sign of life. It covers the restart of a plane.
const detourLife = time.Minute

// detours has a detour for the one address that a process was given. A connection learns the other servers when it logs in, and moves to
// them. A later connection would know only that address.
var detours sync.Map

type detour struct {
	address string
	heard   time.Time
	first   bool // the given address is silent, so do not wait for it
}

// only returns the address of a connection that was given only one.
func (w *Watch) only() (address string, ok bool) {
	if len(w.options.Servers) != 1 {
		return "", false
	}
	return greeting.Address(w.options.Servers[0]), true
}

// noteAlive is for a socket that has logged in, and whose server answers.
func (s *socket) noteAlive() {
	given, single := s.watch.only()
	if !single || given == s.address {
		return
	}
	d, _ := detourOf(given)
	if d.address != s.address {
		d = detour{address: s.address, first: d.first || silent.has(given)}
	}
	d.heard = time.Now()
	detours.Store(given, d)
}

// noteFailure is for a socket that has not logged in. If that was a first connect, the next one begins with the other address. A detour can
// fail for good, as when its certificate lacks the given name.
func (w *Watch) noteFailure(address string, mute bool) {
	given, _ := w.only()
	d, known := detourOf(given)
	onlyRefused := address == given && !mute
	if known && w.current.Load() == nil && !onlyRefused {
		d.first = address == given
		detours.Store(given, d)
	}
}

func detourOf(given string) (d detour, ok bool) {
	found, _ := detours.Load(given)
	if d, ok = found.(detour); !ok || time.Since(d.heard) > detourLife {
		return detour{}, false
	}
	return d, true
}

// candidates returns the addresses to dial in place of one, in order. A certificate must still have the given name.
func (w *Watch) candidates(address string) []string {
	given, single := w.only()
	d, known := detourOf(given)
	switch {
	case !single || given != address || !known || w.current.Load() != nil || silent.has(d.address):
		return []string{address}
	case d.first:
		return []string{d.address, address}
	}
	return []string{address, d.address}
}
