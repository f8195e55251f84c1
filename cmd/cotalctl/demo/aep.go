package demo

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/client"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/proto/aep/aepd"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// Instance is a running cotalctl aep serve.
type Instance struct {
	URL    string
	Broker string       // HOST:PORT
	Stop   func() error // also stops the broker, if this instance runs it; it may be called again
}

// Serve starts an instance with a logins file and a space directory. If the directory has no running broker, it runs one at the address.
type Serve func(logins, dir, broker string) (Instance, error)

// aepDemo has two instances, and reaches them by HTTP alone.
type aepDemo struct {
	*demo
	serve  Serve
	logins string
	tokens map[string]string
	a, b   Instance
	seq    int64 // sequence of the agent's next event

	reader *client.Client
	next   func() (client.Item, error, bool) // reads the next item of the reader's stream
}

// RunAEP is [Run] for the Agent Event Protocol. If page is true and no step fails, it then serves the web page until the context ends.
func RunAEP(env *space.Env, text io.Writer, serve Serve, page bool) (*Document, error) {
	return play(env, text, func(base *demo) error {
		d := &aepDemo{demo: base, serve: serve, tokens: map[string]string{}}
		ctx, cancel := context.WithTimeout(env.Context, time.Minute)
		defer cancel()
		if err := d.startBoth(); err != nil {
			return err
		}
		d.after = func() error {
			if !page || d.doc.Failed > 0 {
				return nil
			}
			return d.stay(env.Context)
		}
		return d.attempt(ctx, d.deliver, d.resume, d.approve)
	})
}

func (d *aepDemo) startBoth() (err error) {
	d.step("1. Run aep serve twice in " + filepath.Dir(d.dir))
	text := aepd.EmptyLogins("main")
	for _, l := range []aepd.NewLogin{
		{Name: "coder", Profile: "emitter", Capture: aep.Redacted},
		{Name: "deployer", Profile: "emitter", Capture: aep.Redacted},
		{Name: "dashboard", Profile: "consumer", Capture: aep.Metadata},
		{Name: "on-call", Profile: "controller", Capture: aep.Redacted, Verbs: []string{"any"}},
		{Name: "db-owner", Profile: "controller", Capture: aep.Redacted, Verbs: []string{"respond"}},
	} {
		if text, d.tokens[l.Name], err = l.AddTo(text); err != nil {
			return err
		}
	}
	d.logins = filepath.Join(filepath.Dir(d.dir), "logins.yaml")
	if err := os.WriteFile(d.logins, text, 0o600); err != nil {
		return err
	}
	d.cleanups = append(d.cleanups, func() {
		for _, i := range []Instance{d.b, d.a} { // stop A last, because it runs the broker
			if i.Stop != nil {
				_ = i.Stop() // the store is removed next
			}
		}
	})
	if d.a, err = d.serve(d.logins, d.dir, ""); err != nil {
		return err
	}
	d.accepted("start instance A, which makes a space and runs its broker", d.a.URL, nil)
	if d.b, err = d.serve(d.logins, d.dir, ""); err != nil {
		return err
	}
	d.line("accepted", "start instance B on the same broker", d.b.URL, d.b.Broker == d.a.Broker)
	return nil
}

// direct is an HTTP client that ignores the environment's proxy settings.
var direct = &http.Client{Transport: &http.Transport{}}

func (d *aepDemo) as(login string, at Instance) *client.Client {
	return &client.Client{URL: at.URL, Token: d.tokens[login], HTTP: direct}
}

const aepText = "Renaming the table orders"

// events returns the next n events of coder's session. Each has aepText as its content.
func (d *aepDemo) events(n int) (events []*aep.Event) {
	for range n {
		e, err := aep.New(aep.Event{ID: fmt.Sprint("e", d.seq), Type: "progress.status", Time: d.env.Now().UTC().Format(time.RFC3339),
			Source: "aep://laptop/agent/coder", Agent: "coder", Session: "s1", Seq: d.seq, Capture: aep.Redacted,
			Data: fmt.Appendf(nil, `{"phase":"migrate","message":%q}`, aepText)})
		if err != nil {
			panic(err) // only the numbers vary, so this cannot fail
		}
		events, d.seq = append(events, e), d.seq+1
	}
	return events
}

