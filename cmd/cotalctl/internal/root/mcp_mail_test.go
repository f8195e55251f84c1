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
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func (r *mcpRoom) same(what string, got, want any) {
	r.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		r.Fatalf("%s (-want +got)\n%.2000s", what, diff)
	}
}

// command prepares a run of cotalctl in the room's folder, which is also its home.
func (r *mcpRoom) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(r.Context(), "cotalctl", args...)
	cmd.Dir = r.dir
	cmd.Env = append(os.Environ(), "HOME="+r.dir)
	return cmd
}

func mcpMentions(r *mcpRoom) {
	h := r.activate().start().connected()
	for _, c := range []struct {
		names []string
		want  string
	}{
		{nil, ""},
		{[]string{"rex"}, `mentions="rex" `},
		{[]string{r.name + "0"}, `mentions="` + r.name + `0" `},
		{[]string{strings.ToUpper(r.name)}, `mentions="` + r.name + `" (for you) `},
	} {
		r.send(cotal.Channel(r.name), "fix it", cotal.Mention(c.names...))
		h.hears(c.want + "#" + r.name + " ann: fix it")
		r.contains(h.do("history", `{"channel": "`+r.name+`"}`), c.want)
	}
}

var pieceLine = regexp.MustCompile(`^(?:more="(\S+)" \((\d+) bytes\) )?id="\w+" @\w+ ann: (\(continued\) )?(.*)$`)

func mcpPieces(r *mcpRoom) {
	var text strings.Builder
	for i := 0; text.Len() < 200_000; i++ {
		fmt.Fprint(&text, i, "語語語")
	}
	r.activate().send(cotal.Peer(r.name), text.String())
	r.send(cotal.Peer(r.name), "next")
	h := r.start()
	lines := h.read(2)
	r.contains(lines[1], "ann: next")
	r.same("the start is short", len(lines[0]) < 2200, true)
	whole := ""
	for {
		m := pieceLine.FindStringSubmatch(lines[0])
		if m == nil || (m[3] == "") != (whole == "") {
			r.Fatalf("after %d bytes, a piece begins with %.120q", len(whole), lines[0])
		}
		whole += m[4]
		if m[1] == "" {
			break
		}
		r.same("the bytes that are left", m[2], fmt.Sprint(text.Len()-len(whole)))
		h.refuses("inbox", `{"more": "`+m[1]+`000"}`, "from a recent answer")
		lines = h.fenced(h.do("inbox", `{"more": "`+m[1]+`"}`))
	}
	r.same("the pieces together", whole, text.String())
}

// mcpSkippedRest shows that a long direct message stays in the broker until the model goes on to other messages.
func mcpSkippedRest(r *mcpRoom) {
	r.activate().send(cotal.Peer(r.name), strings.Repeat("x", 100_000))
	h := r.start()
	r.contains(h.read(1)[0], "(98001 bytes)")
	h.close()
	h = r.start()
	r.contains(h.read(1)[0], "(98001 bytes)")
	r.contains(h.do("inbox", "{}"), "Messages in this answer: 0. Still unread: 0.")
	h.close()
	r.send(cotal.Peer(r.name), "next")
	r.start().hears("@" + r.name + " ann: next")
}

func mcpFloodingSender(r *mcpRoom) {
	h := r.activate().start().connected()
	var want []string
	for i := range 60 {
		r.send(cotal.Peer(r.name), fmt.Sprint(i))
		want = append(want, fmt.Sprintf("@%s ann: %d", r.name, i))
	}
	natstest.OK(r, r.space.Agent(r.name+"x", nil).Send(r.Context(), cotal.Peer(r.name), "urgent"))
	r.awaitHook(firstStop, "61 unread")
	h.hears(slices.Insert(want, 5, "@"+r.name+" "+r.name+"x: urgent")...)
}

