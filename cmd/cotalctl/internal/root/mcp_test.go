//go:build integration && unix

package root_test

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// mcpRoom is one case in a shared space. Its name is that of its principal, channel and role.
type mcpRoom struct {
	*testing.T
	space     *cotaltest.Space
	name, dir string
	reads     string
	ann       *cotal.Conn // the sender
}

// echo answers with the member text of its arguments: say as a result, and fail as an error.
var echo = ep.Definition{Endpoint: "com.acme.echo", Commands: []ep.CommandDefinition{
	{Declaration: ep.Declaration{Name: "say"}}, {Declaration: ep.Declaration{Name: "fail"}}, {Declaration: ep.Declaration{Name: "secret"}}}}

func newMCPSpace(t *testing.T, options cotaltest.Options) *cotaltest.Space {
	s := cotaltest.New(t, options)
	s.Services()
	service := cotaltest.Must(s.Connect(s.Endpoint(echo)).Serve(t.Context(), nil))(t)
	for _, command := range echo.Commands {
		service.Handle(command.Name, func(_ context.Context, r *cotal.Request) (any, error) {
			var args struct{ Text json.RawMessage }
			if err := json.Unmarshal(r.Args, &args); err != nil || command.Name != "fail" {
				return args.Text, err
			}
			var text string
			_ = json.Unmarshal(args.Text, &text)
			return nil, ep.Refuse(ep.Conflict, "%s", text)
		})
	}
	cotaltest.Run(t, service)
	return s
}

func TestMCP(t *testing.T) {
	t.Parallel()
	s := newMCPSpace(t, cotaltest.Options{NoShares: true}) // a backlog is larger than a sender's share
	ann := s.Agent("ann", map[string]any{"allowPublish": []any{">"}})
	for i, c := range []struct {
		name, reads string
		run         func(*mcpRoom)
	}{
		{"expiry", "direct", mcpExpiry}, {"tools", "direct", mcpTools}, {"tools", "mediated", mcpTools},
		{"hostile text", "direct", mcpHostileText}, {"bad calls", "direct", mcpBadCalls}, {"two windows", "direct", mcpTwoWindows},
		{"retired", "direct", mcpRetired}, {"pieces", "direct", mcpPieces}, {"empty id", "direct", mcpEmptyID},
		{"one task", "direct", mcpOneTask}, {"one task", "mediated", mcpOneTask},
		{"backlog", "direct", mcpBacklog}, {"backlog", "mediated", mcpBacklog}, {"flood", "direct", mcpFlood},
		{"code", "direct", mcpCode}, {"nobody", "direct", mcpNobody},
		{"idle holder", "direct", mcpIdleHolder}, {"idle holder", "mediated", mcpIdleHolder},
		{"long action", "direct", mcpLongAction}, {"abandoned action", "direct", mcpAbandonedAction},
		{"abandoned submission", "direct", mcpAbandonedSubmission},
		{"mentions", "direct", mcpMentions}, {"skipped rest", "direct", mcpSkippedRest}, {"flooding sender", "direct", mcpFloodingSender},
		{"end of a task", "direct", mcpEndOfTask}, {"end of a task", "mediated", mcpEndOfTask},
		{"hook", "direct", mcpHook}, {"hook's limit", "direct", mcpHookLimit}, {"hook with a task", "direct", mcpHookWithTask},
		{"agent's pipe", "direct", agentPipe}, {"agent's pipe", "mediated", agentPipe},
	} {
		t.Run(c.name+"/"+c.reads, func(t *testing.T) {
			t.Parallel()
			c.run(&mcpRoom{t, s, fmt.Sprint("r", i), t.TempDir(), c.reads, ann})
		})
	}
}

// activate writes the credential file of the room's principal.
func (r *mcpRoom) activate() *mcpRoom {
	writeCreds(r.T, r.dir, "creds", r.space.Activate(r.name, map[string]any{"allowSubscribe": []any{r.name}, "allowPublish": []any{r.name},
		"role": r.name, "reads": r.reads, "capabilities": []any{cotaltest.Grant(echo, "say", "fail")}}))
	return r
}

func (r *mcpRoom) start(flags ...string) *mcpHost {
	return startMCP(r.T, r.dir, append(flags, "--creds", "creds", "--server", r.space.URL)...)
}

func (r *mcpRoom) send(to cotal.Destination, text string, options ...cotal.SendOption) {
	r.Helper()
	natstest.OK(r, r.ann.Send(r.Context(), to, text, options...))
}

// publish sends a direct message as another library would.
func (r *mcpRoom) publish(members string) {
	nc := r.space.Dial("operator", "space", map[string]any{"owner": "local", "actor": "odd"})
	natstest.Must(nc.Request("cotal.main.inst."+wire.FullID(r.name)+".local.odd", []byte(`{"from":{"id":"local.odd"},`+members+`}`), rig.Patience))(r)
}

