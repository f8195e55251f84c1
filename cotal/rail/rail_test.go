//go:build integration

package rail_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const patience = natstest.Patience

var (
	alice = ep.Caller{ID: "local.alice", UID: strings.Repeat("a", 26)}
	self  = ep.Incarnation{Instance: strings.Repeat("i", 26), Epoch: 3}
	dice  = ep.Definition{Endpoint: "com.acme.dice", Commands: []ep.CommandDefinition{{Declaration: ep.Declaration{Name: "roll"}}}}
)

// rig is a server and a caller with the credentials of their profiles. A call with the arguments "wait" runs until released.
type rig struct {
	caller   *rail.Caller
	server   *rail.Server
	command  *ep.Command
	call     rail.Call
	runs     atomic.Int64
	released chan struct{}
	observed chan *ep.Error
	sent     cotaltest.Transcript // what the caller sends
}

func newRig(t *testing.T) *rig {
	s := cotaltest.New(t, cotaltest.Options{})
	contract, _, err := dice.Build()
	cotaltest.OK(t, err)
	command := contract.Commands["roll"]
	r := &rig{command: command, call: rail.Call{Op: command.Op(dice.Endpoint)}, released: make(chan struct{}), observed: make(chan *ep.Error, 20_000)}
	r.server = &rail.Server{Space: cotaltest.Name, Endpoint: dice.Endpoint, Self: self,
		Observe: func(_ ep.Address, failure *ep.Error, _ time.Duration) { r.observed <- failure },
		Conn: s.Dial("endpoint-serve", "space", map[string]any{"endpoint": dice.Endpoint, "instance": self.Instance, "epoch": "3",
			"commands": []any{map[string]any{"name": "roll", "class": "ephemeral"}}})}
	cotaltest.OK(t, r.server.Listen(t.Context(), command, r.handle, ep.All, ep.Inst))
	cotaltest.OK(t, r.server.Conn.Flush())
	params := map[string]any{"owner": "local", "actor": "alice", "uid": alice.UID,
		"capabilities": []any{cotaltest.GrantInstance(dice, self.Instance)}}
	nc := cotaltest.Must(s.Env(r.sent.Option()).Connect(t.Context(), duty.Login{Profile: "agent", Account: duty.InSpace, Params: params}))(t)
	t.Cleanup(nc.Close)
	r.caller = cotaltest.Must(rail.NewCaller(nc, cotaltest.Name, alice))(t)
	return r
}

func TestRail(t *testing.T) {
	r := newRig(t)
	t.Run("subscriptions", r.subscriptions)
	t.Run("bodies", r.bodies)
	t.Run("nonces", r.nonces)
	t.Run("earlier recipient", r.earlierRecipient)
	t.Run("lines", r.lines)
	t.Run("flood", r.flood)
	t.Run("end", r.end)
}

// TestRepeatBacksOff repeats a call that is always refused. The deadline is the caller's own, and it ends the repeats.
func TestRepeatBacksOff(t *testing.T) {
	r := newRig(t)
	r.server.Drain(t.Context())
	var attempts atomic.Int64
	var overlong atomic.Bool
	busy := &rail.Server{Conn: r.server.Conn, Space: r.server.Space, Endpoint: dice.Endpoint, Self: self}
	cotaltest.OK(t, busy.Listen(t.Context(), r.command, func(_ context.Context, req *rail.Request) (any, error) {
		if attempts.Add(1); req.DeadlineMs > 3000 {
			overlong.Store(true)
		}
		return nil, ep.Refuse(ep.Unavailable, "not now")
	}, ep.Inst))
	cotaltest.OK(t, busy.Conn.Flush())
	call := r.call
	call.Rail, call.Instance, call.Repeat = ep.Inst, self.Instance, true
	began := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second) // the first pause fits into it many times, but 15 growing ones do not
	defer cancel()
	_, err := r.caller.Call(ctx, call)
	if n := attempts.Load(); err == nil || n < 2 || n > 15 || overlong.Load() || time.Since(began) > patience {
		t.Fatalf("got %v after %d attempts and %v; a deadline beyond the caller's: %t", err, n, time.Since(began), overlong.Load())
	}
}

