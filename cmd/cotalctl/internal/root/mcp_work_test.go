//go:build integration && unix

package root_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func mcpNobody(r *mcpRoom) {
	h := r.activate().start().connected()
	h.refuses("send", `{"to": "@anne", "text": "hi"}`, "the space has no peer anne; the nearest: ann")
	r.contains(h.do("send", `{"to": "%nosuch", "text": "hi"}`), "Sent with the id ", "\nwarning: nobody has the role nosuch")
	r.contains(h.do("send", `{"to": "#`+r.name+`", "text": "hi", "mentions": ["anne"]}`), "Sent with the id ", `no peer "anne"`)
	for _, to := range []string{"@" + r.name, "%" + r.name, "#" + r.name} {
		if text := h.do("send", `{"to": "`+to+`", "text": "hi", "mentions": ["@ann"]}`); !onlySent.MatchString(text) {
			r.Errorf("to %s: want no warning, got: %s", to, text)
		}
	}
}

var onlySent = regexp.MustCompile(`\ASent with the id \w+\.\z`)

// mcpIdleHolder has two servers with one role. An idle one that took a task would keep it for longer than the other waits.
func mcpIdleHolder(r *mcpRoom) {
	idle := r.activate().start().connected()
	writeCreds(r.T, r.dir, "keen", r.space.Activate(r.name+"b", map[string]any{"role": r.name, "reads": r.reads}))
	keen := startMCP(r.T, r.dir, "--creds", "keen", "--server", r.space.URL).connected()
	for i := range 4 {
		task := fmt.Sprint("task ", i)
		r.send(cotal.Role(r.name), task)
		r.contains(keen.do("inbox", `{"wait_seconds": 20}`), "%"+r.name+" ann: "+task+"\n")
	}
	r.send(cotal.Role(r.name), "last")
	idle.hears("%" + r.name + " ann: last")
}

// slowAction is an endpoint whose action deploy reports progress, and then runs until it gets a result or is cancelled.
type slowAction struct {
	endpoint string
	started  chan struct{}
	result   chan string
	stopped  chan error // why the handler's context has ended
}

// serveSlowAction also activates the room's principal, which may call it.
func (r *mcpRoom) serveSlowAction() *slowAction {
	a := &slowAction{"com.acme." + r.name, make(chan struct{}, 8), make(chan string, 1), make(chan error, 8)}
	def := ep.Definition{Endpoint: a.endpoint, Commands: []ep.CommandDefinition{{Declaration: ep.Declaration{Name: "deploy", Action: true}}}}
	service := cotaltest.Must(r.space.Connect(r.space.Endpoint(def)).Serve(r.Context(), nil))(r.T)
	service.Handle("deploy", func(ctx context.Context, request *cotal.Request) (any, error) {
		if err := request.Progress(ctx, "halfway"); err != nil {
			return nil, err
		}
		a.started <- struct{}{}
		select {
		case result := <-a.result:
			return result, nil
		case <-ctx.Done():
			a.stopped <- context.Cause(ctx)
			return nil, ctx.Err()
		}
	})
	cotaltest.Run(r.T, service)
	writeCreds(r.T, r.dir, "creds", r.space.Activate(r.name, map[string]any{"capabilities": []any{cotaltest.Grant(def)}}))
	return a
}

// args returns the arguments of the tool call, with more members.
func (a *slowAction) args(members string) string {
	return `{"endpoint": "` + a.endpoint + `", ` + members + `}`
}

func (a *slowAction) wantCancelled(r *mcpRoom) {
	r.Helper()
	if cause := nextOf(r, a.stopped); !errors.Is(cause, cotal.ErrCancelled) {
		r.Errorf("the handler has ended with %v, want a graceful cancel", cause)
	}
}

func nextOf[T any](r *mcpRoom, c <-chan T) (value T) {
	r.Helper()
	select {
	case value = <-c:
	case <-rig.Bounded(r).Done():
		r.Fatal("the handler has reported nothing")
	}
	return value
}

