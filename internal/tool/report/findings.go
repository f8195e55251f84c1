package report

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// decision is one item of the page's to-do list: a cause, the users that it affects, and the fix.
type decision struct {
	Danger   bool
	Who      names
	Says     []phrase
	Do, Code string
}

// cause is the key by which findings are grouped.
type cause struct {
	code, severity string
	variant        string // selects the wording in plainWords
	users          bool   // true if the cause is about users, not about servers or accounts
}

// concern is a finding with the users that it is about.
type concern struct {
	*audit.Finding
	users  []*user
	stores []int
}

// byRisk orders the causes of one severity. "" stands for all others.
var byRisk = []string{"door", "A001 all", "A001", "A004", "A021", "A011", "A002", "A017", "A014", "", "A016", "A003", "A018"}

// decisions groups the errors and warnings by cause, the most severe first.
func (r *Report) decisions() []decision {
	sets := collect(r.concerns(), concern.cause)
	slices.SortStableFunc(sets, func(a, b []concern) int { return a[0].cause().rank() - b[0].cause().rank() })
	return slice.Map(sets, r.decision)
}

func (k cause) rank() int {
	rank := slices.IndexFunc(byRisk, func(key string) bool {
		return key == k.code || key == k.code+" "+k.variant || key == "door" && checks.Lookup(k.code).Door
	})
	if rank < 0 {
		rank = slices.Index(byRisk, "")
	}
	if k.severity != audit.Error {
		rank += len(byRisk)
	}
	return rank
}

// concerns returns the findings to show. It omits notes, consequences of other findings, and findings about users who can no longer log in.
func (r *Report) concerns() (list []concern) {
	usersOf, roots := r.finder(), map[[2]string]bool{}
	counts := func(f *audit.Finding) bool { return f.Counts() && f.Severity != audit.Note }
	for i := range r.cfg.Findings {
		if f := &r.cfg.Findings[i]; counts(f) && f.Cause == f.Code {
			roots[[2]string{f.Subject, f.Code}] = true
		}
	}
	for i := range r.cfg.Findings {
		f := &r.cfg.Findings[i]
		if !counts(f) || f.Cause != f.Code && roots[[2]string{f.Subject, f.Cause}] {
			continue
		}
		users, ofUser := usersOf(f)
		if f.Entry != "" || plainWords[f.Code].says != "" { // other findings keep such users, because they may say why the login fails
			if users = slice.Filter(users, func(u *user) bool { return !u.group.Refused }); ofUser && len(users) == 0 {
				continue
			}
		}
		c := concern{Finding: f, users: users}
		if len(users) > 0 && f.Entry != "" && plainWords[f.Code+" named"].says != "" {
			c.stores = r.survey.Named(users[0].person, subject.Pattern(f.Entry))
		}
		list = append(list, c)
	}
	return list
}

// finder returns a function that looks up the users of a finding. A credential that was replaced by a working one belongs to no user.
func (r *Report) finder() func(*audit.Finding) (users []*user, ofUser bool) {
	s, index := r.cfg.Input, map[[2]string][]*user{}
	for _, login := range s.Users {
		index[[2]string{r.clean(s.Contract.NameOf(login.User)), login.At.File}] = nil
	}
	for _, u := range r.users {
		keys := map[[2]string]bool{}
		for _, login := range u.person.Logins {
			if s.Estate == nil {
				keys[[2]string{login.Profile, ""}] = true
				continue
			}
			name := r.clean(s.Contract.NameOf(login.User))
			if keys[[2]string{name, login.At.File}] = true; login.JWT == nil {
				keys[[2]string{name, ""}] = true // the entries may be in an included file
			}
		}
		for key := range keys {
			index[key] = append(index[key], u)
		}
	}
	return func(f *audit.Finding) ([]*user, bool) {
		name := r.clean(f.Subject)
		if users, ok := index[[2]string{name, f.File}]; ok && s.Estate != nil {
			return users, true
		}
		users, ok := index[[2]string{name, ""}]
		return users, ok
	}
}

func (c concern) cause() cause {
	k := cause{code: c.Code, severity: c.Severity, users: len(c.users) > 0}
	switch {
	case c.Code == checks.AllowAll && k.users && c.users[0].group.Everything:
		k.variant = "all"
	case c.Code == checks.AllowAll:
		k.variant = c.Dir
	case len(c.stores) > 0:
		k.variant = "named"
	}
	if c.Code == "A024" && c.Assumed() && k.variant != "" {
		k.variant = "roll-up"
	}
	return k
}

