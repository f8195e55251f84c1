//go:build integration

package traffic_test

import (
	"slices"
	"strings"
)

// tidy removes what an edit has left without a meaning, such as an import from an account that is gone.
func (e *estate) tidy() *estate {
	if e.Leaf != nil && e.account(e.Leaf.Hub) == nil {
		e.Leaf = nil
	}
	var users []string
	shared := shares{}
	for i := range e.Accounts {
		a := &e.Accounts[i]
		a.JetStream = e.Leaf == nil && (a.JetStream || e.Form == asPolicy)
		a.tidyStreams()
		e.tidyRoutes(a, shared)
		for j := range a.Users {
			a.Users[j].Scoped = a.Users[j].Scoped && a.Scope != nil
			users = append(users, a.Users[j].ID)
		}
	}
	if e.NoAuthUser != nil && (e.Callout != nil || !slices.Contains(users, *e.NoAuthUser)) {
		e.NoAuthUser = nil
	}
	return e
}

func (e *estate) tidyRoutes(a *account, shared shares) {
	for i := range a.Exports {
		a.Exports[i].To = slices.DeleteFunc(unique(a.Exports[i].To), func(id string) bool {
			return id == a.ID || e.account(id) == nil || e.Form == asPolicy && !shared.add(share{id, a.ID, a.Exports[i].Service})
		})
	}
	a.Exports = slices.DeleteFunc(a.Exports, func(x export) bool { return len(x.To) == 0 && (e.Form == asPolicy || e.Form == asConf && x.Private) })
	a.Imports = slices.DeleteFunc(a.Imports, func(im imported) bool { // only a JWT can have an import that is not permitted
		return e.account(im.From) == nil || e.Form == asConf && !e.permits(a.ID, im) || !shared.add(share{a.ID, im.From, im.Service})
	})
	mapped := map[string]bool{}
	a.Mappings = slices.DeleteFunc(a.Mappings, func(m mapping) bool { // the server picks any one of two mappings that overlap
		root, _, _ := strings.Cut(m.From, ".")
		drop := mapped[root] || len(m.To) == 0 || len(m.To) > 1 && !m.Half
		mapped[root] = true
		return drop
	})
}

func (a *account) tidyStreams() {
	var kept []stream
	missing := func(name string) bool {
		return !slices.ContainsFunc(kept, func(s stream) bool { return s.Name == name })
	}
	for _, s := range a.Streams {
		s.Sources, s.Settings = slices.DeleteFunc(unique(s.Sources), missing), unique(s.Settings)
		if s.Mirror != nil && missing(*s.Mirror) {
			s.Mirror = nil
		}
		if s.Mirror != nil {
			s.Subjects, s.Sources = nil, nil
		}
		if a.JetStream && missing(s.Name) && len(s.Subjects)+len(s.origins()) > 0 {
			kept = append(kept, s)
		}
	}
	a.Streams = kept
	for i := range a.Profiles {
		a.Profiles[i].Lines = slices.DeleteFunc(a.Profiles[i].Lines, func(l line) bool { return l.Stream != "" && missing(l.Stream) })
	}
}

// shares is the set of account pairs in which the first imports a stream, or a service, from the second.
type shares map[share]bool

type share struct {
	importer, exporter string
	service            bool
}

// add adds a pair, unless it closes a cycle. The server accepts some cycles at one start and refuses them at the next.
func (all shares) add(s share) bool {
	if all.leads(share{s.exporter, s.importer, s.service}) {
		return false
	}
	all[s] = true
	return true
}

// leads reports whether a chain of imports leads from the importer to the exporter.
func (all shares) leads(s share) bool {
	for first := range all {
		if first.importer == s.importer && first.service == s.service && all.leads(share{first.exporter, s.exporter, s.service}) {
			return true
		}
	}
	return s.importer == s.exporter
}
