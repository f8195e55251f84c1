package cutover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
	"github.com/cotalctl/cotalctl/internal/tool/probe/live"
)

// CheckLive logs in to each server with each credential that was checked, and compares the verdicts. It changes nothing there.
func (r *Report) CheckLive(ctx context.Context, dialer live.Dialer, servers []string) error {
	r.Live = true
	for _, c := range r.Credentials {
		if c.ops == nil {
			continue
		}
		as, ok := c.login(dialer)
		if !ok {
			r.NotTried = append(r.NotTried, c.File+": it is not a .creds file")
			continue
		}
		for _, server := range servers {
			if err := r.checkOn(ctx, as, server, c); err != nil {
				return fmt.Errorf("%s on %s: %w", c.File, connect.Redacted(server), err)
			}
		}
	}
	if r.Operations == 0 && len(r.NotTried) > 0 {
		return errors.New("no old credential can log in: --live needs .creds files")
	}
	return nil
}

// login adds the credential to a dialer, if one of its files has the seed.
func (c *Credential) login(d live.Dialer) (live.Dialer, bool) {
	for _, file := range append([]string{c.File}, c.user.Copies...) {
		data, err := source.ReadFile(show.Locate(file))
		if err == nil && c.user.Server == nil && strings.Contains(string(data), "USER NKEY SEED") {
			d.Options = append(slices.Clone(d.Options), nats.UserCredentialBytes(data))
			return d, true
		}
	}
	return d, false
}

func (r *Report) checkOn(ctx context.Context, dialer live.Dialer, server string, c *Credential) error {
	who := c.File + " on " + connect.Redacted(server)
	conn, err := dialer.Dial(ctx, server)
	if err != nil && !strings.Contains(err.Error(), "Authorization Violation") {
		return err
	}
	r.compare(who, "login", err == nil, c.Ended == "")
	if err != nil {
		return nil
	}
	defer conn.Close()
	ops := slices.Clone(c.ops)
	for g := range c.user.May.Allows(subject.Sub) { // Ask needs an allowed subscription in order to test the others
		ops = append(ops, probe.Sub(string(g.Pattern), g.Queue))
	}
	verdicts, err := conn.Try(ops)
	r.compareAll(who, c, verdicts, conn.Release())
	return err
}

func (r *Report) compareAll(who string, c *Credential, verdicts []probe.Verdict, release string) {
	for i, op := range c.ops {
		if verdicts[i] == probe.NotAsked {
			r.NotTried = append(r.NotTried, who+": "+op.String())
		} else {
			r.compare(who, op.String(), verdicts[i] == probe.Allowed, op.Allowed(c.user.May.On(release)))
		}
	}
}

func (r *Report) compare(who, what string, got, want bool) {
	r.Operations++
	if words := map[bool]string{true: "succeed", false: "fail"}; got != want {
		r.Disagreements = append(r.Disagreements, fmt.Sprintf("%s: %s %sed, expected it to %s", who, what, words[got], words[want]))
	}
}
