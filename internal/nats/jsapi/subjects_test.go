//go:build integration

package jsapi_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

// linkPayload is the max_payload of both servers.
const linkPayload = 64 << 10

// link is a hub with a stream S, a leaf node, and a client of each.
type link struct {
	*testing.T
	leaf      *natstest.Server
	js        nats.JetStreamContext
	near, far jsapi.Lister
	id        uint64 // of the first leaf node connection
}

const hubAPI = "$JS.hub.API."

func newLink(t *testing.T) *link {
	small := func(o *server.Options) { o.MaxPayload = linkPayload }
	hub := natstest.Start(t, natstest.LeafListener, small, func(o *server.Options) { o.JetStreamDomain = "hub" })
	user := hub.User(t, jwt.Permissions{})
	l := &link{T: t, leaf: hub.StartLeaf(t, hub.Account, small)}
	l.id = l.connection()
	l.near = l.lister(hub.Connect(t, user))
	l.far = l.lister(l.leaf.Connect(t, user))
	l.js = natstest.Must(natstest.LegacyJetStream(l.near.Conn))(t)
	natstest.Must(l.js.AddStream(streamWith(0)))(t)
	natstest.Until(t, "an answer over the link", func() bool { return l.far.Info(t.Context(), nil, nil) == nil })
	return l
}

func streamWith(maxMsgSize int32) *nats.StreamConfig {
	return &nats.StreamConfig{Name: "S", Subjects: []string{"s.>"}, Storage: nats.MemoryStorage, MaxMsgSize: maxMsgSize}
}

// connection returns the id of the leaf node connection, or 0.
func (l *link) connection() uint64 {
	for _, remote := range natstest.Must(l.leaf.Leafz(nil))(l).Leafs {
		return remote.ID
	}
	return 0
}

var errLinkClosed = errors.New("the leaf node has closed its connection")

// call sends a request to the hub's JetStream, and waits for the answer or for the end of the link.
func (l *link) call(ctx context.Context, nc *nats.Conn, api string, body, answer any) error {
	send := func(_ context.Context, m *nats.Msg) (*nats.Msg, error) {
		inbox := natstest.Must(nc.SubscribeSync(nc.NewInbox()))(l)
		natstest.OK(l, nc.PublishRequest(hubAPI+api, inbox.Subject, m.Data))
		natstest.Until(l, "an answer, or the end of the link", func() bool {
			answers, _, _ := inbox.Pending()
			return answers > 0 || l.connection() != l.id
		})
		if l.connection() != l.id {
			return nil, errLinkClosed
		}
		return inbox.NextMsg(natstest.Patience)
	}
	return jsapi.Client{Send: send}.Call(ctx, api, body, answer)
}

func (l *link) lister(nc *nats.Conn) jsapi.Lister {
	info := func(ctx context.Context, body, answer any) error {
		return l.call(ctx, nc, "STREAM.INFO.S", body, answer)
	}
	return jsapi.Lister{Conn: nc, Info: info}
}

// batch is some numbered subjects, each with one message of a size.
type batch struct {
	prefix         string
	subjects, size int
}

func (l *link) store(batches ...batch) map[string]uint64 {
	stored := map[string]uint64{}
	for _, b := range batches {
		for i := range b.subjects {
			name := fmt.Sprint("s.", b.prefix, ".", i)
			natstest.Must(l.js.Publish(name, make([]byte, b.size)))(l)
			stored[name]++
		}
	}
	return stored
}

func (l *link) wantSubjects(list func(context.Context, string) (nats.StreamInfo, error), filter string, want map[string]uint64) {
	l.Helper()
	info := natstest.Must(list(l.Context(), filter))(l)
	if diff := cmp.Diff(want, info.State.Subjects); diff != "" {
		l.Errorf("subjects of %s (-want +got):\n%s", filter, diff)
	}
}

func (l *link) wantError(got, want error) {
	l.Helper()
	if !errors.Is(got, want) {
		l.Fatalf("got %v, want %v", got, want)
	}
}

var longSubjects = batch{prefix: strings.Repeat("m", 1000), subjects: 70}

func TestShortListCrossesALeafLink(t *testing.T) {
	for name, batches := range map[string][]batch{
		"empty":          nil,
		"repeated":       {{"a", 3, 1}, {"a", 2, 1}},
		"large messages": {{"a", 100, 2000}},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLink(t)
			stored := l.store(batches...)
			l.wantSubjects(l.far.Subjects, ">", stored)
			l.wantSubjects(l.near.FewSubjects, ">", stored)
		})
	}
}

