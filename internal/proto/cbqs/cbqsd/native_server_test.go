//go:build integration

package cbqsd_test

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/native"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/raw"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// login speaks the bare protocol, because a client library refuses some operations itself.
func (h *nativeHolder) login(t *testing.T) (*raw.Conn, error) {
	t.Helper()
	socket, err := net.Dial("tcp", strings.TrimPrefix(h.space.URL, "nats://"))
	natstest.OK(t, err)
	t.Cleanup(func() { socket.Close() })
	conn := natstest.Must(raw.Open(socket, cbqstest.Patience))(t)
	return conn, conn.Login(raw.Login{JWT: h.jwt, Sign: h.sign})
}

// try logs in, does an operation if there is one, and returns the server's errors.
func (h *nativeHolder) try(t *testing.T, op string) string {
	t.Helper()
	conn, err := h.login(t)
	if err != nil {
		return err.Error()
	}
	defer conn.Close()
	if op == "" {
		return ""
	}
	reply, err := conn.One(op)
	if len(reply.Errs) == 0 {
		natstest.OK(t, err)
	}
	return strings.Join(reply.Errs, "; ")
}

func (h *nativeHolder) pub(method string) string { return raw.Pub(h.Do+"."+method, "", "") }

// as returns the prefixes of a grant that differs from the holder's.
func (h *nativeHolder) as(edit func(*cbqs.Grant)) native.Prefixes {
	g := *h.grant
	edit(&g)
	return native.PrefixesOf(cbqstest.Name, &g)
}

