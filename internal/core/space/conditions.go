package space

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// Facts returns what the command knows so far about the space's conditions. In the record that it returns, the requested contract and a lower
// number of replicas already replace the recorded ones, so that a condition does not stop the command that repairs it.
func (s *Space) Facts() condition.Facts {
	v := &s.Servers
	f := condition.Facts{Dir: s.Dir, Now: s.Env.Now(), PlanOnly: s.Request.PlanOnly, Resumes: s.Request.Away, Reaches: v.reach(), Online: v.online,
		InSync: v.inSync, Compared: v.compared, Superseded: v.Result.Superseded, Serving: func() bool { return s.Dir.Serving(s.Env.Context) != nil }}
	if rec := s.Recorded; rec.Contract != "" {
		if s.Info.Contract != "" {
			rec.Contract = s.Info.Contract
			rec.Replicas = min(rec.Replicas, s.Info.Replicas)
		}
		f.Spaces = []record.Record{rec}
	} else if s.Name == "" { // the command works on the whole directory
		f.Spaces = condition.OfDirectory(s.Dir, f.Now).Spaces
	}
	return f
}

// Check refuses a kind of command if a condition of the deployment forbids it, and otherwise prints the warnings. [Open] calls it for the
// kind of its purpose.
func (s *Space) Check(kind condition.Kind) error {
	warnings, err := s.Conditions(kind)
	for _, f := range warnings {
		s.Servers.Say("warning: " + f.String())
	}
	return err
}

// Conditions is [Space.Check] for a command that shows the warnings in its plan. Call it after [Space.Start].
func (s *Space) Conditions(kind condition.Kind) (warnings condition.Set, err error) {
	if s.Dir == nil {
		return nil, nil
	}
	if err := checkOffline(&s.Servers, kind); err != nil {
		return nil, err
	}
	var superseded error
	if condition.RuleOf(condition.Superseded, kind) == condition.Refuse { // ask the servers only if their answer can stop the command
		allSpaces := kind == condition.ReplaceSystem
		superseded = s.CompareRevisions(allSpaces)
		if superseded != nil && !errors.Is(superseded, keydir.ErrSuperseded) { // the comparison itself has failed
			return nil, superseded
		}
	}
	f := s.Facts()
	f.Superseded = superseded
	if err := condition.Refusal(f, kind); err != nil {
		return nil, err
	}
	s.checked = true
	return condition.Read(f, kind, condition.Warn), nil
}

// warnUnrepaired names the conditions that the command would have ended, if it had run to its end, and those that it checks only at its end.
func (s *Space) warnUnrepaired() {
	if !s.checked {
		return
	}
	f := condition.OfDirectory(s.Dir, s.Env.Now(), strings.Fields(s.Name)...) // without a name: all spaces
	f.Serving = s.Facts().Serving
	condition.Read(f, s.Servers.kind, condition.Repair, condition.WarnAfter).Warn(s.Env.Notes)
}

// CompareRevisions fails with [keydir.ErrSuperseded] if another copy of the directory has changed an account of the space on the servers.
// With allSpaces it compares the accounts of the whole directory. It skips damaged accounts, which the plan reports if it needs them.
// It also notes for [Space.Facts] whether a change that is flagged as not pushed has reached the servers.
func (s *Space) CompareRevisions(allSpaces bool) error {
	if !s.Provisioned() || s.Recorded.Away != "" { // the servers have the JWTs that block a migrating space
		return nil
	}
	read := s.Writer().InOrder
	if allSpaces {
		read = s.Dir.Accounts
	}
	all, _ := read()
	var superseded error
	flagIsStale := keydir.NotPushedFlag.IsSet(s.Dir, s.Name) // stays true if the servers have the change that is flagged as not pushed
	for _, a := range all {
		onServers, err := s.Servers.JWTsOf(a.Public)
		if err != nil {
			return err
		}
		flagIsStale = flagIsStale && !slices.ContainsFunc(onServers, func(token string) bool { return differs(a, token) })
		superseded = cmp.Or(superseded, s.Dir.CheckCurrent(a, onServers))
	}
	s.Servers.noteComparison(superseded)
	s.Servers.inSync = flagIsStale && s.Servers.compared
	return superseded
}

