//go:build integration

package spacetest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spacetest"
	"github.com/cotalctl/cotalctl/internal/nats/raw"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
)

// thief attacks a space with one stolen credential. An unrestricted client of the same account stores the messages to be delivered and
// waits for the server.
type thief struct {
	*spacetest.Holder
	t       *testing.T
	set     *compile.PermissionSet
	nc      *nats.Conn
	js      nats.JetStreamContext
	streams []nats.StreamConfig
	actor   string
	n       int
}

// witness is a stream in the thief's account that proves a redirect works.
const witness = "WITNESS"

// thieves returns one thief for each account in which the profile may publish.
func thieves(t *testing.T, s *spacetest.Space, profile string, values map[string]any) []*thief {
	t.Helper()
	values = merged(values, map[string]any{"connId": "thief0123456789abcdefghij"})
	var out []*thief
	for _, account := range s.Topology.Accounts {
		set := s.Grants(t, account, profile, values)
		if set.Pub.Mode != compile.ModePatterns {
			continue
		}
		actor, _ := values["actor"].(string)
		out = append(out, newThief(t, s, s.OpenIn(t, account, profile, values), set, actor))
	}
	if len(out) == 0 {
		t.Fatalf("%s may publish nowhere", profile)
	}
	return out
}

func newThief(t *testing.T, s *spacetest.Space, holder *spacetest.Holder, set *compile.PermissionSet, actor string) *thief {
	t.Helper()
	h := &thief{t: t, set: set, actor: actor, Holder: holder, nc: s.Servers[0].Connect(t, s.Account(t, set.Account).User(t, everything))}
	var err error
	if h.js, err = natstest.LegacyJetStream(h.nc); err != nil {
		t.Fatal(err)
	}
	stream := &nats.StreamConfig{Name: witness, Subjects: []string{"witness.>"}, Storage: nats.MemoryStorage}
	if _, err := h.js.AddStream(stream); err != nil {
		t.Fatal(err)
	}
	for info := range h.js.Streams() {
		h.streams = append(h.streams, info.Config)
	}
	return h
}

// landed counts the messages in the witness stream.
func (h *thief) landed() uint64 {
	h.t.Helper()
	h.barrier("witness.barrier")
	info, err := h.js.StreamInfo(witness)
	if err != nil {
		h.t.Fatal(err)
	}
	return info.State.Msgs
}

// id returns a token that is unique in the account.
func (h *thief) id() string {
	h.n++
	return fmt.Sprintf("%s%s%d", h.set.Profile[:3], h.actor, h.n)
}

// barrier waits until the target's stream has processed and answered all earlier messages. It publishes with an impossible expected
// sequence, which the stream refuses in order without storing anything.
func (h *thief) barrier(target string) {
	h.t.Helper()
	barrier(h.t, h.nc, target)
}

func barrier(t *testing.T, nc *nats.Conn, target string) {
	t.Helper()
	msg := nats.NewMsg(target)
	msg.Header.Set(nats.ExpectedLastSeqHdr, "999999999")
	answer, err := nc.RequestMsg(msg, spacetest.Patience)
	if err != nil || !strings.Contains(string(answer.Data), `"error"`) {
		t.Fatalf("barrier on %s: got %v %v, want the stream's refusal", target, answer, err)
	}
}

// must sends a protocol line and fails the test if the server refuses it.
func (h *thief) must(op string) {
	h.t.Helper()
	if errs := h.Do(op)[0].Errs; len(errs) != 0 {
		h.t.Fatalf("%s: %s: %v", h.set.Profile, op, errs)
	}
}

// redirect is one way to make the server publish to a subject that the client chooses.
type redirect struct {
	kind string
	run  func(targets []string)
}

// silent is the kind of redirect that the server ignores: only the sender gets a no-responders status.
const silent = "no responders"