// No plug-in runs in this test, so every refusal is the server's.
func TestNativeServerRefuses(t *testing.T) {
	t.Parallel()
	s := cbqstest.New(t, cbqstest.Options{})
	st := s.Stream(t)
	holder := func(edit ...func(*cbqs.Grant)) *nativeHolder { return newNativeHolder(t, s, st, edit...) }
	all, narrow := holder(), holder(withLanes(1, 2), withGroup(7))
	producer := holder(withVerbs(cbqs.VerbAppend), withLanes(1), func(g *cbqs.Grant) { g.MaxMessageBytes, g.MaxAppendBytesPerSec = 100, 1000 })
	consumer, replayer := holder(withVerbs(cbqs.VerbConsume)), holder(withVerbs(cbqs.VerbReplay))
	ways := 0
	refused := func(name, want, got, control string) {
		t.Helper()
		if ways++; !strings.Contains(got, want) || control != "" {
			t.Errorf("%s: got %q, want %q; the control got %q, want no error", name, got, want, control)
		}
	}
	const violation = "Permissions Violation"

	for _, c := range []struct {
		h            *nativeHolder
		name, method string
	}{
		{consumer, "append without the verb", "append.0"},
		{producer, "read without the verb", "read.1"},
		{consumer, "replay with CONSUME", "read.all"},
		{replayer, "lease with REPLAY", "lease.0.1"},
		{consumer, "ack with CONSUME", "ack"},
		{consumer, "extend with CONSUME", "extend"},
		{producer, "watch with APPEND", "watch.1"},
		{producer, "list lanes with APPEND", "list-lanes"},
		{producer, "a checkpoint with APPEND", "get-checkpoint"},
		{consumer, "delete a group with CONSUME", "delete-group.0.1"},
		{consumer, "close a lane with CONSUME", "close-lane.1"},
		{consumer, "change settings with CONSUME", "set-settings"},
	} {
		refused(c.name, violation, c.h.try(t, c.h.pub(c.method)), all.try(t, all.pub(c.method)))
	}

	for _, c := range [][3]string{
		{"append to another lane", "append.3", "append.2"},
		{"append to the default lane", "append.0", "append.1"},
		{"a lane that begins with the same digit", "append.10", "append.1"},
		{"a second spelling of a lane", "append.01", "append.1"},
		{"a star for the lane", "append.*", "append.1"},
		{"a tail for the lane", "append.>", "append.1"},
		{"a second lane behind the first", "append.1.3", "append.1"},
		{"read another lane", "read.3", "read.2"},
		{"watch another lane", "watch.3", "watch.2"},
		{"close another lane", "close-lane.3", "close-lane.2"},
		{"create a lane with a set of lanes", "create-lane", "list-lanes"},
		{"lease of another group", "lease.1.8", "lease.1.7"},
		{"lease of its group in another lane", "lease.3.7", "lease.2.7"},
		{"read another group", "get-group.1.8", "get-group.1.7"},
		{"change another group", "update-group.1.8", "update-group.1.7"},
		{"delete another group", "delete-group.1.8", "delete-group.1.7"},
		{"create a group with one group", "create-group.1", "update-group.1.7"},
		{"an unknown method", "purge.1", "append.1"},
	} {
		refused(c[0], violation, narrow.try(t, narrow.pub(c[1])), narrow.try(t, narrow.pub(c[2])))
	}

	for name, edit := range map[string]func(*cbqs.Grant){
		"another stream":        func(g *cbqs.Grant) { g.StreamID[31]++ },
		"the next generation":   func(g *cbqs.Grant) { g.AuthorizationGeneration++ },
		"another holder":        func(g *cbqs.Grant) { g.HolderKey = all.grant.HolderKey },
		"another chain":         func(g *cbqs.Grant) { g.ChainInstanceID[0]++ },
		"terms with more verbs": withVerbs(0xff),
		"terms with more lanes": withLanes(1, 2),
		"terms with a group":    withGroup(1),
		"an earlier beginning":  func(g *cbqs.Grant) { g.NotBeforeMS-- },
		"a later expiry":        func(g *cbqs.Grant) { g.ExpiresAtMS++ },
		"larger messages":       func(g *cbqs.Grant) { g.MaxMessageBytes++ },
		"a higher rate":         func(g *cbqs.Grant) { g.MaxAppendBytesPerSec++ },
	} {
		refused(name, violation, producer.try(t, raw.Pub(producer.as(edit).Do+".append.1", "", "")), producer.try(t, producer.pub("append.1")))
	}

	for name, subject := range map[string]string{
		"another space":             strings.Replace(all.Do, ".main.", ".other.", 1) + ".append.0",
		"forge an answer":           narrow.Inbox + ".x",
		"forge a feed":              narrow.Live + ".1",
		"write the log":             fmt.Sprintf("cbqs.main.log.%x.l.0", st.ID[:]),
		"write the journal":         fmt.Sprintf("cbqs.main.state.%x", st.ID[:]),
		"take over as the writer":   "cbqs.main.writer",
		"write the bucket":          "$KV.meta_main.cbqs/store-format",
		"read the log by JetStream": "$JS.API.DIRECT.GET.LOG_main",
		"create a stream":           "$JS.API.STREAM.CREATE.X",
		"list the connections":      "$SYS.REQ.ACCOUNT.PING.CONNZ",
	} {
		refused(name, violation, all.try(t, raw.Pub(subject, "", "")), all.try(t, all.pub("append.0")))
	}

	for name, subject := range map[string]string{
		"hear another holder's answers":   all.Inbox + ".>",
		"hear all answers":                "_INBOX_holder.*.>",
		"hear the shared inbox":           "_INBOX.>",
		"hear the plug-in's inbox":        "_INBOX_plugin.>",
		"hear another holder's feed":      all.Live + ".1",
		"hear its feed of wider terms":    narrow.as(withLanes(1, 2, 3)).Live + ".3",
		"hear the next generation's feed": narrow.as(func(g *cbqs.Grant) { g.AuthorizationGeneration++ }).Live + ".1",
		"hear all feeds":                  "cbqs.main.live.>",
		"hear requests":                   "cbqs.main.do.>",
		"hear everything":                 ">",
	} {
		refused(name, violation, narrow.try(t, raw.Sub(subject, "", "1")), narrow.try(t, raw.Sub(narrow.Live+".1", "", "1")))
	}
	refused("take requests in a queue group", violation, all.try(t, raw.Sub("cbqs.main.do.>", "q", "1")), all.try(t, raw.Sub(all.Inbox+".>", "q", "1")))
	refused("hear a feed with APPEND", violation, producer.try(t, raw.Sub(producer.Live+".1", "", "1")),
		producer.try(t, raw.Sub(producer.Inbox+".>", "", "1")))

	payload := func(n int, headers ...string) string {
		return producer.try(t, raw.Pub(producer.Do+".append.1", "", strings.Repeat("x", n), headers...))
	}
	refused("one byte too many", "Maximum Payload Violation", payload(101), payload(100))
	refused("bytes in a header", "Maximum Payload Violation", payload(80, "X: "+strings.Repeat("x", 20)), payload(60, "X: "+strings.Repeat("x", 20)))
	traced := func(to string) string { return all.try(t, raw.Pub(all.Do+".append.0", "", "", "Nats-Trace-Dest: "+to)) }
	refused("have the server publish a trace in another's inbox", violation, traced(narrow.Inbox+".x"), traced(all.Do+".get-settings"))
	subs := func(n int) string {
		ops := make([]string, n)
		for i := range ops {
			ops[i] = raw.Sub(all.Live+".0", "", fmt.Sprint(i))
		}
		return all.try(t, strings.Join(ops, "\r\n"))
	}
	refused("multiply a feed", "maximum subscriptions exceeded", subs(65), subs(64))

	// window returns a holder whose credential was minted an hour ago for the given validity period.
	window := func(from, to time.Duration) *nativeHolder {
		g, key := st.Grant(func(g *cbqs.Grant) {
			g.NotBeforeMS, g.ExpiresAtMS = uint64(time.Now().Add(from).UnixMilli()), uint64(time.Now().Add(to).UnixMilli())
		})
		return mintNativeHolder(t, s, g, key, st.Snapshot(), time.Now().Add(-time.Hour))
	}
	stolen, widened := *all, *producer
	stolen.key = narrow.key
	parts := strings.Split(producer.jwt, ".")
	claims, _ := base64.RawURLEncoding.DecodeString(parts[1])
	parts[1] = base64.RawURLEncoding.EncodeToString([]byte(strings.Replace(string(claims), ".append.1", ".append.*", 1)))
	widened.jwt = strings.Join(parts, ".")
	valid := window(-time.Minute, time.Minute)
	for name, h := range map[string]*nativeHolder{
		"log in before the window": window(time.Minute, time.Hour), "log in after the window": window(-time.Minute, -time.Millisecond),
		"a JWT without its key": &stolen, "a JWT that was changed": &widened,
	} {
		refused(name, "Authorization Violation", h.try(t, ""), valid.try(t, ""))
	}

	// On a busy machine the short window may pass before the login.
	for length := 2200 * time.Millisecond; ; length *= 2 {
		if conn, err := window(-time.Minute, length).login(t); err == nil {
			reply, err := conn.Await()
			same(t, "closed", true, errors.Is(err, raw.ErrClosed))
			refused("stay connected after the window", "Authentication Expired", strings.Join(reply.Errs, "; "), valid.try(t, ""))
			break
		} else if length > cbqstest.Patience {
			t.Fatal(err)
		}
	}
	t.Logf("the server refused %d ways past a grant", ways)

	t.Run("as the WebSocket", func(t *testing.T) { nativeDecidesAlike(t, s, st) })
}