// differs reports whether a server's JWT has other claims than the directory's account.
func differs(a *keydir.Account, serverJWT string) bool {
	diff, err := a.DiffAccount(serverJWT)
	return err != nil || len(diff) > 0
}

// noteComparison stores in the space's flag whether the directory is superseded, for later commands that ask no server. A comparison counts
// only with servers outside this process, and one that has found nothing counts only if [reachesRecorded] holds.
func (v *Servers) noteComparison(superseded error) {
	v.compared = v.External() && (superseded != nil || reachesRecorded(v))
	if v.compared && !v.Req.PlanOnly && v.space != "" {
		keydir.SupersededFlag.Set(v.Dir, v.space, superseded != nil)
	}
}

// NotePushed clears the space's flag of an unconfirmed change, unless the push has missed a server.
func (v *Servers) NotePushed() {
	complete := v.Result.Lost == nil && v.Result.Superseded == nil && !v.writer.PushOnly && !v.NoServer
	if complete && v.space != "" && reachesRecorded(v) {
		keydir.NotPushedFlag.Set(v.Dir, v.space, false)
	}
}

// reachesRecorded is false if the command has only the directory's own broker, although earlier runs have used other servers. That broker
// has loaded the directory's accounts, so it says nothing about those servers.
func reachesRecorded(v *Servers) bool {
	if v.Broker == nil && v.own == nil { // that broker runs neither in this process nor in another
		return true
	}
	missed, err := unreached(v)
	return err == nil && len(missed) == 0
}

// unreached returns the recorded addresses at which the command has found no server. If the command uses the broker that runs on the
// directory, only addresses from --server count, because an address from "broker config" may be that broker's own.
func unreached(v *Servers) (missed []string, err error) {
	recorded, err := v.Dir.Servers()
	for _, k := range recorded {
		mayBeOwn := v.own != nil && k.By != keydir.ByFlag
		reached := v.Set != nil && v.Set.Greets(k.Address)
		if !mayBeOwn && !reached {
			missed = append(missed, k.Address)
		}
	}
	return missed, err
}

// reach says which broker the command goes to; AsAsked means that nothing suggests the wrong one. The server that runs on the directory is
// OwnBroker only if it is not in a cluster. A stock nats-server may be in one, until a connection has shown that it is not.
func (v *Servers) reach() condition.Reach {
	switch {
	case v.Dialer == nil || v.Req.Offline || v.Req.Server != "": // the space is not attached yet, or the user has chosen with a flag
		return condition.AsAsked
	case v.own == nil: // no broker was running on the directory
		return condition.Nothing
	case v.clustered || v.own.Stock && len(v.connected) == 0: // it is in a cluster, or may be
		return condition.AsAsked
	}
	return condition.OwnBroker
}

// checkOffline refuses --offline for a change of keys or revocations while a broker runs on the directory. Otherwise it warns of what
// --offline cannot know.
func checkOffline(v *Servers, kind condition.Kind) error {
	if !v.Req.Offline {
		return nil
	}
	changesTrust := condition.RuleOf(condition.NoConfiguredServer, kind) != condition.Ignore // only such commands must reach every server
	if v.own != nil && changesTrust {
		return exit.Usage(fmt.Errorf("--offline cannot be used while a broker runs on %s: %s", show.Path(v.Req.Dir), connect.Redacted(v.url)),
			"omit --offline, so that this broker gets the change")
	}
	named, err := condition.HasNamedServers(v.Dir)
	if named && v.own == nil && !v.Req.PlanOnly {
		v.Say("warning: if another copy of the directory or nsc has revoked users, only the servers may know; " +
			"a server that starts on a new broker config then admits them again")
	}
	return err
}
