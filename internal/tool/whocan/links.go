package whocan

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

// link is an import or a mapping. It makes a permission apply to other subjects, or in another account.
type link struct {
	kind     string
	dir      subject.Dir
	account  string // the account that the link leads to
	from, to subject.Pattern
	tokens   [][2]int // positions of a wildcard in from and in to
}

// accounts returns the current accounts: the newest JWT of each key, and those of configurations.
func accounts(s *input.Input) []*inventory.Account {
	if s.Estate == nil {
		return nil
	}
	list := sorted.Values(s.Estate.AccountByKey)
	for _, server := range s.Estate.Servers {
		list = append(list, server.Accounts...)
	}
	return list
}

// linksOf lists the links by the account of the users who can use them.
func linksOf(s *input.Input) map[string][]link {
	links := map[string][]link{}
	share := func(exporter, importer string, there, here subject.Pattern, written string, service bool) {
		in := link{viaImport, subject.Sub, exporter, here, there, references(written, there)}
		out := link{viaImport, subject.Pub, importer, there, here, nil}
		for _, pair := range in.tokens {
			out.tokens = append(out.tokens, [2]int{pair[1], pair[0]})
		}
		if service {
			in.dir, out.dir = out.dir, in.dir
		}
		links[importer], links[exporter] = append(links[importer], in), append(links[exporter], out)
	}
	for _, sh := range s.Stores.Shares {
		if s.Estate == nil {
			share(sh.From, sh.To, sh.Subject, sh.Subject, string(sh.Subject), sh.Service)
		}
	}
	for _, a := range accounts(s) {
		id := a.ID()
		for _, in := range a.Imports {
			if exported(s.Estate.AccountByKey[in.From], in) {
				share(in.From, id, in.Subject, in.Local, cmp.Or(in.To, string(in.Local)), in.Kind == jwt.Service)
			}
		}
		for _, m := range a.Mappings {
			for _, dir := range subject.Dirs { // the server checks a publish after it has mapped it
				links[id] = append(links[id], link{viaMapping, dir, id, m.Lands(), m.From, references(m.To, m.From)})
			}
		}
	}
	return links
}

// exported reports whether an import can be active. The exporter is nil where its JWT is not known.
func exported(exporter *inventory.Account, in inventory.Import) bool {
	return exporter == nil || in.JWT == nil || slices.ContainsFunc(exporter.Exports, func(e inventory.Export) bool {
		return e.Kind == in.Kind && subject.Overlaps(e.Subject, in.Subject) && (e.Public || in.JWT.Token != "")
	})
}

var reference = regexp.MustCompile(`^(?:\$|\{\{\s*[wW]ildcard\s*\(\s*)(\d+)[\s)}]*$`)

// references pairs the wildcard references in a destination, such as $1, with the wildcards of its source.
func references(written string, source subject.Pattern) (pairs [][2]int) {
	var stars []int
	for i, token := range source.Tokens() {
		if token == "*" {
			stars = append(stars, i)
		}
	}
	for i, token := range strings.Split(written, ".") {
		n := 0
		switch m := reference.FindStringSubmatch(token); {
		case m != nil:
			n, _ = strconv.Atoi(m[1])
		case strings.Contains(token, "{{"): // a function may give several tokens
			return pairs
		case token == "*":
			n = len(pairs) + 1
		case token == ">" && strings.HasSuffix(string(source), ">"):
			pairs = append(pairs, [2]int{i, source.NumTokens() - 1})
		}
		if n >= 1 && n <= len(stars) {
			pairs = append(pairs, [2]int{i, stars[n-1]})
		}
	}
	return pairs
}

// rename translates the part of p that the link covers into the subject at the link's other end. exact is false if that drops a token of p.
func (l link) rename(p subject.Pattern) (renamed subject.Pattern, exact bool) {
	both, ok := subject.Intersect(p, l.from)
	if !ok {
		return "", false
	}
	have, from, to := both.Tokens(), l.from.Tokens(), l.to.Tokens()
	for _, pair := range l.tokens {
		if i := pair[0]; i < len(from) && pair[1] < len(to) {
			if from[i] == ">" {
				have = append(have[:i], strings.Join(have[i:], "."))
			}
			from[i], to[pair[1]] = have[i], have[i]
		}
	}
	return subject.Pattern(strings.Join(to, ".")), strings.Join(from, ".") == string(both)
}

// view is a user's permissions in one account: its own, or an account reached through links.
type view struct {
	account string
	may     *subject.Permissions
	via     string                          // the kind of link, or ""
	origin  map[subject.Grant]subject.Grant // the user's own entry for each renamed entry
}

func (v view) own(g subject.Grant) subject.Grant { return cmp.Or(v.origin[g], g) }

func (v view) follow(l link) (next view, ok bool) {
	next = view{l.account, &subject.Permissions{}, l.kind, map[subject.Grant]subject.Grant{}}
	next.may.Pub.AllowNone, next.may.Sub.AllowNone = true, true
	list := next.may.List(l.dir)
	for g := range v.may.Allows(l.dir) {
		if _, ok := v.may.Reaches(g, l.from); !ok {
			continue
		}
		if p, _ := l.rename(v.may.Admits(g)); p != "" {
			e := subject.Entry{Pattern: p, Queue: g.Queue}
			list.Allow, list.AllowNone, next.origin[subject.Grant{Entry: e, Dir: l.dir}] = append(list.Allow, e), false, v.own(g)
		}
	}
	for _, e := range v.may.List(l.dir).Deny {
		if p, exact := l.rename(e.Pattern); exact {
			list.Deny = append(list.Deny, subject.Entry{Pattern: p, Queue: e.Queue})
		}
	}
	return next, !list.AllowNone
}

// maxHops bounds a chain of links, so that cycles end.
const maxHops = 3

// views returns the user's own view, followed by the views reached through links.
func views(u *input.User, links map[string][]link) []view {
	all := []view{{account: u.AccountID, may: &u.May.Permissions}}
	for hop, start := 0, 0; hop < maxHops; hop++ {
		last := all[start:]
		start = len(all)
		for _, v := range last {
			for _, l := range links[v.account] {
				if v.via == viaMapping { // a message is mapped once, where it enters
					break
				}
				if next, ok := v.follow(l); ok && !slices.ContainsFunc(all, next.same) {
					all = append(all, next)
				}
			}
		}
	}
	return all
}

func (v view) same(other view) bool {
	return v.account == other.account && slices.Equal(slices.Collect(v.may.Written()), slices.Collect(other.may.Written()))
}