// otherHolder connects a further holder of the room's role.
func (r *mcpRoom) otherHolder() *cotal.Conn {
	return r.space.Connect(r.space.Activate(r.name+"x", map[string]any{"role": r.name}), cotal.NoTasks())
}

// takeTasks does the tasks that the role has to offer, and returns their texts in sorted order.
func (r *mcpRoom) takeTasks(holder *cotal.Conn) (texts []string) {
	r.Helper()
	r.send(cotal.Role(r.name), "last")
	for {
		m := natstest.Must(holder.Task(r.Context(), 10*time.Second))(r)
		if m == nil {
			r.Fatalf("no task has come after %q", texts)
		}
		natstest.OK(r, m.Ack())
		if m.Text() == "last" {
			slices.Sort(texts)
			return texts
		}
		texts = append(texts, m.Text())
	}
}

// mcpEndOfTask gives a task to a host that makes some calls, and then ends the server's input, as its exit or its death does.
func mcpEndOfTask(r *mcpRoom) {
	other := r.activate().otherHolder()
	const reply = `send {"to": "@ann", "text": "ok", "reply_to": "ID"}`
	for _, c := range []struct {
		calls []string
		left  []string
	}{
		{nil, []string{"work"}},
		{[]string{`inbox {}`}, nil},
		{[]string{`inbox {"task": "keep"}`}, []string{"work"}},
		{[]string{`inbox {"task": "keep"}`, `inbox {"task": "done"}`}, nil},
		{[]string{`inbox {"task": "return"}`, reply}, []string{"work"}},
		{[]string{reply}, nil},
		{[]string{reply, `inbox {"task": "keep"}`}, []string{"work"}},
	} {
		r.send(cotal.Role(r.name), "work")
		h := r.start()
		id := strings.Split(h.read(1)[0], `"`)[1]
		for _, call := range c.calls {
			tool, args, _ := strings.Cut(call, " ")
			h.do(tool, strings.Replace(args, "ID", id, 1))
		}
		h.close()
		r.same(fmt.Sprint("the role's tasks after ", c.calls), r.takeTasks(other), c.left)
	}
}

// agentPipe has a reader that takes one task and the first byte of the next, and then dies.
func agentPipe(r *mcpRoom) {
	other := r.activate().otherHolder()
	for _, text := range []string{"a", "b", "c"} {
		r.send(cotal.Role(r.name), text)
	}
	var log strings.Builder
	agent := r.command("agent", "--creds", "creds", "--server", r.space.URL)
	agent.Stderr = &log
	pipe := natstest.Must(agent.StdoutPipe())(r)
	natstest.OK(r, agent.Start())
	for read := ""; !strings.HasSuffix(read, "ann: a\n%"); {
		var one [1]byte
		natstest.Must(pipe.Read(one[:]))(r)
		read += string(one[:])
	}
	natstest.OK(r, pipe.Close())
	_ = agent.Wait()
	r.same("the exit code", agent.ProcessState.ExitCode(), 1)
	r.contains(log.String(), "goes back to its role")
	r.same("the role's tasks", r.takeTasks(other), []string{"b", "c"})
}

const (
	firstStop  = `{"hook_event_name":"Stop","stop_hook_active":false}`
	laterStop  = `{"hook_event_name":"Stop","stop_hook_active":true}`
	cursorStop = `{"conversation_id":"c","generation_id":"g","hook_event_name":"stop","status":"completed","loop_count":0}`
)

type hookAnswer struct {
	Decision, Reason string
	Followup         string `json:"followup_message"`
}

// hook names the credential file by its whole path, unlike the server.
func (r *mcpRoom) hook(event string, code int) (answer hookAnswer, stderr string) {
	r.Helper()
	var log strings.Builder
	cmd := r.command("mcp", "--hook", "--creds", filepath.Join(r.dir, "creds"))
	cmd.Stdin = strings.NewReader(event)
	cmd.Stderr = &log
	out, _ := cmd.Output()
	r.same("the exit code for "+event+": "+log.String(), cmd.ProcessState.ExitCode(), code)
	if code == 0 {
		natstest.OK(r, json.Unmarshal(out, &answer))
	}
	return answer, log.String()
}

