// Package rules holds time-limited rules that approve commands automatically. A rule is an event in the log, so its author is
// authenticated and all instances share it. Any controller can publish a rule, so rules are validated when read.
//
// rule.go defines and matches a rule; book.go follows the log.
package rules

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"github.com/cotalctl/cotalctl/broker/aep/danger"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/internal/redacted"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
)

// The event types. The data of an Add event is [Terms]. The subject of a Remove event is the id of the Add event.
const (
	Add    = "x.cotalctl.control.rule.add"
	Remove = "x.cotalctl.control.rule.remove"
)

// The scopes of a rule. Every scope is limited to one party's requests.
const (
	Session = "session" // the session of the rule's event, until it ends
	Folder  = "folder"
	Party   = "party"
)

// MaxLife is how long a rule may last, from when the stream stored it.
const MaxLife = 7 * 24 * time.Hour

const (
	maxEvent = 8 << 10
	maxSkew  = 5 * time.Minute // tolerated clock difference between the broker and a rule's maker
)

// Terms say what a rule approves.
type Terms struct {
	Command string    `json:"command"`
	More    bool      `json:"more,omitzero"` // Command is a program and its subcommand, and any plain words may follow
	Scope   string    `json:"scope"`
	Cwd     string    `json:"cwd,omitempty"`  // the scope Folder needs it, and the scope Session may have it
	Host    string    `json:"host,omitempty"` // empty for any
	Ends    time.Time `json:"ends"`

	// The digests of Command and Cwd before redaction. Without its digest, a text that redaction may have changed matches no request.
	CommandDigest string `json:"command_digest,omitempty"`
	CwdDigest     string `json:"cwd_digest,omitempty"`
}

// Rule approves a command in a scope until it ends.
type Rule struct {
	Terms
	*eventlog.Entry // the Add event: ID is the value of cotalctlrule, By made the rule, and Owner is the party whose requests it answers

	words []string
	core  string
}

// Request is what an agent asks to run.
type Request struct {
	Owner, Session string
	Host           string // the host in the event's source
	Cwd            string // the event's cotalctl.cwd
	Command        string // the event's prompt, after redaction
	Shell, Whole   bool   // copied from the event; a rule answers only if both are true

	// The digests of Command and Cwd before redaction, if the event has them.
	CommandDigest, CwdDigest string
}

// Terms returns the terms of a rule for the request's command, host and, unless the scope is Party, folder. It leaves Ends zero.
func (q Request) Terms(scope string) Terms {
	t := Terms{Command: q.Command, Scope: scope, Host: q.Host}
	if redacted.Maybe(q.Command) {
		t.CommandDigest = q.CommandDigest
	}
	if scope != Party {
		t.Cwd = q.Cwd
		if q.Cwd == "" || redacted.Maybe(q.Cwd) {
			t.CwdDigest = q.CwdDigest
		}
	}
	return t
}

// New validates terms, and returns the rule that entry e creates.
func New(e *eventlog.Entry, t Terms, list danger.List) (Rule, error) {
	v := list.Judge(danger.Request{Text: t.Command, Shell: true, Cwd: t.Cwd})
	switch {
	case len(t.Command)+len(t.Cwd)+len(t.Host) > maxEvent/2:
		return Rule{}, fmt.Errorf("command, folder and host have more than %d bytes", maxEvent/2)
	case !v.Exact:
		return Rule{}, errors.New("the command is dangerous, writes to a file, or has words that are not literal")
	case t.More && v.Alone != "":
		return Rule{}, errors.New("the command runs another program, or is not one plain command")
	case t.More && v.Program != len(v.Words):
		return Rule{}, errors.New("a rule that allows any arguments must name only a program and its subcommand")
	case t.Scope != Session && t.Scope != Folder && t.Scope != Party:
		return Rule{}, errors.New("the scope must be session, folder or party")
	case t.Scope == Folder && t.Cwd == "", t.Scope == Party && t.Cwd+t.CwdDigest != "":
		return Rule{}, errors.New("the scope folder needs a cwd, and the scope party has none")
	case t.More && t.CommandDigest != "":
		return Rule{}, errors.New("only a rule for one exact command has a command_digest")
	case !t.Ends.After(e.At) || t.Ends.After(e.At.Add(MaxLife+maxSkew)):
		return Rule{}, errors.New("the rule must expire within the next 7 days")
	}
	r := Rule{Terms: t, Entry: e, words: v.Words, core: v.Core}
	r.endBy(e.At.Add(MaxLife))
	return r, nil
}

