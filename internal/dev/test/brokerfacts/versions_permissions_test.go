//go:build integration

package brokerfacts_test

import (
	"encoding/base64"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/raw"
)

// permitted sends one operation, and reports whether the user's permissions admit it.
func (s *stock) permitted(r *natstest.Raw, op string) bool {
	s.t.Helper()
	return !s.refused("Permissions Violation", strings.Join(r.Do(op)[0].Errs, "; "))
}

// delivered publishes foo.a and foo.a.b, and returns the subjects that reach the subscriber.
func (s *stock) delivered(subscriber *natstest.Raw) (subjects []string) {
	s.t.Helper()
	s.raw(s.user()).Do(natstest.PubOp("foo.a", "", ""), natstest.PubOp("foo.a.b", "", ""))
	for _, m := range subscriber.Flush().Msgs {
		subjects = append(subjects, m.Subject)
	}
	return subjects
}

func finalStarAdmitsDeeper(s *stock) bool {
	s.start()
	r := s.raw(s.app.User(s.t, jwt.Permissions{
		Pub: jwt.Permission{Allow: []string{"bar.*"}},
		Sub: jwt.Permission{Allow: []string{"foo.*", "bar.*", "jobs.* q"}},
	}))
	equal(s.t, "the grant itself", true, s.permitted(r, natstest.SubOp("bar.*", "", "1")))
	equal(s.t, "the queue grant itself", true, s.permitted(r, natstest.SubOp("jobs.*", "q", "2")))
	holds := s.permitted(r, natstest.SubOp("foo.>", "", "3"))
	equal(s.t, "a queue grant does the same", holds, s.permitted(r, natstest.SubOp("jobs.>", "q", "4")))
	if holds {
		equal(s.t, "delivered", []string{"foo.a", "foo.a.b"}, s.delivered(r))
	}
	equal(s.t, "a publish grant admits > on every release", true, s.permitted(r, natstest.PubOp("bar.>", "", "")))
	return holds
}

func finalStarDeniesDeeper(s *stock) bool {
	s.start()
	r := s.denied("foo.*")
	equal(s.t, "another subject", true, s.permitted(r, natstest.SubOp("bar.>", "", "1")))
	holds := !s.permitted(r, natstest.SubOp("foo.>", "", "2"))
	if !holds {
		equal(s.t, "delivered", []string{"foo.a.b"}, s.delivered(r))
	}
	return holds
}

func acceptsJetStreamReply(s *stock) bool {
	s.start()
	r := s.raw(s.app.User(s.t, publishes("a")))
	equal(s.t, "an ordinary reply subject", true, s.permitted(r, natstest.PubOp("a", "other", "")))
	equal(s.t, "an acknowledgement subject", false, s.permitted(r, natstest.PubOp("a", "$JS.ACK.S.c.1.1.1.1.0", "")))
	return s.permitted(r, natstest.PubOp("a", api+"INFO", ""))
}

// denied logs in a user who may subscribe to everything but these entries.
func (s *stock) denied(entries ...string) *natstest.Raw {
	s.t.Helper()
	return s.raw(s.app.User(s.t, jwt.Permissions{Sub: jwt.Permission{Deny: entries}}))
}

// leaks reports whether a subscription gets foo.a.b in spite of a deny. It must get foo.a.
func (s *stock) leaks(deny, subject, queue string) bool {
	s.t.Helper()
	r := s.denied(deny)
	equal(s.t, "SUB "+subject, true, s.permitted(r, natstest.SubOp(subject, queue, "1")))
	got := s.delivered(r)
	r.Do("UNSUB 1") // it would take messages from the next member of its group
	equal(s.t, "the subject that is not denied arrives", true, slices.Contains(got, "foo.a"))
	return slices.Contains(got, "foo.a.b")
}

func ignoresQueueDenies(s *stock) bool {
	s.start()
	equal(s.t, "a plain deny leaks", false, s.leaks("foo.*.>", "foo.>", "q"))
	return s.leaks("foo.*.> q", "foo.>", "q")
}

func missesOverlappingDenies(s *stock) bool {
	s.start()
	equal(s.t, "a deny within the subscription leaks", false, s.leaks("foo.a.b", "foo.>", ""))
	return s.leaks("*.a.b", "foo.>", "")
}

func queueDenyCancelsDeny(s *stock) bool {
	s.start()
	join := natstest.SubOp("foo", "other", "1")
	equal(s.t, "with the queue deny alone", true, s.permitted(s.denied("foo q"), join))
	equal(s.t, "with the plain deny alone", false, s.permitted(s.denied("foo"), join))
	return s.permitted(s.denied("foo", "foo q"), join)
}

func appliesNewDefaults(s *stock) bool {
	s.start()
	open := s.raw(s.user())
	publish := natstest.PubOp("b", "", "")
	equal(s.t, "before the change", true, s.permitted(open, publish))
	s.app.Claims.DefaultPermissions = publishes("a")
	equal(s.t, "push", "", s.push(s.signed(s.app.Claims)))
	equal(s.t, "a new connection", false, s.permitted(s.raw(s.user()), publish))
	return !s.permitted(open, publish)
}

var leafListener = regexp.MustCompile(`Listening for leafnode connections on (\S+)`)

// letsLeafPublishAnything speaks the protocol itself, because a stock leaf node applies the permissions before it sends.
func letsLeafPublishAnything(s *stock) bool {
	s.start(`leafnodes: { listen: "127.0.0.1:-1" }`)
	subscriber := s.raw(s.user())
	subscriber.Do(natstest.SubOp("foo.*", "", "1"))
	natstest.Until(s.t, "the leaf node listener", func() bool { return leafListener.MatchString(s.Log()) })
	conn := natstest.Must(net.Dial("tcp", captures(leafListener, s.Log())[0]))(s.t)
	defer conn.Close()
	leaf := natstest.Must(raw.Open(conn, patience))(s.t)
	user := s.app.User(s.t, publishes("foo.granted"))
	signature := natstest.Must(natstest.Must(nkeys.FromSeed([]byte(user.Seed)))(s.t).Sign([]byte(leaf.Info.Nonce)))(s.t)
	login := fmt.Sprintf(`CONNECT {"name":"leaf","jwt":%q,"sig":%q}`, user.JWT, base64.RawURLEncoding.EncodeToString(signature))
	natstest.Must(leaf.Do(login, "LMSG foo.granted 0\r\n"))(s.t)
	equal(s.t, "messages on the granted subject", 1, len(subscriber.Flush().Msgs))
	_, err := leaf.One("LMSG foo.other 0\r\n")
	if err != nil {
		natstest.Until(s.t, "the reason why the server hung up", func() bool { return strings.Contains(s.Log(), "Publish Violation") })
	}
	return len(subscriber.Flush().Msgs) > 0
}
