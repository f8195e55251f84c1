//go:build integration

package change

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file follows the credentials of TestChangeFlow, records what they can do, and compares who-can --at with that.

// flowMinted is the name of every user that the policy does not list.
const flowMinted = "minted"

// flowClient is one credential.
type flowClient struct {
	first, user string // the profile's first name, and the user's own
	secret      string
	conn        *changeConn // nil while the server refuses it
	ended       bool        // its profile was removed, or it was revoked
}

// flowAnswer says who could do something at some time.
type flowAnswer struct {
	at        time.Time
	op, thing string
	users     []string
	lines     int // the length of the history's log
}

func (w *flowWorld) owner(c *flowClient) (flowService, bool) {
	return changeFind(w.policy.Services, func(s flowService) bool { return s.first() == c.first })
}

func (w *flowWorld) reconnect(c *flowClient) bool {
	if c.conn.alive() {
		return true
	}
	c.conn = w.target.dial(w.target.login(c.secret))
	if c.conn != nil {
		c.conn.useInbox("_INBOX_" + c.first)
	}
	return c.conn != nil
}

// mainClient returns the oldest credential of a service that must still work.
func (w *flowWorld) mainClient(s flowService) *flowClient {
	c, ok := changeFind(w.clients, func(c *flowClient) bool { return c.first == s.first() && c.user == "main" && !c.ended })
	if !ok {
		w.stop("a service has no credential", "%s", s.Name)
	}
	return c
}

// connection logs a service in.
func (w *flowWorld) connection(s flowService) *changeConn {
	c := w.mainClient(s)
	if !w.reconnect(c) || c.conn.prefix == "" {
		w.stop("a service has no login or no inbox", "%s", s.Name)
	}
	return c.conn
}

// admit collects the new credentials, and checks which of all can log in.
func (w *flowWorld) admit() {
	for _, s := range w.policy.Services {
		for _, file := range w.target.glob(filepath.Join(w.out(), s.Name+".*.*")) {
			c := &flowClient{first: s.first(), user: strings.Split(filepath.Base(file), ".")[1], secret: w.target.read(file)}
			if !slices.ContainsFunc(w.clients, func(known *flowClient) bool { return known.secret == c.secret }) {
				w.clients = append(w.clients, c)
			}
		}
	}
	for _, c := range w.clients {
		s, declared := w.owner(c)
		if !declared {
			delete(w.barred, [2]string{c.first, c.user})
		}
		if !declared && c.ended {
			continue
		}
		c.ended = c.ended || !declared || w.barred[[2]string{c.first, c.user}]
		switch in := w.reconnect(c); {
		case in && c.ended:
			w.stop("a removed or revoked user can log in", "%s of the profile that began as %s", c.user, c.first)
		case !in && !c.ended:
			w.stop("a credential has stopped working", "%s.%s", s.Name, c.user)
		case s.Was != "" && !in:
			w.counts["logins of renamed profiles: refused"]++
		case s.Was != "":
			w.counts["logins of renamed profiles: "+c.user]++
		}
	}
}

// manageUsers may mint a credential, or revoke one by hand.
func (w *flowWorld) manageUsers() {
	s := changePick(w.dice.changeDice, w.policy.Services...)
	user := changePick(w.dice.changeDice, "spare", flowMinted)
	c, exists := changeFind(w.clients, func(c *flowClient) bool { return c.first == s.first() && c.user == user && !c.ended })
	switch {
	case w.dice.chance(60):
		return
	case exists && (user != flowMinted || w.target.name == "dir"):
		w.note("%s.%s is revoked by hand", s.Name, user)
		w.counts["users revoked by hand"]++
		w.revoke(s, c)
		c.ended = true
		w.barred[[2]string{c.first, user}] = user != flowMinted
	case !exists && user == flowMinted && w.target.name != "conf":
		w.note("a credential of %s is minted", s.Name)
		w.counts["users minted"]++
		w.clients = append(w.clients, &flowClient{first: s.first(), user: user, secret: w.target.mint(s.Name, nil, false)})
	default:
		return
	}
	w.admit()
	w.observe()
}

// revoke uses the target's own means. The log learns of an edit by nsc or an editor from the next apply.
func (w *flowWorld) revoke(s flowService, c *flowClient) {
	t := w.target
	key := natstest.Must(natstest.Must(nkeys.ParseDecoratedNKey([]byte(c.secret)))(t).PublicKey())(t)
	switch t.name {
	case "dir":
		name := s.Name + "." + c.user
		if c.user == flowMinted {
			name = key
		}
		if code, _, stderr := t.command(append([]string{"revoke", name}, t.where(changePolicy{})...)...); code != 0 {
			w.stop("revoke fails", "exit %d: %s", code, stderr)
		}
		return
	case "nsc":
		t.revokeInStore(c.conn.account, key)
	case "conf":
		text := regexp.MustCompile(`.*`+key+`.*\n`).ReplaceAllString(t.read(t.path("nats.conf")), "")
		natstest.OK(t, os.WriteFile(t.path("nats.conf"), []byte(text), 0o600))
		natstest.OK(t, t.server.Reload())
	}
	w.reapply()
}