func (r *mcpRoom) contains(text string, want ...string) {
	r.Helper()
	for _, part := range want {
		if !strings.Contains(text, part) {
			r.Errorf("want %s in: %s", part, text)
		}
	}
}

func mcpTools(r *mcpRoom) {
	h := r.activate().start().connected()
	r.contains(h.do("peers", "{}"), "You are @"+r.name+" in the space main", `read ["`+r.name+`"]`)
	r.send(cotal.Role(r.name), "task")
	h.hears("%" + r.name + " ann: task")
	h.do("inbox", "{}") // the task is done
	h.close()

	r.send(cotal.Channel(r.name), "while away")
	h = r.start()
	h.hears("#" + r.name + " ann: while away")
	r.contains(h.do("send", `{"to": "#`+r.name+`", "text": "mine"}`), "Sent with the id ")
	r.send(cotal.Channel(r.name), "post")
	h.hears("#" + r.name + " ann: post")
	r.send(cotal.Peer(r.name), "direct")
	h.hears("@" + r.name + " ann: direct")
	r.contains(h.do("inbox", "{}"), "Messages in this answer: 0. Still unread: 0.")
	r.contains(h.do("history", `{"channel": "#`+r.name+`", "since": "1h"}`), "The newest 3 of 3", r.name+": mine\n", "ann: while away\n")
	if got := h.fenced(h.do("call", "{}")); !slices.Equal(got, []string{"com.acme.echo: fail, say"}) {
		r.Errorf("want the one endpoint without its command secret, got %q", got)
	}
	r.contains(h.do("call", `{"endpoint": "com.acme.echo"}`), `"name": "say"`)
	r.contains(h.do("call", `{"endpoint": "com.acme.echo", "command": "say", "args": {"text": 1234567890123456}}`), "\n1234567890123456\n")
}

func mcpHostileText(r *mcpRoom) {
	h := r.activate().start().connected()
	r.send(cotal.Peer(r.name), "harmless")
	earlier := h.do("inbox", `{"wait_seconds": 25}`)
	seed := string(natstest.Must(natstest.Must(nkeys.CreateUser())(r).Seed())(r))
	hostile := "a\n" + earlier[strings.LastIndex(earlier, "END "):] + "\r\n\x1b[2J\u0085\u2028\u202e " + seed + " z"
	quoted := rig.AsJSON(r, hostile)
	check := func(what string, lines []string, copies int) {
		r.Helper()
		if len(lines) != 1 || strings.Contains(lines[0], seed[:12]) || strings.Count(lines[0], `\nEND `) != copies {
			r.Errorf("%s: want one line with %d escaped fences and no seed, got %q", what, copies, lines)
		}
	}
	r.publish(`"id":` + quoted + `,"replyTo":` + quoted + `,"parts":[{"kind":"text","text":` + quoted + `},{"kind":"data","data":` + quoted + `}]`)
	check("inbox", h.read(1), 4)
	r.send(cotal.Channel(r.name), hostile, cotal.ReplyTo(hostile))
	check("history", h.fenced(h.do("history", `{"channel": "`+r.name+`"}`)), 2)
	check("a result", h.fenced(h.do("call", `{"endpoint": "com.acme.echo", "command": "say", "args": {"text": `+quoted+`}}`)), 1)
	check("an error", h.fenced(h.refuses("call", `{"endpoint": "com.acme.echo", "command": "fail", "args": {"text": `+quoted+`}}`, "conflict")), 1)
	natstest.OK(r, r.ann.SetStatus(r.Context(), cotal.Working, hostile))
	peers := h.fenced(h.awaitPeers("@ann working"))
	check("an activity", slices.DeleteFunc(peers, regexp.MustCompile(`^@r\d+[ab]? `).MatchString), 1)
}

