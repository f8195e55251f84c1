package checks

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Set is the permission set being checked, with its allow entries classified.
type Set struct {
	*grantee.Grantee
	raw      []Hit           // grants that cover a whole tree of server subjects; only A004 reports them
	narrow   []subject.Grant // all other grants
	server   []subject.Grant // the narrow grants that may reach a server subject or an inbox
	requests []request       // the server grants that reach the JetStream API

	published *subject.Table[subject.Grant] // see publishing
}

// RunSet runs all checks that have a Set function on the permissions of a grantee.
func RunSet(h *grantee.Grantee) (hits []Hit) {
	s := newSet(h)
	for _, c := range All {
		if c.Set == nil || h.Unknown {
			continue
		}
		for _, hit := range c.Set(s) {
			if hit.Severity == "" && c.Power && h.Concerns(hit.Grant) {
				hit.Severity = Error
			}
			hits = append(hits, s.accepted(c.Complete(hit)))
		}
	}
	if h.Contract.IsPolicy() {
		return s.inPolicyTerms(hits)
	}
	return hits
}

func newSet(h *grantee.Grantee) *Set {
	s := &Set{Grantee: h}
	for g := range h.Allows(subject.Pub, subject.Sub) {
		if strings.IndexByte("$*>_", g.Pattern[0]) >= 0 && !s.inOwnDomain(g) {
			if witness, what := s.rawAuthority(g); what != "" {
				s.raw = append(s.raw, Hit{Grant: g, Witness: witness, Says: what})
				continue
			}
			s.server = append(s.server, g)
			if r, ok := parseRequest(g); ok && g.Dir == subject.Pub && !h.NoJetStream && !r.misshapen() {
				s.requests = append(s.requests, r)
			}
		}
		s.narrow = append(s.narrow, g)
	}
	return s
}

// accepted lowers a hit to a note if the contract accepts its code, in a residual of one of the rows that grant the entry.
func (s *Set) accepted(hit Hit) Hit {
	if hit.Rows == nil {
		hit.Rows = s.Rows[hit.Grant]
	}
	for _, row := range hit.Rows {
		for r := range s.Contract.ResidualsOf(row) {
			if slices.Contains(r.Covers, hit.Code) {
				hit.Severity, hit.DeclaredBy = Note, r.ID
				hit.Says += fmt.Sprintf("; declared by residual %s of row %s", r.ID, row)
				return hit
			}
		}
	}
	return hit
}

// target is a pattern that a check looks for, with the message for a grant that reaches it.
type target struct {
	dir    subject.Dir
	family string // {} stands for a token that no entry names
	says   string
}

// reaching returns one hit per grant, for the first target that the grant reaches.
func (s *Set) reaching(grants []subject.Grant, targets ...target) (hits []Hit) {
	for _, g := range grants {
		if h, found := s.firstReached(g, targets); found {
			hits = append(hits, h)
		}
	}
	return hits
}

// firstReached prefers a target that the grant reaches on every server to one that only its final "*" admits.
func (s *Set) firstReached(g subject.Grant, targets []target) (first Hit, found bool) {
	for _, t := range targets {
		if t.dir != g.Dir {
			continue
		}
		family := s.family(t.family)
		witness, reaches := s.Reaches(g, family)
		if !reaches {
			continue
		}
		h := Hit{Grant: g, Witness: witness, Says: t.says}
		if g.Dir != subject.Sub || subject.Overlaps(g.Pattern, family) {
			return h, true
		}
		if !found {
			h.Where = serverfacts.FinalStarAdmitsDeeper
			first = h
			found = true
		}
	}
	return first, found
}

// family turns text into a pattern. It replaces each {} by a token that no permission entry names, so only a wildcard matches it.
func (s *Set) family(text string) subject.Pattern {
	return subject.Pattern(strings.ReplaceAll(text, "{}", s.Fresh()))
}

// publishes reports whether the permissions allow publishing to some subject of the patterns. See Set.family for {} in them.
func (s *Set) publishes(families ...string) bool {
	return slices.ContainsFunc(families, func(f string) bool {
		family := subject.Pattern(f)
		return slices.ContainsFunc(s.publishing(family), func(g subject.Grant) bool { _, ok := s.Reaches(g, family); return ok })
	})
}

// publishing returns the publish allow entries that overlap a family of subjects.
func (s *Set) publishing(family subject.Pattern) (near []subject.Grant) {
	const few = 64 // trying these is faster than indexing them
	if len(s.Pub.Allow) <= few {
		for g := range s.Allows(subject.Pub) {
			if subject.Overlaps(g.Pattern, family) {
				near = append(near, g)
			}
		}
		return near
	}
	if s.published == nil {
		s.published = &subject.Table[subject.Grant]{}
		for g := range s.Allows(subject.Pub) {
			s.published.Add(g, g.Pattern)
		}
	}
	return s.published.Overlapping(family)
}

// allowed lists the patterns of the publish allow list.
func (s *Set) allowed() (patterns []subject.Pattern) {
	for g := range s.Allows(subject.Pub) {
		patterns = append(patterns, g.Pattern)
	}
	return patterns
}

func notEverything(g subject.Grant) bool { return g.Pattern != ">" }

func begins(g subject.Grant, prefix string) bool { return strings.HasPrefix(string(g.Pattern), prefix) }
