//go:build integration && unix

package root_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/google/go-cmp/cmp"
	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// mcpHost drives "cotalctl mcp" with the official Go client.
type mcpHost struct {
	*testing.T
	session *mcp.ClientSession
	wire    *natstest.Log // the messages in both directions
}

// startMCP starts a server in dir, which is also its home.
func startMCP(t *testing.T, dir string, flags ...string) *mcpHost {
	t.Helper()
	cmd := exec.Command("cotalctl", append([]string{"mcp"}, flags...)...)
	var log strings.Builder
	cmd.Dir, cmd.Env, cmd.Stderr = dir, append(os.Environ(), "HOME="+dir), &log
	client := mcp.NewClient(&mcp.Implementation{Name: "test"}, nil)
	wire := new(natstest.Log)
	transport := &mcp.LoggingTransport{Transport: &mcp.CommandTransport{Command: cmd, TerminateDuration: rig.Patience}, Writer: wire}
	h := &mcpHost{t, natstest.Must(client.Connect(rig.Bounded(t), transport, nil))(t), wire}
	t.Cleanup(func() {
		if err := h.session.Close(); err != nil || t.Failed() {
			t.Errorf("mcp %s has ended with %v:\n%s", flags, err, &log)
		}
	})
	return h
}

// close ends the server's input, and waits for its exit. Defer it if the broker ends with the test's context, or the server would wait in
// vain to acknowledge its last answer.
func (h *mcpHost) close() { h.Helper(); natstest.OK(h, h.session.Close()) }

// writeCreds replaces a file in one step, as principal activate does.
func writeCreds(t *testing.T, dir, name string, text []byte) {
	path := filepath.Join(dir, name)
	natstest.OK(t, os.WriteFile(path+".new", text, 0o600))
	natstest.OK(t, os.Rename(path+".new", path))
}

// try calls a tool, and checks what holds for every answer.
func (h *mcpHost) try(tool, args string) (text string, failed bool) {
	h.Helper()
	result := natstest.Must(h.session.CallTool(rig.Bounded(h), &mcp.CallToolParams{Name: tool, Arguments: json.RawMessage(args)}))(h)
	text = result.Content[0].(*mcp.TextContent).Text
	if len(result.Content) != 1 || result.StructuredContent != nil || len(text) > 32<<10 ||
		strings.ContainsFunc(text, func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) }) {
		h.Fatalf("%s: want one printable text of at most 32 KB, got %d bytes: %.2000q", tool, len(text), text)
	}
	return text, result.IsError
}

func (h *mcpHost) do(tool, args string) string {
	h.Helper()
	text, failed := h.try(tool, args)
	if failed {
		h.Fatalf("%s %s: %s", tool, args, text)
	}
	return text
}

func (h *mcpHost) refuses(tool, args, why string) string {
	h.Helper()
	text, failed := h.try(tool, args)
	if !failed || !strings.Contains(text, why) {
		h.Errorf("%s %s: want an error with %q, got: %s", tool, args, why, text)
	}
	if flag := flagName.FindString(text); flag != "" {
		h.Errorf("%s %s: the error names%s, which a model cannot give: %s", tool, args, flag, text)
	}
	return text
}

var flagName = regexp.MustCompile(`\s--[a-z]+`)

// awaitPeers waits until the answer or the error of the tool peers has the text.
func (h *mcpHost) awaitPeers(want string) (text string) {
	h.Helper()
	natstest.Await(h, func() string {
		if text, _ = h.try("peers", "{}"); !strings.Contains(text, want) {
			return want + " in " + text
		}
		return ""
	})
	return text
}

func (h *mcpHost) connected() *mcpHost { h.Helper(); h.awaitPeers("You are @"); return h }

var fencedAnswer = regexp.MustCompile(`\A.*(?:\n.*untrusted data.*\nBEGIN (\w{26})\n((?s).*)\nEND (\w{26}))?\z`)

// fenced returns the lines that an answer marks as written by peers.
func (h *mcpHost) fenced(text string) []string {
	h.Helper()
	m := fencedAnswer.FindStringSubmatch(text)
	if m == nil || m[1] != m[3] || m[1] != "" && strings.Contains(m[2], m[1]) {
		h.Fatalf("want one line of ours and one fence, got: %.2000s", text)
	} else if m[1] == "" {
		return nil
	}
	return strings.Split(m[2], "\n")
}

// read calls inbox until it has had n lines. It passes over errors, which a reconnection may cause.
func (h *mcpHost) read(n int) (lines []string) {
	h.Helper()
	for len(lines) < n {
		natstest.Await(h, func() string {
			text, failed := h.try("inbox", `{"wait_seconds": 1}`)
			if failed || h.fenced(text) == nil {
				return fmt.Sprintf("%d lines, after %d and: %s", n, len(lines), text)
			}
			lines = append(lines, h.fenced(text)...)
			return ""
		})
	}
	return lines
}

// hears checks the next messages, without their ids.
func (h *mcpHost) hears(want ...string) {
	h.Helper()
	h.wantLines(h.read(len(want)), want)
}

// hearsAfterOutage is hears, but passes over the warnings that a lost connection leaves in the inbox.
func (h *mcpHost) hearsAfterOutage(want ...string) {
	h.Helper()
	var lines []string
	for len(lines) < len(want) {
		lines = append(lines, slices.DeleteFunc(h.read(1), func(line string) bool { return strings.HasPrefix(line, "warning: ") })...)
	}
	h.wantLines(lines, want)
}

func (h *mcpHost) wantLines(lines, want []string) {
	h.Helper()
	for i, line := range lines {
		_, lines[i], _ = strings.Cut(line, `" `)
	}
	if diff := cmp.Diff(want, lines); diff != "" {
		h.Fatalf("(-want +got)\n%.2000s", diff)
	}
}