// revokeInStore does what "nsc revocations add-user" and "nsc push" do.
func (t *changeTarget) revokeInStore(account, user string) {
	for _, file := range t.accountFiles() {
		claims := natstest.Must(jwt.DecodeAccountClaims(t.read(file)))(t)
		if claims.Subject != account {
			continue
		}
		claims.Revoke(user)
		seed := t.read(t.path("keys/keys/O/" + claims.Issuer[1:3] + "/" + claims.Issuer + ".nk"))
		token := natstest.Must(claims.Encode(natstest.Must(nkeys.ParseDecoratedNKey([]byte(seed)))(t)))(t)
		natstest.OK(t, os.WriteFile(file, []byte(token), 0o600))
		natstest.OK(t, t.server.AccountResolver().Store(account, token))
	}
}

// observe records who can publish to a topic, subscribe to one, or read a stream. A question costs as much as a change, so it draws one.
func (w *flowWorld) observe() {
	at := time.Now().Truncate(time.Millisecond)
	record := func(op, thing string, can func(*flowClient) bool) {
		users := map[string]bool{}
		for _, c := range w.clients {
			logged := c.user != flowMinted || w.target.name == "dir" // the log lacks what nsc does
			if s, _ := w.owner(c); logged && c.conn != nil && can(c) {
				users[s.Name+"."+c.user] = true
			}
		}
		w.answers = append(w.answers, flowAnswer{at, op, thing, slices.Sorted(maps.Keys(users)), len(w.log)})
	}
	topic := w.dice.topic()
	switch op := changePick(w.dice.changeDice, "publish", "subscribe", "read", "read"); op {
	case "publish":
		record(op, topic, func(c *flowClient) bool { return flowReaches(c.conn, w.outsider(c.conn.account), topic) })
	case "subscribe":
		record(op, topic, func(c *flowClient) bool { return flowReaches(w.outsider(c.conn.account), c.conn, topic) })
	case "read":
		stream := w.declared(w.state(), changePick(w.dice.changeDice, w.policy.Streams...).Name)
		record(op, stream.name(), func(c *flowClient) bool { return c.canRead(stream) })
	}
	time.Sleep(time.Until(at.Add(time.Millisecond))) // the log cannot tell two steps of one millisecond apart
}

func flowReaches(from, to *changeConn, subject string) bool {
	sub := natstest.Must(to.nc.ChanSubscribe(subject, to.got))(to.t)
	to.received()
	from.announce(subject, "")
	from.flush()
	arrived := len(to.received()) > 0
	natstest.OK(to.t, sub.Unsubscribe())
	return arrived
}

// canRead reports whether the client may pull from a consumer of the stream, or create its own. It takes no message.
func (c *flowClient) canRead(s changeStream) bool {
	requests := []changeRequest{changeCreateRequest(s.name() + "." + c.first)}
	for _, subject := range s.Config.Subjects {
		requests = append(requests, changeCreateRequest(s.name()+"."+c.first+"."+subject))
	}
	for _, consumer := range s.consumers {
		requests = append(requests, changeRequest{"$JS.API.CONSUMER.MSG.NEXT." + s.name() + "." + consumer.Name, "{"})
	}
	return c.conn.account == s.account && slices.ContainsFunc(c.conn.ask(requests...), func(m *nats.Msg) bool { return m != nil })
}

// compareAnswers asks who-can about every step of the history.
func (w *flowWorld) compareAnswers() {
	log := w.log
	defer func() { w.log = log }()
	for _, a := range w.answers {
		w.log = log[:a.lines] // a failure shows the history up to its step
		args := []string{"who-can", a.op, a.thing, "--at", a.at.UTC().Format("2006-01-02T15:04:05.000Z"), "-o", "json"}
		code, stdout, stderr := w.target.command(append(args, w.target.flags...)...)
		w.counts[flowQuestions]++
		if got := w.holders(stdout); code != 0 || !slices.Equal(got, a.users) {
			w.counts[flowDisagreements]++
			w.fail("who-can --at disagrees with the clients, with --"+w.target.name, "%s %s: got %v and exit %d, want %v and 0\n%s",
				a.op, a.thing, got, code, a.users, stderr)
		}
	}
}

// holders returns the users to whom an answer of who-can gives direct access.
func (w *flowWorld) holders(stdout string) []string {
	var answer struct {
		Holders []struct {
			Profile, User string
			Indirect      bool
		}
	}
	if stdout != "" {
		natstest.OK(w.target, json.Unmarshal([]byte(stdout), &answer))
	}
	users := map[string]bool{}
	for _, h := range answer.Holders {
		switch {
		case h.Indirect || h.User == "":
		case strings.HasSuffix(h.User, ".main") || strings.HasSuffix(h.User, ".spare"):
			users[h.User] = true
		default:
			users[h.Profile+"."+flowMinted] = true
		}
	}
	return slices.Sorted(maps.Keys(users))
}
