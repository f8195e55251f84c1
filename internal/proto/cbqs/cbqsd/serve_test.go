//go:build integration

package cbqsd_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/broker/cbqs/chain"
	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/broker/cbqs/store"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cbqs/cbqsd"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// served is a space with one stream, for tests of an instance's life cycle and probes.
type served struct {
	*cbqstest.Space
	t      *testing.T
	stream *cbqstest.Stream
}

func newServed(t *testing.T) *served {
	t.Parallel()
	s := cbqstest.New(t, cbqstest.Options{})
	return &served{s, t, s.Stream(t)}
}

// probes checks the HTTP code of /readyz and the status in /statusz. /healthz and /statusz must answer 200.
func (s *served) probes(i *cbqstest.Instance, ready int, status string) (report cbqsd.Status) {
	s.t.Helper()
	health, _ := get(s.t, s.HTTP, i.URL+"/healthz")
	readiness, _ := get(s.t, s.HTTP, i.URL+"/readyz")
	code, body := get(s.t, s.HTTP, i.URL+"/statusz")
	natstest.OK(s.t, json.Unmarshal([]byte(body), &report))
	same(s.t, "probes", []any{200, ready, 200, "cbqsd", status}, []any{health, readiness, code, report.System, report.Status})
	return report
}

func (s *served) session(i *cbqstest.Instance) *client.Session {
	s.t.Helper()
	g, key := s.stream.Grant(func(g *cbqs.Grant) { g.ExpiresAtMS = g.NotBeforeMS + 86_400_000 })
	return i.Session(s.t, g, key)
}

func (s *served) appends(session *client.Session, sequence uint64) {
	s.t.Helper()
	got := natstest.Must(session.Append(s.t.Context(), 0, []byte("record")))(s.t)
	same(s.t, "sequence", sequence, got)
}

func (s *served) refusesSession(i *cbqstest.Instance, st *cbqstest.Stream, code cbqs.Code) {
	s.t.Helper()
	same(s.t, "refusal", code, (&specConn{t: s.t, raw: i.Raw(s.t)}).try(st.Grant()))
}

// ends expects an instance to stop by itself with exit code 3.
func (s *served) ends(i *cbqstest.Instance, cause error) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), cbqstest.Patience)
	defer cancel()
	err := i.Wait(ctx)
	if refusal, _ := errors.AsType[*exit.Error](err); !errors.Is(err, cause) || refusal == nil || refusal.Code != exit.CodeFindings {
		s.t.Fatalf("got %v, want a refusal for %v", err, cause)
	}
	code, _ := get(s.t, s.HTTP, i.URL+"/healthz")
	same(s.t, "/healthz", http.StatusServiceUnavailable, code)
}

func soonTakeover(c *cbqstest.Config) { c.Takeover = 200 * time.Millisecond }

func TestServeThroughASilentDay(t *testing.T) {
	s := newServed(t)
	first := s.Serve()
	session, unseen := s.session(first), s.Stream(t)
	s.appends(session, 1)
	s.probes(first, 200, "healthy")

	s.Silence(true)
	s.probes(first, 200, "degraded")
	s.appends(s.session(first), 2)
	s.refusesSession(first, unseen, cbqs.StreamUnknownToBroker)

	s.Advance(23 * time.Hour)
	s.appends(session, 3)
	s.refusesSession(first, s.stream, cbqs.ChainStateStale)
	if report := s.probes(first, 200, "degraded"); !report.Detail.Degraded || report.Gauges["snapshot_age_blocks"] < 23*3600 {
		t.Errorf("got %+v", report)
	}
	if _, text := get(s.t, s.HTTP, first.URL+"/metrics"); !strings.Contains(text, "\ncotalctl_cbqs_snapshot_age_seconds 828") {
		t.Errorf("the metrics lack the age:\n%s", text)
	}
	s.Advance(time.Hour + time.Second)
	if _, err := session.Append(t.Context(), 0, nil); err == nil {
		t.Fatal("a session has outlasted its grant")
	}

	first.Stop()
	second := s.Serve(soonTakeover)
	s.refusesSession(second, s.stream, cbqs.ChainStateStale) // not StreamUnknownToBroker, because the new instance knows the snapshot and its age
	s.Silence(false)
	s.appends(s.session(second), 4)
	s.probes(second, 200, "healthy")
}

