package verify

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// Schema names the JSON form of a Report.
const Schema = "cotalctl/callout-verify/v1"

// Status is the outcome of a check.
type Status string

// The outcomes.
const (
	Pass    Status = "pass"
	Fail    Status = "fail"
	Unknown Status = "unknown" // the check lacked the data that it needs
	Skipped Status = "skipped" // the check does not apply, or was left out with --skip
)

// Report has one result for each check.
type Report struct {
	Schema string   `json:"schema"`
	Mode   string   `json:"mode"`
	Checks []Result `json:"checks"`
}

// Result is what one check found. It has either a summary or problems.
type Result struct {
	Check    string    `json:"check"`
	Status   Status    `json:"status"`
	Summary  string    `json:"summary,omitempty"`
	Problems []Problem `json:"problems"`
}

// Problem is a failure, or a reason why something could not be checked.
type Problem struct {
	Status  Status `json:"status"`
	Message string `json:"message"`
	Hint    string `json:"hint"`
}

func (r *Result) fail(hint, format string, args ...any) {
	r.add(Problem{Fail, fmt.Sprintf(format, args...), hint})
}

func (r *Result) unknown(hint, format string, args ...any) {
	r.add(Problem{Unknown, fmt.Sprintf(format, args...), hint})
}

func (r *Result) add(problems ...Problem) {
	for _, p := range problems {
		p.Message = problem.Redact(p.Message)
		if !slices.Contains(r.Problems, p) { // several servers often report the same problem
			r.Problems = append(r.Problems, p)
		}
		if r.Status != Fail {
			r.Status = p.Status
		}
	}
}

func (r *Result) skip(why string) string {
	r.Status = Skipped
	return why
}

func (r *Report) count(status Status) (n int) {
	for _, c := range r.Checks {
		if c.Status == status {
			n++
		}
	}
	return n
}

// ExitCode is 3 if a check failed, else 1 if a check's status is unknown, else 0.
func (r *Report) ExitCode() int {
	switch {
	case r.count(Fail) > 0:
		return exit.CodeFindings
	case r.count(Unknown) > 0:
		return exit.CodeFailed
	}
	return exit.CodeClean
}

// maxShown bounds the problems of one check in the text form.
const maxShown = 10

// Write prints the report as text.
func (r *Report) Write(s textfmt.Screen) {
	for _, c := range r.Checks {
		if len(c.Problems) == 0 {
			s.Field(string(c.Status), c.Check+": "+c.Summary)
		}
		shown := c.Problems[:min(len(c.Problems), maxShown)]
		for i, p := range shown {
			s.Field(string(p.Status), c.Check+": "+p.Message)
			if i == len(shown)-1 || shown[i+1].Hint != p.Hint {
				s.Field("", "hint: "+p.Hint)
			}
		}
		if more := len(c.Problems) - len(shown); more > 0 {
			s.Field("", fmt.Sprintf("and %d more; -o json lists all", more))
		}
	}
	s.Line(textfmt.Bold, fmt.Sprintf("%d passed, %d failed, %d unknown, %d skipped",
		r.count(Pass), r.count(Fail), r.count(Unknown), r.count(Skipped)))
}
