//go:build integration

package cotal_test

import (
	"bufio"
	"net"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/dev/test/testspace"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// TestDefaultClassIsStored checks that a new space has the delivery class of its deployment in the channel registry (§7).
func TestDefaultClassIsStored(t *testing.T) {
	t.Parallel()
	for deployment, class := range map[string]string{"local": "durable", "public": "live"} {
		s := testspace.New(t, testspace.Options{Name: "main", Contract: "cotal-v0.5", Settings: map[string]string{"deployment": deployment}})
		nc := cotaltest.Must(s.Resident.Dial(t.Context(), servicehandle.Duty{Profile: "observer", Account: "space"}))(t)
		t.Cleanup(nc.Close)
		e := cotaltest.Must(store.Bucket(nc, "cotal_channels_main").Get(t.Context(), "=defaults"))(t)
		if diff := cmp.Diff(`{"deliveryClass":"`+class+`"}`, string(e.Data)); diff != "" {
			t.Errorf("%s (-want +got)\n%s", deployment, diff)
		}
	}
}

// TestDeliveryClasses checks that the join, the replay and the fan-out follow the space's defaults, unless the channel overrides them (§7).
func TestDeliveryClasses(t *testing.T) {
	t.Parallel()
	s := cotaltest.New(t, cotaltest.Options{})
	s.Services()
	for _, reads := range []string{"direct", "mediated"} {
		r := newRoom(t, s, reads, reads)
		live, kept, away := reads+".live", reads+".kept", r.reader("c")
		r.configure("=defaults", `{"deliveryClass":"live","replay":false,"later":1}`) // readers ignore an unknown field (§11)
		r.configure(kept, `{"deliveryClass":"durable","replay":true,"later":1}`)
		r.member(away, reads+".>")
		r.send(cotal.Channel(live), "early live")
		r.send(cotal.Channel(kept), "early kept")

		subscribers := []*cotal.Conn{s.Connect(r.bob), s.Connect(r.reader("d"))}
		for _, c := range subscribers {
			got := []any{r.join(c, live).Durable(), r.join(c, kept).Durable(), cotaltest.Must(c.Memberships(t.Context()))(t)}
			if diff := cmp.Diff([]any{false, true, []string{kept}}, got); diff != "" {
				t.Errorf("%s (-want +got)\n%s", reads, diff)
			}
		}
		r.send(cotal.Channel(live), "live")
		r.send(cotal.Channel(kept), "kept")
		for _, c := range subscribers {
			r.hear(c, "^early kept", "live", "kept")
		}
		r.hear(s.Connect(away), "early kept", "kept") // copies arrive in order, so one of a live message would be among these
	}
}

// lateRefusal dials the real server. Once subject is set, it adds a refusal of that subscription after the server's next PONG.
type lateRefusal struct{ subject atomic.Pointer[string] }

type lateRefusalConn struct {
	net.Conn
	of   *lateRefusal
	in   *bufio.Reader
	rest []byte
}

func (d *lateRefusal) Dial(network, address string) (net.Conn, error) {
	conn, err := net.Dial(network, address)
	return &lateRefusalConn{Conn: conn, of: d, in: bufio.NewReader(conn)}, err
}

func (c *lateRefusalConn) Read(p []byte) (n int, err error) {
	if len(c.rest) == 0 {
		if c.rest, err = c.in.ReadBytes('\n'); string(c.rest) == "PONG\r\n" {
			if subject := c.of.subject.Swap(nil); subject != nil {
				c.rest = append(c.rest, `-ERR 'Permissions Violation for Subscription to "`+*subject+`"'`+"\r\n"...)
			}
		}
	}
	n = copy(p, c.rest)
	c.rest = c.rest[n:]
	return n, err
}

// TestRefusedJoin checks that neither an immediate nor a late refusal of the subscription leaves a membership (§7).
func TestRefusedJoin(t *testing.T) {
	t.Parallel()
	s, d := cotaltest.New(t, cotaltest.Options{}), new(lateRefusal)
	s.Services()
	r := newRoom(t, s, "team", "direct")
	bob := s.Connect(r.bob, cotal.NATS(nats.SetCustomDialer(d)))
	_, err := bob.Join(t.Context(), "secret")
	r.refused(err, ep.PermissionDenied)
	lost := r.join(bob, "team.lost")
	if !lost.Durable() {
		t.Fatalf("before the refusal: %v", lost.Err())
	}

	d.subject.Store(new("cotal.main.chat.*.*.team.lost"))
	r.join(bob, "team") // its flush makes the server send a PONG
	_, err = r.next(bob)
	r.refused(err, ep.PermissionDenied)
	r.refused(lost.Err(), ep.PermissionDenied)
	if diff := cmp.Diff([]any{false, []string{"team"}}, []any{lost.Durable(), cotaltest.Must(bob.Memberships(t.Context()))(t)}); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
	r.send(cotal.Channel("team.lost"), "lost")
	r.send(cotal.Channel("team"), "joined")
	r.hear(bob, "joined")
}

// TestMembershipsFollowTheClass changes the class of a channel that has a member (§7).
func TestMembershipsFollowTheClass(t *testing.T) {
	t.Parallel()
	s := cotaltest.New(t, cotaltest.Options{})
	s.Services()
	r := newRoom(t, s, "team", "mediated")
	bob := s.Connect(r.bob)
	for _, channel := range []string{"team", "team.ops", "team.dev.>"} {
		r.join(bob, channel)
	}
	for _, tt := range []struct {
		key, config string
		want        []string
	}{
		{"team", `{"deliveryClass":"durable"}`, []string{"team", "team.dev.>", "team.ops"}},
		{"team.ops", `{"deliveryClass":"live"}`, []string{"team", "team.dev.>"}},
		{"team.ops", `{"deliveryClass":"durable"}`, []string{"team", "team.dev.>", "team.ops"}},
		{"=defaults", `{"deliveryClass":"live"}`, []string{"team", "team.dev.>", "team.ops"}},
		{"team", `{}`, []string{"team.dev.>", "team.ops"}},
	} {
		r.configure(tt.key, tt.config)
		got := cotaltest.Must(bob.Memberships(t.Context()))(t)
		if diff := cmp.Diff(tt.want, slices.Sorted(slices.Values(got))); diff != "" {
			t.Errorf("%s is %s (-want +got)\n%s", tt.key, tt.config, diff)
		}
	}
}
