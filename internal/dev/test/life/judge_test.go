//go:build integration && long && linux

package life_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// fault is a broken promise. Faults of the same kind count as one, and shrinking keeps the kind.
type fault struct{ kind, text string }

func (f fault) Error() string { return f.kind + ": " + f.text }

// finding is a fault with the steps and commands that led to it.
type finding struct {
	fault
	steps      []step
	transcript []string
}

func (f finding) summary() string {
	return fmt.Sprintf("%s\n%s\n\nLIFE_STEPS='%s'\n", f.kind, strings.TrimSpace(f.text), formatSteps(f.steps))
}

func (f finding) describe() string {
	return f.summary() + "\n" + strings.Join(f.transcript, "\n") + "\n"
}

func (w *world) report(f fault) {
	if _, known := w.finding(f.kind); !known {
		w.faults = append(w.faults, finding{f, slices.Clone(w.steps), slices.Clone(w.transcript)})
	}
}

func (w *world) finding(kind string) (finding, bool) {
	if i := slices.IndexFunc(w.faults, func(f finding) bool { return f.kind == kind }); i >= 0 {
		return w.faults[i], true
	}
	return finding{}, false
}

// judge connects with every unexpired credential on each running server. It tries an expired one once, because no command can change the
// expiry in a file.
func (w *world) judge() {
	running := w.running()
	if len(running) == 0 {
		return
	}
	for i, c := range w.credentials {
		switch left := c.expires.Sub(w.clock.now()); {
		case c.secret:
			if c.state != unknown && w.planeMustWork() {
				w.judgeOn(running[0], c, c.state == current)
				c.wasRefused = c.state == revoked
			}
		case left < -time.Minute:
			if !c.triedExpired {
				w.judgeOn(running[i%len(running)], c, false)
				c.triedExpired = true
			}
		case left > time.Minute:
			for _, s := range running {
				if c.state != unknown {
					w.judgeOn(s, c, c.state == current)
				}
			}
			c.wasRefused = c.state == revoked
		}
	}
}

func (w *world) judgeOn(s *server, c *credential, wantIn bool) {
	err := w.connect(s, c)
	// A plane that is unavailable is asked again, as agent and serve do. An admission or a refusal counts at once.
	for try := 0; try < 5 && c.secret && err != nil && !isRefusal(err); try++ {
		time.Sleep(200 * time.Millisecond)
		err = w.connect(s, c)
	}
	var kind string
	switch {
	case wantIn && err == nil, !wantIn && isRefusal(err):
		return
	case isRefusal(err):
		kind = "a current credential is refused"
	case err != nil:
		kind = "a server does not answer"
	case c.expires.Before(w.clock.now()):
		kind = "an expired credential is admitted"
	case c.wasRefused && c.revokedBy == "remove-old-key":
		kind = "a removed signing key is trusted again"
	case c.wasRefused:
		kind = "a revoked credential is admitted again"
	default:
		kind = "the step " + c.revokedBy + " succeeds, but the credential is still admitted"
	}
	if c.unrecorded != "" {
		kind += " (" + c.unrecorded + ")"
	}
	answer := "admits it"
	if err != nil {
		answer = "answers: " + err.Error()
	}
	w.report(fault{kind, fmt.Sprintf("%s on day %.2f: server %s %s", c.file, days(w.clock.age()), s.Name, answer)})
	c.state = unknown
}

func (w *world) connect(s *server, c *credential) error {
	if c.secret {
		_, err := w.present(c, tokenRoute)
		if c.state == revoked && isRefusal(err) { // a current secret would get a file at every step
			_, err = w.present(c, fileRoute)
		}
		return err
	}
	nc, err := nats.Connect(s.URL(), nats.UserCredentials(w.path("work", c.file)), nats.NoReconnect(), nats.IgnoreDiscoveredServers(),
		nats.Timeout(natstest.Patience), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
	if err == nil {
		nc.Close()
	}
	return err
}

func isRefusal(err error) bool {
	refusals := []error{nats.ErrAuthorization, nats.ErrAuthExpired, nats.ErrAuthRevoked, errSecretRefused}
	return slices.ContainsFunc(refusals, func(refusal error) bool { return errors.Is(err, refusal) })
}
