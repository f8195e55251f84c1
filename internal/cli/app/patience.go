package app

import (
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/signer"
)

// QuietVariable says how long a wait may last without a note, for a job that takes any text on standard error for a failure.
const QuietVariable = "COTALCTL_QUIET_WAIT"

// SetPatience lets the command outlast an election, unless the user gave --timeout. tell gets a sentence about each long wait.
func (a *App) SetPatience(tell func(string)) {
	notes := &waitNotes{tell: tell, mentioned: map[string]bool{}}
	p := retry.Patience{Tell: notes.announce, Mention: notes.mention}
	if quiet, err := time.ParseDuration(os.Getenv(QuietVariable)); err == nil && quiet > 0 {
		p.Quiet = quiet
	} else if IsTerminal(a.Stderr) {
		p.Yield = notes.yield
	}
	if !a.Given["timeout"] {
		p.Least = retry.Election
	} else {
		p.Most, _ = time.ParseDuration(a.Values["timeout"]) // the flag has parsed it
	}
	a.Ctx = retry.WithPatience(a.Ctx, p)
	if FileOf(a.Stderr) == os.Stderr {
		signer.AnnounceWaits(a.Ctx)
	}
}

// waitNotes keeps the notes few, because many steps may wait at once.
type waitNotes struct {
	tell func(string)

	mu        sync.Mutex
	announced time.Time
	last      time.Time // of any note
	mentioned map[string]bool
	yielded   int // how many programs may be asking on the terminal
}

func (n *waitNotes) announce(what string, limit time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if time.Since(n.announced) > 10*time.Second {
		n.announced = time.Now()
		n.last = n.announced
		n.tell(fmt.Sprintf("waiting up to %v for %s", limit, what))
	}
}

func (n *waitNotes) mention(what string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.yielded == 0 && time.Since(n.last) > time.Second { // otherwise a step above has just said it better
		n.tellOnce(what)
	}
}

func (n *waitNotes) yield(what string) (done func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.tellOnce(what)
	n.yielded++
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.yielded--
	}
}

func (n *waitNotes) tellOnce(what string) {
	if !n.mentioned[what] {
		n.mentioned[what] = true
		n.last = time.Now()
		n.tell("waiting for " + what)
	}
}
