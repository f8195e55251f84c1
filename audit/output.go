package audit

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
)

// The output formats. Each has a file output_NAME.go, a case in [Report.Write], and its name in the flag -o of internal/cli/auditcmd.
const (
	FormatText  = "text"
	FormatJSON  = "json"
	FormatSARIF = "sarif"
	FormatJUnit = "junit"
)

// Render has the options of [Report.Write].
type Render struct {
	Format  string // one of the Format constants; "" means text
	Color   bool   // use terminal colours in the text format
	Version string // SARIF: the version of the tool
	Dir     string // SARIF: the working directory, an absolute path; files below it are named relative to it
	FailOn  string // findings of this severity and above are failures; "" is Error
	Notes   bool   // include notes in text and SARIF; implied if FailOn is Note
	Verbose bool   // print every finding in full, with the notes, in the text format

	// OmitSuppressed leaves waived and baselined findings out of SARIF. GitHub ignores suppressions and would show them as open alerts.
	OmitSuppressed bool
}

func (o Render) notes() bool { return o.Notes || o.Verbose || o.FailOn == Note }

// shows reports whether text and SARIF list a finding.
func (o Render) shows(f *Finding) bool {
	return f.Severity != Note || o.notes() || checks.Lookup(f.Code).Shown
}

// skipped describes the skipped files. The argument most limits how many it names.
func (r *Report) skipped(most int) string {
	return "skipped " + textfmt.Count(r.Skipped, "file") + " of unknown format: " + textfmt.Some(r.SkippedFiles, most)
}

// Write writes the report.
func (r *Report) Write(w io.Writer, o Render) error {
	switch o.Format {
	case FormatJSON:
		return r.WriteJSON(w)
	case FormatSARIF:
		return r.writeSARIF(w, o)
	case FormatJUnit:
		return r.writeJUnit(w, cmp.Or(o.FailOn, Error))
	case FormatText, "":
		return r.writeText(w, o)
	}
	return fmt.Errorf("the format must be %s, %s, %s or %s, not %q", FormatText, FormatJSON, FormatSARIF, FormatJUnit, o.Format)
}

// fileURI returns a relative URI for a file below dir, and a file: URI for any other. Without dir, a relative path stays relative.
func fileURI(dir, file string) (uri string, relative bool) {
	path := file
	if filepath.IsAbs(file) {
		rel, err := filepath.Rel(dir, file)
		if dir == "" || err != nil || outside(rel) {
			return (&url.URL{Scheme: "file", Path: slashed(file)}).String(), false
		}
		path = rel
	}
	if path = filepath.ToSlash(filepath.Clean(path)); outside(path) {
		if dir == "" {
			return (&url.URL{Path: path}).String(), false
		}
		return (&url.URL{Scheme: "file", Path: slashed(filepath.Join(dir, path))}).String(), false
	}
	return (&url.URL{Path: path}).String(), true
}

func outside(rel string) bool {
	rel = filepath.ToSlash(rel)
	return rel == ".." || strings.HasPrefix(rel, "../")
}

// slashed converts an absolute path to the path of a URI.
func slashed(path string) string {
	path = filepath.ToSlash(path)
	if !strings.HasPrefix(path, "/") {
		path = "/" + path
	}
	return path
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, os.ErrNotExist)
}
