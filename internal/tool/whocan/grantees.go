package whocan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

// Holders is the answer to a question.
type Holders struct {
	Schema  string     `json:"schema"`
	Op      string     `json:"op"`
	Subject string     `json:"subject"` // the subject as written in the question
	Stream  string     `json:"stream"`  // the stream that Subject was resolved to, or ""
	Holders []*Grantee `json:"holders"` // those with a direct grant come first, then sorted by account and name
	Refused []*Grantee `json:"refused"` // users who have the permission but cannot log in
	Notes   []string   `json:"notes"`
	Partial []string   `json:"partial"`

	words, of string
	among     tally
	unsure    bool // an empty answer means "not known"
}

// Grantee is a user, or a profile with some parameters.
type Grantee struct {
	Profile  string            `json:"profile"`
	User     string            `json:"user"` // "" for a profile
	Account  string            `json:"account"`
	Rows     []string          `json:"rows"`
	Indirect bool              `json:"indirect"` // true if the user or profile has access but no direct grant
	Params   map[string]string `json:"params"`   // the parameter values that give the profile access
	Ways     []Way             `json:"ways"`
	Files    []string          `json:"files"`
	Refused  string            `json:"refused"`
}

// Can answers a question. It fails only if the question names a store, subject or account that cannot exist in the input.
func Can(s *input.Input, q Question) (*Holders, error) {
	x, err := newSearch(s, q)
	if err != nil {
		return nil, err
	}
	a := &Holders{Schema: "cotalctl/holders/v1", Op: q.op, Subject: problem.Redact(q.thing), Stream: problem.Redact(x.target.stream),
		Holders: []*Grantee{}, Refused: []*Grantee{}, Partial: partial(s), words: x.target.words}
	a.among = tally{a.addUsers(x), len(s.Profiles())}
	for _, p := range s.Profiles() {
		found, err := x.ofProfile(p)
		if err != nil {
			a.Partial = append(a.Partial, fmt.Sprintf("profile %s does not compile: %v", p.Name, err))
		}
		a.Holders = append(a.Holders, found...)
	}
	if s.Estate == nil {
		a.of = " of " + s.Contract.Name
	}
	slices.SortStableFunc(a.Holders, func(a, b *Grantee) int {
		return cmp.Or(before(b.Indirect, a.Indirect), cmp.Compare(a.Account, b.Account), cmp.Compare(a.name(), b.name()))
	})
	others := otherLogins(s)
	a.Notes = append([]string{}, slices.Concat(others, x.notes(a), duplicateJWTs(s))...)
	a.unsure = len(a.Partial)+len(others) > 0 || q.writes() && !x.target.captures
	return a, nil
}

