package inbox

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/cotalctl/cotalctl/broker/aep/danger"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/hooks"
	"github.com/cotalctl/cotalctl/broker/aep/rules"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/wire/aep"
)

const (
	respond = "control.attention.respond"
	allow   = "allow"
	deny    = "deny"

	day        = 24 * time.Hour
	lapse      = 2 * time.Second // grace period after the expiry; then an unclosed request counts as expired
	rowBytes   = 160
	maxNotes   = 96 // events kept per request, not counting closing events
	partyNotes = 32 // how many of the maxNotes events may come from one party
)

// ask is a parsed attention.requested event. It is immutable.
type ask struct {
	*eventlog.Entry
	data struct {
		Kind       string   `json:"kind"`
		Prompt     string   `json:"prompt"`
		Options    []Option `json:"options"`
		ExpiresAt  string   `json:"expires_at"`
		RespondVia []string `json:"respond_via"`
		Hook       *struct {
			Shell bool   `json:"shell"`
			Whole bool   `json:"whole"`
			Cwd   string `json:"cwd"`
			Says  string `json:"says"`

			Unconfined    bool        `json:"unconfined"`
			Lacks         string      `json:"lacks"`
			Hides         danger.Kind `json:"hides"`
			Host          string      `json:"host"`
			CommandDigest string      `json:"command_digest"`
			CwdDigest     string      `json:"cwd_digest"`
		} `json:"cotalctl"`
	}
	wants    rules.Request
	readable bool      // the event has the agent's real prompt, not a synthetic one
	expires  time.Time // zero if the request has no expiry
	toolsAt  uint64    // sequence from which to scan for the preceding tool events
	verdict  func() *danger.Verdict
	short    func() danger.Text
	steps    atomic.Pointer[[]step]
}

func newAsk(e *eventlog.Entry, toolsAt uint64, list danger.List) *ask {
	a := &ask{Entry: e, toolsAt: toolsAt}
	a.readable = json.Unmarshal(e.Data, &a.data) == nil && e.Capture >= aep.Redacted && a.data.Prompt != ""
	a.expires, _ = time.Parse(time.RFC3339, a.data.ExpiresAt)
	a.wants = rules.Request{Owner: e.Owner, Session: e.Session, Host: hostOf(e.Source), Command: a.data.Prompt, Whole: true}
	var hides danger.Kind
	if hook := a.data.Hook; hook != nil {
		a.wants.Shell, a.wants.Whole, a.wants.Cwd = hook.Shell, hook.Whole, hook.Cwd
		a.wants.CommandDigest, a.wants.CwdDigest = hook.CommandDigest, hook.CwdDigest
		a.wants.Host, hides = cmp.Or(hook.Host, a.wants.Host), hook.Hides
	}
	a.verdict = sync.OnceValue(func() *danger.Verdict {
		v := list.Judge(danger.Request{Text: a.data.Prompt, Shell: a.wants.Shell, Tool: e.Subject, Cwd: a.wants.Cwd, Severe: a.severe(),
			Hides: hides})
		if a.data.Hook != nil && a.data.Hook.Unconfined {
			v.Alone = cmp.Or(v.Alone, "May leave the sandbox")
			v.Exact = false
		}
		return v
	})
	a.short = sync.OnceValue(a.summary)
	return a
}

// summary is the request in a list. For a tool's input it names the tool, and then the members without their JSON.
func (a *ask) summary() danger.Text {
	v := a.verdict()
	if a.data.Hook == nil || a.wants.Shell || v.Files != nil || a.Subject == "" || !strings.HasPrefix(a.data.Prompt, "{") {
		return v.Short(rowBytes)
	}
	name := danger.Show(toolName(a.Subject)+" ", rowBytes)
	var input map[string]jsontext.Value
	if v.Dangerous() || json.Unmarshal([]byte(a.data.Prompt), &input) != nil { // only the whole text has the marks
		return append(name, v.Short(rowBytes)...)
	}
	var members []string
	for _, key := range sorted.Keys(input) {
		var value string
		if json.Unmarshal(input[key], &value) != nil {
			value = string(input[key])
		}
		members = append(members, danger.Line(key, rowBytes/4)+": "+danger.Line(value, rowBytes/2))
	}
	slices.SortStableFunc(members, func(a, b string) int { return len(a) - len(b) }) // names and ids before bodies
	return append(name, danger.Show("("+strings.Join(members, ", ")+")", rowBytes)...)
}

// toolName returns "github: create_issue" for the MCP tool mcp__github__create_issue.
func toolName(tool string) string {
	if rest, is := strings.CutPrefix(tool, "mcp__"); is {
		return strings.Replace(rest, "__", ": ", 1)
	}
	return tool
}

func (a *ask) key() string { return strconv.FormatUint(a.Stored, 10) }

// severe reports whether the agent gave the request a severity above notice, which is that of an ordinary request (AEP-0002 §4.1).
func (a *ask) severe() bool { return a.Severity > aep.Notice }

func (a *ask) offers(option string) bool {
	return slices.ContainsFunc(a.data.Options, func(o Option) bool { return o.ID == option })
}

// deadline returns when the request expires. By default that is after one day.
func (a *ask) deadline() time.Time {
	if a.expires.IsZero() {
		return a.At.Add(day)
	}
	return a.expires
}

