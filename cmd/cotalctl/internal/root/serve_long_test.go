//go:build integration && long && unix

package root_test

import (
	"context"
	"testing"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// TestLongHeldWork waits out the broker's minute: work stays with a process that lives, and comes again once that is killed.
func TestLongHeldWork(t *testing.T) {
	cases := map[string]func(*mcpRoom){"serve": func(r *mcpRoom) {
		a := r.serveScript(stubbornScript)
		natstest.OK(r, a.serve.Process.Kill())
		a.awaitNoProcess()
		a.startServe("echo true")
		ctx, cancel := context.WithTimeout(r.Context(), 3*time.Minute)
		defer cancel()
		r.same("the goal's end", natstest.Must(a.goal.Wait(ctx))(r).State, ep.GoalSucceeded)
	}}
	for name, hold := range map[string]func(*mcpRoom) func() error{"mcp": holdInMCP, "pipe": holdInPipe, "manual ack": holdUnanswered} {
		for _, reads := range []string{"direct", "mediated"} {
			cases[name+"/"+reads] = func(r *mcpRoom) {
				r.reads = reads
				other := r.activate().otherHolder()
				offered := func() bool {
					for range 8 {
						if natstest.Must(other.Task(r.Context(), 10*time.Second))(r) != nil {
							return true
						}
					}
					return false
				}
				r.send(cotal.Role(r.name), "work")
				kill := hold(r)
				r.same("another holder gets the task while the first lives", offered(), false)
				natstest.OK(r, kill())
				r.same("another holder gets the task afterwards", offered(), true)
			}
		}
	}
	inRooms(t, cases)
}

func holdInMCP(r *mcpRoom) (kill func() error) {
	cmd := r.command("mcp", "--creds", "creds", "--server", r.space.URL)
	client := mcp.NewClient(&mcp.Implementation{Name: "test"}, nil)
	h := &mcpHost{T: r.T, session: natstest.Must(client.Connect(r.Context(), &mcp.CommandTransport{Command: cmd}, nil))(r)}
	r.Cleanup(func() { _ = h.session.Close() })
	h.hears("%" + r.name + " ann: work")
	return cmd.Process.Kill
}

func holdInPipe(r *mcpRoom) (kill func() error) {
	cmd := r.command("agent", "--creds", "creds", "--server", r.space.URL)
	pipe := natstest.Must(cmd.StdoutPipe())(r)
	natstest.OK(r, cmd.Start())
	r.Cleanup(func() { _ = cmd.Wait() })
	natstest.Must(pipe.Read(make([]byte, 1)))(r)
	return cmd.Process.Kill
}

func holdUnanswered(r *mcpRoom) (kill func() error) {
	cmd := r.command("agent", "--creds", "creds", "--server", r.space.URL, "--lines", "--manual-ack")
	log := new(natstest.Log)
	cmd.Stdout = log
	natstest.Must(cmd.StdinPipe())(r)
	natstest.OK(r, cmd.Start())
	r.Cleanup(func() { _ = cmd.Wait() })
	log.Await(r, `"text": "work"`)
	return cmd.Process.Kill
}
