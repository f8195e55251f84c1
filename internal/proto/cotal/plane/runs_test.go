//go:build integration

package plane_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"golang.org/x/sync/errgroup"

	. "github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/cotal/journal"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

var pins = journal.Pins{LanguageVersion: "1"}

// runHost is an instance that was added with --runs.
type runHost struct {
	*cotal.Service
	t       *testing.T
	id      string
	records *journal.Records
	opened  *nats.Conn // the connection of records
}

func (s site) addRunHost(endpoint, instance string) runHost {
	s.t.Helper()
	return s.runHost([]byte(Must(s.add(endpoint, roll, api.Registration{Instance: instance, Runs: true, Creds: true}))(s.t).Creds))
}

func (s site) runHost(file []byte, more ...cotal.Option) runHost {
	s.t.Helper()
	connected := make(chan *nats.Conn, 16)
	c := s.Connect(file, append(more, cotal.NATS(nats.ConnectHandler(func(nc *nats.Conn) { connected <- nc })))...)
	h := runHost{Service: Must(c.Serve(s.t.Context(), nil))(s.t), t: s.t, id: c.Self().ID}
	h.records = Must(h.Runs(s.t.Context()))(s.t)
	for h.opened == nil || h.opened.Opts.UserInfo == nil {
		h.opened = <-connected
	}
	return h
}

// leasedRun is a run with a lease that has not been activated.
type leasedRun struct {
	journal.Lease
	run  *journal.Run
	conn *nats.Conn
}

func (h runHost) lease(id string) leasedRun {
	h.t.Helper()
	nc, lease, err := h.LeaseRun(h.t.Context(), id)
	OK(h.t, err)
	h.t.Cleanup(nc.Close)
	return leasedRun{lease, Must(h.records.Resume(h.t.Context(), id, pins))(h.t), nc}
}

// drive activates the run, checks the entries that earlier drivers have stored, and appends one.
func (l leasedRun) drive(t *testing.T, entry string, earlier ...string) *journal.Driver {
	t.Helper()
	var replayed []string
	d := Must(l.run.Activate(t.Context(), l.conn, l.Lease, func(r journal.Record) error {
		if r.Kind != journal.Activation {
			replayed = append(replayed, string(r.Entry))
		}
		return nil
	}))(t)
	expect(t, "the replay", replayed, earlier)
	OK(t, d.Append(t.Context(), json.RawMessage(entry)))
	return d
}

