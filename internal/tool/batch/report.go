package batch

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// Schema names the JSON form of a result.
const Schema = "cotalctl/batch/v1"

// The values of Result.Status.
const (
	Done      = "done"
	Unchanged = "unchanged" // the work was already done
	Planned   = "planned"
	Refused   = "refused" // run as a single command, the line would exit with code 3
	Failed    = "failed"
	Skipped   = "skipped" // the line was not tried
)

// Result is the outcome of one line. It contains no secret.
type Result struct {
	Schema    string    `json:"schema"`
	Line      int       `json:"line"`
	Status    string    `json:"status"`
	Command   string    `json:"command,omitempty"`
	Space     string    `json:"space,omitempty"`
	Servers   []string  `json:"servers,omitzero"` // servers that received the change; empty if only the directory changed
	Principal string    `json:"principal,omitempty"`
	UID       string    `json:"uid,omitempty"`
	Out       string    `json:"out,omitempty"`
	User      string    `json:"user,omitempty"`
	Replaced  string    `json:"replaced,omitempty"` // the user whose credential file was overwritten; that user is not revoked
	Expires   time.Time `json:"expires,omitzero"`
	Inbox     string    `json:"inbox,omitempty"`
	Tokens    []string  `json:"tokens,omitempty"` // name=token for each item of set-id
	Error     string    `json:"error,omitempty"`
	Hint      string    `json:"hint,omitempty"`
}

// Report prints results in the order of their lines, and counts them. It is safe for concurrent use.
type Report struct {
	Out io.Writer

	mu      sync.Mutex
	next    int
	waiting map[int]Result
	counts  map[string]int
	untold  bool
	err     error
}

// Add takes the result of the nth line, counting from 0 and skipping blank lines.
func (r *Report) Add(n int, result Result) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.waiting == nil {
		r.waiting = map[int]Result{}
	}
	if r.counts == nil {
		r.counts = map[string]int{}
	}
	result.Schema = Schema
	r.waiting[n] = result
	r.counts[result.Status]++
	r.untold = r.untold || result.Status == Done && result.Servers != nil && len(result.Servers) == 0
	enc := json.NewEncoder(r.Out)
	enc.SetEscapeHTML(false)
	for result, ok := r.waiting[r.next]; ok; result, ok = r.waiting[r.next] {
		delete(r.waiting, r.next)
		if r.next++; r.err == nil {
			r.err = enc.Encode(result)
		}
	}
}

// Tally is the state of a report.
type Tally struct {
	Counts map[string]int // keyed by status
	Untold bool           // a change has reached no running server
	Err    error          // the first error from printing
}

// Tally returns the state so far.
func (r *Report) Tally() Tally {
	r.mu.Lock()
	defer r.mu.Unlock()
	return Tally{maps.Clone(r.counts), r.untold, r.err}
}

// Continue returns a report for further lines, which counts on from t. Its lines are numbered from 0 again.
func (t Tally) Continue(out io.Writer) *Report {
	return &Report{Out: out, counts: maps.Clone(t.Counts), untold: t.Untold, err: t.Err}
}

// Lines returns the number of lines that have a result.
func (t Tally) Lines() (n int) {
	for _, count := range t.Counts {
		n += count
	}
	return n
}

// Bad is how many lines failed or were refused.
func (t Tally) Bad() int { return t.Counts[Failed] + t.Counts[Refused] }

// String counts the lines of each status.
func (t Tally) String() string {
	var parts []string
	for _, status := range []string{Done, Planned, Unchanged, Refused, Failed, Skipped} {
		if n := t.Counts[status]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, status))
		}
	}
	if parts == nil {
		return "nothing done"
	}
	return strings.Join(parts, ", ")
}

// Summary is the last line of a run.
func (t Tally) Summary(took time.Duration) string {
	return fmt.Sprintf("%s in %.1fs: %s", textfmt.Count(t.Lines(), "line"), took.Seconds(), t)
}

// Exit returns the run's exit error: code 1 if a line failed, else 3 if one was refused, else nil.
func (t Tally) Exit() error {
	switch {
	case t.Counts[Failed] > 0:
		return &exit.Error{Code: exit.CodeFailed}
	case t.Counts[Refused] > 0:
		return exit.ErrFindings
	}
	return nil
}
