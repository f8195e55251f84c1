//go:build integration

package changes

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/apply/conf"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/matrix"
)

// From busyBefore to busyAfter, the US jobs move to a new consumer, the consumer billing is renamed, watchers lose keys, and bob is removed.
const (
	busyStores = `policy: shop
streams: {JOBS: {subjects: jobs.>, retention: interest}, ORDERS: {subjects: orders.>}}
buckets: {docs: {}}
profiles:
  root: {admin: true}
`
	busyBefore = busyStores + `  eu: {consume: {stream: JOBS, filter: [jobs.eu.>, jobs.us.>]}}
  billing: {consume: {stream: ORDERS, create: false}}
  web: {read: {stream: ORDERS, filter: "orders.{user}.>"}, kv: {bucket: docs, keys: "{user}.>"}}
users: {root: [r], web: [ann, bob]}
`
	busyAfter = busyStores + `  eu: {consume: {stream: JOBS, filter: jobs.eu.>, create: false}}
  us: {consume: {stream: JOBS, filter: jobs.us.>, create: false}}
  billing: {consume: {stream: ORDERS, consumer: billing2, create: false}}
  web: {read: {stream: ORDERS, filter: "orders.{user}.>"}, kv: {bucket: docs, keys: "{user}.public.>"}}
users: {root: [r], web: [ann]}
`
	jobsAfter = "3 eu=jobs.eu.> us=jobs.us.>"
)

// busy is a deployment under busyBefore, with waiting messages and a watcher.
type busy struct{ *rig.Deployment }

func newBusy(t *testing.T, kind string) busy {
	b := busy{rig.Deploy(t, kind, t.TempDir())}
	natstest.OK(t, os.WriteFile(b.Path("before.yaml"), []byte(busyBefore), 0o600))
	natstest.OK(t, os.WriteFile(b.Path("after.yaml"), []byte(busyAfter), 0o600))
	b.applies(0, "before.yaml", "--yes")
	b.HandOut("web.ann", "_INBOX_web.ann")
	b.HandOut("web.bob", "_INBOX_web.bob")
	b.do("root.r", "store", "jobs.eu.1", "jobs.us.1", "jobs.us.2", "orders.bob.1")
	b.do("web.ann", "watch", "docs", "w", "ann.>")
	return b
}

func (b busy) applies(want int, file string, flags ...string) string {
	b.Helper()
	code, out, errs := b.Apply(file, flags...)
	if code != want {
		b.Fatalf("apply %s %v: exit %d, want %d\n%s%s", file, flags, code, want, out, errs)
	}
	return out + errs
}

func (b busy) do(user, verb string, args ...string) string {
	b.Helper()
	return natstest.Must(b.As(user, verb, args...))(b)
}

func (b busy) holds(stream, want string) {
	b.Helper()
	if got := b.do("root.r", "state", stream); got != want {
		b.Errorf("%s: got %q, want %q", stream, got, want)
	}
}

func (b busy) failed(err error, want string) {
	b.Helper()
	if err == nil || !regexp.MustCompile(want).MatchString(err.Error()) {
		b.Errorf("got %v, want %q", err, want)
	}
}

// request is that of apply after.yaml --yes --force --delete-consumers.
func (b busy) request(ctx context.Context) target.Request {
	req := target.Request{Policy: natstest.Must(matrix.ParsePolicy("after.yaml", []byte(busyAfter)))(b), Text: []byte(busyAfter),
		Out: target.Out(b.Path("creds")), Force: true, DeleteConsumers: true, Timeout: rig.Patience, Context: ctx, Now: time.Now,
		Rand: rand.Reader, Notes: b.Reloader}
	if b.Kind != "dir" {
		req.Server = b.URL
	}
	return req
}

// roll plans a request, calls between, and carries the plan out.
func (b busy) roll(req target.Request, between func()) error {
	r := natstest.Must(b.Into.Plan(req))(b)
	defer r.Close()
	between()
	return target.InTurn(r.Apply, r.Conclude)
}

// finish checks that the next runs name the consumers that are still in the way, delete them, and lose nothing.
func (b busy) finish(jobs string) {
	b.Helper()
	var inTheWay []string
	if strings.Contains(b.do("root.r", "state", "KV_docs"), " w=") {
		inTheWay = append(inTheWay, "KV_docs/w")
	}
	if strings.Contains(b.do("root.r", "state", "ORDERS"), " billing=") {
		inTheWay = append(inTheWay, "ORDERS/billing")
	}
	if inTheWay == nil {
		b.applies(0, "after.yaml", "--yes", "--force")
	} else {
		want := "not enforced for " + strings.Join(inTheWay, ", ") + "\n"
		if got := b.applies(3, "after.yaml", "--yes", "--force"); !strings.Contains(got, want) {
			b.Errorf("want %q in:\n%s", want, got)
		}
		b.applies(0, "after.yaml", "--yes", "--delete-consumers")
	}
	b.holds("JOBS", jobs)
	b.holds("ORDERS", "1 billing2=")
	b.holds("KV_docs", "0")
	b.do("web.ann", "watch", "docs", "fine", "ann.public.>")
	if _, err := b.As("web.bob", "watch", "docs", "late", "bob.public.>"); !errors.Is(err, nats.ErrAuthorization) {
		b.Errorf("bob: got %v, want %v", err, nats.ErrAuthorization)
	}
}

