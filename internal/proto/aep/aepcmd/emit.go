package aepcmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"time"

	"github.com/oklog/ulid/v2"

	aepclient "github.com/cotalctl/cotalctl/broker/aep/client"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/wire/aep"
	"github.com/cotalctl/cotalctl/wire/aep/check"
)

type aepEmitCmd struct {
	aepClientFlags
	Files []string `arg:"" optional:"" name:"file" help:"JSONL files, whose events are sent as they are. Default: standard input."`

	Type     string       `help:"Build one event of this type from the flags below." placeholder:"TYPE"`
	Agent    string       `default:"cotalctl" help:"Its agent. Default: cotalctl." placeholder:"NAME"`
	Session  string       `help:"Its session, which every type but agent.* needs." placeholder:"ID"`
	RunID    string       `name:"run" help:"Its run." placeholder:"ID"`
	Step     string       `help:"Its step." placeholder:"ID"`
	Subject  string       `help:"What it is about, such as a tool's name." placeholder:"TEXT"`
	Cause    string       `help:"The id of the event that caused it." placeholder:"ID"`
	Severity aep.Severity `help:"debug, info, notice, warning, error or critical. Default: info." placeholder:"LEVEL"`
	Data     string       `help:"Its payload, a JSON object." placeholder:"JSON"`
	Capture  aep.Capture  `help:"Its capture level: none, metadata, redacted or full. Default: redacted for attention.*, else metadata." placeholder:"LEVEL"`
	Source   string       `help:"Its source. Default: aep://HOST/agent/AGENT/session/SESSION." placeholder:"URI"`
	Seq      int64        `help:"Its seq, if you number the events yourself. Default: 0, in an epoch of its own." placeholder:"N"`
	Epoch    int64        `help:"Its epoch. Default: 0 with --seq, else the time in microseconds." placeholder:"N"`
	Plan     bool         `aliases:"dry-run" help:"Print it, and send nothing."`
}

func (aepEmitCmd) Help() string {
	return "With --type it builds one event, sends it and prints it. Otherwise it sends JSONL in batches, and a line that is not an event " +
		"is reported and skipped. A batch that fails is sent again with the same ids. The exit code is 3 if a line was skipped or refused. " +
		"In the folder of cotalctl aep serve it needs no token: it uses agent.token.\n\n" +
		app.Examples(`cotalctl aep emit --type run.started --agent deploy --session s1 --run r1`, "cotalctl aep emit s1.jsonl")
}

const aepEmitHint = "cotalctl aep emit --help"

func (c *aepEmitCmd) Run(a *app.App) error {
	c.localToken = "agent.token"
	if c.Type != "" {
		return c.emitOne(a)
	}
	if flag := a.FirstGiven("type", "agent", "session", "run", "step", "subject", "cause", "severity", "data", "capture", "source",
		"seq", "epoch", "plan"); flag != "" {
		return exit.Usage(fmt.Errorf("--%s is for an event that --type builds; JSONL is sent as it is", flag), aepEmitHint)
	}
	client, err := c.client(a)
	if err != nil {
		return err
	}
	if len(c.Files) == 0 {
		c.Files = []string{source.StdinPath}
	}
	s := &aepSender{app: a, client: client}
	err = s.send(c.Files)
	fmt.Fprintf(a.Stdout, "events accepted: %d\n", s.accepted)
	if err == nil && s.skipped > 0 {
		return exit.Refused(fmt.Errorf("lines skipped: %d", s.skipped), "")
	}
	return err
}

func (c *aepEmitCmd) emitOne(a *app.App) error {
	if len(c.Files) > 0 {
		return exit.Usage(errors.New("--type cannot be used with files"), aepEmitHint)
	}
	event, err := c.build(a)
	if err != nil {
		return exit.Usage(err, aepEmitHint)
	}
	if !c.Plan {
		client, err := c.client(a)
		if err != nil {
			return err
		}
		if err := client.Post(a.Ctx, []*aep.Event{event}); err != nil {
			return aepClientError(err)
		}
	}
	return aep.NewWriter(a.Stdout).Write(event)
}