func (r *Report) decision(set []concern) decision {
	k, first := set[0].cause(), set[0]
	d := decision{Danger: k.severity == audit.Error, Code: k.code, Do: sentence(r.clean(first.Hint))}
	members, stores := r.concerned(set)
	if d.Who = r.who(members); !k.users {
		d.Who = listOf(collect(set, func(c concern) string { return c.Subject }), "", func(same []concern) name {
			return name{Text: cmp.Or(r.clean(same[0].Subject), "These files")}
		})
	}
	words, plain := plainWords[strings.TrimSpace(k.code+" "+k.variant)]
	if !plain || !k.users {
		says := first.Message
		if slices.ContainsFunc(set, func(c concern) bool { return c.Message != says }) {
			says = cmp.Or(checks.Lookup(k.code).Title, "for example, "+first.Subject+" "+says)
		}
		d.Says = []phrase{{Text: ": " + strings.ReplaceAll(r.clean(says), "`", "") + "."}}
		return d
	}
	if k.variant == "all" {
		words = r.aboutEverything(members)
	}
	before, after, _ := strings.Cut(inflect(len(members), words.says), "%")
	where := listOf(stores, "", func(i int) name { return r.inAccount(r.thingName(i), r.Things[i].Account) })
	d.Says, d.Do = []phrase{{" " + before, where}, {Text: after}}, inflect(len(members), words.do)
	return d
}

// concerned returns each user and store of some findings once.
func (r *Report) concerned(set []concern) (members []*Member, stores []int) {
	seen, named := map[*user]bool{}, map[int]bool{}
	for _, c := range set {
		for _, u := range c.users {
			if !seen[u] {
				seen[u], members = true, append(members, u.Member)
			}
		}
		for _, i := range c.stores {
			named[r.position[i]] = true
		}
	}
	return members, slices.Sorted(maps.Keys(named))
}

func (g *Group) hasDenies() bool {
	return !slices.ContainsFunc(g.Rights, func(r Rights) bool { return len(r.PubDeny)+len(r.SubDeny) == 0 })
}

func (d *Data) aboutEverything(members []*Member) wording {
	w := plainWords[checks.AllowAll+" all"]
	if len(d.Accounts) > 1 {
		w.says += " in [its account|their accounts]"
	}
	if slices.ContainsFunc(members, func(m *Member) bool { return m.group.hasDenies() }) {
		w.says += " that is not expressly denied"
	}
	w.says += ". [It|They] can read, change and delete messages, and answer in the place of any program."
	if !slices.ContainsFunc(members, func(m *Member) bool { return m.Ends != never || m.Key == "" }) {
		w.says, w.do = w.says+" [Its credential never expires|Their credentials never expire].", "Give [it|each] only what it needs, and an expiry date."
	}
	return w
}

// wording is the text for a cause and its fix. % stands for the stores; see also inflect.
type wording struct{ says, do string }

// plainWords has the common causes for readers who do not know NATS, by code and variant. Others keep the words of the audit.
var plainWords = map[string]wording{
	"A001 all": {"may do everything", "Give [it|each] only what it needs."},
	"A001 pub": {"may send to every subject that is not denied, also in the place of other programs.", "List what [it|each] may send."},
	"A001 sub": {"may listen to every subject that is not denied.", "List what [it|each] may receive."},
	"A002":     {"can read the answers that others get.", "Give [it|each] an inbox of its own."},
	"A003":     {"may connect in more ways than a program needs.", "Name the connection types that [it|each] uses."},
	"A004": {"[has|have] a right that covers all streams, all buckets or all of the server's own subjects.",
		"Name the streams and requests that [it|each] needs."},
	"A005":       {"can listen to more subjects than [its|their] rights seem to say.", "Deny the subjects below an entry that ends in *."},
	"A008":       {"[has a credential that never expires|have credentials that never expire].", "Set an expiry date."},
	"A011":       {"[has|have] rights that differ from [its profile|their profiles].", "Issue [it|them] again, and revoke what is old."},
	"A014":       {"can choose freely what to read from streams.", "Name the part that [it|each] may read."},
	"A014 named": {"can choose freely what to read from %.", "Name the part that [it|each] may read."},
	"A016":       {"can act on the consumers by which others read streams.", "Name the consumer that [it|each] uses."},
	"A016 named": {"can act on the consumers by which others read %.", "Name the consumer that [it|each] uses."},
	"A017":       {"can read whole streams.", "Name the part that [it|each] may read."},
	"A017 named": {"can read all of %.", "Name the part that [it|each] may read."},
	"A018":       {"can see the subjects, key names and settings of streams.", "Keep secrets out of subjects and key names."},
	"A021":       {"can change or delete streams or their consumers.", "Name the streams that [it|each] manages."},
	"A021 named": {"can change or delete messages, settings or consumers of %.", "Give this right only while it is needed."},
	"A024 named": {"can reach beyond [its|their] own part of % with message headers.", "Turn off the headers that are not needed there."},
	"A024 roll-up": {"can empty all of %, unless roll-up is forbidden there.",
		"Forbid roll-up on the bucket."},
	"A033": {"can forge an answer to any client.", "Let [it|each] answer only those who ask it."},
	"A070": {"can have the server send messages where [it|they] may not write.", "Remove the right, or declare it in the policy or contract."},
	"A072": {"can have the server copy stored messages to any subject.", "Keep what [it|they] must not write in another account."},
}
