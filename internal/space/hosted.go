package space

import (
	"errors"
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// Hosted are the provisioned spaces of a directory, which its broker runs all together.
type Hosted struct {
	dir    *trust.Dir
	spaces []hosted
	unread bool // the contract of some space could not be loaded
}

type hosted struct {
	Record
	contract *contract.Contract
}

// Host reads the spaces of a directory. A directory may have a hundred spaces of one contract, which is loaded once. anyway is
// for a broker that is to start: a contract that cannot be loaded, perhaps since somebody edits it, does not stop it, and its space is served
// as it was provisioned.
func Host(env *Env, d *trust.Dir, anyway bool) (*Hosted, error) {
	loaded := map[string]*contract.Contract{} // by the place that records name
	names, err := d.Spaces()
	if err != nil {
		return nil, err
	}
	h := &Hosted{dir: d}
	for _, name := range names {
		info, err := d.Space(name)
		if errors.Is(err, trust.ErrNotFound) {
			continue // an account without a record: provisioning was killed, and will go on
		}
		if err != nil {
			return nil, err
		}
		rec := Record{info, d.Path(), name}
		c := loaded[rec.Contract]
		if c == nil || rec.Name != "" && rec.Name != c.Name {
			c, err = rec.contract()
			if err != nil && !anyway {
				return nil, err
			}
			if err != nil {
				reason, _, _ := strings.Cut(err.Error(), "\n")
				fmt.Fprintf(env.Notes, "cotalctl: warning: the contract of space %s cannot be loaded, so the space is served as it was provisioned, "+
					"without what it keeps in memory: %s\n", name, reason)
				h.unread = true
				continue
			}
			loaded[rec.Contract] = c
		}
		h.spaces = append(h.spaces, hosted{rec, c})
	}
	return h, nil
}

// Options are what the contracts of all spaces ask of a server: the largest of each.
func (h *Hosted) Options() trust.ServerOptions {
	var out trust.ServerOptions
	if h.unread { // provisioning wrote there what the contract asked for
		out = h.dir.ConfigOptions()
	}
	for _, s := range h.spaces {
		out = larger(out, serverOptions(s.contract))
	}
	return out
}

// larger are options that do for both.
func larger(a, b trust.ServerOptions) trust.ServerOptions {
	a.MaxControlLine, a.MaxPayload = max(a.MaxControlLine, b.MaxControlLine), max(a.MaxPayload, b.MaxPayload)
	a.SyncAlways = a.SyncAlways || b.SyncAlways
	return a
}

// serverOptions are what one contract asks of a server. A larger limit refuses nothing, so that none goes below the default.
func serverOptions(c *contract.Contract) trust.ServerOptions {
	return trust.ServerOptions{MaxControlLine: max(trust.DefaultMaxControlLine, c.Broker.MaxControlLine),
		MaxPayload: max(trust.DefaultMaxPayload, c.Broker.MaxPayload), SyncAlways: syncs(c)}
}

// syncs reports whether a resource asks that its messages are on the disk before they are acknowledged.
func syncs(c *contract.Contract) bool {
	for _, r := range c.Resources {
		if r.Sync == contract.SyncAlways {
			return true
		}
	}
	return false
}
