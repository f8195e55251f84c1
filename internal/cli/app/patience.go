package app

import (
	"fmt"
	"time"

	"golang.org/x/time/rate"

	"github.com/cotalctl/cotalctl/internal/base/retry"
)

// SetPatience lets the command outlast an election, unless the user gave --timeout. tell gets a sentence about each long wait.
func (a *App) SetPatience(tell func(string)) {
	notes := rate.Sometimes{Interval: 10 * time.Second} // many steps may wait at once
	p := retry.Patience{Tell: func(what string, limit time.Duration) {
		notes.Do(func() { tell(fmt.Sprintf("waiting up to %v for %s", limit, what)) })
	}}
	if !a.Given["timeout"] {
		p.Least = retry.Election
	} else {
		p.Most, _ = time.ParseDuration(a.Values["timeout"]) // the flag has parsed it
	}
	a.Ctx = retry.WithPatience(a.Ctx, p)
}