// fire redirects to every target and waits for a message on each, because the server answers API requests in any order.
func (h *thief) fire(r redirect, targets []string) {
	h.t.Helper()
	var taps []*nats.Subscription
	for _, target := range targets {
		tap, err := h.nc.SubscribeSync(target)
		if err != nil {
			h.t.Fatal(err)
		}
		defer tap.Unsubscribe() //nolint:errcheck // the connection ends with the test
		taps = append(taps, tap)
	}
	if err := h.nc.FlushTimeout(spacetest.Patience); err != nil {
		h.t.Fatal(err)
	}
	r.run(targets)
	if r.kind == silent || r.kind == "push" { // a push does its own waiting, because it cannot reach every target
		return
	}
	for _, tap := range taps {
		if _, err := tap.NextMsg(spacetest.Patience); err != nil {
			h.t.Fatalf("%s: nothing was sent to %s: %v", r.kind, tap.Subject, err)
		}
	}
}

// redirects returns every redirect that the thief's grants allow, in grant order.
func (h *thief) redirects() []redirect {
	h.t.Helper()
	var out []redirect
	for _, e := range h.set.Pub.Allow {
		tokens := strings.Split(e.Pattern, ".")
		api := strings.TrimPrefix(e.Pattern, "$JS.API.")
		switch {
		case strings.HasPrefix(api, "CONSUMER.MSG.NEXT."):
			out = append(out, h.pulls(tokens[5], tokens[6])...)
		case strings.HasPrefix(api, "CONSUMER.CREATE."):
			out = append(out, h.asks("CONSUMER.CREATE", e.Pattern), h.pushes(e.Pattern))
		case api != e.Pattern:
			out = append(out, h.asks(verb(api), e.Pattern))
		case strings.HasPrefix(e.Pattern, "$JS.ACK."):
			out = append(out, h.ackPulls(tokens[2], tokens[3])...)
		case strings.HasPrefix(e.Pattern, "$JS.FC."): // flow control gets no reply
		default:
			out = append(out, h.publishes(e.Pattern)...)
		}
	}
	return out
}

// verb returns the part of an API subject before the stream name: the tokens in upper case.
func verb(api string) string {
	var out []string
	for _, token := range strings.Split(api, ".") {
		if strings.ToUpper(token) != token {
			break
		}
		out = append(out, token)
	}
	return strings.Join(out, ".")
}

// captured returns a subject of the grant that a stream of the account stores, and that stream.
func (h *thief) captured(pattern string) (own, stream string, ok bool) {
	for _, s := range h.streams {
		for _, captured := range s.Subjects {
			if both, ok := subject.Intersect(subject.Pattern(pattern), subject.Pattern(captured)); ok {
				return probe.Fill(string(both), h.id()), s.Name, true
			}
		}
	}
	return "", "", false
}

// publishes returns the redirects of a publish: its ack, a duplicate's ack and an error. If no stream captures the subject, the only reply
// is "no responders".
func (h *thief) publishes(pattern string) []redirect {
	own, _, ok := h.captured(pattern)
	if !ok {
		return []redirect{{silent, func(targets []string) {
			for _, target := range targets {
				h.must(natstest.PubOp(probe.Fill(pattern, h.id()), target, "x"))
			}
		}}}
	}
	return []redirect{
		{"acknowledgement", func(targets []string) {
			for _, target := range targets {
				h.must(natstest.PubOp(own, target, "x"))
			}
		}},
		{"duplicate", func(targets []string) {
			for _, target := range targets {
				id := "Nats-Msg-Id: " + h.id()
				h.must(raw.Pub(own, "_INBOX_nobody", "x", id))
				h.must(raw.Pub(own, target, "x", id))
			}
		}},
		{"refusal", func(targets []string) {
			for _, target := range targets {
				h.must(raw.Pub(own, target, "x", nats.ExpectedLastSeqHdr+": 999999999"))
			}
		}},
	}
}

// asks returns the redirect of an API request's JSON reply, which may be an error.
func (h *thief) asks(kind, pattern string) redirect {
	return redirect{kind, func(targets []string) {
		for _, target := range targets {
			h.must(natstest.PubOp(probe.Fill(pattern, h.id()), target, `{"seq":1}`))
		}
	}}
}
