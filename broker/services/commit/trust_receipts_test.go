//go:build integration

package commit_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func TestReceipts(t *testing.T) {
	inOneSpace(t, map[string]func(*testing.T, *cotaltest.Space){
		"each route has them": testReceiptRoutes, "a forged one fails": testForgedReceipts,
		"the commit service stores only what it derives": testReceiptHandIn, "they outlast the key": testOldReceipts})
}

var routes = []string{"note", "build", "job"}

func testPayments(t *testing.T, s *cotaltest.Space) {
	w, effects := newWorld(t, s, priced("build")), new(counter)
	if err := w.open(w.creds, effects.all()).Run(w.ctx); err == nil || !strings.Contains(err.Error(), "VerifyPayments") {
		t.Errorf("Run without a verifier: got %v, want a refusal", err)
	}
	ephemeral := definition("com.acme.never")
	declare(func(d *ep.Declaration) { d.Priced, d.Class = true, wire.ClassEphemeral }, "ping")(&ephemeral)
	refused(t, second(w.Connect(w.creds).Serve(w.ctx, &ephemeral)), ep.ContractInvalid)

	var away atomic.Bool
	i := w.open(w.creds, effects.all())
	i.VerifyPayments(func(ctx context.Context, r *cotal.Request, proof string) (string, error) {
		if away.Swap(false) {
			return "", ep.Refuse(ep.Unavailable, "the bank is away")
		}
		return acceptPaid(ctx, r, proof)
	})
	w.run(i)
	effects.gives(t, "no proof", w.try("build"), denied)
	effects.gives(t, "a bare assertion", w.try("build", cotal.WithPayment("settled")), denied)
	effects.gives(t, "paid", w.try("build", cotal.WithPayment("paid:a"), cotal.ID("one")), "ok")
	cotaltest.OK(t, w.try("build", cotal.WithPayment("paid:a"), cotal.ID("one"))) // the same request, and no second effect
	effects.gives(t, "another id", w.try("build", cotal.WithPayment("PAID:A")), "conflict not-executed")
	_, w.e = w.caller("bob")
	effects.gives(t, "another caller", w.try("build", cotal.WithPayment("paid:a"), cotal.ID("one")), "conflict not-executed")
	effects.gives(t, "not priced", w.try("job", cotal.WithPayment("paid:b")), "bad-request not-executed")
	effects.gives(t, "the receipt of a call", w.try("ping", cotal.WithReceipt()), "bad-request not-executed")
	away.Store(true)
	effects.gives(t, "the bank comes back", w.try("build", cotal.WithPayment("paid:b")), "ok")
}

func testReceiptRoutes(t *testing.T, s *cotaltest.Space) {
	w := newWorld(t, s, priced(routes...))
	i := w.sell(w.creds, new(counter).all())
	facts, _ := w.stores()
	for _, command := range routes {
		paid := w.submit(command, 2, cotal.WithPayment("paid:"+command))
		got, c := cotaltest.Must(paid.Receipt(w.ctx))(t), w.e.Contract.Commands[command]
		want := ep.Receipt{Seal: got.Seal, TS: got.TS, RequestID: paid.ID, SourceSeq: paid.Decision.SourceSeq, Endpoint: w.def.Endpoint, Command: command,
			Instance: ep.Emitter{ID: i.conn.Self().ID, Incarnation: i.Self}, Caller: w.alice.Self(), ArgsDigest: ep.Digest([]byte("2")),
			SchemaDigests: ep.Digests{Input: c.InputDigest, Output: c.OutputDigest}, Outcome: ep.ReceiptOutcome{OK: true}}
		if command != "note" {
			want.ResultDigest = ep.Digest([]byte("4"))
		}
		equal(t, want, got.Receipt)
		subject := fmt.Sprintf("cotal.main.epf.%s.receipt.%s.%s.%s.%d", ep.Token(w.def.Endpoint), want.Caller.ID, want.Caller.UID, paid.ID, want.SourceSeq)
		equal(t, string(got.Signed), string(cotaltest.Must(facts.Get(w.ctx, subject))(t).Data))
		equal(t, ep.ReceiptOutcome{Code: ep.PermissionDenied}, cotaltest.Must(w.submit(command, 2).Receipt(w.ctx))(t).Outcome)
	}
	target := targetOf(w)
	equal(t, true, cotaltest.Must(w.submit("coach", 2, target, cotal.WithReceipt()).Receipt(w.ctx))(t).Outcome.OK)
	equal(t, "failed-precondition unknown", verdictOf(second(w.submit("coach", 2, target).Receipt(w.ctx))))
	i.stop()

	g := newGate()
	w.sell(w.creds, handlers{"build": g.handle})
	leased, cancelled := w.submit("job", 2, cotal.WithPayment("paid:worker")), w.submit("build", 2, cotal.WithPayment("paid:cancelled"))
	cotaltest.OK(t, cotaltest.Must(w.e.Lease(w.ctx, "jobs", 0))(t).Commit(w.ctx, 5, nil))
	equal(t, ep.Digest([]byte("5")), cotaltest.Must(leased.Receipt(w.ctx))(t).ResultDigest)
	receive(w, g.started)
	cotaltest.OK(t, cancelled.Cancel(w.ctx, ep.Terminate))
	equal(t, ep.ReceiptOutcome{Code: ep.Cancelled}, cotaltest.Must(cancelled.Receipt(w.ctx))(t).Outcome)
	w.drained()
}

