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
	"slices"
	"strings"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// startAgents runs agent and mcp side by side. Both are built on the Go client.
func (c *cotalSpace) startAgents(ann *cotal.Conn) {
	p := c.add(onAgent)
	name := c.activateOnFirstServer()
	agent := c.LineAgent("--no-replay --creds " + name + ".creds --server " + p.balancer.url)
	c.pids = append(c.pids, agent.Process.Pid)
	deliver := func(to cotal.Destination) func(context.Context, string) error {
		return func(ctx context.Context, id string) error {
			if err := ann.Send(ctx, to, id); err != nil {
				return withOutcome(err)
			}
			_, err := awaitLine(ctx, agent.Output, id)
			return err
		}
	}
	chat := c.messagesOf("CHAT_main")
	p.jobs = []*job{
		{name: "posts", do: postsOfAgent(agent.ShellJob, agent.Input), effects: chat},
		{name: "posts of mcp", do: c.postsOfMCP(p.balancer.url), effects: chat},
		{name: "deliveries", do: deliver(cotal.Channel("team")), effects: chat},
		{name: "direct messages", do: deliver(cotal.Peer(name)), effects: c.messagesOf("DM_main")},
	}
}

// activateOnFirstServer returns an agent whose durable for direct messages is on the first server. JetStream places it by chance.
func (c *cotalSpace) activateOnFirstServer() string {
	for n := range 50 {
		name := fmt.Sprint("bob", n)
		c.Run("cotalctl principal activate " + name + " --channel team --channel out -o " + name + ".creds")
		isOwn := func(consumer *server.ConsumerInfo) bool { return strings.Contains(consumer.Name, "-"+name+"-") }
		for _, account := range c.placement().AccountDetails {
			for _, stream := range account.Streams {
				if stream.Name == "DM_main" && slices.ContainsFunc(stream.Consumer, isOwn) {
					return name
				}
			}
		}
	}
	c.Fatal("no agent has its durable on the first server")
	return ""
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