// before orders true before false.
func before(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// addUsers adds the users who have access. It merges the JWTs of one user, since the server accepts each. It returns the number of users
// checked.
func (a *Holders) addUsers(x *search) int {
	seen := map[string]*Grantee{}
	for _, u := range x.given.Users {
		h, first := x.holder(u), seen[identity(u)]
		switch {
		case h == nil:
		case h.Refused != "":
			a.Refused = append(a.Refused, h)
		case first == nil:
			a.Holders, first = append(a.Holders, h), h
		default:
			first.Ways = append(first.Ways, slices.DeleteFunc(h.Ways, func(w Way) bool { return slices.Contains(first.Ways, w) })...)
			slices.SortStableFunc(first.Ways, compareWays)
			first.Files, first.Rows = deputy.Union(first.Files, h.Files...), deputy.Union(first.Rows, h.Rows...)
			first.Indirect = first.Indirect && h.Indirect
		}
		seen[identity(u)] = first
	}
	return len(seen)
}

func identity(u *input.User) string {
	switch {
	case u.JWT != nil:
		return u.AccountID + " " + u.JWT.Subject
	case u.Set != nil:
		return u.AccountID + " " + u.Called + " " + u.At.File
	}
	return u.AccountID + " " + u.Called
}

func filesOf(u *input.User) []string { return deputy.Union([]string{u.At.File}, u.Copies...) }

// holder returns the ways in which u has access, or nil if there are none.
func (x *search) holder(u *input.User) *Grantee {
	if !u.Known() {
		return nil
	}
	ways := x.waysOf(u, views(u, x.links))
	if len(ways) == 0 {
		return nil
	}
	h := &Grantee{Profile: problem.Redact(u.Profile), User: u.Called, Account: x.names[u.AccountID], Rows: []string{},
		Indirect: ways[0].Kind != viaGrant, Params: map[string]string{}, Ways: ways, Files: filesOf(u), Refused: u.Refused()}
	for i, w := range ways {
		ways[i].Grant, ways[i].Only = hide(u, w.Grant), hide(u, w.Only)
		if !x.NoRows && (h.Indirect || w.Kind == viaGrant) {
			h.Rows = deputy.Union(h.Rows, u.Rows(w.grant)...)
		}
	}
	return h
}

func hide(u *input.User, text string) string { return problem.Redact(u.Server.Hide(text)) }

// notes returns caveats about what the files do not show.
func (x *search) notes(a *Holders) (notes []string) {
	t := x.target
	if x.given.AnySpace {
		notes = append(notes, "No space was given; this is the answer for one named "+x.given.Contract.SampleSpace+".")
	}
	if x.given.Estate == nil && !x.given.Contract.Policy {
		notes = append(notes, "Parameters that are subtrees or records were tried with samples only. Name credentials for an exact answer.")
	}
	var in []string
	for _, h := range a.Holders {
		if h.Ways[0].Kind != viaServer {
			in = deputy.Union(in, h.Ways[0].Account)
		}
	}
	switch {
	case len(in) > 1 && t.stream != "":
		notes = append(notes, "Each account has its own streams, and no file says which one has "+t.stream+". Choose with --account.")
	case len(in) > 1:
		notes = append(notes, "Each account has its own subjects. Choose one with --account.")
	}
	switch {
	case !t.captures:
		notes = append(notes, "The subjects of "+t.stream+" are not known, so access through them was not checked. "+
			"Give --subjects or the policy file.")
	case t.stream == "" && !x.writes() && x.given.Contract == nil:
		notes = append(notes, "Whether a stream stores it is not known. If one does, also ask who can read that stream.")
	}
	for _, account := range accounts(x.given) {
		for _, m := range account.Mappings {
			if t.captures && x.asked(account.ID()) && within(t.parts, m.From) != nil && subject.Pattern(m.To) != m.From {
				notes = append(notes, fmt.Sprintf("Account %s maps %s to %s. For a mapped message only the grants on the destination count.",
					account.Label, m.From, m.To))
			}
		}
	}
	return notes
}

// partial lists the unreadable files, and the users whose permissions are in no file.
func partial(s *input.Input) []string {
	lines := append([]string{}, s.Partial...)
	for _, u := range s.Users {
		switch {
		case u.JWT == nil && !u.Known():
			lines = append(lines, "the permissions of "+u.Called+" are not known: they use a variable that is not set")
		case u.May != nil && !u.Known():
			lines = append(lines, "the permissions of "+u.Called+" are not known: add the JWT of its account, which has its signing key's scope")
		}
	}
	return lines
}

// otherLogins describes logins that the user list does not show, such as those of an auth callout.
func otherLogins(s *input.Input) (notes []string) {
	if s.Estate == nil {
		return nil
	}
	ctx := checks.Context{Estate: s.Estate, Now: s.Now}
	for _, server := range s.Estate.Servers {
		for _, hit := range ctx.Run(server) {
			if hit.Headline != "" {
				notes = append(notes, problem.Redact(server.Hide(server.At.File+": "+hit.Headline)))
			}
		}
		if server.Conf.Root.Get("authorization", "auth_callout") != nil {
			notes = append(notes, server.At.File+": the users that its auth callout admits are not known.")
		}
	}
	for _, a := range accounts(s) {
		if a.JWT != nil && a.JWT.HasExternalAuthorization() {
			notes = append(notes, "The users that the auth callout of account "+a.Label+" admits are not known.")
		}
	}
	return notes
}

// duplicateJWTs returns a note for each user that has more than one JWT.
func duplicateJWTs(s *input.Input) (notes []string) {
	first := map[string]*input.User{}
	for _, u := range s.Users {
		if other := first[identity(u)]; other == nil {
			first[identity(u)] = u
		} else if u.JWT != nil {
			notes = append(notes, fmt.Sprintf("%s has different JWTs in %s and %s. Each works until it expires or is revoked.",
				u.Called, other.At.File, u.At.File))
		}
	}
	return notes
}
