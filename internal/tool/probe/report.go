package probe

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Schema names the JSON form of a report.
const Schema = "cotalctl/probe/v1"

// Report is the result of a probe.
type Report struct {
	Schema        string         `json:"schema"`
	Operations    int            `json:"operations"`
	Allowed       int            `json:"allowed"`
	Refused       int            `json:"refused"`
	Effects       Effects        `json:"effects"`
	Disagreements []Disagreement `json:"disagreements"`
	Residuals     []Residual     `json:"residuals"`
	NotTried      []Omission     `json:"not_tried"`
	Complete      bool           `json:"complete"` // the run reached its end

	user     string // the user whose operations are in the map counted
	counted  map[question]bool
	reported map[[4]string]bool
}

// Effects counts the messages seen delivered or stored, and the requests seen executed. They are not in the count of operations.
type Effects struct {
	Delivered int `json:"delivered"`
	Stored    int `json:"stored"`
	Requests  int `json:"requests"`
}

// Disagreement is an operation that the server treated differently from the prediction.
type Disagreement struct {
	User      string   `json:"user"`
	Operation string   `json:"operation"`
	Expected  string   `json:"expected"`
	Got       string   `json:"got"`
	Server    string   `json:"server,omitempty"`
	Rows      []string `json:"rows,omitempty"` // the rows whose entries match the subject
}

// Residual reports whether the probe reproduced a declared residual risk. Possible is false if it was not tried.
type Residual struct {
	ID       string            `json:"id"`
	Possible bool              `json:"possible"`
	Tried    bool              `json:"tried"`
	Shown    map[string]string `json:"shown,omitempty"`     // the user and subject that performed each action
	NotShown []string          `json:"not_shown,omitempty"` // the actions that were not reproduced
}

// Omission is something that was left out, with the users or grants concerned.
type Omission struct {
	What string   `json:"what"`
	Of   []string `json:"of,omitempty"`
}

// question is the key for counting operations. Each counts once per profile and account, however many samples and servers try it.
type question struct {
	Op
	allowed bool
}

// NewReport returns an empty report.
func NewReport() *Report {
	return &Report{Schema: Schema, Disagreements: []Disagreement{}, Residuals: []Residual{}, NotTried: []Omission{},
		reported: map[[4]string]bool{}}
}

func (r *Report) has(u *User, op Op) bool {
	return r.user == u.Name && r.counted[question{op, op.Allowed(u.Expected)}]
}

// Add compares a verdict with the prediction, and reports whether the operation is new. server is "" where there is only one.
func (r *Report) Add(u *User, op Op, got Verdict, server string) (first bool) {
	if got == NotAsked {
		return false
	}
	if r.user != u.Name || r.counted == nil {
		r.user, r.counted = u.Name, map[question]bool{}
	}
	q, want := question{op, op.Allowed(u.Expected)}, Refused
	if q.allowed {
		want = Allowed
	}
	if got != want {
		r.Disagree(u, op, Disagreement{Expected: string(want), Got: string(got), Server: server})
	}
	if r.counted[q] {
		return false
	}
	r.counted[q] = true
	r.Operations++
	if got == Allowed {
		r.Allowed++
	} else {
		r.Refused++
	}
	return true
}

// Disagree records a disagreement once, and fills in its user, operation and rows.
func (r *Report) Disagree(u *User, op Op, d Disagreement) {
	d.User, d.Operation = u.Name, op.String()
	key := [4]string{d.User, d.Operation, d.Got, d.Server}
	if r.reported[key] {
		return
	}
	if r.reported[key] = true; u.Set != nil {
		list := u.List(op.Dir)
		for _, e := range slices.Concat(list.Allow, list.Deny) {
			if subject.Pattern(e.Pattern).Matches(op.Subject) {
				d.Rows = deputy.Union(d.Rows, e.Rows...)
			}
		}
	}
	r.Disagreements = append(r.Disagreements, d)
}

// Omit records what was not tried.
func (r *Report) Omit(what string, of ...string) {
	at := slices.IndexFunc(r.NotTried, func(o Omission) bool { return o.What == what })
	if at < 0 {
		at, r.NotTried = len(r.NotTried), append(r.NotTried, Omission{What: what})
	}
	r.NotTried[at].Of = deputy.Union(r.NotTried[at].Of, of...)
}
