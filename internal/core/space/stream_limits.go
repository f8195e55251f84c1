package space

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// adjustable reports whether a space may set a stream's max_bytes. The contract says so with when-full, or by setting both max_bytes and
// max_age and protecting neither.
func adjustable(r *contract.Resource) bool {
	open := func(key string) bool {
		limit, _ := r.Config[key].(int64)
		return limit > 0 && !slices.Contains(r.Protect, key)
	}
	return r.WhenFull != "" || r.Update && !r.Bucket && open("max_bytes") && open("max_age")
}

// Limited returns the contract with a space's stream limits applied.
func Limited(c *contract.Contract, info keydir.SpaceInfo) *contract.Contract {
	l := info.Limits
	if l == (keydir.Limits{}) {
		return c
	}
	out := *c
	out.Resources = maps.Clone(c.Resources)
	for id, r := range c.Resources {
		if adjustable(r) {
			own := *r
			own.Config = maps.Clone(r.Config)
			if byPlane := trimmed(r) && info.Plane && info.Shares; !byPlane {
				own.Config["max_bytes"] = cmp.Or(l.MaxBytes, r.Config["max_bytes"].(int64))
			}
			if r.WhenFull != contract.RefuseNew {
				own.Config["max_age"] = cmp.Or(int64(l.MaxAge), r.Config["max_age"].(int64))
			} else if l.MaxBytes != 0 {
				own.Config["discard"] = "new"
			}
			out.Resources[id] = &own
		}
	}
	return &out
}

// limits merges the requested limits into the recorded ones.
func (s *Space) limits(old Record) (keydir.Limits, error) {
	asked := s.req.Limits
	if asked != (keydir.Limits{}) && (old.applied() || !slices.ContainsFunc(sorted.Values(s.contract.Resources), adjustable)) {
		return asked, exit.Usage(fmt.Errorf("contract %s has no stream with a configurable size and age", s.contract.Name),
			"leave out --max-bytes and --max-age")
	}
	return keydir.Limits{MaxBytes: cmp.Or(asked.MaxBytes, old.Limits.MaxBytes), MaxAge: cmp.Or(asked.MaxAge, old.Limits.MaxAge)}, nil
}

func trimmed(r *contract.Resource) bool { return r.WhenFull == contract.Trim }

func (s *Space) canShare() bool {
	return slices.ContainsFunc(sorted.Values(s.contract.Resources), trimmed)
}

// shares reports whether the space has shares after the request. An existing space gets them only on request, because they can drop history.
func (s *Space) shares(old Record) (bool, error) {
	switch asked := s.req.Shares; {
	case asked != nil && !s.canShare():
		return false, exit.Usage(fmt.Errorf("contract %s has no stream that senders share", s.contract.Name), "leave out --shares")
	case asked != nil:
		return *asked, nil
	}
	return old.Shares || old.Contract == "" && s.canShare(), nil
}

// sharesActions plans to give an existing space its shares, or to take them away.
func (p *spacePlanner) sharesActions() []provision.Action {
	if !p.provisioned() || p.info.Shares == p.recorded.Shares {
		return nil
	}
	bound := "1 GiB, or to an eighth of the servers' storage if that is less"
	if p.info.Limits.MaxBytes != 0 {
		bound = textfmt.Size(p.info.Limits.MaxBytes)
	}
	diff := []string{"off -> on", "the plane bounds each stream of messages to " + bound,
		"it drops messages of the largest senders from a stream that is too large already; cotalctl status shows the sizes"}
	if !p.info.Shares {
		diff = []string{"on -> off", "one member can fill the space"}
	}
	return []provision.Action{{Kind: provision.KindConfig, Name: "shares", Action: provision.Update, Diff: diff}}
}

// explainRoom adds the size that the space reserves to a broker's refusal for lack of room, if --max-bytes changes that size.
func (s *Space) explainRoom(err error) error {
	unserved := errors.Is(err, nats.ErrNoResponders) // a server that starts without room leaves JetStream off for some accounts
	if !provision.NoRoom(err) && !unserved || s.contract == nil {
		return err
	}
	var reserved int64
	for _, r := range Limited(s.contract, s.info).Resources {
		if size, _ := r.Config["max_bytes"].(int64); adjustable(r) {
			reserved += max(0, size)
		}
	}
	if reserved == 0 {
		return err
	} else if unserved {
		return exit.Failed(err, "if the server has less room than the space has reserved, raise its max_file_store; or stop it, and run this "+
			"with a smaller --max-bytes and without --server")
	}
	size := fmt.Sprintf("%dMiB", reserved>>20)
	if reserved%(1<<30) == 0 {
		size = fmt.Sprintf("%dGiB", reserved>>30)
	}
	return exit.Failed(fmt.Errorf("space %s reserves %s for its messages, and the broker has no room for that: %w", s.name, size, err),
		"give a smaller --max-bytes, or make room: without max_file_store, a broker takes at most 3/4 of the free disk")
}
