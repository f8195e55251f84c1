package condition

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// This file finds the conditions that concern the operator and the servers. Its functions return their results as those of find_records.go do.

func externalOperator(f Facts, kind Kind) error {
	if ownsOperator := !f.Dir.Guest(); ownsOperator {
		return nil
	}
	cannot := "configure its servers or run a broker of its own"
	remedy := "its servers have accounts that it does not know; cotalctl doctor says what they need, and cotalctl plane serve runs beside them"
	switch kind {
	case ReplaceSystem:
		cannot = "replace the keys of its system account"
		remedy = HowToReplaceSystem(f.Dir)
	case ReplaceOperator:
		cannot = "replace its key"
		remedy = "that is up to the operator's owner, and needs a restart of every server"
	case View:
		remedy = "that is up to the operator's owner; to leave that operator, run cotalctl space move"
	}
	return holds{fmt.Errorf("%s is under operator %s, and cannot %s", show.Path(f.Dir.Path()), f.Dir.OperatorName(), cannot), remedy}
}

// HowToReplaceSystem names the command that replaces a directory's system credentials.
func HowToReplaceSystem(d *keydir.Dir) string {
	if d.Guest() {
		return "to replace them all, run nsc edit account SYS --rm-sk " + d.GuestKey() + ", push it, and run provision space with --operator or --creds"
	}
	return "cotalctl rotate system replaces every system credential"
}

const namedServers, allServers = true, false // the values of namedOnly

// addresses returns the recorded addresses of a directory's servers. With namedOnly, it leaves out those that only broker config has seen.
func addresses(d *keydir.Dir, namedOnly bool) (all []string, err error) {
	servers, err := d.Servers()
	for _, s := range servers {
		if !namedOnly || s.By == keydir.ByFlag {
			all = slice.AppendNew(all, s.Address)
		}
	}
	return all, err
}

// HasNamedServers reports whether earlier runs have named servers with --server.
func HasNamedServers(d *keydir.Dir) (bool, error) {
	named, err := addresses(d, namedServers)
	return len(named) > 0, err
}

func noServer(f Facts, kind Kind) error           { return missedServers(f, kind, NoServer) }
func noConfiguredServer(f Facts, kind Kind) error { return missedServers(f, kind, NoConfiguredServer) }

// NameServers is the remedy for a command that reaches no server.
const NameServers = "name them with --server URL[,URL…]"

// missedServers finds the condition c for a command that reaches no server. At most one of the two holds: NoServer if an earlier run has named
// servers with --server, or else NoConfiguredServer. The servers of broker config count only for a kind that does not ignore NoConfiguredServer.
func missedServers(f Facts, kind Kind, c Condition) error {
	if f.Reaches != Nothing {
		return nil
	}
	missed, err := addresses(f.Dir, namedServers)
	anyNamed := len(missed) > 0
	otherApplies := (c == NoServer && !anyNamed) || (c == NoConfiguredServer && anyNamed)
	if err != nil || otherApplies {
		return err
	}
	if RuleOf(NoConfiguredServer, kind) != Ignore {
		missed, _ = addresses(f.Dir, allServers) // adds the configured servers; the file has just been read
	}
	if len(missed) == 0 {
		return nil
	}
	dir := show.Path(f.Dir.Path())
	fact := fmt.Errorf("no server runs on %s, and these servers would not get the change: %s", dir, strings.Join(missed, ", "))
	if kind == Restore && f.Online {
		return holds{fact, NameServers}
	}
	switch kind {
	case View:
		return holds{fmt.Errorf("no broker is running on %s", dir), "name its servers with --server " + show.Word(strings.Join(missed, ","))}
	case Backup, Move:
		return holds{fmt.Errorf("no server runs on %s, and its streams are on %s", dir, strings.Join(missed, ", ")), NameServers}
	case Apply:
		return holds{fact, NameServers + ", or change only the directory with --offline"}
	case ReplaceSystem, ReplaceOperator:
		return holds{fact, NameServers + "; or change only the directory with --offline, and then restart every server with " +
			"the output of cotalctl broker config"}
	}
	return holds{fact, NameServers + "; or change only the directory with --offline, and update them later: " + provisionCommand(f) + " --server URL"}
}

