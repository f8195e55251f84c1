package client_test

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/broker/cbqs/client/clienttest"
	"github.com/cotalctl/cotalctl/wire/cbqs/dial"
)

// counted starts a broker that counts its connections.
func counted(t *testing.T) (*clienttest.Server, *atomic.Int32) {
	visits := new(atomic.Int32)
	return clienttest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		visits.Add(1)
		clienttest.Script(nil).ServeHTTP(w, r)
	})), visits
}

// The fake Dial connects to nothing, so this test reaches no address even if the policy is broken.
func TestRefusalComesBeforeAnyConnection(t *testing.T) {
	t.Parallel()
	admitted := errors.New("admitted")
	names := map[string][]netip.Addr{
		"public.test": {netip.MustParseAddr("93.184.216.34")},
		"inside.test": {netip.MustParseAddr("10.0.0.1")},
		"mixed.test":  {netip.MustParseAddr("93.184.216.34"), netip.IPv6Loopback()},
	}
	policy := dial.Policy{
		Resolve: func(_ context.Context, host string) ([]netip.Addr, error) { return names[host], nil },
		Dial:    func(context.Context, netip.AddrPort) (net.Conn, error) { return nil, admitted },
	}
	for endpoint, want := range map[string]error{
		"wss://public.test/ws":   admitted,
		"ws://public.test/ws":    dial.ErrRefused,
		"https://public.test/ws": dial.ErrRefused,
		"wss://inside.test/ws":   dial.ErrRefused,
		"wss://mixed.test/ws":    dial.ErrRefused,
		"wss://192.0.2.1/ws":     dial.ErrRefused,
		"wss://[2001:db8::1]/ws": dial.ErrRefused,
		"wss://[::1]/ws":         dial.ErrRefused,
	} {
		if _, err := client.Dial(t.Context(), endpoint, client.Options{Policy: policy}); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", endpoint, err, want)
		}
	}
}

func TestNoRedirectIsFollowed(t *testing.T) {
	t.Parallel()
	target, visits := counted(t)
	for _, status := range []int{301, 302, 303, 307, 308} {
		s := clienttest.Serve(t, http.RedirectHandler(target.URL+"/ws", status))
		if _, err := client.Dial(t.Context(), s.Endpoint, client.Options{Policy: s.Policy}); !errors.Is(err, dial.ErrRefused) {
			t.Errorf("%d: got %v, want a refusal", status, err)
		}
	}
	if visits.Load() != 0 {
		t.Errorf("the target had %d visits", visits.Load())
	}
	target.Session(t)
}

func TestDialAnyPassesAStandby(t *testing.T) {
	t.Parallel()
	writer, visits := counted(t)
	standby := clienttest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(503) }))
	o := client.Options{Policy: writer.Policy}
	conn, err := client.DialAny(t.Context(), []string{"nonsense", standby.Endpoint, writer.Endpoint}, o)
	if err != nil || visits.Load() != 1 {
		t.Fatalf("got %v and %d visits, want the writer", err, visits.Load())
	}
	conn.Close()
	_, err = client.DialAny(t.Context(), []string{"nonsense", standby.Endpoint}, o)
	if !errors.Is(err, client.ErrUnavailable) || !errors.Is(err, dial.ErrRefused) || !strings.Contains(err.Error(), standby.Endpoint) {
		t.Errorf("got %v, want both reasons", err)
	}
	if _, err := client.DialAny(t.Context(), nil, o); err == nil {
		t.Error("no endpoint gave no error")
	}
}