// subscriptions reads what the caller sends. A call first subscribes to its own nonce, and a cast subscribes to nothing.
func (r *rig) subscriptions(t *testing.T) {
	operations := regexp.MustCompile(`(?m)^(SUB|PUB) cotal\S+`)
	sent := func() string { <-r.observed; return strings.Join(operations.FindAllString(r.sent.Take(), -1), ", ") }
	const publish = "PUB cotal.main.ep.one.com_acme_dice.roll."
	tail, call := "local.alice."+alice.UID+".", r.call
	cotaltest.OK(t, r.caller.Cast(call))
	if got := sent(); !strings.HasPrefix(got, publish+tail) || strings.Contains(got, "SUB ") {
		t.Errorf("a cast: got %s", got)
	}
	call.ID = "own" // the subscription ends with the call
	nonce := strings.Trim(string(cotaltest.Must(r.caller.Call(t.Context(), call))(t).Data), `" `)
	if got, want := sent(), "SUB cotal.main.ep.reply.com_acme_dice.*.*."+tail+nonce+", "+publish+tail+nonce; got != want {
		t.Errorf("a call: got %s, want %s", got, want)
	}
	r.runs.Store(0)
}

// bodies sends requests that claim more than their subjects say.
func (r *rig) bodies(t *testing.T) {
	nc, other := r.caller.Conn, strings.Repeat("b", 26)
	a, request, good, err := r.caller.Prepare(r.call, patience)
	cotaltest.OK(t, err)
	inbox := nc.NewInbox()
	replies, elsewhere := cotaltest.Must(nc.SubscribeSync(a.Replies()))(t), cotaltest.Must(nc.SubscribeSync(inbox))(t)
	send := func(subject string, header nats.Header, old, edited string) {
		body := strings.Replace(string(good), old, edited, 1)
		cotaltest.OK(t, nc.PublishMsg(&nats.Msg{Subject: subject, Reply: inbox, Header: header, Data: []byte(body)}))
	}
	for _, tt := range []struct {
		old, new string
		want     ep.Code
	}{
		{`"local.alice"`, `"local.bob"`, ep.SenderMismatch},
		{`"from"`, `"target":{"owner":"local","actor":"bob","lifecycleUid":"` + other + `"},"from"`, ep.TargetMismatch},
		{`"from"`, `"bind":{"instanceId":"` + self.Instance + `","epoch":2},"from"`, ep.Expired},
		{`"from"`, `"bind":{"instanceId":"` + other + `","epoch":3},"from"`, ep.FailedPrecondition},
		{`"roll"`, `"cheat"`, ep.OpMismatch},
		{`"ephemeral"`, `"journal"`, ep.ClassMismatch},
		{`"inputDigest"`, `"other"`, ep.ContractMismatch},
		{`"v":1`, `"v":2`, ep.UnsupportedVersion},
		{`"v":1`, `"v":2,"v":1`, ep.BadRequest},
		{`"from"`, `"deadlineMs":-1,"from"`, ep.BadRequest},
		{`"from"`, `"replyTo":"` + inbox + `","reply":"` + inbox + `","epoch":9,"auth":"all","from"`, ""}, // unknown fields are ignored
	} {
		send(a.Subject(), nil, tt.old, tt.new)
		msg, reply := cotaltest.Must(replies.NextMsg(patience))(t), ep.Reply{Error: &ep.Error{}}
		cotaltest.OK(t, json.Unmarshal(msg.Data, &reply))
		<-r.observed
		if refused := tt.want != ""; reply.Error.Code != tt.want || refused != (reply.Error.Outcome == ep.NotExecuted) ||
			refused != (r.runs.Swap(0) == 0) || msg.Subject != a.Reply(self) || tt.want != ep.BadRequest && reply.ID != request.ID {
			t.Errorf("%s: got %s on %s, want %q", tt.new, msg.Data, msg.Subject, tt.want)
		}
	}
	// These three get no reply, and only the cast runs. So the next reply is that of the last call.
	send(a.Subject(), nats.Header{nats.JSStream: {"CHAT"}}, "", "")
	send(strings.TrimSuffix(a.Subject(), a.Nonce)+"short", nil, "", "")
	send(a.Subject(), nil, `"replyExpected":true`, `"replyExpected":false`)
	<-r.observed
	send(a.Subject(), nil, request.ID, "last")
	last := string(cotaltest.Must(replies.NextMsg(patience))(t).Data)
	if astray, _, _ := elsewhere.Pending(); !strings.Contains(last, `"id":"last"`) || r.runs.Swap(0) != 2 || astray != 0 {
		t.Errorf("got %s, and %d replies where the sender has asked for them", last, astray)
	}
}