func testForgedReceipts(t *testing.T, s *cotaltest.Space) {
	w, effects := newWorld(t, s), new(counter)
	i := w.serve(w.creds, effects.all())
	genuine := cotaltest.Must(w.submit("build", 2, cotal.WithReceipt()).Receipt(w.ctx))(t)
	effects.Store(0)
	auditor := w.Agent(w.name("auditor"), map[string]any{"reads": "mediated"})
	own := w.Signer("com.acme", map[string]any{"receipts": []string{w.def.Endpoint}})
	by := func(signer ep.Signer, change func(*ep.Receipt)) json.RawMessage {
		r := genuine.Receipt
		r.Seal = signer.Seal()
		change(&r)
		return cotaltest.Must(signer.Sign(r))(t)
	}
	same := func(*ep.Receipt) {}
	for name, c := range map[string]struct {
		signed       []byte
		args, result any
		want         ep.Code
	}{
		"genuine":             {genuine.Signed, 2, 4, ""},
		"by the domain's key": {by(own, same), 2, 4, ""},
		"other arguments":     {genuine.Signed, 3, 4, ep.PermissionDenied},
		"no result":           {genuine.Signed, 2, nil, ep.PermissionDenied},
		"edited":              {bytes.Replace(genuine.Signed, []byte(`"build"`), []byte(`"spawn"`), 1), 2, 4, ep.PermissionDenied},
		"another endpoint":    {by(own, func(r *ep.Receipt) { r.Endpoint = "com.acme.other" }), 2, 4, ep.PermissionDenied},
		"another space":       {by(own, func(r *ep.Receipt) { r.Space = "other" }), 2, 4, ep.PermissionDenied},
		"before its key":      {by(own, func(r *ep.Receipt) { r.TS -= 2 * time.Hour.Milliseconds() }), 2, 4, ep.PermissionDenied},
		"from the future":     {by(own, func(r *ep.Receipt) { r.TS += time.Hour.Milliseconds() / 2 }), 2, 4, ep.PermissionDenied},
		"another role":        {by(w.Signer("com.acme", map[string]any{"traits": []string{w.def.Endpoint}}), same), 2, 4, ep.PermissionDenied},
		"another's key":       {by(w.Signer(w.alice.Self().ID, map[string]any{"receipts": []string{w.def.Endpoint}}), same), 2, 4, ep.PermissionDenied},
		"no signature":        {bytes.Replace(genuine.Signed, []byte(genuine.Sig), nil, 1), 2, 4, ep.ContractInvalid},
		"no space":            {by(own, func(r *ep.Receipt) { r.Space = "" }), 2, 4, ep.ContractInvalid},
		"no signer":           {by(own, func(r *ep.Receipt) { r.Signer = ep.Key{} }), 2, 4, ep.ContractInvalid},
		"another type":        {cotaltest.Must(own.Sign(ep.GuardObligation{Seal: own.Seal()}))(t), 2, 4, ep.ContractInvalid},
	} {
		if _, err := auditor.VerifyReceipt(w.ctx, c.signed, c.args, c.result); ep.CodeOf(err) != c.want {
			t.Errorf("%s: got %v, want the code %q", name, err, c.want)
		}
	}
	effects.gives(t, "a receipt as authority", w.try("ping", cotal.WithHandle(ep.Chain{genuine.Signed})), "contract-invalid not-executed")

	// Forge the fact by storing the valid receipt of another request.
	i.stop()
	later := w.submit("build", 2, cotal.WithReceipt())
	facts, _ := w.stores()
	cotaltest.Must(facts.Create(w.ctx, later.Decision.ReceiptFact(cotaltest.Name, w.def.Endpoint), genuine.Signed))(t)
	w.serve(w.creds, effects.all())
	w.ends(later, "succeeded 4")
	equal(t, "permission-denied unknown", verdictOf(second(later.Receipt(w.ctx))))
	w.RevokeSigner(genuine.Signer.KeyID)
	refused(t, second(auditor.VerifyReceipt(w.ctx, genuine.Signed, 2, 4)), ep.PermissionDenied)
}

