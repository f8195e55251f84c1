package revoke

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// changeOf plans a denial that no other command can alter meanwhile.
func changeOf(s *space.Space, d keydir.RevocationSet) (*space.Change, error) {
	plan, err := planOf(s, d)
	if err != nil {
		return nil, err
	}
	records := space.Logger{s}.Valid()
	return s.BareChange(plan, func() error { return storeAndPush(s, func() (keydir.RevocationSet, error) { return d, nil }, &records) }), nil
}

// planOf shows what a denial changes, and what else the servers lack.
func planOf(s *space.Space, d keydir.RevocationSet) (*provision.Plan, error) {
	u := &space.AccountUpdate{Space: s}
	for _, name := range s.Topology.Accounts {
		a, held, err := s.AccountWithServerJWTs(name)
		if err != nil {
			return nil, err
		}
		acc := space.AccountState{Name: name, Spec: accounts.RevocationSpec(a, d, nil, s.Env.Now()), Change: keydir.None}
		acc.Spec.MaxJWT = s.Servers.MaxPayload()
		if s.Dir.CheckCurrent(a, held) == nil && !s.Servers.NoServer {
			err = u.Inspect(&acc)
		} else if _, err = s.Dir.PlanAccount(acc.Spec); err == nil { // it refuses the directory's own keys
			acc.Diff = slice.Map(sorted.Keys(d.Users[a.Public]), func(user string) string { return "revocations: + " + user })
			acc.Diff = append(acc.Diff, slice.Map(d.Signers[a.Public], func(key string) string { return "signing_keys: - " + key })...)
			if len(acc.Diff) > 0 {
				acc.Change = keydir.Update
			}
		}
		if err != nil {
			return nil, err
		}
		u.Accounts = append(u.Accounts, acc)
	}
	if !s.Servers.NoServer {
		_ = u.InspectCallout() // the convergence reports it, after the revocation
	}
	system, err := s.EditSystem()
	if err == nil {
		err = s.PlanSystemPush(system, d.Users[s.Dir.SystemAccount()])
	}
	if err != nil {
		return nil, err
	}
	return space.NewPlan(s.Name, append(u.AccountUpdates(), system.Actions...)...), nil
}

// storeAndPush records a denial and brings it into force: first on the servers that have answered, then on the directory's other brokers, and last on
// the servers that are slow. records are the space's credentials once denial has returned.
func storeAndPush(s *space.Space, denial func() (keydir.RevocationSet, error), records *[]keydir.Issued) error {
	var entry changelog.Entry
	w := s.Writer()
	err := w.Revoke(s.Env.Context, func() (keydir.RevocationSet, error) {
		if err := s.ReadRecord(); err != nil { // a move may have begun
			return keydir.RevocationSet{}, err
		}
		d, err := denial()
		entry = logEntry(space.Logger{s}, d, *records)
		if s.Request.Detached { // nothing but the denial is saved
			entry.Late = true
			line, _ := entry.Line(s.Env.Now()) // it has only texts and numbers
			d.Log = string(line)
		}
		return d, err
	})
	if err != nil {
		return err
	}
	if !entry.Late && len(entry.Ended)+len(entry.Items) > 0 {
		changelog.Warn(s.Env.Notes, changelog.Append(record.Folder(s.Dir, s.Name), s.Env.Now(), entry))
	}
	v := &s.Servers
	if err := target.InTurn(v.AwaitOwnBroker, v.PushToLinked, v.PushToRest, v.NoteSilent); err != nil {
		return err
	}
	if s.Servers.Result.Superseded != nil || s.Servers.Result.SystemAhead && w.RevokesInSystem() {
		fmt.Fprintf(s.Env.Notes, "cotalctl: note: %s is out of date, so only the servers have the revocation; the next run from the current copy records it\n",
			show.Path(s.Request.Dir))
	}
	return nil
}