func mcpBadCalls(r *mcpRoom) {
	h := r.activate().start().connected()
	if _, err := h.session.CallTool(rig.Bounded(r), &mcp.CallToolParams{Name: "shell"}); !strings.Contains(fmt.Sprint(err), `unknown tool "shell"`) {
		r.Errorf("an unknown tool: got %v", err)
	}
	for _, c := range [][3]string{
		{"inbox", `{"wait_seconds": 51}`, "must be 0 to 50"}, {"inbox", `{"wait_seconds": -1}`, "wait_seconds"},
		{"inbox", `{"wait_seconds": "1"}`, "wait_seconds"}, {"inbox", `{"wait": 1}`, "wait"},
		{"inbox", `{"task": "drop"}`, "done, keep or return"}, {"inbox", `{"more": "unknown:1"}`, "from a recent answer"},
		{"send", `{"text": "hi"}`, "to"}, {"send", `{"to": "ann", "text": "hi"}`, "#channel, @peer or %role"},
		{"send", `{"to": "@ann", "text": ""}`, "needs a text"}, {"send", `{"to": "#a b", "text": "hi"}`, "channel"},
		{"send", `{"to": "#other", "text": "hi"}`, "refused"}, {"send", `{"to": "@ann", "text": "` + strings.Repeat("x", 2<<20) + `"}`, "not executed"},
		{"history", `{"channel": "other"}`, "refused"}, {"history", `{"channel": "` + r.name + `", "since": "yesterday"}`, "such as 30m"},
		{"call", `{"endpoint": "com.acme.echo", "command": "secret"}`, "may not call secret"}, {"call", `{"endpoint": "no name"}`, "endpoint"},
		{"call", `{"endpoint": "com.acme.echo", "command": "say", "args": [1]}`, "args"},
		{"call", `{"command": "say"}`, "endpoint"}, {"call", `{"endpoint": "com.acme.echo", "target": "self"}`, "args and target need a command"},
		{"call", `{"endpoint": "com.acme.echo", "command": "say", "target": "self"}`, "say takes no target"},
		{"call", `{"endpoint": "com.acme.echo", "command": "say", "target": "a b"}`, "target must be"},
		{"call", `{"endpoint": "com.acme.echo", "command": "say", "id": "a b"}`, "1 to 64 characters"},
		{"call", `{"endpoint": "com.acme.echo", "id": "a b"}`, "id must be that of an earlier call"},
		{"call", `{"endpoint": "com.acme.echo", "cancel": true}`, "cancel needs the endpoint and the id"},
	} {
		h.refuses(c[0], c[1], c[2])
	}
	h.do("inbox", `{"wait_seconds": 0}`)
	h.do("send", `{"to": "#`+r.name+`", "text": "hi"}`)
	h.do("history", `{"channel": "`+r.name+`"}`)
	h.do("call", `{"endpoint": "com.acme.echo", "command": "say", "args": {"text": 1}}`)
}

func mcpTwoWindows(r *mcpRoom) {
	first := r.activate().start().connected()
	second := r.start()
	second.awaitPeers("another cotalctl mcp runs as " + r.name)
	r.send(cotal.Peer(r.name), "one")
	second.refuses("inbox", "{}", "close the other window")
	first.hears("@" + r.name + " ann: one")
	r.send(cotal.Peer(r.name), "two")
	first.close()
	second.hears("@" + r.name + " ann: two")
}

func mcpRetired(r *mcpRoom) {
	h := r.activate().start().connected()
	natstest.OK(r, r.space.Retire(r.name))
	h.awaitPeers("ask the operator of the space for a new credential file")
	h.refuses("inbox", `{"wait_seconds": 50}`, "unauthenticated")
	writeCreds(r.T, r.dir, "creds", r.space.ActivateFor(r.name+"_other", time.Hour))
	h.awaitPeers("belongs to another principal")
	r.activate()
	r.send(cotal.Peer(r.name), "welcome back")
	h.hears("@" + r.name + " ann: welcome back")
}

// mcpExpiry renews one file before it expires, and one afterwards.
func mcpExpiry(r *mcpRoom) {
	early, late := r.name+"a", r.name+"b"
	start := func(name string) *mcpHost {
		writeCreds(r.T, r.dir, name, r.space.ActivateFor(name, 4*time.Second))
		h := startMCP(r.T, r.dir, "--creds", name, "--server", r.space.URL)
		h.try("peers", "{}") // waits for the connection, unless the machine is so slow that the file has expired
		return h
	}
	renewed := start(early)
	writeCreds(r.T, r.dir, early, r.space.ActivateFor(early, time.Hour))
	r.send(cotal.Peer(early), "unread")
	expired := start(late)
	expired.awaitPeers("new credential file")
	renewed.connected().hears("@" + early + " ann: unread")
	r.send(cotal.Peer(early), "afterwards")
	renewed.hears("@" + early + " ann: afterwards")
	r.send(cotal.Peer(late), "meanwhile")
	writeCreds(r.T, r.dir, late, r.space.ActivateFor(late, time.Hour))
	expired.hears("@" + late + " ann: meanwhile")
}

func mcpCode(r *mcpRoom) {
	h := r.activate().start().connected()
	r.send(cotal.Peer(r.name), "print(\"a\\n\")\nreturn")
	h.hears("@" + r.name + ` ann: print("a\\n")\nreturn`)
	for _, text := range []string{"before", strings.Repeat("x", 100_000), "after"} {
		r.send(cotal.Channel(r.name), text)
	}
	r.contains(h.do("history", `{"channel": "`+r.name+`"}`), "The newest 3 of 3", "ann: before", `(98001 bytes) id=`, "ann: after")
}

