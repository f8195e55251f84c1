package whocan

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/expiry"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

// Users lists the users of the input, the riskiest user first.
type Users struct {
	Schema  string   `json:"schema"`
	Users   []*Row   `json:"users"`
	Roles   []*Row   `json:"roles,omitempty"` // the roles that no user has
	Notes   []string `json:"notes"`
	Partial []string `json:"partial"`

	now, until time.Time
	total      int
}

// Row is one user. A user with several JWTs has a row for each.
type Row struct {
	User    string     `json:"user"`
	Account string     `json:"account"`
	Profile string     `json:"profile"`
	Expires *time.Time `json:"expires"` // nil if the login never expires, or no credential was issued
	Refused string     `json:"refused"` // why the user cannot log in, or ""
	Login   string     `json:"login"`
	Known   bool       `json:"known"`  // the files contain the user's permissions
	Writes  []string   `json:"writes"` // publish grants, without requests that change no stream
	Denies  []string   `json:"denies"` // publish denies
	Reads   []string   `json:"reads"`  // stores in its own account: STREAM, kv:BUCKET, object:STORE, or "*" for any
	Finding *Finding   `json:"finding"`
	Files   []string   `json:"files"`
	// Terms has the terms of the login that are set, by their keys in as_found.
	Terms map[string][]string `json:"terms,omitempty"`
	// ExpiresWith names the account or operator whose expiry Expires is, if that comes before the credential's own.
	ExpiresWith string `json:"expires_with,omitempty"`

	identity string
	revoked  bool
}

// Finding is a user's most severe finding.
type Finding struct {
	Code     string `json:"code"`
	Severity string `json:"severity"`
	Title    string `json:"title"`
}

// List returns the inventory of users. findings must come from an audit of the same input.
func List(s *input.Input, findings []audit.Finding) *Users {
	l := &Users{Schema: "cotalctl/users/v1", Users: []*Row{}, Partial: partial(s), now: s.Now, total: len(s.Users)}
	l.Notes = append([]string{}, slices.Concat(otherLogins(s), leafLogins(s), duplicateJWTs(s))...)
	names := accountNames(s)
	gravest := gravestFindings(s, findings)
	remote, unsure := remoteStreams(s), []string{}
	watched := dueInFiles(s)
	for _, u := range slices.Concat(s.Users, s.Roles()) {
		r := &Row{User: u.Called, Account: names[u.AccountID], Profile: problem.Redact(u.Profile), Refused: u.Refused(), Login: login(u),
			Known: u.Known(), Writes: []string{}, Denies: []string{}, Reads: []string{}, Files: filesOf(u), identity: identity(u)}
		r.readTerms(inventory.TermsOf(u.User, s.Now))
		r.revoked = r.Refused != "" && u.Revoked()
		if end, found := u.End(); found {
			r.Expires = &end.Until
			if end.Kind != expiry.Credential {
				r.ExpiresWith = problem.Redact(end.String())
				watched = slice.AppendNew(watched, end)
			}
		}
		if r.Known {
			r.readWrites(u)
			if r.readReads(u, remote[u.AccountID]) {
				unsure = deputy.Union(unsure, r.Account)
			}
		}
		if f := gravest.of(s, u); f != nil {
			r.Finding = &Finding{f.Code, f.Severity, cmp.Or(checks.Lookup(f.Code).Title, "breaks a rule of the contract")}
		}
		if u.Role {
			l.Roles = append(l.Roles, r)
		} else {
			l.Users = append(l.Users, r)
		}
	}
	for _, name := range unsure {
		l.Notes = append(l.Notes, "Account "+name+" has no JetStream in these files. What its users read on another server is not known.")
	}
	for _, item := range watched.Sorted() {
		l.Notes = append(l.Notes, "The "+problem.Redact(item.Warning(s.Now))+".")
	}
	slices.SortStableFunc(l.Users, byRisk)
	return l
}

// dueInFiles returns the activations and certificates that are due for renewal. They stop users without ending their credentials.
func dueInFiles(s *input.Input) (all expiry.List) {
	if s.Estate == nil {
		return nil
	}
	for _, a := range s.Estate.Accounts {
		all = append(all, slice.Filter(expiry.OfAccount(a.JWT), func(i expiry.Item) bool { return i.Kind == expiry.Activation })...)
	}
	for _, server := range s.Estate.Servers {
		all = slice.AppendNew(all, natsconf.Expiries(server.Conf)...)
	}
	return slice.Filter(all, func(i expiry.Item) bool { return i.State(s.Now) != expiry.Valid })
}

func severityRank(severity string) int {
	return slices.Index([]string{audit.Error, audit.Warning, audit.Note, ""}, severity)
}

func byRisk(a, b *Row) int {
	fa, fb := cmp.Or(a.Finding, &Finding{}), cmp.Or(b.Finding, &Finding{})
	return cmp.Or(before(a.Refused == "", b.Refused == ""), severityRank(fa.Severity)-severityRank(fb.Severity),
		before(slices.Contains(a.Writes, ">"), slices.Contains(b.Writes, ">")),
		before(slices.Contains(a.Reads, "*"), slices.Contains(b.Reads, "*")),
		before(a.Expires == nil, b.Expires == nil), cmp.Compare(a.Account, b.Account), cmp.Compare(a.User, b.User))
}

// findingIndex has the most severe finding for each subject and file.
type findingIndex map[[2]string]*audit.Finding

func gravestFindings(s *input.Input, findings []audit.Finding) findingIndex {
	index := findingIndex{}
	for i := range findings {
		f := &findings[i]
		key := [2]string{f.Subject, f.File}
		if s.Estate == nil {
			key[1] = ""
		}
		if f.Waived == nil && f.Severity != audit.Note {
			index[key] = graver(index[key], f)
		}
	}
	return index
}

