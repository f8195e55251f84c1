package space

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// limits merges the requested limits into the recorded ones.
func (s wantedSpace) limits(old record.Record) (keydir.Limits, error) {
	asked := s.Request.Limits
	adjustable := !record.ManagedByApply(old) && slices.ContainsFunc(sorted.Values(s.Contract.Resources), record.Adjustable)
	if asked != (keydir.Limits{}) && !adjustable {
		return asked, exit.Usage(fmt.Errorf("contract %s has no stream with a configurable size and age", s.Contract.Name),
			"leave out --max-bytes and --max-age")
	}
	return keydir.Limits{MaxBytes: cmp.Or(asked.MaxBytes, old.Limits.MaxBytes), MaxAge: cmp.Or(asked.MaxAge, old.Limits.MaxAge)}, nil
}

// canShare reports whether the contract has a stream whose room the plane can divide among its senders.
func (s wantedSpace) canShare() bool {
	return slices.ContainsFunc(sorted.Values(s.Contract.Resources), record.Trimmed)
}

// shares reports whether the space has shares after the request. With shares, the plane trims the largest senders of a full stream. An existing
// space gets shares only on request, because trimming can drop history.
func (s wantedSpace) shares(old record.Record) (bool, error) {
	switch asked := s.Request.Shares; {
	case asked != nil && !s.canShare():
		return false, exit.Usage(fmt.Errorf("contract %s has no stream that senders share", s.Contract.Name), "leave out --shares")
	case asked != nil:
		return *asked, nil
	}
	isNew := old.Contract == ""
	return old.Shares || isNew && s.canShare(), nil
}

// sharesActions plans to give an existing space its shares, or to take them away.
func sharesActions(s *Space) []provision.Action {
	if !s.Provisioned() || s.Info.Shares == s.Recorded.Shares {
		return nil
	}
	bound := "1 GiB, or to an eighth of the servers' storage if that is less"
	if s.Info.Limits.MaxBytes != 0 {
		bound = textfmt.Size(s.Info.Limits.MaxBytes)
	}
	diff := []string{"off -> on", "the plane bounds each stream of messages to " + bound,
		"it drops messages of the largest senders from a stream that is too large already; cotalctl status shows the sizes"}
	if !s.Info.Shares {
		diff = []string{"on -> off", "one member can fill the space"}
	}
	return []provision.Action{{Kind: provision.KindConfig, Name: "shares", Action: provision.Update, Diff: diff}}
}

// explainRoom adds the space's reserved size to the error of a broker that lacks storage, if --max-bytes can change that size.
func explainRoom(s record.Loaded, err error) error {
	noJetStream := errors.Is(err, nats.ErrNoResponders) // a server that starts without room leaves JetStream off for some accounts
	mayLackRoom := provision.NoRoom(err) || noJetStream
	if !mayLackRoom || s.Contract == nil {
		return err
	}
	var reserved int64
	for _, r := range record.Limited(s.Contract, s.Info).Resources {
		if record.Adjustable(r) {
			size, _ := r.Config["max_bytes"].(int64)
			reserved += max(0, size)
		}
	}
	if reserved == 0 {
		return err
	} else if noJetStream {
		return exit.Failed(err, "if the server has less room than the space has reserved, raise its max_file_store; or stop it, and run this "+
			"with a smaller --max-bytes and without --server")
	}
	const mib, gib = 1 << 20, 1 << 30
	size := fmt.Sprintf("%dMiB", reserved/mib)
	if reserved%gib == 0 {
		size = fmt.Sprintf("%dGiB", reserved/gib)
	}
	return exit.Failed(fmt.Errorf("space %s reserves %s for its messages, and the broker has no room for that: %w", s.Name, size, err),
		"give a smaller --max-bytes, or make room: without max_file_store, a broker takes at most 3/4 of the free disk")
}