// read parses a rule event. It refuses unknown members, because they might be meant to narrow the rule.
func read(e *eventlog.Entry, list danger.List) (Rule, error) {
	var t Terms
	if len(e.Bytes()) > maxEvent || json.Unmarshal(e.Data, &t, json.RejectUnknownMembers(true)) != nil {
		return Rule{}, errors.New("the data is too large, or is not a valid rule")
	}
	return New(e, t, list)
}

func (r *Rule) endBy(t time.Time) {
	if t.Before(r.Ends) {
		r.Ends = t
	}
}

// Covers reports whether the rule's command and scope fit a request with this verdict. It does not check the time.
func (r Rule) Covers(q Request, v *danger.Verdict) bool {
	if !r.fits(q, v) || r.Cwd+r.CwdDigest != "" && !same(r.Cwd, r.CwdDigest, q.Cwd, q.CwdDigest) {
		return false
	}
	if !r.More {
		return same(r.Command, r.CommandDigest, q.Command, q.CommandDigest) || r.sameCore(q, v)
	}
	more := v.Words[len(r.words):]
	switch {
	case !v.Extends(len(r.words)):
		return false
	case r.Scope == Folder: // a backslash may belong to a Windows path, and unquoting has removed it
		return !slices.ContainsFunc(more, r.leavesFolder) && !strings.Contains(q.Command, `\`)
	}
	return true
}

// sameCore reports whether a request differs from the rule's command only in what joins or shortens its output. Both must be unredacted.
func (r Rule) sameCore(q Request, v *danger.Verdict) bool {
	whole := r.CommandDigest == "" && !redacted.Maybe(r.Command) && same(q.Command, "", q.Command, q.CommandDigest)
	return whole && r.core != "" && r.core == v.Core
}

// Covered is Covers for the history. Requests without digests were matched by their words as shown, so it compares them that way.
func (r Rule) Covered(q Request, v *danger.Verdict) bool {
	if q.CwdDigest != "" {
		return r.Covers(q, v)
	}
	alike := r.More || r.Command == q.Command || r.words != nil && len(v.Words) == len(r.words)
	return r.fits(q, v) && (r.Cwd == "" || r.Cwd == q.Cwd) && alike
}

// fits makes the checks that do not depend on redaction.
func (r Rule) fits(q Request, v *danger.Verdict) bool {
	switch {
	case !q.Shell || !q.Whole || !v.Exact || r.More && v.Alone != "" || q.Owner != r.Owner || r.Host != "" && q.Host != r.Host:
		return false
	case r.Scope == Session && q.Session != r.Session:
		return false
	}
	return len(v.Words) >= len(r.words) && slices.Equal(v.Words[:len(r.words)], r.words)
}

// same reports whether a rule's text and a request's were certainly equal before redaction.
func same(text, digest, asked, askedDigest string) bool {
	switch {
	case digest != "":
		return text == asked && digest == askedDigest
	case redacted.Maybe(text):
		return false
	case askedDigest != "":
		return redacted.Digest(text) == askedDigest
	}
	return text == asked
}

// outward matches what can name a place outside the working directory: a step "..", or a root, a home or a drive. Those count at the start
// of a word, after a separator as in a URL or a list, and after the letters of a flag.
var outward = lazy.Regexp(`(^|[^.\pL\pN]|-[\pL\pN]+)\.\.($|[^.\pL\pN])|(^|[=:,;@<>"'\s])((-+[\pL\pN]*)?[/~]|\pL:)`)

// leavesFolder reports whether an argument can name a place outside the rule's folder. It cannot see symbolic links.
func (r Rule) leavesFolder(word string) bool {
	flag, value, hasValue := strings.Cut(word, "=")
	if !hasValue || !strings.HasPrefix(flag, "-") {
		flag, value = "", word
	}
	if rest, inside := strings.CutPrefix(value+"/", strings.TrimSuffix(r.Cwd, "/")+"/"); inside {
		value = "./" + rest
	}
	return outward().MatchString(flag) || outward().MatchString(value)
}