// graver returns the more important finding. It compares severity first, then prefers a cause to its consequence, then a finding about
// permissions to one about the login.
func graver(a, b *audit.Finding) *audit.Finding {
	if a == nil || b == nil {
		return cmp.Or(a, b)
	}
	if cmp.Or(severityRank(a.Severity)-severityRank(b.Severity), before(a.Cause == a.Code, b.Cause == b.Code),
		before(checks.Lookup(a.Code).User == nil, checks.Lookup(b.Code).User == nil), cmp.Compare(a.Code, b.Code)) <= 0 {
		return a
	}
	return b
}

func (index findingIndex) of(s *input.Input, u *input.User) *audit.Finding {
	if s.Estate == nil {
		return index[[2]string{cmp.Or(u.Profile, u.Name), ""}] // a user as found has no profile
	}
	name := hide(u, s.Contract.NameOf(u.User))
	f := cmp.Or(index[[2]string{name, u.At.File}], index[[2]string{s.Contract.NameOf(u.User), u.At.File}])
	for _, at := range u.Places { // entries may be in an included file
		f = graver(f, index[[2]string{name, at.File}])
	}
	return f
}

func login(u *input.User) string {
	switch terms := inventory.TermsOf(u.User, time.Time{}); {
	case u.Role:
		return "role"
	case u.Record != nil:
		return "jwt"
	case u.JWT == nil && (u.Server == nil || u.Server.Seen): // of a policy, or only seen on a server
		return ""
	case terms.Bearer:
		return "bearer"
	case u.Scope != nil:
		return "scoped"
	case u.JWT != nil:
		return "jwt"
	case inventory.IsNoAuthUser(u.User):
		return "open"
	case u.Login.ID.Name == "nkey" || u.Login.ID.Name == "token":
		return u.Login.ID.Name
	case terms.NoPassword:
		return "name"
	case u.Login.Secret != nil:
		return "password"
	}
	for _, l := range u.Server.Listeners {
		if l.MapsUsers {
			return "tls"
		}
	}
	return "name"
}

func (r *Row) readTerms(terms contract.Terms) {
	r.Terms = map[string][]string{}
	for _, term := range terms.List() {
		if len(term.Values) > 0 {
			r.Terms[term.Key] = slice.Map(term.Values, problem.Redact)
		}
	}
}

// readWrites lists the application's subjects first, then the server's, then inboxes.
func (r *Row) readWrites(u *input.User) {
	for g := range u.May.Allows(subject.Pub) {
		if writes(u.May, g) {
			r.Writes = append(r.Writes, hide(u, string(g.Pattern)))
		}
	}
	slices.SortFunc(r.Writes, func(a, b string) int {
		return cmp.Or(before(!strings.HasPrefix(a, subject.Inbox), !strings.HasPrefix(b, subject.Inbox)),
			before(a[0] != '$', b[0] != '$'), cmp.Compare(a, b))
	})
	r.Writes = slices.Compact(r.Writes)
	for _, e := range u.May.Pub.Deny {
		r.Denies = append(r.Denies, hide(u, e.String()))
	}
}

// readReads fills r.Reads. It reports whether it omitted streams that only another server could have.
func (r *Row) readReads(u *input.User, remote bool) (unsure bool) {
	if _, hears := u.May.MaySome(subject.Sub, ">"); !hears || u.May.NoJetStream || u.May.System {
		return false
	}
	for g := range u.May.Allows(subject.Pub) {
		for _, use := range apiReads(&u.May.Permissions, g, "*") {
			if use.Domain == "" && (remote || u.Account != nil && u.Account.NoJetStream) {
				unsure = remote
				continue
			}
			kind, name := kindOf(use.Stream)
			r.Reads = append(r.Reads, hide(u, strings.TrimPrefix(kind+":"+name, "stream:")))
		}
	}
	slices.Sort(r.Reads)
	r.Reads = slices.Compact(r.Reads)
	return unsure
}

// writes reports whether a publish grant does more than read, acknowledge or ask the server about its user.
func writes(may *inventory.Powers, g subject.Grant) bool {
	if !strings.HasPrefix(string(g.Pattern), "$JS.") {
		return may.CanReach(g, ">") && g.Pattern != "$SYS.REQ.USER.INFO"
	}
	uses := jsmodel.Uses(&may.Permissions, g, jsmodel.Query{Effects: jsmodel.Configures | jsmodel.Deletes | jsmodel.Moves})
	manages := slices.ContainsFunc(uses, func(u jsmodel.Use) bool { return u.Consumer == "" && (u.NamesStream() || may.System) })
	return manages || may.CanReach(g, subject.Pattern(jsmodel.Root(g.Pattern)+"$KV.>"))
}

// Expiring keeps the users that expire within d or have expired. A JWT is left out if the same user has one that works for longer.
func (l *Users) Expiring(d time.Duration) {
	l.until = l.now.Add(d)
	l.Roles = nil
	lasts := func(r *Row) bool { return r.Expires == nil || r.Expires.After(l.until) }
	renewed := map[string]bool{}
	for _, r := range l.Users {
		renewed[r.identity] = renewed[r.identity] || lasts(r) && r.Refused == ""
	}
	l.Users = slices.DeleteFunc(l.Users, func(r *Row) bool { return lasts(r) || renewed[r.identity] || r.revoked })
	slices.SortStableFunc(l.Users, func(a, b *Row) int { return a.Expires.Compare(*b.Expires) })
}