func TestServeStandbyTakesOverDuringAnOutage(t *testing.T) {
	s := newServed(t)
	writer := s.Serve()
	old, oldKey := s.stream.Grant()
	s.appends(s.session(writer), 1)
	s.stream.Revoke()
	s.Chain.Advance(1) // the last receipt has a later height than the kept snapshot
	s.Refresh()
	s.appends(s.session(writer), 2)

	patient := s.Standby(func(c *cbqstest.Config) { c.Takeover = time.Hour })
	same(s.t, "role", cbqsd.Standby, s.probes(patient, 503, "healthy").Detail.Role)
	_, err := client.Dial(t.Context(), patient.Endpoint, client.Options{Policy: s.Policy})
	same(s.t, "a standby is unavailable", true, errors.Is(err, client.ErrUnavailable))

	standby := s.Standby(soonTakeover, func(c *cbqstest.Config) { c.Chain, _ = chain.Open(t.TempDir()) })
	writer.Stop()
	standby.AwaitWriter()
	same(t, "the revoked grant", cbqs.AuthorizationGenerationStale, (&specConn{t: t, raw: standby.Raw(t)}).try(old, oldKey))
	s.appends(s.session(standby), 3)
}

func TestServeFencedWriterDropsAllAndStartsAnew(t *testing.T) {
	s := newServed(t)
	i := s.Serve(soonTakeover)
	session := s.session(i)
	s.appends(session, 1)

	// Simulate another writer: answer pings and write a claim.
	other := s.Dial("plugin", "store", nil)
	pings, err := other.Subscribe("cbqs.main.ping", func(m *nats.Msg) { _ = m.Respond(nil) })
	natstest.OK(s.t, err)
	_, err = other.Request("cbqs.main.writer", []byte{2}, cbqstest.Patience)
	natstest.OK(s.t, err)
	if sequence, err := session.Append(t.Context(), 0, nil); err == nil {
		t.Fatalf("a fenced writer has acknowledged record %d", sequence)
	}
	<-session.Conn().Done()
	same(s.t, "counter", uint64(1), s.awaitStatus(i, func(r cbqsd.Status) bool { return r.Detail.Role == cbqsd.Standby || r.Counters["takeovers_total"] > 1 }).
		Counters["records_total"])

	natstest.OK(s.t, pings.Unsubscribe())
	i.AwaitWriter()
	s.appends(s.session(i), 2)
	same(s.t, "counter", uint64(2), s.probes(i, 200, "healthy").Counters["records_total"])
}

func (s *served) awaitStatus(i *cbqstest.Instance, holds func(cbqsd.Status) bool) (report cbqsd.Status) {
	s.t.Helper()
	natstest.Await(s.t, func() string {
		_, body := get(s.t, s.HTTP, i.URL+"/statusz")
		if natstest.OK(s.t, json.Unmarshal([]byte(body), &report)); holds(report) {
			return ""
		}
		return body
	})
	return report
}

func TestServeStopAnswersWhatIsInTheWindow(t *testing.T) {
	s := newServed(t)
	i := s.Serve()
	session := s.session(i)
	var calls []*client.Call
	for range 50 {
		call, err := session.Send(t.Context(), &cbqs.Append{Payload: []byte("record")})
		natstest.OK(s.t, err)
		calls = append(calls, call)
	}
	s.awaitStatus(i, func(r cbqsd.Status) bool { return r.Gauges["records_waiting"]+r.Counters["records_total"] == 50 })
	i.Stop()
	for n, call := range calls {
		answer := natstest.Must(call.Wait(t.Context()))(s.t)
		same(s.t, "sequence", uint64(n+1), answer.(*cbqs.Appended).Sequence)
	}
}

// Clause 10 of §19.
func TestServeRefusesAStoreWithoutTheMarker(t *testing.T) {
	s := newServed(t)
	// The profile plugin cannot write the marker, so the test signs a user without limits in its own account.
	admin := s.unlimited("store")
	put := func(key, value string, header nats.Header) {
		natstest.Must(admin.RequestMsg(&nats.Msg{Subject: "$KV.meta_main." + key, Data: []byte(value), Header: header}, cbqstest.Patience))(s.t)
	}
	put("cbqs/store-format", "", nats.Header{"KV-Operation": {"DEL"}})
	s.ends(s.Start(), store.ErrFormat)
	put("store-format", "2", nil)
	s.ends(s.Start(), store.ErrFormat)
	put("cbqs/store-format", "1", nil)
	s.ends(s.Start(), store.ErrFormat)
	put("cbqs/store-format", "2", nil)
	i := s.Serve()
	s.appends(s.session(i), 1)

	i.Stop()
	s.ends(s.Start(soonTakeover, func(c *cbqstest.Config) { c.Provider = cbqs.Address{9} }), chain.ErrOtherOrigin)
}

