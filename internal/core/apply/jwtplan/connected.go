package jwtplan

import (
	"cmp"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// NoteConnected adds to the plan who is disconnected from an account, and who reconnects. changed has the profiles whose scope changes, by
// key. live is called only if that may be somebody.
func (r *Planner) NoteConnected(changed map[string]string, live func() ([]keydir.Issued, error)) error {
	for _, name := range r.Renames {
		if k, has := r.keys[name]; has {
			changed[k.Key] = name
		}
	}
	if len(changed)+len(r.Revoke)+len(r.Dropped) == 0 {
		return nil
	}
	users, err := live()
	lockedOut := slices.Clone(r.Plan.Disconnect)
	revoked := r.revokeIndex.of(r.Revoke)
	issued := r.issuedIndex.of(r.Issued)
	for user, connections := range slice.Group(users, userOf) {
		switch issuer := connections[0].Issuer; {
		case revoked[user] != nil || slices.Contains(r.Dropped, issuer):
			known := slices.Concat(revoked[user], issued[user], connections)
			r.Plan.Disconnect = append(r.Plan.Disconnect, cmp.Or(known[0].Name, user))
		case changed[issuer] != "" && !slices.Contains(lockedOut, cmp.Or(connections[0].Name, user)):
			r.Plan.Reconnect[changed[issuer]]++
		}
	}
	r.Plan.Disconnect = sorted.Set(r.Plan.Disconnect)
	if len(changed) == 0 { // it must not stop a revocation
		return nil
	}
	return err
}

func userOf(i keydir.Issued) string { return i.User }

// userIndex groups a list of credentials by the user's key, once for all accounts. The list may grow in between.
type userIndex struct {
	length int
	byUser map[string][]keydir.Issued
}

func (x *userIndex) of(list []keydir.Issued) map[string][]keydir.Issued {
	if len(list) != x.length {
		*x = userIndex{len(list), slice.Group(list, userOf)}
	}
	return x.byUser
}
