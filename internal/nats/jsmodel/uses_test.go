package jsmodel_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// sample is one subject of a request. Grants are drawn without the names "x", which so stand for all others.
type sample struct {
	request                                *jsmodel.Request
	text, domain, stream, consumer, filter string
}

// everySample spells out each request with a few names, in the account's own API and in those of domains.
func everySample() (all []sample) {
	for _, r := range jsmodel.Requests {
		seen := map[string]bool{}
		for _, domain := range []string{"", "hub", "x"} {
			for _, stream := range []string{"S", "T", "x"} {
				for _, consumer := range []string{"C", "x"} {
					for _, filter := range []string{"a", "a.b", "x", "a.x", "x.b", "x.x", "a.b.x"} {
						s := sample{request: r, domain: domain, stream: stream, consumer: consumer, filter: filter}
						s.text = s.spell()
						if !seen[s.text] {
							all = append(all, s)
						}
						seen[s.text] = true
					}
				}
			}
		}
	}
	return all
}

func (s sample) spell() string {
	form := s.request.Form
	domain := s.domain
	root := "$JS." + domain + ".API."
	if domain == "" {
		domain = "_"
		root = "$JS.API."
	}
	if s.request.API != "" {
		form = root + form
	}
	return strings.NewReplacer("{domain}.*", domain+".AbCd1234", "{stream}", s.stream, "{consumer}", s.consumer, "{filter}", s.filter,
		"*", "1", ">", "1").Replace(form)
}

// blur turns a subject into a pattern near it: with wildcards, shorter or longer.
func blur(random *rand.Rand, text string) string {
	tokens := strings.Split(text, ".")
	for i, token := range tokens {
		if token == "x" || random.IntN(4) == 0 {
			tokens[i] = "*"
		}
	}
	switch random.IntN(8) {
	case 0, 1, 2:
		tokens = append(tokens[:random.IntN(len(tokens)+1)], ">")
	case 3:
		tokens = tokens[:len(tokens)-1]
	case 4:
		tokens = append(tokens, "*")
	}
	return strings.Join(tokens, ".")
}

func (s sample) in(u jsmodel.Use) bool {
	admits := func(named bool, name, want string) bool { return !named || name == "*" || name == want }
	return u.Request == s.request && admits(u.API != "", u.Domain, s.domain) && admits(u.NamesStream(), u.Stream, s.stream) &&
		admits(u.NamesConsumer(), u.Consumer, s.consumer) && u.Filter.Matches(s.filter)
}

// TestUses holds that every subject that a user can publish is in a use, and that every use has such a subject.
func TestUses(t *testing.T) {
	random := rand.New(rand.NewPCG(tier.Seed(), 0))
	all := everySample()
	forms := slice.Group(all, func(s sample) *jsmodel.Request { return s.request })
	var published, used, faults int
	for range draws(2000) {
		near := pick(random, forms[pick(random, jsmodel.Requests...)]...).text
		texts := subject.Texts{Allow: []string{blur(random, near)}}
		for range random.IntN(3) {
			texts.Deny = append(texts.Deny, blur(random, near))
		}
		may, invalid := subject.Read(texts, subject.Texts{})
		agree(t, "invalid entries", 0, len(invalid))
		g := subject.Allow(subject.Pub, subject.Pattern(texts.Allow[0]))
		q := jsmodel.Query{
			Effects: pick(random, jsmodel.AnyEffect, jsmodel.AnyEffect, jsmodel.Reads|jsmodel.Pulls),
			Stream:  pick(random, "", "", "*", "S"),
			Domains: []string{"hub"},
		}
		uses := jsmodel.Uses(&may, g, q)
		anyDomain := jsmodel.InAnyDomain(&may, g, q)
		for _, s := range all {
			if !g.Pattern.Matches(s.text) || !selects(q, s.request, s.stream) || !may.CanPublish(s.text).Allowed {
				continue
			}
			published++
			elsewhere := anyDomain && s.domain != "" && s.request.API != ""
			if !elsewhere && !slices.ContainsFunc(uses, s.in) {
				t.Errorf("%+v, %+v: no use has %s", texts, q, s.text)
				faults++
				break
			}
		}
		for _, u := range uses {
			used++
			if !selects(q, u.Request, u.Stream) || !publishable(may, g, u) {
				t.Errorf("%+v, %+v: no subject is behind %s on %q", texts, q, u.Form, u.Stream)
				faults++
			}
		}
		if faults >= 10 {
			t.FailNow()
		}
	}
	count(t, "admitted subjects", published)
	count(t, "uses", used)
}

func selects(q jsmodel.Query, r *jsmodel.Request, stream string) bool {
	return r.Does(q.Effects) && (q.Stream == "" || r.NamesStream() && (q.Stream == "*" || q.Stream == stream))
}

// publishable tries the subjects of a use with a name that no deny has, in every length that a deny can have.
func publishable(may subject.Permissions, g subject.Grant, u jsmodel.Use) bool {
	root := "$JS.API."
	if u.Domain != "" {
		root = "$JS." + u.Domain + ".API."
	}
	values := slice.Filter([]string{u.Stream, u.Consumer, string(u.Filter)}, func(name string) bool { return name != "" })
	pattern := u.Below(root, values...)
	if !subject.Overlaps(pattern, g.Pattern) {
		return false
	}
	if u.API == "" || !u.NamesStream() { // a use does not have the other tokens of these forms
		pattern, _ = subject.Intersect(pattern, g.Pattern)
	}
	for n := range 12 {
		text := strings.NewReplacer("*", "x", ">", "x"+strings.Repeat(".x", n)).Replace(string(pattern))
		if may.CanPublish(text).Allowed {
			return true
		}
	}
	return false
}
