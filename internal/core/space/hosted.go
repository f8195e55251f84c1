package space

import (
	"errors"
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// Hosted is the set of provisioned spaces that a directory's broker serves.
type Hosted struct {
	dir        *keydir.Dir
	spaces     []hostedSpace
	loadFailed bool // the contract of some space could not be loaded
}

type hostedSpace struct {
	record.Record
	contract *contract.Contract
}

// Host reads the spaces of a directory, loading each contract once. With lenient, a contract that fails to load is only a warning, and its space is
// served as provisioned. A half-edited file must not keep a broker from starting. Host also writes each space's pending revocations into its
// accounts; with lenient, that failure too is only a warning.
func Host(env *Env, d *keydir.Dir, lenient bool) (*Hosted, error) {
	loaded := map[string]*contract.Contract{} // keyed by the contract name or path in the record
	names, err := d.Spaces()
	if err != nil {
		return nil, err
	}
	h := &Hosted{dir: d}
	for _, name := range names {
		info, err := d.Space(name)
		if errors.Is(err, keydir.ErrNotFound) {
			continue // no record yet: provisioning was killed
		}
		if err != nil {
			return nil, err
		}
		if err := applyWaiting(env, d, name); err != nil && !lenient {
			return nil, err
		} else if err != nil {
			fmt.Fprintf(env.Notes, "cotalctl: warning: %s\n", err)
		}
		rec := record.Record{SpaceInfo: info, Dir: d.Path(), Space: name}
		c := loaded[rec.Contract]
		reusable := c != nil && (rec.Name == "" || rec.Name == c.Name)
		if !reusable {
			c, err = record.ContractOf(rec)
			if err != nil && !lenient {
				return nil, err
			}
			if err != nil {
				reason, _, _ := strings.Cut(err.Error(), "\n")
				fmt.Fprintf(env.Notes, "cotalctl: warning: the contract of space %s cannot be loaded, so the space is served as it was provisioned, "+
					"without its memory streams: %s\n", name, reason)
				h.loadFailed = true
				continue
			}
			loaded[rec.Contract] = c
		}
		h.spaces = append(h.spaces, hostedSpace{rec, c})
	}
	return h, nil
}

// applyWaiting writes the pending revocations into the accounts, because a server starts with the accounts as the directory has them.
func applyWaiting(env *Env, d *keydir.Dir, name string) error {
	if err := WriterOf(env, d, name, 0).ApplyWaiting(env.Context); err != nil { // no timeout, because no server is asked
		return exit.Failed(fmt.Errorf("a revocation waits in space %s, and cannot be written into its accounts: %w", name, err),
			"run cotalctl provision space "+name+", and then this again")
	}
	return nil
}

// Options returns server options that satisfy the contracts of all spaces.
func (h *Hosted) Options() keydir.ServerOptions {
	var out keydir.ServerOptions
	if h.loadFailed || len(h.spaces) == 0 { // keep server.conf's limits: a contract that failed to load, or a later restore, may need them
		out = h.dir.ConfigOptions()
	}
	for _, s := range h.spaces {
		out = larger(out, serverOptions(s.contract))
	}
	return out
}

// larger returns options that satisfy both a and b.
func larger(a, b keydir.ServerOptions) keydir.ServerOptions {
	a.MaxControlLine, a.MaxPayload = max(a.MaxControlLine, b.MaxControlLine), max(a.MaxPayload, b.MaxPayload)
	a.SyncAlways = a.SyncAlways || b.SyncAlways
	return a
}

// serverOptions returns the options that a contract needs. No limit is set below its default, since a larger limit does no harm.
func serverOptions(c *contract.Contract) keydir.ServerOptions {
	return keydir.ServerOptions{MaxControlLine: max(keydir.DefaultMaxControlLine, c.Broker.MaxControlLine),
		MaxPayload: max(keydir.DefaultMaxPayload, c.Broker.MaxPayload), SyncAlways: contract.Syncs(c)}
}
