package rollout

import (
	"bytes"
	"os"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
)

// openFile exists while the log's last apply is not known to be in force. It spares a run without changes reading the log.
const openFile = "log-open.json"

// logger writes the entries of one run: the plan before the first change, so that a kill leaves a trace, and the outcome.
type logger struct {
	req   target.Request
	state target.State
	file  string // that the policy was read from, or ""
	plan  *apply.Plan

	begun *changelog.Entry
}

func (l *logger) origin() changelog.Origin {
	switch {
	case l.req.Returning:
		return changelog.OriginOfFile(l.req.Context, "apply --previous", "", nil)
	case l.req.Kept != "":
		return changelog.OriginOfFile(l.req.Context, "apply --stored", "", nil)
	}
	return changelog.OriginOfFile(l.req.Context, "apply", l.file, l.req.Text)
}

// done returns the items that say what the run does.
func (l *logger) done() []apply.Item {
	return slice.Filter(l.plan.Items, func(i apply.Item) bool {
		skipped := len(l.plan.Undone) > 0 && i.AboutStore() && !i.OfGrants
		return !skipped && (i.Work() || i.Key != "" || i.OfGrants)
	})
}

// begin fails if the log cannot be written, unless that would stop a revocation.
func (l *logger) begin() error {
	if l.begun != nil {
		return nil
	}
	plan := l.plan
	old, _ := l.state.AppliedText() // the plan has read it
	l.begun = &changelog.Entry{Origin: l.origin(), Event: changelog.Apply, Items: l.done(), Disconnect: plan.Disconnect, First: old == nil,
		Policy: changelog.Text(l.req.Text), Renamed: plan.Logins.Renamed, Ended: plan.Logins.Ended, Barred: plan.Logins.Barred}
	err := changelog.Append(l.state.Path(""), l.req.Now(), *l.begun)
	if err == nil {
		err = files.Replace(l.state.Path(openFile), []byte("{}\n"))
	}
	if err != nil && plan.Revokes() {
		changelog.Warn(l.req.Notes, err)
		return nil
	}
	return err
}

// end logs how a run has ended. One without changes does so only to confirm an earlier one.
func (l *logger) end(failure error) {
	plan := l.plan
	if plan.Applied { // it may have changed only Secrets
		changelog.Warn(l.req.Notes, l.begin())
	}
	e := changelog.Entry{Event: changelog.Outcome, Reached: plan.Servers}
	e.Failed(failure)
	inForce := failure == nil && len(plan.Servers) > 0
	if l.begun != nil {
		e.Origin = l.begun.Origin
		e.Items = slice.Filter(l.done(), func(i apply.Item) bool { return i.AboutStore() && !slices.ContainsFunc(l.begun.Items, i.Same) })
		stored, _ := l.state.AppliedText()
		e.Void = failure != nil && !bytes.Equal(stored, l.req.Text)
	} else if _, err := os.Lstat(l.state.Path(openFile)); err == nil && inForce {
		e.Origin = l.origin()
	} else {
		return
	}
	for _, c := range plan.Written {
		login := apply.Login{Name: c.User, Key: c.Key, Listed: true}
		login.Profile, _, _ = strings.Cut(c.User, ".")
		if !plan.Logins.Lasting {
			login.Expires = c.Expires
		}
		e.Issued = append(e.Issued, login)
	}
	err := changelog.Append(l.state.Path(""), l.req.Now(), e)
	if err == nil && inForce {
		err = files.Remove(l.state.Path(openFile))
	}
	changelog.Warn(l.req.Notes, err)
}