func inEachTarget(t *testing.T, test func(t *testing.T, kind string)) {
	for _, kind := range rig.ApplyTargets {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			test(t, kind)
		})
	}
}

func TestApplyWhenConsumersChangeAfterThePlan(t *testing.T) {
	t.Parallel()
	const stale, tuned = "JOBS/eu.*deleted or changed it after the plan", `"max_deliver":7`
	for _, tt := range []struct {
		name    string
		between func(busy)
		fails   string // the error; with --conf there is none, because apply compares again after the reload
		jobs    string // the state of JOBS in the end, if it is not jobsAfter
		tuned   string // a consumer that must keep the other program's setting
	}{
		{name: "those to delete vanish", between: func(b busy) {
			b.do("root.r", "request", "$JS.API.CONSUMER.DELETE.ORDERS.billing")
			b.do("root.r", "request", "$JS.API.CONSUMER.DELETE.KV_docs.w")
		}},
		{name: "the one to narrow vanishes", fails: stale, jobs: "3 eu=jobs.eu.> keeper= us=jobs.us.>", between: func(b busy) {
			b.do("root.r", "durable", "JOBS", "keeper", "") // without it, the deletion itself would take the messages
			b.do("root.r", "request", "$JS.API.CONSUMER.DELETE.JOBS.eu")
		}},
		{name: "the one to narrow changes", fails: stale, tuned: "JOBS.eu", between: func(b busy) {
			b.do("root.r", "durable", "JOBS", "eu", "jobs.eu.>,jobs.us.>", tuned, `"metadata":{"cotalctl.policy":"shop"}`)
		}},
		{name: "a watcher appears", between: func(b busy) { b.do("web.ann", "watch", "docs", "late", "ann.>") }},
		{name: "a stranger takes a name", fails: "JOBS/us.*already exists", tuned: "JOBS.us", between: func(b busy) {
			b.do("root.r", "durable", "JOBS", "us", "jobs.us.>", tuned)
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			inEachTarget(t, func(t *testing.T, kind string) {
				b := newBusy(t, kind)
				err := b.roll(b.request(rig.Bounded(t)), func() { tt.between(b) })
				if tt.fails != "" && kind != "conf" {
					b.failed(err, tt.fails)
				} else {
					natstest.OK(t, err)
					b.holds("KV_docs", "0")
				}
				b.finish(cmp.Or(tt.jobs, jobsAfter))
				if tt.tuned != "" && !strings.Contains(b.do("root.r", "request", "$JS.API.CONSUMER.INFO."+tt.tuned), tuned) {
					t.Errorf("%s has lost %s", tt.tuned, tuned)
				}
			})
		})
	}
}

func TestApplyWhenTheServerLeavesAfterThePlan(t *testing.T) {
	t.Parallel()
	inEachTarget(t, func(t *testing.T, kind string) {
		b := newBusy(t, kind)
		if into, ok := b.Into.(conf.Target); ok {
			into.Wait = 0 // no server will come
			b.Into, b.Reloader = into, io.Discard
		}
		b.failed(b.roll(b.request(rig.Bounded(t)), b.Halt), "the server closed the connection|applied on 0 of 1 server")
		b.Start()
		b.finish(jobsAfter)
	})
}

// plug stops a run as a kill would: after a number of steps, it writes no further file and sends nothing more. A step is a file that was
// written, or a request that is about to change a consumer.
type plug struct {
	left   atomic.Int64
	cancel func()
}

var errPulled = errors.New("stopped")

func (p *plug) step(string) error {
	if p.left.Add(-1) > 0 {
		return nil
	}
	p.cancel()
	return errPulled
}

// Dial implements nats.CustomDialer.
func (p *plug) Dial(network, address string) (net.Conn, error) {
	conn, err := net.Dial(network, address)
	return pluggedConn{conn, p}, err
}

type pluggedConn struct {
	net.Conn
	plug *plug
}

func (c pluggedConn) Write(data []byte) (int, error) {
	if bytes.Contains(data, []byte("PUB $JS.API.CONSUMER.CREATE.")) || bytes.Contains(data, []byte("PUB $JS.API.CONSUMER.DELETE.")) {
		_ = c.plug.step("") // the next lines look at the result
	}
	if c.plug.left.Load() <= 0 {
		return 0, errors.Join(errPulled, c.Close())
	}
	return c.Conn.Write(data)
}

func TestApplyFinishesAStoppedChangeOfConsumers(t *testing.T) {
	t.Parallel()
	stride := int64(rig.Sized(5, 1))
	inEachTarget(t, func(t *testing.T, kind string) {
		steps := stride
		for stopped := true; stopped && !t.Failed(); steps += stride {
			t.Run(fmt.Sprint(steps), func(t *testing.T) {
				b := newBusy(t, kind)
				ctx, cancel := context.WithCancel(rig.Bounded(t))
				defer cancel()
				p, req := &plug{cancel: cancel}, b.request(ctx)
				p.left.Store(steps)
				req.Wrote, req.Options = p.step, []nats.Option{nats.SetCustomDialer(p)}
				stopped = false // for the case that roll ends the test
				err := b.roll(req, func() {})
				if stopped = p.left.Load() <= 0; stopped != (err != nil) {
					t.Errorf("got %v with %d steps left", err, p.left.Load())
				}
				b.finish(jobsAfter)
			})
		}
		if steps < 15 {
			t.Errorf("the run had fewer than %d steps", steps)
		}
	})
}