// provisionCommand returns provision space for the first space of the facts.
func provisionCommand(f Facts) string {
	if len(f.Spaces) == 0 {
		return "cotalctl provision space NAME"
	}
	return "cotalctl provision space " + f.Spaces[0].Space
}

// serverFlag returns --server with the servers that earlier runs have named.
func serverFlag(d *keydir.Dir) string {
	named, _ := addresses(d, namedServers) // the remedy can do without them
	return "--server " + cmp.Or(strings.Join(slice.Map(named, show.Word), ","), "URL")
}

func replicasElsewhere(f Facts, rec record.Record) error {
	if f.Reaches != OwnBroker || rec.Replicas <= 1 {
		return nil
	}
	return holds{fmt.Errorf("space %s has %d replicas on a cluster, but the broker on %s is a single server without its messages",
		rec.Space, rec.Replicas, show.Path(f.Dir.Path())), "stop that broker, and name the cluster with " + serverFlag(f.Dir)}
}

func serversElsewhere(f Facts, _ Kind) error {
	replicated := slices.ContainsFunc(f.Spaces, func(rec record.Record) bool { return rec.Replicas > 1 })
	if f.Reaches != OwnBroker || replicated {
		return nil
	}
	named, err := addresses(f.Dir, namedServers)
	if len(named) == 0 {
		return err
	}
	return holds{fmt.Errorf("the broker on %s has streams of its own, but earlier runs went to %s", show.Path(f.Dir.Path()), strings.Join(named, ", ")),
		"to reach those servers, add " + serverFlag(f.Dir) + "; if they are gone, run cotalctl broker forget with each address"}
}

// revokeFromCurrentCopy is the remedy for a revocation that has searched the records of a superseded copy.
const revokeFromCurrentCopy = "run it again from the copy that last changed the space, or revoke the user's file"

func superseded(f Facts, kind Kind) error {
	switch {
	case f.Superseded == nil:
		return nil
	case kind == RevokeByRecord && !errors.Is(f.Superseded, keydir.ErrBlocked): // ErrBlocked: a move or restore has closed the accounts
		return holds{fmt.Errorf("%w, and lacks the newer credentials and contracts", keydir.ErrSuperseded), revokeFromCurrentCopy}
	case kind == ReplaceOperator:
		return holds{errors.Unwrap(f.Superseded), "use that copy; if a thief of the operator key made the change, use --offline"}
	}
	return holds{errors.Unwrap(f.Superseded), exit.Advice(f.Superseded)}
}

func supersededEarlier(f Facts, rec record.Record) error {
	if f.Compared || f.Superseded != nil || !keydir.SupersededFlag.IsSet(f.Dir, rec.Space) {
		return nil
	}
	return holds{fmt.Errorf("%w: an earlier run found that another copy of it has changed space %s", keydir.ErrSuperseded, rec.Space),
		"use that copy; if it is lost, run cotalctl provision space " + rec.Space + " --adopt " + serverFlag(f.Dir)}
}

// notPushed does not hold for a directory without servers, because its broker loads the accounts at its next start.
func notPushed(f Facts, rec record.Record) error {
	if f.InSync || rec.Away != "" || !keydir.NotPushedFlag.IsSet(f.Dir, rec.Space) {
		return nil
	}
	known, err := addresses(f.Dir, allServers)
	remedy := "push them with cotalctl provision space " + rec.Space
	serving := f.Serving != nil && f.Serving()
	if len(known) > 0 {
		remedy += " " + serverFlag(f.Dir)
	} else if !serving {
		return err
	}
	if f.Superseded != nil || keydir.SupersededFlag.IsSet(f.Dir, rec.Space) { // this copy may push nothing
		remedy = "make them again from the copy of the directory that last changed the space"
	}
	return holds{fmt.Errorf("space %s has changes that no server has confirmed, so revoked credentials may still be valid, and new ones may be refused",
		rec.Space), remedy}
}