// build makes an event as an adapter does (AEP-0003 §9).
func (c *aepEmitCmd) build(a *app.App) (*aep.Event, error) {
	c.plainIdentifiers(a)
	now := a.Now()
	id, err := ulid.New(ulid.Timestamp(now), a.Rand)
	if err != nil {
		return nil, err
	}
	e := aep.Event{ID: id.String(), Type: c.Type, Time: now.UTC().Format("2006-01-02T15:04:05.000Z"), Source: cmp.Or(c.Source, c.source()),
		Agent: c.Agent, Session: c.Session, Run: c.RunID, Step: c.Step, Subject: c.Subject, Cause: c.Cause, Severity: c.Severity,
		Seq: c.Seq, Epoch: c.Epoch, Capture: aep.Full}
	if c.Data != "" {
		var data bytes.Buffer
		if err := json.Compact(&data, []byte(c.Data)); err != nil {
			return nil, fmt.Errorf("--data: %w", err)
		}
		e.Data = data.Bytes()
	}
	if c.Session != "" && !e.IsForeign() && !a.Given["seq"] && !a.Given["epoch"] {
		e.Epoch = now.UnixMicro() // seq restarts with each process, so each needs a new epoch (AEP-0001 §7 rule 2)
	}
	whole, err := aep.New(e)
	if err != nil {
		return nil, err
	}
	if err := check.Payload(whole); err != nil {
		return nil, err
	}
	event := c.adapter(a).Apply(whole)
	if !bytes.Equal(event.Data, whole.Data) {
		printNote(a, fmt.Errorf("the capture level %s has changed the payload; --capture sets another", event.Capture))
	}
	return event, nil
}

// plainIdentifiers rewrites the session, run and step as AEP-0003 §9 item 6 requires. It leaves them unchanged if the event is about
// another emitter's session.
func (c *aepEmitCmd) plainIdentifiers(a *app.App) {
	for _, id := range []*string{&c.Session, &c.RunID, &c.Step} {
		if plain := aep.Identifier(*id); plain != *id && !(&aep.Event{Type: c.Type}).IsForeign() {
			printNote(a, fmt.Errorf("%q is not a plain identifier, so it becomes %s", *id, plain))
			*id = plain
		}
	}
}

func (c *aepEmitCmd) source() string {
	host, _ := os.Hostname()
	uri := "aep://" + url.PathEscape(cmp.Or(host, "localhost")) + "/agent/" + url.PathEscape(c.Agent)
	if c.Session != "" {
		uri += "/session/" + url.PathEscape(c.Session)
	}
	return uri
}

func (c *aepEmitCmd) adapter(a *app.App) aep.Adapter {
	adapter := aep.Adapter{Ceiling: c.Capture}
	if !a.Given["capture"] {
		adapter.Categories = map[string]aep.Capture{"attention": aep.Redacted}
	}
	if home, err := os.UserHomeDir(); err == nil {
		adapter.Redactor.Homes = []string{home}
	}
	return adapter
}

// A batch is sent when it has this many bytes, or is this old.
const (
	aepBatchBytes = 512 << 10
	aepBatchAge   = 50 * time.Millisecond
)

// aepSender posts lines in batches, one after the other, so that they keep their order.
type aepSender struct {
	app               *app.App
	client            *aepclient.Client
	batch             []aepLine
	bytes             int
	accepted, skipped int
}

func (s *aepSender) send(files []string) (err error) {
	ctx, cancel := context.WithCancel(s.app.Ctx)
	defer cancel()
	var due <-chan time.Time
	for lines := aepLines(ctx, s.app.Stdin, files); err == nil; {
		select {
		case line, ok := <-lines:
			if !ok || line.number == 0 {
				return cmp.Or(s.flush(), line.err, ctx.Err())
			}
			if len(s.batch) == 0 {
				due = time.After(aepBatchAge)
			}
			err = s.add(line)
		case <-due:
			err = s.flush()
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	return err
}

func (s *aepSender) add(line aepLine) error {
	if line.err == nil && line.event.IsCommand() {
		line.err = errors.New("a command cannot be posted (AEP-0004 §4 item 1)")
	}
	if line.err != nil {
		s.skipped++
		printNote(s.app, fmt.Errorf("%s: %w", line.place(), line.err))
		return nil
	}
	s.batch, s.bytes = append(s.batch, line), s.bytes+len(line.event.Bytes())
	if s.bytes < aepBatchBytes {
		return nil
	}
	return s.flush()
}

func (s *aepSender) flush() error {
	if len(s.batch) == 0 {
		return nil
	}
	events := make([]*aep.Event, len(s.batch))
	for i, line := range s.batch {
		events[i] = line.event
	}
	if err := s.client.Post(s.app.Ctx, events); err != nil {
		if r, ok := errors.AsType[*aepclient.Refusal](err); ok && r.Index != nil && *r.Index >= 0 && *r.Index < len(s.batch) {
			err = fmt.Errorf("%s: %w", s.batch[*r.Index].place(), err)
		}
		return aepClientError(fmt.Errorf("%w; nothing is accepted from %s on", err, s.batch[0].place()))
	}
	s.accepted += len(events)
	s.batch, s.bytes = nil, 0
	return nil
}
