package doctor

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"
)

// ReportSchema names the JSON form of a [Report].
const ReportSchema = "cotalctl/doctor/v1"

// Status is the outcome of a check.
type Status string

// Values of Status. Skip means that the check lacked the data to decide; it is not a pass.
const (
	Pass Status = "pass"
	Fail Status = "fail"
	Skip Status = "skip"
)

// Report holds the results of the checks on a snapshot.
type Report struct {
	Schema          string         `json:"schema"` // ReportSchema
	Checks          []Result       `json:"checks"` // sorted by check id, then server name
	Servers         []ReportServer `json:"servers"`
	ExpectedServers int            `json:"expected_servers"` // the expected size of the connected cluster; 0 if unknown
	Complete        bool           `json:"complete"`         // D001 passed: every server answered
	Taken           string         `json:"taken"`            // when the snapshot was gathered, in RFC 3339; "" if unknown
	JudgedBy        string         `json:"judged_by"`        // see Expect.Basis
	NotChecked      []string       `json:"not_checked"`      // what the verdict says nothing about

	// Conditions are the lasting conditions of the space directory. They do not change the verdict.
	Conditions []Condition `json:"conditions,omitempty"`
}

// Condition is a lasting state of a space directory that matters to later commands, such as an unfinished rotation.
type Condition struct {
	Name   string `json:"name"` // as in docs/reference/conditions.md
	Text   string `json:"text"`
	Remedy string `json:"remedy"` // how to end it; "" if Text says why it could not be read
}

// Result is the outcome of one check for one server or object.
type Result struct {
	ID     string  `json:"id"`
	Title  string  `json:"title"`
	Status Status  `json:"status"`
	Server *string `json:"server"` // server name; nil if the result is not about one server
	Object string  `json:"object"` // such as "stream ORDERS"; may be empty
	Got    string  `json:"got"`
	Want   string  `json:"want"`
	Hint   string  `json:"hint"` // what to do next; may be empty
}

// ReportServer is a server that answered.
type ReportServer struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Version string `json:"version"`

	// Ahead is the minimum by which the server's clock is ahead of the local clock. It is negative if the server is behind, and 0 if the
	// round trip could explain the difference.
	Ahead time.Duration `json:"-"`
}

// ExitCode returns 3 if a check failed, 1 if a check was skipped or none ran, and 0 otherwise.
func (r *Report) ExitCode() int {
	switch {
	case r.Count(Fail) > 0:
		return 3
	case r.Count(Skip) > 0 || len(r.Checks) == 0:
		return 1
	}
	return 0
}

// Count is the number of results with this status.
func (r *Report) Count(s Status) int {
	return len(r.withStatus(s))
}

// JSON writes the report as indented JSON; the same report gives the same bytes.
func (r *Report) JSON(w io.Writer) error { return r.json(w, "  ") }

// json writes the report together with the count of each status.
func (r *Report) json(w io.Writer, indent string) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", indent)
	err := enc.Encode(struct {
		*Report
		Failed  int `json:"failed"`
		Skipped int `json:"skipped"`
		Passed  int `json:"passed"`
	}{r, r.Count(Fail), r.Count(Skip), r.Count(Pass)})
	if err != nil {
		return fmt.Errorf("write report: %w", err)
	}
	return nil
}

func (r *Report) withStatus(s Status) []Result {
	return slices.DeleteFunc(slices.Clone(r.Checks), func(c Result) bool { return c.Status != s })
}

// Output formats of a report.
const (
	FormatText  = "text"
	FormatJSON  = "json"
	FormatJUnit = "junit"
)

// Render says how a report is written. The zero value is text for a pipe: one result a line, without colours.
type Render struct {
	Format  string              // one of the Format constants; "" means text
	OneLine bool                // JSON: without line breaks, for a stream of reports
	Color   bool                // use terminal colours in the text format
	Width   int                 // wrap the text format at this column; 0 turns wrapping off
	Verbose bool                // list every passing result and every name in the text format
	Bare    bool                // the text format omits the verdict, the passes, the server list and the "explain" command
	Since   func(Result) string // optional, for the text format; says since when a result has been failing or skipped, or returns ""
}

// Write writes the report.
func (r *Report) Write(w io.Writer, o Render) error {
	switch o.Format {
	case FormatText, "":
		return r.text(w, o)
	case FormatJSON:
		if o.OneLine {
			return r.json(w, "")
		}
		return r.JSON(w)
	case FormatJUnit:
		return r.junit(w)
	}
	return fmt.Errorf("the format must be %s, %s or %s, not %q", FormatText, FormatJSON, FormatJUnit, o.Format)
}