func (r *mcpRoom) hookSays(event string, want hookAnswer) (stderr string) {
	r.Helper()
	got, stderr := r.hook(event, 0)
	r.same("the answer to "+event, got, want)
	return stderr
}

func (r *mcpRoom) awaitHook(event, reason string) {
	r.Helper()
	natstest.Until(r, "the hook to say "+reason, func() bool {
		answer, _ := r.hook(event, 0)
		return strings.Contains(answer.Reason, reason)
	})
}

func mcpHook(r *mcpRoom) {
	const reason = "You have 1 unread message in Cotal: call the tool inbox."
	r.contains(r.hookSays(firstStop, hookAnswer{}), "no cotalctl mcp is connected")
	h := r.activate().start().connected()
	r.send(cotal.Channel(r.name), "chatter")
	r.send(cotal.Peer(r.name), "direct")
	r.awaitHook(firstStop, reason)
	for _, host := range []string{"claude-code", "codex", "gemini-cli"} {
		session := natstest.Must(os.ReadFile("../../../../broker/aep/hooks/testdata/" + host + "-session.jsonl"))(r)
		event := string(regexp.MustCompile(`.*"hook_event_name":"(Stop|AfterAgent)".*`).Find(session))
		r.hookSays(event, hookAnswer{Decision: "block", Reason: reason})
		r.hookSays(strings.Replace(event, `"stop_hook_active":false`, `"stop_hook_active":true`, 1), hookAnswer{})
	}
	r.hookSays(cursorStop, hookAnswer{Followup: reason})
	r.hookSays(strings.Replace(cursorStop, ":0", ":1", 1), hookAnswer{})
	r.hookSays(strings.Replace(cursorStop, "completed", "aborted", 1), hookAnswer{})
	for _, event := range []string{"", "junk", "null", "[]", `{"hook_event_name":"PreToolUse"}`} {
		_, stderr := r.hook(event, 1)
		r.contains(stderr, "the input is not the event")
	}
	h.read(2)
	r.same("the warnings when all is read", r.hookSays(firstStop, hookAnswer{}), "")

	r.send(cotal.Channel(r.name), "for you", cotal.Mention(r.name))
	r.awaitHook(firstStop, reason)
	h.close()
	r.contains(r.hookSays(firstStop, hookAnswer{}), "no cotalctl mcp is connected")
}

// mcpHookLimit has new mail at each stop, as when two agents answer each other.
func mcpHookLimit(r *mcpRoom) {
	r.activate().start().connected()
	for n := 1; n <= 9; n++ {
		r.send(cotal.Peer(r.name), "again")
		natstest.Until(r, "the server to note the message", func() bool {
			paths, _ := filepath.Glob(filepath.Join(r.dir, ".cache", "cotalctl", "mcp-*.json"))
			var mail struct{ Personal int }
			return len(paths) == 1 && json.Unmarshal(natstest.Must(os.ReadFile(paths[0]))(r), &mail) == nil && mail.Personal == n
		})
		answer, _ := r.hook(laterStop, 0)
		r.same(fmt.Sprint("the agent goes on at stop ", n), answer.Decision == "block", n <= 8)
	}
	r.awaitHook(firstStop, "9 unread")
}

func mcpHookWithTask(r *mcpRoom) {
	r.activate().send(cotal.Role(r.name), "work")
	h := r.start()
	r.awaitHook(firstStop, "1 unread")
	h.hears("%" + r.name + " ann: work")
	r.awaitHook(laterStop, "You still hold a task")
	r.hookSays(laterStop, hookAnswer{})
	h.do("inbox", "{}")
	r.hookSays(firstStop, hookAnswer{})
}
