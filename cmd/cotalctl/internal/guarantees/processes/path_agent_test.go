//go:build integration && unix

package processes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// startAgents runs agent and mcp side by side. Both are built on the Go client.
func (c *cotalSpace) startAgents(ann *cotal.Conn) {
	p := c.add(onAgent)
	const name = "bob"
	c.Run("cotalctl principal activate " + name + " --channel team --channel out -o " + name + ".creds")
	agent := c.LineAgent("--no-replay --creds " + name + ".creds --server " + p.balancer.url)
	c.pids = append(c.pids, agent.Process.Pid)
	p.output = agent.Output
	deliver := func(to cotal.Destination) func(context.Context, string) error {
		return inFull(agent.Output, func(ctx context.Context, id string) error { return withOutcome(ann.Send(ctx, to, id)) })
	}
	chat := c.messagesOf("CHAT_main")
	p.jobs = []*job{
		{name: "posts", do: postsOfAgent(agent.ShellJob, agent.Input), effects: chat},
		{name: "posts of mcp", do: c.postsOfMCP(p.balancer.url), effects: chat},
		{name: "deliveries", do: deliver(cotal.Channel("team")), effects: chat},
		{name: "direct messages", do: deliver(cotal.Peer(name)), effects: c.messagesOf("DM_main")},
	}
}

func postsOfAgent(agent rig.ShellJob, input io.Writer) func(context.Context, string) error {
	return func(ctx context.Context, id string) error {
		if _, err := fmt.Fprintf(input, `{"tag":%[1]q,"channel":"out","text":%[1]q}`+"\n", id); err != nil {
			return err
		}
		line, err := awaitLine(ctx, agent.Output, fmt.Sprintf(`"tag": %q`, id))
		if err != nil {
			return err
		}
		var answer struct{ Error *cotal.Error }
		if err := json.Unmarshal([]byte(line), &answer); err != nil || answer.Error == nil {
			return err
		}
		return withOutcome(answer.Error)
	}
}

// inFull returns a job that sends, and then awaits all that was acknowledged so far. A receiver may get a message late, but must miss none.
func inFull(received func() string, send func(context.Context, string) error) func(context.Context, string) error {
	var accepted []string
	return func(ctx context.Context, id string) error {
		if err := send(ctx, id); err != nil {
			return err
		}
		accepted = append(accepted, id)
		for _, each := range accepted {
			if _, err := awaitLine(ctx, received, each); err != nil {
				return err
			}
			hasIt := func(line string) bool { return strings.Contains(line, each) }
			if lines := slice.Filter(strings.Split(received(), "\n"), hasIt); len(lines) > 1 {
				return fmt.Errorf("%s has arrived %d times", each, len(lines))
			}
		}
		return nil
	}
}

// awaitLine returns the first line of the output that contains a text.
func awaitLine(ctx context.Context, output func() string, text string) (string, error) {
	for poll := time.Tick(pollEvery / 5); ctx.Err() == nil; <-poll {
		for line := range strings.Lines(output()) {
			if strings.Contains(line, text) {
				return line, nil
			}
		}
	}
	return "", errors.New("nothing has arrived")
}

func (c *cotalSpace) postsOfMCP(url string) func(context.Context, string) error {
	c.Run("cotalctl principal activate coder --channel code -o coder.creds")
	cmd := exec.CommandContext(c.Context(), "cotalctl", "mcp", "--creds", "coder.creds", "--server", url)
	cmd.Dir = c.Work
	cmd.Env = append(os.Environ(), "HOME="+c.Work)
	host := mcp.NewClient(&mcp.Implementation{Name: "test"}, nil)
	session := natstest.Must(host.Connect(c.Context(), &mcp.CommandTransport{Command: cmd}, nil))(c.T)
	c.Cleanup(func() { _ = session.Close() }) // the end of the test has killed the process
	return func(ctx context.Context, id string) error {
		result, err := session.CallTool(ctx, &mcp.CallToolParams{Name: "send", Arguments: map[string]string{"to": "#code", "text": id}})
		if err != nil || !result.IsError {
			return err
		}
		text := result.Content[0].(*mcp.TextContent).Text
		if strings.Contains(text, "not executed") {
			return fmt.Errorf("%w: %s", errNotExecuted, text)
		}
		return errors.New(text)
	}
}
