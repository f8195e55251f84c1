package doctor

import (
	"fmt"
	"io"
)

// Output formats of a report.
const (
	FormatText  = "text"
	FormatJSON  = "json"
	FormatJUnit = "junit"
)

// Render says how a report is written. The zero value is text for a pipe: one row a line, without colours.
type Render struct {
	Format  string              // one of the Format constants; "" means text
	OneLine bool                // JSON: without line breaks, for a stream of reports
	Color   bool                // text: with the colours of a terminal
	Width   int                 // text: columns to wrap at; 0 wraps nothing
	Verbose bool                // text: list every passing row and every name
	Bare    bool                // text: omit the verdict, the passes, the server list and the pointer to explain
	Since   func(Result) string // text: optional; formats since when a result has been failing or skipped, or returns ""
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
	return fmt.Errorf("format, got %q, want one of %s, %s, %s", o.Format, FormatText, FormatJSON, FormatJUnit)
}
