package rollout

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
)

// openFile exists while the log's last apply is not known to be in force. It spares a run without changes reading the log.
const openFile = "log-open.json"

type openRun struct {
	Policy string `json:"policy,omitempty"` // its digest, until the run has an outcome
}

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
	case l.req.Interim:
		return changelog.OriginOfFile(l.req.Context, "apply (only the removals)", "", nil)
	case l.req.Returning:
		return changelog.OriginOfFile(l.req.Context, "apply --previous", "", nil)
	case l.req.Kept != "" && !bytes.Equal(l.req.KeptText, l.req.Text):
		return changelog.OriginOfFile(l.req.Context, "apply --as-found", "", nil)
	case l.req.Kept != "":
		return changelog.OriginOfFile(l.req.Context, "apply --stored", "", nil)
	}
	return changelog.OriginOfFile(l.req.Context, "apply", l.file, l.req.Text)
}

// done returns the items that say what the run does.
func (l *logger) done() []apply.Item {
	return slice.Filter(l.plan.Items, func(i apply.Item) bool {
		skipped := len(l.plan.Undone) > 0 && i.Phase() == apply.StorePhase
		measured := i.Kind == apply.KindConsumer && i.Messages != nil && i.Text != target.Left
		consequence := i.OfGrants || i.Reaches+i.Stops != "" || measured
		return !skipped && (i.Work() || i.Key != "" || consequence)
	})
}

func (l *logger) append(e changelog.Entry) error {
	return changelog.Append(l.state.Path(""), l.req.Now(), e)
}

func (l *logger) leaveOpen(run openRun) error {
	return l.state.WriteJSON(target.Request{}, openFile, run)
}

// closeKilled writes the outcome of a run that was killed. It is void if its policy is neither on record nor that of this run.
func (l *logger) closeKilled(stored []byte) (open bool, err error) {
	var run openRun
	text, err := l.state.Read(openFile)
	if json.Unmarshal(text, &run) != nil || run.Policy == "" {
		return text != nil, err
	}
	void := run.Policy != jwtplan.Digest(stored) && run.Policy != jwtplan.Digest(l.req.Text)
	return true, l.append(changelog.Entry{Origin: l.origin(), Event: changelog.Outcome, Error: "it was interrupted", Void: void})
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
	l.begun.Replaces = changelog.Digest(changelog.Text(old))
	_, err := l.closeKilled(old)
	if err == nil {
		err = l.leaveOpen(openRun{jwtplan.Digest(l.req.Text)})
	}
	if err == nil {
		err = l.append(*l.begun)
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
	stored, _ := l.state.AppliedText()
	switch {
	case l.begun != nil:
		e.Origin = l.begun.Origin
		e.Items = slice.Filter(apply.Since(l.begun.Items, l.done()), apply.Item.AboutStore)
		e.Void = failure != nil && !bytes.Equal(stored, l.req.Text)
	case !inForce:
		return
	default:
		if open, err := l.closeKilled(stored); !open || err != nil {
			changelog.Warn(l.req.Notes, err)
			return
		}
		e.Origin = l.origin()
	}
	for _, c := range plan.Written {
		login := apply.Login{Name: c.User, Key: c.Key, Listed: true}
		login.Profile, _, _ = strings.Cut(c.User, ".")
		if !plan.Logins.Lasting {
			login.Expires = c.Expires
		}
		e.Issued = append(e.Issued, login)
	}
	err := l.append(e)
	if err == nil && inForce {
		err = files.Remove(l.state.Path(openFile))
	} else if err == nil {
		err = l.leaveOpen(openRun{})
	}
	changelog.Warn(l.req.Notes, err)
}