func testReceiptHandIn(t *testing.T, s *cotaltest.Space) {
	w, connected := newWorld(t, s), make(chan *nats.Conn, 8)
	conn := w.Connect(w.creds, cotal.NATS(nats.ConnectHandler(func(nc *nats.Conn) { connected <- nc })))
	caller := cotaltest.Must(rail.NewCaller(receive(w, connected), cotaltest.Name, conn.Self()))(t)
	self, goal := cotaltest.Must(conn.Serve(w.ctx, nil))(t).Self, w.submit("build", 2, cotal.WithReceipt())
	settle := func(step ep.Settle) (settled ep.Settled, err error) {
		step.Endpoint, step.Incarnation, step.Caller, step.ID = w.def.Endpoint, self, w.alice.Self(), goal.ID
		var answer rail.Answer
		cotaltest.Await(t, "the commit service", func() bool {
			answer, err = caller.Call(w.ctx, rail.Call{Op: ep.DeliveryContract().Commands[ep.SettleCommand].Op(ep.Delivery), Mode: ep.Self, Args: step})
			return ep.CodeOf(err) != ep.Unavailable
		})
		if err == nil {
			err = ep.Unmarshal(answer.Data, &settled)
		}
		return settled, err
	}
	refused(t, second(settle(ep.Settle{Step: ep.StepReceipt, Data: []byte("{}")})), ep.FailedPrecondition)
	derived := *cotaltest.Must(settle(ep.Settle{Step: ep.StepFinish, State: ep.GoalFailed, Error: ep.Refuse(ep.NotFound, "no")}))(t).Unsigned
	handIn := func(u creds.User, change func(*ep.Receipt)) error {
		signer, r := ep.Signer{Space: cotaltest.Name, KeyID: u.Key, Key: cotaltest.Must(nkeys.FromSeed([]byte(u.Seed)))(t)}, derived
		r.Seal = signer.Seal()
		change(&r)
		return second(settle(ep.Settle{Step: ep.StepReceipt, Data: cotaltest.Must(signer.Sign(r))(t)}))
	}
	users := cotaltest.Must(creds.Parse(w.creds))(t).Users
	refused(t, handIn(users[0], func(*ep.Receipt) {}), ep.PermissionDenied) // the agent's key is not an anchor
	for _, change := range []func(*ep.Receipt){
		func(r *ep.Receipt) { r.Outcome = ep.ReceiptOutcome{OK: true} },
		func(r *ep.Receipt) { r.ArgsDigest = ep.Digest([]byte("3")) },
		func(r *ep.Receipt) { r.Instance.Epoch++ },
	} {
		refused(t, handIn(users[1], change), ep.PermissionDenied)
	}
	cotaltest.OK(t, handIn(users[1], func(*ep.Receipt) {}))
	cotaltest.OK(t, handIn(users[1], func(r *ep.Receipt) { r.TS++ })) // the first receipt is kept
	got := cotaltest.Must(goal.Receipt(w.ctx))(t)
	equal(t, derived.TS, got.TS)
	equal(t, ep.ReceiptOutcome{Code: ep.NotFound}, got.Outcome)
}

func testOldReceipts(t *testing.T, s *cotaltest.Space) {
	w := newWorld(t, s)
	w.serve(w.creds, new(counter).all())
	goal := w.submit("build", 2, cotal.WithReceipt())
	signed := cotaltest.Must(goal.Receipt(w.ctx))(t).Signed
	w.drained()
	cotaltest.OK(t, w.RemoveInstance(w.def.Endpoint, ""))
	cotaltest.Must(goal.Receipt(w.ctx))(t)
	_, records := w.stores()
	later := ep.Trust{Space: cotaltest.Name, Now: time.Now().Add(90 * 24 * time.Hour), Read: func(key string) ([]byte, error) {
		e, err := records.Get(w.ctx, key)
		return e.Data, err
	}}
	cotaltest.Must(later.Receipt(signed))(t)
}

// After a handler returns, the instance sends the result and the receipt, and acknowledges. The commit service writes a record, the
// terminal fact and the receipt. The test kills each process between these steps.
func TestReceiptsSurviveKills(t *testing.T) {
	t.Parallel()
	s := cotaltest.New(t, cotaltest.Options{})
	stop := s.Services()
	w := newWorld(t, s, priced(routes...))
	for _, victim := range []string{"instance", "services"} {
		for k := range 3 * len(routes) {
			command, n, breaker := routes[k/3], k%3+1, cotaltest.NewBreaker()
			if victim == "services" && n == 1 { // nothing is written yet, and each lost answer costs seconds
				continue
			}
			t.Run(fmt.Sprint(victim, " ", command, " ", n), func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), patience)
				defer cancel()
				w.t, w.ctx = t, ctx
				var armed atomic.Bool
				all := handlers{command: func(context.Context, *cotal.Request) (any, error) {
					if !armed.Swap(true) {
						breaker.KillBefore(n)
					}
					return 4, nil
				}}
				var options []cotal.Option
				if victim == "instance" {
					options = append(options, cotal.NATS(breaker.Option()))
				} else {
					stop()
					stop = s.ServicesIn(s.Env(breaker.Option()))
				}
				first := w.sell(w.creds, all, options...)
				go func() {
					_, _ = w.e.Submit(ctx, command, 2, cotal.WithPayment("paid:"+t.Name()), cotal.ID(fmt.Sprint(victim, k)))
				}()
				if receive(w, breaker.Tripped()); victim == "instance" {
					first.conn.Close()
					w.sell(w.creds, all)
				} else {
					stop()
					stop = s.Services()
				}
				work := cotaltest.Must(w.e.Submitted(ctx, fmt.Sprint(victim, k)))(t)
				equal(t, ep.ReceiptOutcome{OK: true}, cotaltest.Must(work.Receipt(ctx))(t).Outcome)
				w.drained()
			})
		}
	}
}
