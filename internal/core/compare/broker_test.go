package compare_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/compare"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// access is one subject that is published, or received in a queue group.
type access struct{ dir, subject, queue string }

// queues has one queue name for each case that the random entries distinguish.
var queues = []string{"", "q", "v.any", "rest"}

// universe has one subject for each case that the random entries distinguish.
var universe = words(4, "a", "b", "z")

// words returns all subjects of up to n of the tokens.
func words(n int, tokens ...string) []string {
	out := slices.Clone(tokens)
	for i := 0; strings.Count(out[i], ".")+1 < n; i++ {
		for _, token := range tokens {
			out = append(out, out[i]+"."+token)
		}
	}
	return out
}

// redraw replaces about two thirds of the lists by random ones.
func redraw(r *rand.Rand, p jwt.Permissions) jwt.Permissions {
	one := func(from ...string) string { return from[r.IntN(len(from))] }
	for i, list := range []*jwt.StringList{&p.Pub.Allow, &p.Pub.Deny, &p.Sub.Allow, &p.Sub.Deny} {
		if r.IntN(3) == 0 {
			continue
		}
		*list = nil
		for range r.IntN(5 - i%2) {
			entry := one("a.", "b.", "*.", "") + one("a.", "b.", "*.", "", "") + one("a", "b", "*", ">")
			if i >= 2 {
				entry += one("", "", "", "", " q", " v.*", " >")
			}
			*list = append(*list, entry)
		}
	}
	return p
}

// startBroker returns a broker, and a peer that may do everything and receives every message.
func startBroker(t *testing.T) (*natstest.Server, *natstest.Raw) {
	s := natstest.Start(t, func(o *server.Options) { o.NoSublistCache = true }) // faster, as subscriptions change all the time
	peer := s.Raw(t, s.User(t, jwt.Permissions{}))
	peer.Do(natstest.SubOp(">", "", "1"))
	return s, peer
}

// observe has a user publish each subject and try every subscription, and returns what the broker delivered.
func observe(t *testing.T, s *natstest.Server, peer *natstest.Raw, p jwt.Permissions, subjects []string) map[access]bool {
	var pubs, subs, unsubs []string
	for _, text := range subjects {
		pubs = append(pubs, natstest.PubOp(text, "", ""))
	}
	texts := append(words(3, "a", "b", "*"), ">")
	for _, text := range words(3, "a", "b", "*") {
		texts = append(texts, text+".>")
	}
	for _, text := range texts {
		for i, queue := range queues {
			sid := fmt.Sprint(i, "-", len(subs))
			subs = append(subs, natstest.SubOp(text, queue, sid))
			unsubs = append(unsubs, "UNSUB "+sid)
		}
	}
	user := s.Raw(t, s.User(t, p))
	seen := map[access]bool{}
	defer user.Close()
	user.Do(strings.Join(slices.Concat(pubs, subs), "\r\n"))
	for _, m := range peer.Flush().Msgs {
		seen[access{"pub", m.Subject, ""}] = true
	}
	peer.Do(strings.Join(pubs, "\r\n"))
	for _, m := range user.Do(strings.Join(unsubs, "\r\n"))[0].Msgs {
		seen[access{"sub", m.Subject, queues[m.SID[0]-'0']}] = true
	}
	return seen
}

func names(c compare.Excess, text string) bool {
	return c.Pattern.Matches(text) && !slices.ContainsFunc(c.Except, func(p subject.Pattern) bool { return p.Matches(text) })
}

// TestSubjectsAgainstBroker compares a series of random permission sets, each with the next. The broker must confirm every reported gain, and
// every gain seen on the broker must be reported.
func TestSubjectsAgainstBroker(t *testing.T) {
	t.Parallel()
	pairs := 300
	if tier.Long {
		pairs = 1000
	}
	random := rand.New(rand.NewPCG(tier.Seed(), 2))
	sets := make([]jwt.Permissions, pairs+1)
	changes := make([][]compare.Excess, pairs+2)
	model := func(i int) []*subject.Permissions {
		return []*subject.Permissions{&inventory.NewPowers(sets[i]).Permissions}
	}
	for i := 1; i <= pairs; i++ {
		sets[i] = redraw(random, sets[i-1])
		var err error
		changes[i], err = compare.Subjects(model(i-1), model(i))
		if err != nil {
			t.Fatal(err)
		}
	}
	s, peer := startBroker(t)
	var was map[access]bool
	count := map[string]int{}
	for i, set := range sets {
		subjects := slices.Clone(universe)
		for _, c := range slices.Concat(changes[i], changes[i+1]) {
			subjects = append(subjects, c.Witness)
		}
		is := observe(t, s, peer, set, subjects)
		if i > 0 {
			agree(t, changes[i], was, is, count)
			if t.Failed() {
				t.Fatalf("from %+v to %+v", sets[i-1], set)
			}
		}
		was = is
	}
	t.Log(count)
	if len(count) != 6 {
		t.Error("want every outcome")
	}
}

func agree(t *testing.T, changes []compare.Excess, was, is map[access]bool, count map[string]int) {
	count[fmt.Sprintf("pairs with gains=%v", len(changes) > 0)]++
	for _, c := range changes {
		count[fmt.Sprintf("witnesses %s queue=%v", c.Dir, c.Queue != "")]++
		for _, text := range append([]string{c.Witness}, universe...) {
			a := access{c.Dir.String(), text, c.WitnessQueue}
			if (text == c.Witness || names(c, text)) && (was[a] || !is[a]) {
				t.Errorf("%v: the broker shows no gain of %v", c, a)
			}
		}
	}
	for a := range is {
		if was[a] || !slices.Contains(universe, a.subject) {
			continue
		}
		count["gains of the broker"]++
		if !slices.ContainsFunc(changes, func(c compare.Excess) bool {
			return c.Dir.String() == a.dir && names(c, a.subject) && (c.Queue == "" || a.queue != "" && c.Queue.Matches(a.queue))
		}) {
			t.Errorf("the gain of %v is missing from %v", a, changes)
		}
	}
}
