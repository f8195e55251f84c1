package inbox

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"github.com/cotalctl/cotalctl/broker/aep/danger"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/wire/aep"
)

const (
	maxSteps = 5
	stepWait = time.Second // after this timeout, the request is shown without its steps
)

// step is a tool call, without the file content that it wrote.
type step struct {
	mark
	stored           uint64
	at               time.Time
	tool, verb, text string
	call             string // a digest of the call's id, or else of the tool's name
	command          string // a digest of the command
	original         string // a digest of the hook receiver's hash of the call before redaction
	content, over    bool
}

// toolCall is the data of a tool event, with the arguments that coding agents use.
type toolCall struct {
	Tool struct {
		Name   string `json:"name"`
		CallID string `json:"call_id"`
	} `json:"tool"`
	Args     map[string]any `json:"args"`
	Redacted map[string]any `json:"args_redacted"`
}

func readCall(e *aep.Event) (c toolCall) {
	_ = json.Unmarshal(e.Data, &c) // malformed data is not shown
	return c
}

// arg returns the first of the named arguments that is a non-empty string.
func (c toolCall) arg(names ...string) string {
	for _, name := range names {
		for _, args := range []map[string]any{c.Redacted, c.Args} {
			if text, _ := args[name].(string); text != "" {
				return text
			}
		}
	}
	return ""
}

func (c toolCall) file() string    { return c.arg("file_path", "path", "absolute_path", "notebook_path") }
func (c toolCall) content() string { return c.arg("content", "new_string", "new_source") }

func newStep(e *eventlog.Entry, c toolCall) step {
	s := step{mark: mark{strings.Clone(e.Type), e.Capture}, stored: e.Stored, at: e.At, tool: line(c.Tool.Name), verb: "Used",
		call: digest(cmp.Or(c.Tool.CallID, c.Tool.Name)), over: e.Type != "tool.requested", original: originalOf(e)}
	switch command := c.arg("command", "cmd"); {
	case e.Capture < aep.Redacted:
	case command != "":
		s.verb, s.text, s.command = "Ran", line(command), digest(command)
	case c.file() != "" && c.content() != "":
		s.verb, s.text, s.content = "Wrote", line(c.file()), true
	case c.file() != "" && strings.HasPrefix(strings.ToLower(c.Tool.Name), "read"):
		s.verb, s.text = "Read", line(c.file())
	}
	return s
}

func originalOf(e *eventlog.Entry) string {
	hash, _ := e.Extensions["cotalctlcall"].(string)
	return digest(hash)
}

// ran reports whether the step ran the command of a request.
func (s step) ran(r *request) bool {
	return s.command == digest(r.data.Prompt) && s.original == originalOf(r.Entry)
}

// stepsOf returns the tool calls that preceded a request. It reads the log only once. It leaves out those that failed or were denied.
func (h *Inbox) stepsOf(ctx context.Context, r *request) []step {
	if known := r.steps.Load(); known != nil {
		return *known
	} else if r.toolsAt == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, stepWait)
	defer cancel()
	var steps []step
	for e, err := range h.c.Log.Scan(ctx, eventlog.Query{Owner: r.Owner, Session: r.Session, Types: "tool.>", After: r.toolsAt - 1, UpTo: r.Stored}) {
		if err != nil {
			return nil
		}
		s := newStep(e, readCall(e.Event))
		begun := len(steps) - 1
		for begun >= 0 && (steps[begun].over || steps[begun].call != s.call) {
			begun--
		}
		switch {
		case e.Type == "tool.requested" || e.Type == "tool.completed" && begun < 0:
			steps = append(steps, s)
		case e.Type == "tool.completed":
			steps[begun].over = true
		case begun >= 0 && (e.Type == "tool.failed" || e.Type == "tool.denied"):
			steps = slices.Delete(steps, begun, begun+1)
		}
	}
	if last := len(steps) - 1; last >= 0 && !steps[last].over && steps[last].tool == r.Subject &&
		(steps[last].command == "" || steps[last].ran(r)) { // drop the tool call that the request itself is about
		steps = steps[:last]
	}
	steps = slices.Clone(steps[max(0, len(steps)-maxSteps):])
	r.steps.Store(&steps)
	return steps
}

// before returns Request.Before.
func (v *view) before(ctx context.Context, r *request) (list []Step) {
	at, steps := refOf(r.Entry, ""), v.stepsOf(ctx, r)
	earlier := v.requests(func(o *request) bool {
		return len(steps) > 0 && o.Stored > steps[0].stored && o.Stored < r.Stored && refOf(o.Entry, "") == at && v.shows(o)
	})
	for _, s := range steps {
		out := Step{At: millis(s.at), Verb: "Used", Text: danger.Show(toolName(s.tool), lineBytes)}
		if !v.sees(at, mark{typ: s.typ}) {
			continue
		}
		if s.text != "" && v.sees(at, s.mark) {
			out.Verb, out.Text = s.verb, danger.Show(s.text, 2*lineBytes)
			if s.content {
				out.File, out.Named = strconv.FormatUint(s.stored, 10), v.shows(r) && r.names(s.text)
			}
		}
		if i := slices.IndexFunc(earlier, func(o *request) bool { return o.Stored > s.stored && s.ran(o) }); i >= 0 {
			if state := v.stateOf(earlier[i]); state == Denied || state == Waiting {
				continue
			}
			out.By = v.outcome(earlier[i]).By
		}
		list = append(list, out)
	}
	return list
}

// names reports whether the command names a file.
func (a *ask) names(file string) bool {
	full := func(name string) string {
		if strings.HasPrefix(name, "/") || strings.HasPrefix(name, "~") {
			return path.Clean(name)
		}
		return path.Join(a.wants.Cwd, name)
	}
	return slices.ContainsFunc(a.verdict().Names, func(n danger.Name) bool { return n.Kind == "file" && full(n.Text) == full(file) })
}

// file returns what a step before a request wrote.
func (v *view) file(ctx context.Context, r *request, key string) (File, error) {
	for _, s := range v.stepsOf(ctx, r) {
		if s.content && strconv.FormatUint(s.stored, 10) == key {
			e, err := v.c.Log.Get(ctx, s.stored)
			if err != nil {
				return File{}, err
			}
			if e != nil && v.reads(e) {
				return File{Path: s.text, Text: danger.Show(readCall(e.Event).content(), danger.MaxText)}, nil
			}
		}
	}
	return File{}, errUnknown
}