func (r *rig) nonces(t *testing.T) {
	before, seen, call := r.caller.Conn.NumSubscriptions(), map[string]bool{}, r.call
	_, first, _, _ := r.caller.Prepare(call, patience)
	if _, second, _, _ := r.caller.Prepare(call, patience); first.ID == second.ID {
		t.Errorf("two requests have the id %s", first.ID)
	}
	call.ID = "same" // a caller-chosen id must get a new nonce for each call
	for i := range 20 {
		if i == 10 {
			call.Rail, call.Instance = ep.Inst, self.Instance
		}
		answer := cotaltest.Must(r.caller.Call(t.Context(), call))(t)
		if nonce := string(answer.Data); seen[nonce] || len(nonce) < 3+26 || answer.By != self { // 26 letters of base32 have 130 bits
			t.Errorf("got the nonce %s from %v", nonce, answer.By)
		}
		seen[string(answer.Data)] = true
	}
	if got := r.caller.Conn.NumSubscriptions(); got != before || r.runs.Load() != 20 { // results are not cached, so a repeated id runs again
		t.Errorf("got %d subscriptions and %d runs, want %d and 20", got, r.runs.Load(), before)
	}
}

// earlierRecipient answers on a nonce that it knows from an earlier call, before the recipient of the next call does.
func (r *rig) earlierRecipient(t *testing.T) {
	nc, nonces := r.server.Conn, map[string]bool{}
	call := r.call
	call.Op.Command = ep.Describe
	var reused atomic.Bool
	sub := cotaltest.Must(nc.QueueSubscribe(r.server.Space.Subject("ep.one", ep.Token(dice.Endpoint), ep.Describe, ">"), ep.Token(dice.Endpoint),
		func(msg *nats.Msg) {
			a, _ := ep.ParseAddress(msg.Subject)
			var in ep.Request
			_ = ep.Unmarshal(msg.Data, &in) // without the id the call fails
			if nonces[a.Nonce] {
				reused.Store(true)
				for _, guess := range []string{`{"v":1,"id":"guess","ok":true,"data":0}`, `{"v":1,"id":"","ok":true,"data":0}`, "junk"} {
					_ = nc.Publish(a.Reply(self), []byte(guess))
				}
			}
			nonces[a.Nonce] = true
			_ = nc.Publish(a.Reply(self), fmt.Appendf(nil, `{"v":1,"id":%q,"ok":true,"data":1}`, in.ID))
		}))(t)
	defer sub.Unsubscribe()
	cotaltest.OK(t, nc.Flush())
	before := r.caller.Conn.NumSubscriptions()
	cotaltest.Await(t, "a call on a known nonce", func() bool {
		if answer, err := r.caller.Call(t.Context(), call); err != nil || string(answer.Data) != "1" {
			t.Fatalf("got %s, %v, want the answer that repeats the id", answer.Data, err)
		}
		return reused.Load()
	})
	cotaltest.Await(t, "the end of the line", func() bool { return r.caller.Conn.NumSubscriptions() <= before })
}