func (s *served) unlimited(account string) *nats.Conn {
	signer, signed, err := s.Resident.Dir.SigningKey(cbqstest.Name, keydir.AccountID(s.Resident.Topology.Accounts, account))
	natstest.OK(s.t, err)
	user, err := nkeys.CreateUser()
	natstest.OK(s.t, err)
	public, err := user.PublicKey()
	natstest.OK(s.t, err)
	claims := jwt.NewUserClaims(public)
	claims.IssuerAccount, claims.Pub.Allow, claims.Sub.Allow = signed.Public, []string{">"}, []string{">"}
	token, err := claims.Encode(signer)
	natstest.OK(s.t, err)
	conn := natstest.Must(nats.Connect(s.URL, nats.Timeout(cbqstest.Patience), nats.UserJWT(func() (string, error) { return token, nil }, user.Sign)))(s.t)
	s.t.Cleanup(conn.Close)
	return conn
}

func TestServeOutlastsItsServerAndChecksItAgain(t *testing.T) {
	s := newServed(t)
	file := filepath.Join(t.TempDir(), "store.creds")
	natstest.OK(s.t, os.WriteFile(file, s.Creds("plugin", "store", nil), 0o600))
	unfit := errors.New("the server does not sync")
	var changed atomic.Bool
	s.StopServer(0)
	i := s.Start(soonTakeover, func(c *cbqstest.Config) {
		c.Servers = cbqsd.FromFiles(cbqsd.Files{Server: s.URL, Space: cbqstest.Name, Plugin: map[string]string{"store": file}})
		c.Servers.Check = func(context.Context) error { return map[bool]error{true: exit.Refused(unfit, "")}[changed.Load()] }
	})
	s.probes(i, 503, "unhealthy")
	s.StartServer(0)
	i.AwaitWriter()
	s.appends(s.session(i), 1)

	natstest.OK(s.t, files.Replace(file, s.Creds("plugin", "store", nil))) // the new credential has another key, and so another inbox
	s.StopServer(0)
	s.StartServer(0)
	s.awaitStatus(i, func(r cbqsd.Status) bool { return r.Counters["takeovers_total"] > 1 })
	s.appends(s.session(i), 2)

	s.StopServer(0)
	changed.Store(true)
	s.StartServer(0)
	s.ends(i, unfit)
}

func TestServeIsUnreadyWhileTheServerIsFull(t *testing.T) {
	t.Parallel()
	space := cbqstest.New(t, cbqstest.Options{Processes: true})
	s, server := &served{space, t, space.Stream(t)}, space.Processes[0]
	restartWith := func(old, next string) {
		server.Stop()
		server.Edit(func(config string) string { return strings.Replace(config, old, next, 1) })
		server.Restart()
	}
	const sync, small = "sync_interval: always", "sync_interval: always, max_file_store: 500KB"
	restartWith(sync, small)
	i := s.Serve()
	session, acknowledged := s.session(i), uint64(0)
	for ; ; acknowledged++ {
		if _, err := session.Append(t.Context(), 0, make([]byte, 100_000)); err != nil {
			break
		} else if acknowledged > 8 {
			t.Fatal("the limit does not hold")
		}
	}
	// The server has stored the last record and refused its receipt, so the writer starts anew from the log.
	s.awaitStatus(i, func(r cbqsd.Status) bool {
		return r.Detail.Role == cbqsd.Writer && r.Counters["commit_failures_total"] > 0
	})
	same(s.t, "reasons", []string{"the store takes no writes"}, s.probes(i, 503, "unhealthy").Detail.Reasons)
	session = s.session(i)
	_, err := session.Append(t.Context(), 0, nil)
	same(s.t, "refusal", cbqs.Internal, cbqs.CodeOf(err))
	receipt, err := session.Checkpoint(t.Context(), nil)
	natstest.OK(s.t, err)
	same(s.t, "the torn record has got its receipt from the reserve", acknowledged+1, receipt.LastSequence)

	restartWith(small, sync)
	var sequence uint64
	natstest.Await(t, func() string { // the restart may end a connection
		i.AwaitWriter()
		conn, err := client.Dial(t.Context(), i.Endpoint, client.Options{Policy: s.Policy})
		if err != nil {
			return err.Error()
		}
		defer conn.Close()
		g, key := s.stream.Grant()
		if session, err = conn.Open(t.Context(), g, key); err == nil {
			sequence, err = session.Append(t.Context(), 0, nil)
		}
		if err != nil {
			return err.Error()
		}
		return ""
	})
	same(s.t, "the log continues after the torn record", true, sequence >= acknowledged+2)
}