func expectError(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func eachTopology(t *testing.T, test func(*testing.T, site)) {
	t.Parallel()
	for _, topology := range []string{"split", "single"} {
		t.Run(topology, func(t *testing.T) {
			t.Parallel()
			test(t, site{Space: New(t, Options{Topology: topology}), t: t})
		})
	}
}

func TestConcurrentLeasesDiffer(t *testing.T) {
	t.Parallel()
	s := site{Space: New(t, Options{}), t: t}
	s.Services()
	h := s.addRunHost("com.acme.flow", "main")
	run, tokens := Must(h.records.Start(t.Context(), pins))(t), make([]uint64, 8)
	var leasing errgroup.Group
	for i := range tokens {
		leasing.Go(func() error {
			nc, lease, err := h.LeaseRun(t.Context(), run.ID())
			tokens[i] = lease.FencingToken
			nc.Close()
			return err
		})
	}
	OK(t, leasing.Wait())
	expect(t, "different fencing tokens", len(slices.Compact(slices.Sorted(slices.Values(tokens)))), len(tokens))
}

func TestLeasesOfARun(t *testing.T) {
	eachTopology(t, func(t *testing.T, s site) {
		s.Services()
		ctx, older, newer := t.Context(), s.addRunHost("com.acme.flow", "older"), s.addRunHost("com.acme.flow", "newer")
		run := Must(older.records.Start(ctx, pins))(t)
		var driver *journal.Driver
		var entries []string
		takeovers := map[string]bool{}
		for i, h := range []runHost{older, older, newer, older} {
			unused, l := newer.lease(run.ID()), h.lease(run.ID())
			entry := string(rune('1' + i))
			next := l.drive(t, entry, entries...)
			if driver != nil {
				expectError(t, "the previous driver", driver.Append(ctx, json.RawMessage("0")), journal.ErrSuperseded)
			}
			_, err := unused.run.Activate(ctx, unused.conn, unused.Lease, nil)
			expectError(t, "an earlier lease", err, journal.ErrLease)
			expect(t, "holder and epoch", []any{l.Holder, l.Epoch}, []any{h.id, h.Self.Epoch})
			driver, entries, takeovers[unused.TakeoverID], takeovers[l.TakeoverID] = next, append(entries, entry), true, true
		}
		expect(t, "different takeover ids", len(takeovers), 8)
		OK(t, driver.Finish(ctx, journal.Completed))
		status := Must(run.Status(ctx))(t)
		expect(t, "the status", []any{status.State, status.Holder}, []any{journal.Completed, older.id})
	})
}

func TestTakeoverEndsADriver(t *testing.T) {
	eachTopology(t, func(t *testing.T, s site) {
		s.Services()
		ctx, h, other := t.Context(), s.addRunHost("com.acme.flow", "main"), s.addRunHost("com.acme.flow", "other")
		id := Must(h.records.Start(ctx, pins))(t).ID()
		l, kept := h.lease(id), other.lease(Must(other.records.Start(ctx, pins))(t).ID())
		l.drive(t, "1")

		successor := s.runHost(s.TakeoverInstance("com.acme.flow", "main"))
		Await(t, "the end of the driver's connection", l.conn.IsClosed)
		expect(t, "the records are connected", h.opened.IsConnected(), false)
		_, _, err := h.LeaseRun(ctx, id)
		expect(t, "a lease for the superseded process", ep.CodeOf(err), ep.PermissionDenied)

		next := successor.lease(id)
		next.drive(t, "2", "1")
		expect(t, "the successor's epoch", next.Epoch, l.Epoch+1)
		kept.drive(t, "1")
		expect(t, "reconnects of another instance's driver", kept.conn.Stats().Reconnects, 0)

		OK(t, s.RemoveInstance("com.acme.flow", "main"))
		Await(t, "the end of a removed instance's driver", next.conn.IsClosed)
	})
}

// TestRunRecordsRenewTheirToken has a proxy mark each token as expired, because a real one lasts a day.
func TestRunRecordsRenewTheirToken(t *testing.T) {
	s := newSite(t, 1)
	s.Services()
	file := []byte(Must(s.add("com.acme.flow", roll, api.Registration{Runs: true, Creds: true}))(t).Creds)
	var tokens atomic.Int64
	proxy := httputil.NewSingleHostReverseProxy(Must(url.Parse(Must(creds.Parse(file))(t).Plane))(t))
	proxy.ModifyResponse = func(r *http.Response) error {
		defer r.Body.Close()
		var b api.Bearer
		err := json.NewDecoder(r.Body).Decode(&b)
		if b.Expires = time.Now(); tokens.Add(1) == 1 {
			b.Token = "refused"
		}
		data, _ := json.Marshal(b)
		r.Body = io.NopCloser(bytes.NewReader(data))
		r.Header.Del("Content-Length")
		return err
	}
	front := httptest.NewServer(proxy)
	t.Cleanup(front.Close)
	h := s.runHost(file, cotal.Plane(front.URL))
	id, before := Must(h.records.Start(t.Context(), pins))(t).ID(), tokens.Load()

	OK(t, h.opened.ForceReconnect())
	Await(t, "a reconnect", func() bool { return h.opened.Stats().Reconnects > 0 && h.opened.IsConnected() })
	expect(t, "it has asked for another token", tokens.Load() > before, true)
	Must(h.records.Resume(t.Context(), id, pins))(t)
}

func TestRunRefusals(t *testing.T) {
	s, ctx := newSite(t, 1), t.Context()
	s.Services()
	flow, rival := s.addRunHost("com.acme.flow", "main"), s.addRunHost("com.acme.rival", "main")
	serve := func(in api.Registration) *cotal.Service {
		in.Creds = true
		return Must(s.Connect([]byte(Must(s.add("com.acme.flow", roll, in))(t).Creds)).Serve(ctx, nil))(t)
	}
	plain, forged := serve(api.Registration{Instance: "plain"}), serve(api.Registration{Instance: "forged", Params: map[string]any{"cotalctl.runs": true}})
	id, copied := Must(flow.records.Start(ctx, pins))(t).ID(), Must(flow.records.Start(ctx, pins))(t).ID()
	Must(rival.opened.RequestWithContext(ctx, "$KV.cotal_records_main.run.com_acme_rival."+copied+".spec", []byte("{}")))(t)
	for _, tt := range []struct {
		what string
		by   *cotal.Service
		run  string
		want ep.Code
	}{
		{"its own run", flow.Service, id, ""},
		{"added again without the flag", serve(api.Registration{Instance: "main"}), id, ""},
		{"an instance without the flag", plain, id, ep.PermissionDenied},
		{"the flag as a parameter", forged, id, ep.PermissionDenied},
		{"another endpoint's run", rival.Service, id, ep.NotFound},
		{"a later spec under another endpoint's run id", rival.Service, copied, ep.NotFound},
		{"the first spec under that id", flow.Service, copied, ""},
		{"no such run", flow.Service, "none", ep.NotFound},
		{"a wildcard", flow.Service, "*", ep.BadRequest},
		{"no id", flow.Service, "", ep.BadRequest},
	} {
		var got ep.Code
		nc, _, err := tt.by.LeaseRun(ctx, tt.run)
		if nc.Close(); err != nil {
			got = ep.CodeOf(err)
		}
		expect(t, tt.what, got, tt.want)
	}
	_, err := plain.Runs(ctx)
	expect(t, "the records, without the flag", ep.CodeOf(err), ep.PermissionDenied)
	_, err = s.add("com.acme.flow", roll, api.Registration{Instance: "plain", Runs: true})
	expect(t, "the flag for an instance that exists", codeOf(err), api.Conflict)
}
