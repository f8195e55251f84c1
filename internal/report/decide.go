package report

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/checks"
	"github.com/cotalctl/cotalctl/internal/subject"
)

// decision is one cause with everybody who has it.
type decision struct {
	Danger   bool
	Who      names
	Says     []phrase
	Do, Code string
}

// cause is what findings are folded by.
type cause struct {
	code, severity string
	variant        string // of the words
	users          bool   // it is about users, not about servers or accounts
}

// concern is a finding with the users that it is about.
type concern struct {
	*audit.Finding
	users  []*user
	stores []int
}

// decisions folds the errors and warnings by cause. Open doors come first, then who may do everything.
func (r *Report) decisions() []decision {
	sets := collect(r.concerns(), concern.cause)
	rank := func(c concern) int {
		danger, all := c.Severity == audit.Error, c.Code == checks.AllowAll
		return slices.Index([]bool{danger && checks.Lookup(c.Code).Door, danger && c.cause().variant == "all", danger && all, danger, all, true}, true)
	}
	slices.SortStableFunc(sets, func(a, b []concern) int { return rank(a[0]) - rank(b[0]) })
	return each(sets, r.decision)
}

// concerns leaves out notes, consequences, and the findings about users who cannot log in any more.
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
		if f.Entry != "" || plainWords[f.Code].says != "" { // the others may tell why a login is refused
			if users = those(users, func(u *user) bool { return !u.group.Refused }); ofUser && len(users) == 0 {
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

// finder returns a search for the users of a finding. A credential that was replaced by a working one belongs to no user.
func (r *Report) finder() func(*audit.Finding) (users []*user, ofUser bool) {
	s, index := r.cfg.Site, map[[2]string][]*user{}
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
				keys[[2]string{name, ""}] = true // its entries may stand in an included file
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
	if c.Code == "A024" && strings.Contains(c.Message, "unless roll-up") && k.variant != "" {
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
	d.Says, d.Do = []phrase{{" " + before, listOf(stores, "", r.thingName)}, {Text: after}}, inflect(len(members), words.do)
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
		w.says, w.do = w.says+" [Its credential never ends|Their credentials never end].", "Give [it|each] only what it needs, and an end date."
	}
	return w
}

// wording says what follows from a cause and what to do. % stands for the stores; see also inflect.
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
	"A008":       {"[has a credential that never ends|have credentials that never end].", "Give an end date."},
	"A011":       {"[has|have] other rights than [its profile gives|their profiles give].", "Issue [it|them] again, and revoke what is old."},
	"A014":       {"can choose freely what to read from streams.", "Name the part that [it|each] may read."},
	"A014 named": {"can choose freely what to read from %.", "Name the part that [it|each] may read."},
	"A016":       {"can act on the consumers by which others read streams.", "Name the consumer that [it|each] uses."},
	"A016 named": {"can act on the consumers by which others read %.", "Name the consumer that [it|each] uses."},
	"A017":       {"can read whole streams.", "Name the part that [it|each] may read."},
	"A017 named": {"can read all of %.", "Name the part that [it|each] may read."},
	"A018":       {"can see names and settings in streams, though no messages that way.", "Keep secrets out of subjects and key names."},
	"A021":       {"can change or delete streams or their consumers.", "Name the streams that [it|each] manages."},
	"A021 named": {"can change or delete messages, settings or consumers of %.", "Give this right only while it is needed."},
	"A024 named": {"can reach beyond [its|their] own part of % with message headers.", "Turn off the headers that are not needed there."},
	"A024 roll-up": {"can empty all of %, unless roll-up is forbidden there.",
		"Forbid roll-up on the bucket."},
	"A033": {"can forge an answer to anybody.", "Let [it|each] answer only those who ask it."},
	"A072": {"can have the server copy stored messages to any subject.", "Keep what [it|they] must not write in another account."},
}
