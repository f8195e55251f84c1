package app

import (
	"fmt"
	"os"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/signer"
)

// QuietVariable says how long a wait may last without a note, for a job that takes any text on standard error for a failure.
const QuietVariable = "COTALCTL_QUIET_WAIT"

// betweenNotes is the least time between two notes of one kind, because many steps may wait at once.
const betweenNotes = 10 * time.Second

// NoteWaits lets the command outlast an election, unless the user gave --timeout, and prints a note about each long wait.
func (a *App) NoteWaits() {
	var mu sync.Mutex
	var last time.Time
	mentioned := map[string]bool{}
	note := func(text string) {
		last = time.Now()
		fmt.Fprintln(Escaped{To: a.Stderr}, "cotalctl: note:", text)
	}
	tell := func(text string) {
		mu.Lock()
		defer mu.Unlock()
		note(text)
	}
	a.setPatience(tell, func(what string) {
		mu.Lock()
		defer mu.Unlock()
		if !mentioned[what] && time.Since(last) > time.Second { // otherwise a step above has said it better
			mentioned[what] = true
			note("waiting for " + what)
		}
	})
}

// SetPatience is NoteWaits for a service. tell gets a sentence about each step that waits long, but not about single requests.
func (a *App) SetPatience(tell func(string)) { a.setPatience(tell, nil) }

func (a *App) setPatience(tell, mention func(string)) {
	notes := rate.Sometimes{Interval: betweenNotes}
	p := retry.Patience{Mention: mention, Tell: func(what string, limit time.Duration) {
		notes.Do(func() { tell(fmt.Sprintf("waiting up to %v for %s", limit, what)) })
	}}
	if quiet, err := time.ParseDuration(os.Getenv(QuietVariable)); err == nil && quiet > 0 {
		p.Quiet = quiet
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