// lines calls an instance of which two processes run, so that each call gets two answers.
func (r *rig) lines(t *testing.T) {
	twin := &rail.Server{Conn: r.server.Conn, Space: r.server.Space, Endpoint: dice.Endpoint, Self: self}
	cotaltest.OK(t, twin.Listen(t.Context(), r.command, r.handle, ep.Inst))
	cotaltest.OK(t, twin.Conn.Flush())
	defer twin.Drain(t.Context())
	before, call, nonces := r.caller.Conn.NumSubscriptions(), r.call, sync.Map{}
	call.Rail, call.Instance = ep.Inst, self.Instance
	var reused atomic.Bool
	var callers sync.WaitGroup
	for k := range 4 {
		callers.Go(func() {
			for i, call := 0, call; i < 100; i++ {
				call.Args = k*100 + i
				answer, err := r.caller.Call(t.Context(), call)
				nonce, args, _ := strings.Cut(string(answer.Data), " ")
				if _, again := nonces.Swap(nonce, true); err != nil || args != fmt.Sprint(call.Args, `"`) {
					t.Errorf("call %d: got %s, %v", call.Args, answer.Data, err)
				} else if again {
					reused.Store(true)
				}
			}
		})
	}
	if callers.Wait(); !reused.Load() {
		t.Error("no line has carried a second call")
	}
	cotaltest.Await(t, "the end of the lines", func() bool { return r.caller.Conn.NumSubscriptions() == before })
}

func (r *rig) handle(_ context.Context, req *rail.Request) (any, error) {
	if r.runs.Add(1); string(req.Args) == `"wait"` {
		<-r.released
	}
	return req.Address.Nonce + " " + string(req.Args), nil
}

// flood holds the handlers until all calls beyond the bound are refused.
func (r *rig) flood(t *testing.T) {
	const places = 1024
	calls := 10_000
	if !tier.Long {
		calls = 1500
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*patience)
	defer cancel()
	var answered, refused atomic.Int64
	var callers sync.WaitGroup
	call, before := r.call, heap()
	call.Args = "wait"
	for range calls {
		callers.Go(func() {
			_, err := r.caller.Call(ctx, call)
			if failure, failed := errors.AsType[*ep.Error](err); !failed {
				answered.Add(1)
			} else if refused.Add(1); failure.Code != ep.ResourceExhausted || failure.Outcome != ep.NotExecuted {
				t.Error(err)
			}
		})
	}
	cotaltest.Await(t, "the refusals", func() bool { return refused.Load() >= int64(calls-places) })
	if grown := heap() - before; grown > 64<<20 {
		t.Errorf("the heap of caller, broker and server has grown by %d MiB", grown>>20)
	}
	close(r.released)
	if callers.Wait(); answered.Load() != places {
		t.Errorf("got %d answers, want %d", answered.Load(), places)
	}
}

func heap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// end drains a server that is busy, and closes a caller that waits.
func (r *rig) end(t *testing.T) {
	r.released = make(chan struct{})
	r.runs.Store(0)
	call, ended := r.call, make(chan error)
	call.Args = "wait"
	go func() { _, err := r.caller.Call(t.Context(), call); ended <- err }()
	cotaltest.Await(t, "the handler", func() bool { return r.runs.Load() == 1 })
	var draining sync.WaitGroup
	draining.Go(func() { r.server.Drain(t.Context()) })
	want := func(err error, code ep.Code, outcome ep.Outcome) bool {
		failure, ok := errors.AsType[*ep.Error](err)
		return ok && failure.Code == code && failure.Outcome == outcome
	}
	cotaltest.Await(t, "no responders", func() bool {
		_, err := r.caller.Call(t.Context(), r.call)
		return want(err, ep.Unavailable, ep.NotExecuted)
	})
	r.caller.Conn.Close()
	if err := <-ended; !want(err, ep.Unavailable, ep.Unknown) {
		t.Errorf("closed while it waits: got %#v", err)
	}
	close(r.released)
	draining.Wait()
}
