//go:build integration

package cotal_test

import (
	"bufio"
	"errors"
	"io"
	"net"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// doorway dials the real server, and can edit its INFO or hang up on a CONNECT.
type doorway struct {
	info  func(string) string
	drop  atomic.Bool
	away  atomic.Int64 // so many further dials fail
	dials atomic.Int64
	last  atomic.Pointer[net.Conn]
}

type doorwayConn struct {
	net.Conn
	in io.Reader
}

func (c doorwayConn) Read(p []byte) (int, error) { return c.in.Read(p) }

func (d *doorway) Dial(network, address string) (net.Conn, error) {
	if d.away.Add(-1) >= 0 {
		return nil, errors.New("the server is away")
	}
	conn, err := net.Dial(network, address)
	if err != nil {
		return nil, err
	}
	d.dials.Add(1)
	d.last.Store(&conn)
	rest := bufio.NewReader(conn)
	info, err := rest.ReadString('\n')
	if d.info != nil {
		info = d.info(info)
	}
	if d.drop.Load() {
		return doorwayConn{conn, strings.NewReader(info)}, err
	}
	return doorwayConn{conn, io.MultiReader(strings.NewReader(info), rest)}, err
}

func TestDial(t *testing.T) {
	t.Parallel()
	s := cotaltest.New(t, cotaltest.Options{})
	file := s.Activate("alice", nil)
	connect := func(d *doorway) (*cotal.Conn, error) {
		c, err := cotal.Connect(s.URL, cotal.Credentials(file), cotal.NATS(nats.SetCustomDialer(d), nats.MaxReconnects(4),
			nats.ReconnectWait(time.Millisecond), nats.ReconnectJitter(0, 0), nats.Timeout(time.Minute)))
		if err == nil {
			t.Cleanup(c.Close)
		}
		return c, err
	}
	for field, want := range map[string]string{`"version":"2.12.0"`: "ok", `"version":"3.0.0"`: "ok", `"api_lvl":2`: "ok",
		`"version":"2.11.9"`: "failed-precondition not-executed", `"version":"2.9.0"`: "failed-precondition not-executed",
		`"api_lvl":1`: "failed-precondition not-executed"} {
		name, _, _ := strings.Cut(field, ":")
		_, err := connect(&doorway{info: func(info string) string { return regexp.MustCompile(name+`:[^,}]*`).ReplaceAllString(info, field) }})
		ends(t, field, err, want)
	}

	d := new(doorway)
	c := cotaltest.Must(connect(d))(t)
	if got := c.Self().Principal().Actor; got != "alice" || c.Space() != "main" {
		t.Errorf("got %s in %s", got, c.Space())
	}
	_, err := c.Read(t.Context(), ep.Query{Of: ep.OfRoster})
	ends(t, "without services", err, "unavailable not-executed")
	d.drop.Store(true)
	(*d.last.Load()).Close()
	<-c.Done()
	if !errors.Is(c.Err(), cotal.ErrDropped) || d.dials.Swap(0) != 5 {
		t.Errorf("dropped at each reconnect: got %v", c.Err())
	}
	if _, err := connect(d); !errors.Is(err, cotal.ErrDropped) || d.dials.Load() != 3 {
		t.Errorf("dropped at each connect: got %v after %d attempts", err, d.dials.Load())
	}
	d.info = func(string) string { return "" } // as a load balancer without a server
	if _, err := connect(d); errors.Is(err, cotal.ErrDropped) || !errors.Is(err, nats.ErrNoServers) {
		t.Errorf("dropped before a greeting: got %v, want no server", err)
	}
}

// TestEndOfCredentials takes seconds, because each barrier waits for logins in flight.
func TestEndOfCredentials(t *testing.T) {
	t.Parallel()
	s, def := cotaltest.New(t, cotaltest.Options{}), diceAt("com.acme.dice")
	s.Services()
	file := s.Endpoint(def)
	conn := s.Connect(file)
	old, stop := runDice(t, conn, rolled)
	params := granting(cotaltest.GrantInstance(def, old.Self.Instance, "roll"))
	secret, plane := s.Secret("bob", params)
	bob := cotaltest.Must(cotal.Connect(s.URL, cotal.Plane(plane), cotal.Login("main", func() (string, error) { return secret, nil })))(t)
	defer bob.Close()
	dice := cotaltest.Must(bob.Endpoint(t.Context(), def.Endpoint))(t)
	ends(t, "with a secret", dice.Call(t.Context(), "roll", nil, nil, cotal.OnInstance(old.Self.Instance)), "ok")
	ends(t, "not granted", dice.Call(t.Context(), "cheat", nil, nil), "permission-denied not-executed")
	ends(t, "not declared", dice.Call(t.Context(), "melt", nil, nil), "unimplemented not-executed")

	var expiring sync.WaitGroup
	short := s.ActivateFor("carol", 4*time.Second) // on a busy machine, a shorter one expires before it is issued
	expiring.Go(func() {
		c, err := cotal.Connect(s.URL, cotal.Credentials(short))
		if err == nil {
			defer c.Close()
			<-c.Done()
			err = c.Err()
		}
		if ep.CodeOf(err) != ep.Unauthenticated || !strings.Contains(err.Error(), "credential expired at") {
			t.Errorf("expired: got %v", err)
		}
	})
	defer expiring.Wait()

	next := s.TakeoverInstance(def.Endpoint, old.Self.Instance)
	<-conn.Done()
	ends(t, "superseded", conn.Err(), "unauthenticated not-executed")
	_ = stop()
	_, err := cotal.Connect(s.URL, cotal.Credentials(file))
	ends(t, "the old file", err, "unauthenticated not-executed")
	runDice(t, s.Connect(next), rolled)
	ends(t, "the successor", dice.Call(t.Context(), "roll", nil, nil, cotal.OnInstance(old.Self.Instance)), "ok")
	ends(t, "bound to the old", dice.Call(t.Context(), "roll", nil, nil, cotal.Bind(dice.By)), "expired not-executed")

	cotaltest.OK(t, s.Retire("bob"))
	<-bob.Done()
	ends(t, "retired", bob.Err(), "unauthenticated not-executed")
}

func TestPatient(t *testing.T) {
	t.Parallel()
	const limit = 600
	s := cotaltest.New(t, cotaltest.Options{})
	file := s.Activate("alice", nil)
	for _, c := range []struct {
		name    string
		options []cotal.Option
		away    int64
		drop    bool
		want    string
	}{
		{"a short outage", nil, 10, false, "back"},
		{"a long outage", nil, limit + 50, false, "ended"},
		{"patient in a long outage", []cotal.Option{cotal.Patient()}, limit + 50, false, "back"},
		{"patient with a server that hangs up", []cotal.Option{cotal.Patient()}, 0, true, "dropped"},
	} {
		d := new(doorway)
		back := make(chan struct{}, 1)
		conn := s.Connect(file, append(c.options, cotal.NATS(nats.SetCustomDialer(d), nats.ReconnectWait(time.Microsecond), nats.ReconnectJitter(0, 0),
			nats.ReconnectHandler(func(*nats.Conn) { back <- struct{}{} })))...)
		d.away.Store(c.away)
		d.drop.Store(c.drop)
		(*d.last.Load()).Close()
		got := "still trying"
		select {
		case <-back:
			got = "back"
			cotaltest.OK(t, conn.SetStatus(t.Context(), cotal.Idle, ""))
		case <-conn.Done():
			got = "ended"
			if errors.Is(conn.Err(), cotal.ErrDropped) {
				got = "dropped"
			}
		case <-time.After(time.Minute):
		}
		if got != c.want {
			t.Errorf("%s: got %s (%v), want %s", c.name, got, conn.Err(), c.want)
		}
		conn.Close()
	}
}

// refusing spoils the token of some logins, so that the server refuses them as it does when the callout has no time.
type refusing struct {
	doorway
	left atomic.Int64
}

func (d *refusing) Dial(network, address string) (net.Conn, error) {
	conn, err := d.doorway.Dial(network, address)
	if err == nil && d.left.Add(-1) >= 0 {
		conn = spoiled{conn}
	}
	return conn, err
}

type spoiled struct{ net.Conn }

func (c spoiled) Write(data []byte) (int, error) {
	return c.Conn.Write([]byte(strings.Replace(string(data), `"pass":"e`, `"pass":"x`, 1)))
}

func TestLoginOutlastsRefusals(t *testing.T) {
	t.Parallel()
	s := cotaltest.New(t, cotaltest.Options{})
	secret, plane := s.Secret("ann", nil)
	d := new(refusing)
	back := make(chan uint64, 1)
	conn := cotaltest.Must(cotal.Connect(s.URL, cotal.Plane(plane), cotal.Login("main", func() (string, error) { return secret, nil }),
		cotal.NATS(nats.SetCustomDialer(d), nats.ReconnectWait(time.Millisecond), nats.Timeout(time.Minute),
			nats.ReconnectHandler(func(nc *nats.Conn) { back <- nc.Stats().Reconnects }))))(t)
	defer conn.Close()
	d.away.Store(4)
	d.left.Store(4)
	(*d.last.Load()).Close()
	select {
	case tries := <-back:
		if tries < 5 {
			t.Errorf("back after %d logins, want 4 refusals first", tries)
		}
	case <-conn.Done():
		t.Errorf("a valid login has ended: %v", conn.Err())
	}
}