// nativeDecidesAlike checks that the server allows exactly the methods that Grant.Authorize allows over the WebSocket.
func nativeDecidesAlike(t *testing.T, s *cbqstest.Space, st *cbqstest.Stream) {
	methods := map[string]cbqs.RequestBody{
		"ack": &cbqs.Ack{}, "nack": &cbqs.Nack{}, "extend": &cbqs.Extend{}, "reject": &cbqs.Reject{}, "create-lane": &cbqs.CreateLane{},
		"list-lanes": &cbqs.ListLanes{}, "get-settings": &cbqs.GetStreamSettings{}, "set-settings": &cbqs.SetStreamSettings{},
		"get-checkpoint": &cbqs.GetCheckpoint{},
	}
	cursor := func(lanes cbqs.Scope, start cbqs.Start) cbqs.RequestBody {
		return &cbqs.OpenSubscription{Cursor: &cbqs.CursorSource{Lanes: lanes, Start: start}}
	}
	for _, lane := range []uint64{1, 3} {
		at := fmt.Sprint(".", lane)
		methods["append"+at], methods["close-lane"+at] = &cbqs.Append{LaneID: lane}, &cbqs.CloseLane{LaneID: lane}
		methods["read"+at], methods["watch"+at] = cursor(cbqs.ScopeOf(lane), cbqs.At(1)), cursor(cbqs.ScopeOf(lane), cbqs.Start{})
		methods["create-group"+at] = &cbqs.CreateGroup{Config: cbqs.GroupConfig{LaneID: lane}}
		for _, group := range []uint64{7, 8} {
			at := fmt.Sprint(at, ".", group)
			methods["lease"+at] = &cbqs.OpenSubscription{Group: &cbqs.GroupSource{LaneID: lane, GroupID: group}}
			methods["get-group"+at], methods["delete-group"+at] = &cbqs.GetGroup{LaneID: lane, GroupID: group}, &cbqs.DeleteGroup{LaneID: lane, GroupID: group}
			methods["update-group"+at] = &cbqs.UpdateGroup{Config: cbqs.GroupConfig{LaneID: lane, GroupID: group}}
		}
	}
	verdicts := map[bool]int{}
	for _, bit := range []int{0, 1, 2, 3, 4, 6, 7} {
		for _, scopes := range [][]func(*cbqs.Grant){{withGroup(7)}, {withLanes(1, 2)}} {
			h := newNativeHolder(t, s, st, append(scopes, withVerbs(1<<bit))...)
			methods["read.all"], methods["watch.all"] = cursor(h.grant.Lanes, cbqs.At(1)), cursor(h.grant.Lanes, cbqs.Start{})
			conn, err := h.login(t)
			natstest.OK(t, err)
			for method, request := range methods {
				reply := natstest.Must(conn.One(h.pub(method)))(t)
				allowed := h.grant.Authorize(request) == nil
				verdicts[allowed]++
				what := fmt.Sprintf("%s with bit %d, lanes %v, groups %v", method, bit, h.grant.Lanes.IDs, h.grant.Groups.IDs)
				same(t, what, allowed, len(reply.Errs) == 0)
			}
		}
	}
	t.Logf("the server allowed %d and refused %d requests as the WebSocket does", verdicts[true], verdicts[false])
}
