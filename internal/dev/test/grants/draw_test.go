//go:build integration

package grants

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

// apiConstants returns the subjects in the server's source, with "*" for each name.
var apiConstants = sync.OnceValue(func() (subjects []string) {
	dir := must.Get(binaries.Go("list", "-m", "-f", "{{.Dir}}", "github.com/nats-io/nats-server/v2").Output())
	source := must.Get(os.ReadFile(filepath.Join(strings.TrimSpace(string(dir)), "server", "jetstream_api.go")))
	for _, m := range regexp.MustCompile(`\sJS\w+ += "(\$JS\.API\..+)"`).FindAllStringSubmatch(string(source), -1) {
		subjects = append(subjects, strings.ReplaceAll(m[1], "%s", "*"))
	}
	return sorted.Set(subjects)
})

// stableSubscriptions returns the subscriptions of a server, with "*" for each random token. A second server shows which those are.
func stableSubscriptions(t *testing.T, b *broker, domain string) (subjects []string) {
	stable := strings.Split(strings.Join(startBroker(t, domain, nil).subscriptions(), "."), ".")
	for _, subject := range b.subscriptions() {
		tokens := strings.Split(subject, ".")
		for i, token := range tokens {
			if !slices.Contains(stable, token) {
				tokens[i] = "*"
			}
		}
		subjects = append(subjects, strings.Join(tokens, "."))
	}
	return sorted.Set(subjects)
}

func matching(subjects []string, expr string) []string {
	return slice.Filter(subjects, regexp.MustCompile(expr).MatchString)
}

// generator draws grants.
type generator struct {
	*rand.Rand
	resources string     // see [broker]
	listened  []string   // the server's subscriptions
	pools     [][]string // each is drawn from equally often
}

func newGenerator(t *testing.T, domain string) *generator {
	b := startBroker(t, domain, nil)
	g := &generator{Rand: rand.New(rand.NewPCG(tier.Seed(), uint64(len(domain)))), resources: b.resources}
	g.listened = stableSubscriptions(t, b, domain)
	g.pools = [][]string{
		apiConstants(),
		matching(apiConstants(), `GET|CREATE|UPDATE|SNAPSHOT|NEXT`),
		g.listened,
		matching(g.listened, `^\$JS\.API\.`),
		matching(g.listened, `^\$JS\.ACK\..*\*$`), // short
		matching(g.listened, `^\$JS\.ACK\..*>$`),  // long
	}
	for i, pool := range g.pools {
		if len(pool) == 0 {
			t.Fatalf("pool %d has no subjects", i)
		}
	}
	return g
}

func pick[T any](g *generator, list []T) T { return list[g.IntN(len(list))] }

func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

// subject draws a subject of the server, with names in place of its wildcards.
func (g *generator) subject() string {
	form := pick(g, pick(g, g.pools))
	if !strings.HasPrefix(form, server.JSApiPrefix+".") {
		return literal(form)
	}
	s := pick(g, stores)
	for _, named := range stores {
		if strings.Contains(form, named.name) {
			s = named
		}
	}
	names := []string{s.name, pick(g, consumers), s.key}
	switch {
	case strings.Contains(form, s.name):
		names = names[1:]
	case g.oneIn(5):
		names[0] = spare
	}
	if strings.Contains(form, "DIRECT") {
		form = strings.Replace(form, ">", s.key, 1)
	}
	form = strings.Replace(form, ">", "*", 1)
	for _, name := range names {
		form = strings.Replace(form, "*", name, 1)
	}
	if g.oneIn(4) {
		return inDomain(form)
	}
	return form
}

var literal = strings.NewReplacer("*", "1", ">", "1").Replace

func inDomain(subject string) string {
	return strings.Replace(subject, server.JSApiPrefix, "$JS."+hub+".API", 1)
}

// blur leaves each token as it is, or makes it a wildcard. It seldom cuts a subject early, since such grants are few.
func (g *generator) blur(subject string) string {
	tokens := strings.Split(subject, ".")
	for i := range tokens {
		switch {
		case g.oneIn(max(6, 60>>i)):
			return strings.Join(append(tokens[:i], ">"), ".")
		case g.oneIn(5):
			tokens[i] = "*"
		}
	}
	return strings.Join(tokens, ".")
}

// grant adds an entry for a subject, and sometimes a deny of that subject or of another.
func (g *generator) grant(p *server.SubjectPermission, subject string) {
	p.Allow = append(p.Allow, g.blur(subject))
	if g.oneIn(4) {
		p.Deny = append(p.Deny, g.blur(subject))
	}
	if g.oneIn(6) {
		p.Deny = append(p.Deny, g.blur(g.subject()))
	}
}

const ownInbox = "own.>"

// publishers draws different users with one publish grant each. Two domains make 10,000 in a long run.
func (g *generator) publishers() (users []user) {
	seen := map[string]bool{}
	for len(users) < size(750, 5000) {
		u := user{name: fmt.Sprint("u", len(users))}
		u.sub.Allow = []string{ownInbox}
		g.grant(&u.pub, g.subject())
		if !seen[u.String()] {
			users = append(users, u)
		}
		seen[u.String()] = true
	}
	return users
}

// clients draws users with several grants in both directions. Two domains make 1,000 in a long run.
func (g *generator) clients() (users []user) {
	deliveries := slices.DeleteFunc(slices.Clone(g.listened), regexp.MustCompile(`^\$JS\.(API|ACK|FC)\.`).MatchString)
	for i := range size(60, 500) {
		u := user{name: fmt.Sprint("u", i)}
		for range 1 + g.IntN(4) {
			g.grant(&u.pub, g.subject())
		}
		for range g.IntN(3) {
			g.grant(&u.sub, pick(g, pick(g, [][]string{g.listened, deliveries})))
		}
		if u.sub.Allow == nil || !g.oneIn(4) {
			u.sub.Allow = slices.Insert(u.sub.Allow, 0, ownInbox)
		}
		users = append(users, u)
	}
	return users
}

func size(quick, long int) int {
	if tier.Long {
		return long
	}
	return quick
}