var runningID = regexp.MustCompile(`\AThe call is running, with the id (\w+)\. .* To stop it, add cancel: true\.`)

func mcpLongAction(r *mcpRoom) {
	a := r.serveSlowAction()
	h := r.start("--timeout", "3s").connected()
	begin := func() (id string) {
		r.Helper()
		text := h.do("call", a.args(`"command": "deploy"`))
		m := runningID.FindStringSubmatch(text)
		if m == nil {
			r.Fatalf("want a running call with its id, got: %s", text)
		}
		r.contains(text, `progress: "halfway"`)
		nextOf(r, a.started)
		return `"id": "` + m[1] + `"`
	}

	first := begin()
	a.result <- "deployed"
	if got := h.fenced(h.do("call", a.args(first))); !slices.Equal(got, []string{`"deployed"`}) {
		r.Errorf("want the result of the action, got %q", got)
	}
	h.refuses("call", a.args(first+`, "cancel": true`), "succeeded")
	h.refuses("call", a.args(`"id": "unknown"`), "not-found")

	second := begin()
	h.do("call", a.args(second+`, "cancel": true`))
	a.wantCancelled(r)
	h.refuses("call", a.args(second), "cancelled")
	if len(a.started) > 0 {
		r.Error("following an action has started it again")
	}
}

// mcpAbandonedAction lets the host cancel a call of the tool before the model has learnt the action's id.
func mcpAbandonedAction(r *mcpRoom) {
	a := r.serveSlowAction()
	a.abandon(r, r.start("--timeout", rig.Patience.String()).connected())
	a.wantCancelled(r)
}

// mcpAbandonedSubmission cancels even earlier: the action runs, but the MCP server has not heard that it was accepted.
func mcpAbandonedSubmission(r *mcpRoom) {
	a := r.serveSlowAction()
	url, release := holdAnswers(r.T, r.space.URL, ".epj.")
	defer release()
	h := startMCP(r.T, r.dir, "--timeout", rig.Patience.String(), "--creds", "creds", "--server", url).connected()
	a.abandon(r, h)
	h.wire.Await(r, "notifications/cancelled")       // the client sends it in the background
	natstest.OK(r, h.session.Ping(r.Context(), nil)) // so it has read the cancellation
	release()
	a.wantCancelled(r)
}

// abandon calls the action, and cancels that call of the tool once the action runs.
func (a *slowAction) abandon(r *mcpRoom, h *mcpHost) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() {
		_, err := h.session.CallTool(ctx, &mcp.CallToolParams{Name: "call", Arguments: json.RawMessage(a.args(`"command": "deploy"`))})
		ended <- err
	}()
	nextOf(r, a.started)
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		r.Fatalf("the call has ended before the host cancelled it: %v", err)
	}
}

// holdAnswers relays connections to a server. Once a client has sent the text, nothing reaches the clients until release is called.
func holdAnswers(t *testing.T, server, text string) (url string, release func()) {
	var held atomic.Bool
	released := make(chan struct{})
	pass := func(to, from net.Conn, before func([]byte)) {
		defer to.Close()
		buffer := make([]byte, 64<<10)
		for n, err := from.Read(buffer); err == nil; n, err = from.Read(buffer) {
			before(buffer[:n])
			_, _ = to.Write(buffer[:n])
		}
	}
	address := rig.ServeEach(t, func(client net.Conn) {
		broker, err := net.Dial("tcp", strings.TrimPrefix(server, "nats://"))
		if err != nil {
			client.Close()
			return
		}
		go pass(broker, client, func(data []byte) { held.CompareAndSwap(false, bytes.Contains(data, []byte(text))) })
		pass(client, broker, func([]byte) {
			if held.Load() {
				<-released
			}
		})
	})
	return "nats://" + address, sync.OnceFunc(func() { close(released) })
}