// seen returns the digest of the prompt. An answer carries this digest to show which prompt it is for.
func (a *ask) seen() string { return hooks.Seen(a.data.Prompt) }

// request is an ask with the events that followed it. The original in state has session set; the copies from Inbox.requests have about set
// instead.
type request struct {
	*ask
	notes   []*note // in stored order; replaced, never changed, so that copies can share them
	session *session
	about   about
	bytes   int
}

// note is an event that belongs to a request.
type note struct {
	*eventlog.Entry
	data struct {
		Answer struct {
			Option string `json:"option"`
			Text   string `json:"text"`
		} `json:"answer"`
		Via        string `json:"via"`
		Resolution string `json:"resolution"`
		Reason     string `json:"reason"`
		To         string `json:"to"`
	}
}

func closes(eventType string) bool {
	return slices.Contains([]string{"attention.answered", "attention.resolved", "attention.timeout", "session.ended"}, eventType)
}

// add attaches an event to the request. It returns false for a duplicate, or if a limit is reached.
func (r *request) add(e *eventlog.Entry) bool {
	own := 0
	for _, n := range r.notes {
		if n.Type == e.Type && (closes(e.Type) || n.ID == e.ID && n.Source == e.Source) {
			return false
		}
		if n.By == e.By {
			own++
		}
	}
	if e.Stored < r.Stored || !closes(e.Type) && (own >= partyNotes || len(r.notes) >= maxNotes) {
		return false
	}
	n := &note{Entry: e}
	_ = json.Unmarshal(e.Data, &n.data) // an event with a broken payload still closes its request
	r.notes = append(slices.Clone(r.notes), n)
	slices.SortFunc(r.notes, func(a, b *note) int { return cmp.Compare(a.Stored, b.Stored) })
	return true
}

func (r *request) find(is func(*note) bool) *note {
	if i := slices.IndexFunc(r.notes, is); i >= 0 {
		return r.notes[i]
	}
	return nil
}

// closing returns the first event by which the agent closed the request, or nil.
func (r *request) closing() *note { return r.find(func(n *note) bool { return closes(n.Type) }) }

func (r *request) waits(now time.Time) bool {
	return now.Before(r.deadline().Add(lapse)) && r.closing() == nil
}

// last is the request's latest event.
func (r *request) last() *eventlog.Entry {
	if len(r.notes) == 0 {
		return r.Entry
	}
	return r.notes[len(r.notes)-1].Entry
}

// ack returns the agent's control.accepted or control.rejected for an answer, or nil.
func (r *request) ack(tap *note) *note {
	return r.find(func(n *note) bool {
		return n.Cause == tap.ID && n.Stored > tap.Stored && (n.Type == "control.accepted" || n.Type == "control.rejected")
	})
}

// used returns the answer that the agent followed, or nil. The agent's claim about who answered is not trusted. The answer must precede the
// closing event, must not have been rejected, and must match the option that the agent reports.
func (r *request) used() *note {
	end := r.closing()
	if end == nil || end.data.Via == "oob" || end.Extensions[hooks.ExtRule] != nil ||
		end.Type != "attention.answered" && end.data.Resolution != "answered" {
		return nil
	}
	var accepted *note
	for _, tap := range r.notes {
		chose, applied, ack := tap.data.Answer.Option, end.data.Answer.Option, r.ack(tap)
		if tap.Type != respond || tap.Stored > end.Stored || ack != nil && ack.Type == "control.rejected" ||
			chose != applied && end.Type == "attention.answered" && (chose != "" || applied == allow && !r.saysAllow(tap.data.Answer.Text)) {
			continue
		}
		if end.Cause == tap.ID || ack != nil && end.Cause == ack.ID { // the cause may be the answer or its acknowledgement (AEP-0004 §6)
			return tap
		}
		if ack != nil {
			accepted = cmp.Or(accepted, tap)
		}
	}
	return accepted
}

// state says what became of the request.
func (r *request) state(now time.Time) State {
	end := r.closing()
	switch {
	case r.waits(now):
		return Waiting
	case end == nil || end.Type == "attention.timeout":
		return Expired
	case end.Type == "session.ended" || end.data.Resolution == "dismissed" && !r.atTerminal():
		return Gone
	}
	switch r.option() {
	case allow:
		return Approved
	case deny:
		return Denied
	}
	return Answered
}

// atTerminal reports whether a closed request was answered at the agent's terminal. If the agent just disconnects or continues, the hook
// receiver never sees that answer and dismisses the request.
func (r *request) atTerminal() bool {
	end := r.closing()
	why := end.Extensions[hooks.ExtWhy]
	return end.data.Via == "oob" || (why == hooks.WhyClosed || why == hooks.WhyNextEvent) && slices.Contains(r.data.RespondVia, "oob") &&
		r.find(func(n *note) bool { return n.Type == "session.ended" }) == nil
}

// option is what was chosen for a closed request, as far as the log says.
func (r *request) option() string {
	end := r.closing()
	return cmp.Or(end.data.Answer.Option, cmp.Or(r.used(), end).data.Answer.Option)
}

// saysAllow reports whether an agent may interpret a free-text answer as the option allow (AEP-0008).
func (a *ask) saysAllow(text string) bool {
	text = strings.TrimSpace(text)
	return slices.ContainsFunc(a.data.Options, func(o Option) bool {
		return o.ID == allow && (strings.EqualFold(text, o.ID) || strings.EqualFold(text, o.Label))
	})
}