// reads checks that the reader's next events are these, byte for byte.
func (d *aepDemo) reads(want []*aep.Event) error {
	for _, e := range want {
		if item, err, _ := d.next(); err != nil || item.Event == nil || !bytes.Equal(item.Event.Bytes(), e.Bytes()) {
			return cmp.Or(err, fmt.Errorf("event %d is missing, changed or out of order", e.Seq))
		}
	}
	return nil
}

func (d *aepDemo) deliver(ctx context.Context) error {
	d.step("2. Events go in at one instance and come out at the other")
	d.reader = d.as("on-call", d.a)
	next, stop := iter.Pull2(d.reader.Stream(ctx, client.Request{All: true}))
	d.next, d.cleanups = next, append(d.cleanups, stop)
	events := d.events(3)
	if err := d.as("coder", d.b).Post(ctx, events); err != nil {
		return err
	}
	d.accepted("coder posts 3 events at B, and on-call reads a stream at A", "the same bytes, with "+string(events[0].Data), d.reads(events))

	var cut []string
	for item, err := range d.as("dashboard", d.a).Stream(ctx, client.Request{All: true, ReplayOnly: true, Ceiling: new(aep.Full)}) {
		if err != nil {
			return err
		}
		if e := item.Event; e != nil && !bytes.Contains(e.Bytes(), []byte(aepText)) {
			cut = append(cut, fmt.Sprintf("at %s, with %s", e.Capture, e.Data))
		}
	}
	d.line("refused", "dashboard, whose login sees metadata, asks for the text", fmt.Sprintf("%d events %s", len(cut), cmp.Or(cut...)),
		len(cut) == len(events))
	d.refusedWith(http.StatusForbidden, "deployer posts an event with coder's source", d.as("deployer", d.a).Post(ctx, d.events(1)))
	d.seq-- // the refused event used no sequence number
	return nil
}

func (d *aepDemo) refusedWith(want int, tried string, err error) {
	d.line("refused", tried, cmp.Or(err, errors.New("it was accepted")).Error(), status(err) == want)
}

// status returns the HTTP status of a refusal, or 0.
func status(err error) int {
	if refusal, ok := errors.AsType[*client.Refusal](err); ok {
		return refusal.Status
	}
	return 0
}

func (d *aepDemo) resume(ctx context.Context) (err error) {
	d.step("3. An instance and the broker stop")
	before, after := d.events(50), d.events(50)
	if err := d.as("coder", d.b).Post(ctx, before); err != nil {
		return err
	}
	if err := d.a.Stop(); err != nil {
		return err
	}
	ready := func() error { return call(ctx, d.as("on-call", d.b), "/readyz", nil, nil) }
	err = await(ctx, func() bool { return status(ready()) == http.StatusServiceUnavailable })
	d.accepted("coder posts 50 events at B; then A stops, and the broker with it", "B says that it is not ready", err)
	if d.a, err = d.serve(d.logins, d.dir, d.b.Broker); err != nil {
		return err
	}
	err = cmp.Or(await(ctx, func() bool { return ready() == nil }), d.as("coder", d.b).Post(ctx, after))
	d.accepted("both start again, and coder posts 50 more at B", "B has found the broker again", err)
	d.reader.URL = d.b.URL // switch instances like a load balancer; the stream runs only within d.next
	d.accepted("on-call's stream, which ended with A, resumes at B", "all 100 events, in order", d.reads(append(before, after...)))
	return nil
}

func await(ctx context.Context, done func() bool) error {
	for !done() {
		if err := retry.Sleep(ctx, 10*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}
