//go:build integration

package routes

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// markHeader has the subject on which a message was first published. A header also travels with headers_only.
const markHeader = "Mark"

// sighting is a marked message under one of its subjects.
type sighting struct {
	mark, subject string
	sourced       bool // a stream has copied it from one of its sources, so no stream captures it when it is republished
}

func (s sighting) String() string { return s.mark + " as " + s.subject }

// routedServer runs a generated policy.
type routedServer struct {
	*rig.Deployment
	policy routedPolicy
	seen   map[string][]sighting // by profile, store or account
}

// observeRoutes applies a policy to a new server, publishes the marks, and records who gets them.
func observeRoutes(t *testing.T, p routedPolicy) *routedServer {
	r := &routedServer{rig.Deploy(t, "dir", t.TempDir()), p, map[string][]sighting{}}
	r.converge(p)
	conns := map[string]*nats.Conn{}
	subs := map[string]*nats.Subscription{}
	for _, profile := range slices.Concat(routedAdmins, p.profiles) {
		r.HandOut(profile.name+".u", "")
		nc := natstest.Must(natstest.Dial(r.URL, r.Logins[profile.name+".u"], nats.CustomInboxPrefix("_INBOX_"+profile.name)))(t)
		defer nc.Close()
		conns[profile.name] = nc
		switch profile.op {
		case "admin":
			subs[profile.name] = natstest.Must(nc.SubscribeSync(">"))(t)
		case "subscribe":
			subs[profile.name] = natstest.Must(nc.SubscribeSync(profile.subjects))(t)
		}
		natstest.OK(t, rig.ActingUser{Conn: nc}.Refusal())
	}
	for _, s := range p.stores {
		for _, mark := range s.marks() {
			m := &nats.Msg{Subject: mark, Header: nats.Header{markHeader: {mark}}}
			natstest.Must(conns["to-"+strings.ToLower(s.name)].RequestMsg(m, rig.Patience))(t)
		}
	}
	hear := func() {
		for name, sub := range subs {
			natstest.OK(t, rig.ActingUser{Conn: conns[name]}.Refusal())
			for waiting, _, _ := sub.Pending(); waiting > 0; waiting-- {
				m := natstest.Must(sub.NextMsg(rig.Patience))(t)
				if !strings.HasPrefix(m.Reply, "$JS.ACK.") { // not a delivery to a source or mirror
					r.note(name, m.Header, m.Subject)
				}
			}
		}
	}
	natstest.Await(t, func() string {
		for _, s := range p.stores {
			r.readStore(conns[s.account], s)
		}
		hear()
		return r.underway()
	})
	hear()
	for _, profile := range p.profiles {
		if profile.op == "read" || profile.op == "consume" {
			r.pullAll(rig.ActingUser{Conn: conns[profile.name]}, profile)
		}
	}
	return r
}

// converge applies a policy, after which nothing may be left to do.
func (r *routedServer) converge(p routedPolicy) {
	text := p.with(slices.Concat(routedAdmins, p.profiles)...).String()
	natstest.OK(r, os.WriteFile(r.Path("policy.yaml"), []byte(text), 0o600))
	if code, out, errs := r.Apply("policy.yaml", "--yes"); code != 0 {
		r.Fatalf("apply exited %d\n%s%s%s", code, text, out, errs)
	}
	if code, out, errs := r.Apply("policy.yaml", "--plan"); code != 0 || !strings.Contains(out, "nothing to do") {
		r.Fatalf("the second apply exited %d\n%s%s%s", code, text, out, errs)
	}
}

func (r *routedServer) note(place string, header nats.Header, subject string) {
	if mark := header.Get(markHeader); mark != "" {
		r.seen[place] = append(r.seen[place], sighting{mark, subject, header.Get(server.JSStreamSource) != ""})
	}
}

func (r *routedServer) readStore(nc *nats.Conn, s routedStore) {
	js := natstest.Must(natstest.LegacyJetStream(nc))(r)
	last := natstest.Must(js.StreamInfo(s.stream()))(r).State.LastSeq
	for seq := uint64(len(r.seen[s.name])) + 1; seq <= last; seq++ {
		m := natstest.Must(js.GetMsg(s.stream(), seq))(r)
		r.note(s.name, m.Header, m.Subject)
	}
}

func (r *routedServer) pullAll(c rig.ActingUser, p routedProfile) {
	natstest.Must(c.Create(p.store, p.name, p.subjects, fmt.Sprintf(`"durable_name":%q,"ack_policy":"explicit"`, p.name)))(r)
	sub := natstest.Must(c.Send("$JS.API.CONSUMER.MSG.NEXT."+p.store+"."+p.name, `{"batch":1000,"no_wait":true}`))(r)
	for {
		m := natstest.Must(sub.NextMsg(rig.Patience))(r)
		if m.Header.Get("Status") != "" {
			break
		}
		r.note(p.name, m.Header, m.Subject)
	}
}

// underway names a store or account that has not yet got all that the others have sent to it, or returns "".
func (r *routedServer) underway() string {
	count := func(seen []sighting, patterns ...string) (n int) {
		for _, s := range seen {
			if slices.ContainsFunc(patterns, func(p string) bool { return p != "" && server.SubjectsCollide(p, s.subject) }) {
				n++
			}
		}
		return n
	}
	want := map[string]int{"other": count(r.seen["main"], r.policy.export)}
	for _, s := range r.policy.stores {
		captured := slices.DeleteFunc(slices.Clone(r.seen[s.account]), func(s sighting) bool { return s.sourced })
		want[s.name] = count(captured, s.subjects()...) + count(r.seen[s.origin], ">")
		want[s.account] += len(s.marks()) + count(r.seen[s.name], s.republish.src)
	}
	for place, n := range want {
		if len(r.seen[place]) != n {
			return fmt.Sprintf("%s has %v, want %d messages", place, r.seen[place], n)
		}
	}
	return ""
}

// subjectsOf returns the subjects under which a profile, store or account has got a mark.
func (r *routedServer) subjectsOf(place, mark string) (out []string) {
	for _, s := range r.seen[place] {
		if s.mark == mark && !slices.Contains(out, s.subject) {
			out = append(out, s.subject)
		}
	}
	return out
}
