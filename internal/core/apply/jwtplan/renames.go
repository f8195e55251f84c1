package jwtplan

import (
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// A renamed profile keeps its signing key, so its credentials stay valid. Only the records get the new name.

// Rename returns the record of a credential with the new name of its profile.
func (r *Planner) Rename(i keydir.Issued) keydir.Issued {
	if r.Renames[i.Profile] != "" {
		i.Profile, i.Name, i.Alias = r.Renames.Of(i.Profile), r.Renames.Of(i.Name), r.Renames.Of(i.Alias)
	}
	return i
}

func (r *Planner) renameKeys() {
	renames := contract.Renames{}
	if r.Old != nil {
		for name, first := range contract.FirstNames(r.Old) { // a killed run may have recorded the policy, but not yet its keys
			if r.Req.Policy.Profiles[first] == nil {
				renames[first] = name
			}
		}
	}
	for _, k := range r.Keys() {
		name := r.Renames.Of(renames.Of(k.Name))
		if _, taken := r.keys[name]; !taken && k.Name == k.Profile {
			delete(r.keys, k.Name)
			k.Name, k.Profile = name, name
			r.AddKeys(k)
		}
	}
	for _, k := range r.Keys() { // a further key of a profile keeps its own name, and follows the profile's own key
		if _, ownKeyStayed := r.keys[k.Profile]; !ownKeyStayed {
			k.Profile = r.Renames.Of(renames.Of(k.Profile))
			r.AddKeys(k)
		}
	}
}

// RenameUsers gives the users of a roster their new names. One who was revoked by hand stays so under both.
func (r *Planner) RenameUsers(roster *keydir.Roster) {
	for _, name := range sorted.Keys(roster.Users) {
		next := r.Renames.Of(name)
		if next == name {
			continue
		}
		if roster.Users[next] != nil { // revoked before an earlier rename
			roster.End(next)
		}
		m := *roster.Users[name]
		m.Issued = slice.Map(m.Issued, r.Rename)
		m.Digest = ""
		roster.Users[next] = &m
		r.renamed[next] = true
		if !m.Revoked {
			delete(roster.Users, name)
		}
	}
}
