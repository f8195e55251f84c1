package explaincmd

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
	"github.com/cotalctl/cotalctl/internal/core/minted"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

// parseTime reads the value of --at. A whole second means its end, so that a time from the log includes that change.
func parseTime(text string, now time.Time) (time.Time, error) {
	if ago, ok := source.ParseDuration(text); ok && ago >= 0 {
		return now.Add(-ago), nil
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00", "2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly} {
		switch at, err := time.Parse(layout, strings.Replace(text, " ", "T", 1)); {
		case err != nil:
		case at.After(now):
			return at, exit.Usage(fmt.Errorf("--at %s is in the future", textfmt.Stamp(at)), "a time without a zone is in UTC")
		case strings.ContainsAny(text, ".,"):
			return at, nil
		default:
			return at.Add(time.Second - time.Millisecond), nil
		}
	}
	return now, exit.Usage(fmt.Errorf("--at %q is not a time", text), "write 2026-03-01T14:30:00Z, 2026-03-01, or 36h for that long ago")
}

// openPast returns the users of a time, and notes for the answer.
func (c *WhoCanCmd) openPast(a *app.App) (*input.Input, []string, error) {
	if len(c.Paths) > 0 || a.FirstGiven("contract", "topology", "server", "context", "creds") != "" {
		return nil, nil, exit.Usage(errors.New("--at reads only the log, and takes no files, contract or server"),
			"name the target with --dir, --nsc or --conf, as for apply")
	}
	at, err := parseTime(c.At, a.Now())
	if err != nil {
		return nil, nil, err
	}
	name, log, err := readLog(a, c.Space)
	if err != nil {
		return nil, nil, err
	}
	c.Space = name
	cfg, version := audit.Config{Space: name}, ""
	var older []apply.Login
	inDirectory := a.Work.Flags() == ""
	if inDirectory {
		if cfg, err = c.Config(a, nil); err != nil {
			return nil, nil, err
		}
		if older, version, err = minted.LoginsIn(c.Dir, name, cfg.Contract, a.Now()); err != nil {
			return nil, nil, err
		}
	}
	home, _ := a.Work.Home() // the log was read there
	stored, err := target.State{Home: home, Policy: name}.AppliedText()
	if err != nil {
		return nil, nil, err
	}
	past, err := log.At(at, older, stored)
	switch {
	case err != nil:
		return nil, nil, err
	case past.Policy != nil:
		cfg.Contract = past.Policy
	case past.Since.Contract != version:
		err = fmt.Errorf("the record does not reach back to %s: the space had another version of its contract then", textfmt.Stamp(at))
		return nil, nil, exit.Failed(err, "cotalctl log shows the changes since")
	}
	cfg.Now = at
	s, err := input.Open(cfg)
	if err != nil {
		return nil, nil, err
	}
	s.AddMinted(past.Minted)
	s.Partial = append(s.Partial, past.Doubts...)
	return s, pastNotes(past, at, inDirectory), nil
}

func pastNotes(past *changelog.Past, at time.Time, inDirectory bool) []string {
	applied := strings.Replace(past.Since.Heading(), "  ", ": ", 1)
	notes := []string{"This is the answer for " + textfmt.Stamp(at) + ". It uses the policy of this entry in the log: " + applied + "."}
	if past.Offline {
		notes = append(notes, "That run reached no server. One that was running kept the earlier policy.")
	}
	if len(past.Copies) > 0 {
		notes = append(notes, "The answer lacks the copies that "+apply.Names(past.Copies)+" may have kept from a former source.")
	}
	if !inDirectory {
		return append(notes, "The log lacks the users outside the policy, and what other programs have changed.")
	}
	if !past.Whole {
		notes = append(notes, "The log is not complete from the start of the space, so it can lack minted credentials. Their profiles are listed.")
	}
	return notes
}