func TestLongListSparesALeafLink(t *testing.T) {
	for name, batches := range map[string][]batch{
		"long subjects":               {longSubjects},
		"many subjects":               {{strings.Repeat("m", 50), 1200, 0}},
		"subjects that JSON escapes":  {{strings.Repeat("&", 500), 25, 0}},
		"a few short ones sort last":  {longSubjects, {"z", 5, 0}},
		"many short ones sort before": {longSubjects, {"a", 130, 0}},
		"many short ones sort last":   {longSubjects, {"z", 130, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLink(t)
			stored := l.store(append(batches, batch{"few", 1, 0})...)
			info, err := l.far.Subjects(t.Context(), ">")
			l.wantError(err, jsapi.ErrManySubjects)
			if info.State.Msgs != uint64(len(stored)) || len(info.State.Subjects) > 0 {
				t.Errorf("got %d messages and %d subjects, want %d and none", info.State.Msgs, len(info.State.Subjects), len(stored))
			}
			l.wantSubjects(l.far.Subjects, "s.few.*", map[string]uint64{"s.few.0": 1})
			l.wantSubjects(l.near.Subjects, ">", stored)

			l.wantError(l.far.Info(t.Context(), map[string]any{"subjects_filter": ">"}, nil), errLinkClosed)
		})
	}
}

// The server copies each answer into an advisory, so even a request at the hub can close the link.
func TestFewSubjectsSparesASubscriberOfAdvisories(t *testing.T) {
	l := newLink(t)
	l.store(longSubjects)
	natstest.Must(l.far.Conn.SubscribeSync(server.JSAuditAdvisory))(t)
	natstest.OK(t, l.far.Info(t.Context(), nil, nil)) // the subscription has crossed the link before this request

	_, err := l.near.FewSubjects(t.Context(), ">")
	l.wantError(err, jsapi.ErrManySubjects)
	natstest.OK(t, l.far.Info(t.Context(), nil, nil))

	natstest.Must(l.js.StreamInfo("S", &nats.StreamInfoRequest{SubjectsFilter: ">"}))(t)
	natstest.Until(t, "the end of the link", func() bool { return l.connection() != l.id })
}

func TestCanGet(t *testing.T) {
	const large = linkPayload * 7 / 8 // it fits, but not in base64
	for _, c := range []struct {
		name       string
		size       int
		maxMsgSize int32 // is set after the message was stored
		want       error
	}{
		{"small", 100, 0, nil},
		{"large", large, 0, errLinkClosed},
		{"large, within max_msg_size", large, linkPayload, errLinkClosed},
		{"large, before max_msg_size was lowered", large, 100, errLinkClosed},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := newLink(t)
			l.store(batch{"a", 1, c.size})
			natstest.Must(l.js.UpdateStream(streamWith(c.maxMsgSize)))(t)
			got := map[string]bool{"near": l.near.CanGet(t.Context()), "far": l.far.CanGet(t.Context())}
			if diff := cmp.Diff(map[string]bool{"near": true, "far": c.want == nil}, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
			first := map[string]any{"seq": 1}
			natstest.OK(t, l.call(t.Context(), l.near.Conn, "STREAM.MSG.GET.S", first, nil))
			l.wantError(l.call(t.Context(), l.far.Conn, "STREAM.MSG.GET.S", first, nil), c.want)
		})
	}
}

func TestMissingStreamIsNoEmptyList(t *testing.T) {
	l := newLink(t)
	natstest.OK(t, l.js.DeleteStream("S"))
	_, errAll := l.far.Subjects(t.Context(), ">")
	_, errFew := l.far.FewSubjects(t.Context(), ">")
	got := []any{jsapi.CodeOf(errAll), jsapi.CodeOf(errFew), l.far.CanGet(t.Context())}
	if diff := cmp.Diff([]any{jsapi.CodeNoStream, jsapi.CodeNoStream, false}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestLacks(t *testing.T) {
	l := newLink(t)
	l.store(longSubjects, batch{"one", 1, 0}, batch{"purged", 1, 0})
	natstest.OK(t, l.js.PurgeStream("S", &nats.StreamPurgeRequest{Subject: "s.purged.0"}))
	for filter, want := range map[string]bool{">": false, "s.one.*": false, "s.one.0": false, "s.one.1": true, "s.purged.*": true} {
		if got := l.far.Lacks(t.Context(), filter); got != want {
			t.Errorf("%s: got %v, want %v", filter, got, want)
		}
	}
	natstest.OK(t, l.far.Info(t.Context(), nil, nil))

	natstest.OK(t, l.js.DeleteStream("S"))
	if l.far.Lacks(t.Context(), "s.one.1") {
		t.Error("an error counts as an empty list")
	}
}