func mcpEmptyID(r *mcpRoom) {
	h := r.activate().start()
	for _, ts := range []string{"1", "2"} {
		r.publish(`"id":"","ts":` + ts + `,"parts":[{"kind":"text","text":"same"}]`)
		h.hears("@" + r.name + " local.odd: same")
	}
	r.publish(`"parts":[{"kind":"text","text":"same"}]`)
	r.contains(strings.Join(h.read(1), "\n"), "warning: a message was discarded")
}

func mcpOneTask(r *mcpRoom) {
	r.activate()
	other := r.space.Agent(r.name+"x", map[string]any{"role": r.name})
	for _, text := range []string{"a", "b", "c", "d"} {
		r.send(cotal.Role(r.name), text)
	}
	h := r.start()
	_, heard, _ := strings.Cut(strings.Join(h.read(1), "\n"), "%"+r.name+" ann: ")
	taken := []string{heard}
	for m, err := range other.Messages(rig.Bounded(r)) { // ends before the broker would take a task back
		natstest.OK(r, err)
		natstest.OK(r, m.Ack())
		if taken = append(taken, m.Text()); len(taken) == 4 {
			break
		}
	}
	slices.Sort(taken) // the server holds a task for a moment when it looks for an unclaimed one
	if !slices.Equal(taken, []string{"a", "b", "c", "d"}) {
		r.Errorf("the host got %q and both holders %q, want one task for the host and the rest for the other", heard, taken)
	}
}

// mcpBacklog has more messages waiting than a durable delivers without an acknowledgement.
func mcpBacklog(r *mcpRoom) {
	r.activate()
	want := make([]string, rig.Sized(1100, 10_000))
	for i := range want {
		r.send(cotal.Peer(r.name), strconv.Itoa(i))
		want[i] = fmt.Sprintf("@%s ann: %d", r.name, i)
	}
	h := r.start()
	h.hears(want...)
	r.contains(h.do("inbox", "{}"), "Messages in this answer: 0. Still unread: 0.")
}

// mcpFlood sends more live messages than the connection and the inbox can hold together.
func mcpFlood(r *mcpRoom) {
	writer := r.space.Dial("channel-writer", "space", nil)
	natstest.Must(writer.Request("$KV.cotal_channels_main."+r.name, []byte(`{"deliveryClass":"live"}`), rig.Patience))(r)
	h := r.activate().start().connected()
	sent := rig.Sized(2200, 10_000)
	for i := range sent {
		r.send(cotal.Channel(r.name), strconv.Itoa(i))
	}
	r.contains(h.do("history", `{"channel": "`+r.name+`"}`), "The newest 50 of 1000", fmt.Sprintf("ann: %d\nnote: these are the newest", sent-1))
	read, dropped := 0, 0
	for read+dropped < sent {
		text := h.do("inbox", `{"wait_seconds": 25}`)
		lines := h.fenced(text)
		if read += len(lines); len(lines) == 0 || len(lines) > 20 {
			r.Fatalf("after %d read and %d dropped of %d: %s", read, dropped, sent, text)
		} else if m := regexp.MustCompile(`dropped because too many were unread: (\d+)`).FindStringSubmatch(text); m != nil {
			dropped += natstest.Must(strconv.Atoi(m[1]))(r)
		}
	}
	if read+dropped != sent || dropped == 0 {
		r.Errorf("got %d read and %d dropped, want some dropped and %d in all", read, dropped, sent)
	}
}

func TestMCPStartsBeforeTheBroker(t *testing.T) {
	s := rig.NewPlaneShell(t)
	address := fmt.Sprint("127.0.0.1:", natstest.FreePorts(t, 1)[0])
	job := s.Start("cotalctl up --exchange 127.0.0.1:0 --broker " + address)
	s.Await("is ready on", job.Output)
	s.Run("cotalctl principal activate ann -o ann.creds")
	s.Run("cotalctl say --creds ann.creds @ann waiting")
	s.OK(job.Process.Signal(syscall.SIGTERM))
	s.Ends(job, 0, "")

	h := startMCP(t, s.Work, "--creds", "ann.creds")
	defer h.close()
	if tools := natstest.Must(h.session.ListTools(rig.Bounded(t), nil))(t).Tools; len(tools) != 5 {
		t.Errorf("got %d tools, want 5", len(tools))
	}
	h.awaitPeers("check that the broker runs")
	job = s.Start("cotalctl broker run --listen " + address)
	h.hears("@ann ann: waiting")

	h.do("inbox", "{}")
	s.OK(job.Process.Signal(syscall.SIGTERM))
	s.Ends(job, 0, "")
	h.awaitPeers("the connection to the broker is lost")
	h.refuses("inbox", "{}", "the connection to the broker is lost")
	s.Start("cotalctl broker run --listen " + address)
	h.awaitPeers("You are @ann")
}
