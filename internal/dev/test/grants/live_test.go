//go:build integration

package grants

import (
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

// reading is how a user got a message of a store.
type reading struct {
	store
	attempt
}

// readings has a user listen, and then ask for each store until it gets a message.
func (b *broker) readings(t *testing.T, u user, listened []string) (found []reading) {
	heard := b.listen(u)
	for _, s := range stores {
		at := slices.IndexFunc(heard, s.isIn)
		if at >= 0 && s.name == s.origin {
			found = append(found, reading{s, attempt{way: byListening, subject: heard[at].SID}})
		}
		inbox := b.inboxOf(u, s, listened)
		if inbox == "" {
			continue
		}
		all := apiAttempts(s, inbox)
		if b.JetStreamConfig().Domain != "" {
			all = append(all, slice.Map(all, func(a attempt) attempt { return attempt{a.way, inDomain(a.subject), a.body} })...)
		}
		for _, a := range b.permitted(u, append(all, ackAttempts(s, u, listened)...)) {
			got := b.gets(t, u, inbox, s, a)
			if got {
				found = append(found, reading{s, a})
				break
			}
		}
	}
	return found
}

// controls has a user for each way, who can read in no other.
func controls() (users []user, ways []string) {
	for _, c := range []struct{ way, pub, sub string }{
		{byGet, server.JSApiMsgGet, ownInbox},
		{byDirectGet, server.JSDirectGetLastBySubject, ownInbox},
		{byPull, "$JS.API.CONSUMER.MSG.NEXT.>", ownInbox},
		{byShortAck, "$JS.ACK.ORDERS.>", ownInbox},
		{byLongAck, "$JS.ACK.*.*.ORDERS.pull.*.*.*.*.>", ownInbox},
		{byConsumer, server.JSApiConsumerCreate, ownInbox},
		{bySnapshot, server.JSApiStreamSnapshot, ownInbox},
		{byNewStream, server.JSApiStreamCreate, ownInbox},
		{byUpdate, server.JSApiStreamUpdate, ownInbox},
		{byListening, "nothing", "deliver.MIRROR"},
	} {
		u := user{name: strings.ReplaceAll(c.way, " ", "-")}
		u.pub.Allow = []string{c.pub}
		u.sub.Allow = []string{c.sub}
		users = append(users, u)
		ways = append(ways, c.way)
	}
	return users, ways
}

func TestReadersOfTheServerAreListed(t *testing.T) {
	inEachDomain(t, func(t *testing.T, domain string) {
		users, ways := controls()
		g := newGenerator(t, domain)
		compareWithServer(t, domain, append(users, g.clients()...), ways...)
		t.Run("schedule", func(t *testing.T) { g.schedulersAreListed(t, domain) })
		t.Run("system account", func(t *testing.T) { g.systemListenersAreListed(t, domain) })
		t.Run("wide listener", func(t *testing.T) { g.wideListenersAreListed(t, domain) })
		if domain != "" && !tier.Long {
			return
		}
		for _, grants := range inboxGrants {
			t.Run("stored "+grants, func(t *testing.T) { g.inboxStoresAreListed(t, domain, grants) })
			t.Run("overheard "+grants, func(t *testing.T) { g.inboxListenersAreListed(t, domain, grants) })
		}
	})
}

// These cases are rare among the generated users.
func TestListenersAreListed(t *testing.T) {
	for name, sub := range map[string]server.SubjectPermission{
		"deliveries to a mirror":          {Allow: []string{"$JS.M.*"}},
		"deliveries to a sourcing stream": {Allow: []string{"$JS.S.*"}},
		// The server compares a deny with the subject that the message was stored under.
		"denied deliver subject": {Allow: []string{"deliver.*"}, Deny: []string{"deliver.KV_rates"}},
	} {
		t.Run(name, func(t *testing.T) {
			u := user{name: "listener", sub: sub}
			u.pub.Deny = []string{">"}
			compareWithServer(t, "", []user{u}, byListening)
		})
	}
}

// compareWithServer wants who-can to list each user who gets a message. Each of the ways must work for somebody.
func compareWithServer(t *testing.T, domain string, users []user, ways ...string) {
	c := newTally(t, ways...)
	b := startBroker(t, domain, users)
	listened := slices.Sorted(slices.Values(b.subscriptions()))
	a := open(t, b.config, b.resources)
	var readers, directs, unable int
	for _, u := range users {
		found := b.readings(t, u, listened)
		for _, r := range found {
			for _, stream := range slices.Compact([]string{r.name, r.origin}) {
				listed, _ := a.lists("read", stream, u)
				c.check(r.way, listed, "%s reads %s, but who-can omits: %v", r.subject, stream, u)
			}
		}
		direct := slices.ContainsFunc(stores, func(s store) bool {
			_, direct := a.lists("read", s.name, u)
			return direct
		})
		if found != nil {
			readers++
		}
		if direct {
			directs++
		}
		if direct && found == nil {
			unable++
		}
	}
	t.Logf("%d of %d users read; %d are listed as direct, of whom %d could not read", readers, len(users), directs, unable)
}
