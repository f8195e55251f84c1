package doctor

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// Text writes the report as plain text, like [Report.Write] with a zero Render.
func (r *Report) Text(w io.Writer) error { return r.text(w, Render{}) }

// text writes the verdict, the failures (root causes first), the skips by reason, the notes, the passes, the servers, and the command that
// explains the failures.
func (r *Report) text(w io.Writer, o Render) error {
	t := &textWriter{o: o}
	if !o.Bare {
		t.verdict(r)
	}
	t.groups("FAIL", r.failures(o.Since))
	t.skips(r.group(func(c Result) bool { return c.Status == Skip }, o.Since))
	t.groups("note", r.group(func(c Result) bool { return r.advice(c) || o.Verbose && c.Status == Pass && c.Hint != "" }, nil))
	if !o.Bare {
		t.conditions(r)
		t.passes(r)
		t.servers(r)
		t.pages(r)
	}
	if _, err := io.WriteString(w, t.String()); err != nil {
		return fmt.Errorf("write report: %w", err)
	}
	return nil
}

// advice reports whether a result passed with a hint to act on. Two hints apply to every healthy cluster, so only -v shows them: that there
// is more than one server, and that the servers' configuration files differ.
func (r *Report) advice(c Result) bool {
	usual := c.ID == idProof && len(r.Servers) > 1 || c.ID == idAgreement && c.Object == "setting "+digestSetting
	return c.Status == Pass && c.Hint != "" && !usual
}

// causes are the checks whose failure explains those of many others, the deepest first: a server that is cut off, missing, forged or not trusted, then
// one that cannot store, lacks an account or stops its clients. A cluster reports a consumer that D074 explains as a fault of its health.
var causes = []string{idRoutes, idFanOut, idIdentity, idCertificates, "D016", "D006", "D008", "D009", idAccountJWT, "D074", idHealth, idLeader,
	"D068", "D048", "D073"}

// failures groups the failed results, causes first.
func (r *Report) failures(since func(Result) string) []group {
	groups := r.group(func(c Result) bool { return c.Status == Fail }, since)
	rank := func(g group) int {
		if i := slices.Index(causes, g.rows[0].ID); i >= 0 && !strings.HasPrefix(g.rows[0].Hint, hintUnprovable) {
			return i
		}
		if g.rows[0].ID == idFanOut { // no server is known to be missing, so it explains nothing
			return len(causes) + 1
		}
		return len(causes)
	}
	slices.SortStableFunc(groups, func(a, b group) int { return rank(a) - rank(b) })
	return groups
}

// Verdict returns one line that says whether the broker is fit and, if not, how many checks failed and where.
func (r *Report) Verdict() string {
	failed, skipped := r.withStatus(Fail), r.withStatus(Skip)
	switch {
	case len(failed) > 0:
		text := "NOT FIT: " + countChecks(failed) + " failed" + where(failed)
		if len(skipped) > 0 {
			text += "; " + countChecks(skipped) + " could not run"
		}
		return text
	case len(skipped) > 0:
		return "UNKNOWN: " + countChecks(skipped) + " could not run" + where(skipped)
	case len(r.Checks) == 0:
		return "UNKNOWN: nothing was checked"
	}
	text := "FIT: " + countChecks(r.Checks) + " passed on " + textfmt.Count(len(r.Servers), "server")
	if notes := slice.Filter(r.Checks, r.advice); len(notes) > 0 {
		text += ", " + strconv.Itoa(len(notes)) + " with advice"
	}
	return text
}

// countChecks counts distinct checks, not results: a setting that is too low on nine servers is one thing to fix.
func countChecks(rows []Result) string {
	ids := map[string]bool{}
	for _, c := range rows {
		ids[c.ID] = true
	}
	return textfmt.Count(len(ids), "check")
}

// maxPlaces limits the names in the verdict and in short lists.
const maxPlaces = 3

// whole is the location of a result without a server or object, such as a missing server.
const whole = "the deployment as a whole"

// where lists the servers of the results, or the object for a result without a server.
func where(rows []Result) string {
	var places []string
	seen := map[string]bool{}
	for _, c := range rows {
		place := cleanObject(c.Object)
		if c.Server != nil {
			place = cleanName(*c.Server)
		}
		if place == "" {
			place = whole
		}
		if !seen[place] {
			seen[place] = true
			places = append(places, place)
		}
	}
	if len(places) == 0 || len(places) == 1 && seen[whole] {
		return ""
	}
	return " on " + list(places, maxPlaces)
}

// textWriter writes the text form.
type textWriter struct {
	strings.Builder
	o Render
}

// sgr maps the first word of a line to its ANSI colour.
var sgr = map[string]string{"FAIL": "1;31", "NOT FIT": "1;31", "SKIP": "1;33", "UNKNOWN": "1;33", "note": "1;36", "pass": "32", "FIT": "1;32"}

// row writes one line, wrapped, that begins with a word in its colour.
func (t *textWriter) row(word, rest string) {
	line := wrap(word+rest, t.o.Width, "     ")
	if t.o.Color && sgr[word] != "" {
		line = "\x1b[" + sgr[word] + "m" + word + "\x1b[0m" + strings.TrimPrefix(line, word)
	}
	t.WriteString(line + "\n")
}

func (t *textWriter) hint(text string) {
	if text != "" {
		t.WriteString(wrap("     hint: "+clean(text), t.o.Width, "           ") + "\n")
	}
}

func (t *textWriter) verdict(r *Report) {
	word, rest, _ := strings.Cut(r.Verdict(), ":")
	if r.Taken != "" {
		rest += ", as of " + clean(r.Taken)
	}
	t.row(word, ":"+rest)
	if r.JudgedBy != "" {
		basis := " by " + clean(r.JudgedBy)
		if len(r.NotChecked) > 0 {
			basis += "; not checked: " + strings.Join(r.NotChecked, ", ")
		}
		t.row("judged", basis)
	}
}

func (t *textWriter) conditions(r *Report) {
	for _, c := range r.Conditions {
		t.row("condition", " "+c.Name+": "+clean(strings.TrimSuffix(c.Text+"; "+c.Remedy, "; ")))
	}
}

// Limits for non-verbose text: names per line, and lines per check.
const (
	maxNames = 12
	maxRows  = 20
)

func (t *textWriter) names() int {
	if t.o.Verbose {
		return 0
	}
	return maxNames
}

// groups writes a line for each group. A hint that several lines of a check share is written once, below them.
func (t *textWriter) groups(word string, groups []group) {
	for len(groups) > 0 {
		n := 1
		for n < len(groups) && groups[n].rows[0].ID == groups[0].rows[0].ID {
			n++
		}
		t.check(word, groups[:n])
		groups = groups[n:]
	}
}

func (t *textWriter) check(word string, groups []group) {
	for i, g := range groups {
		if i == maxRows && !t.o.Verbose {
			left := 0
			for _, g := range groups[i:] {
				left += len(g.rows)
			}
			t.row(word, fmt.Sprintf(" %s %s: %d more (-v lists them)", g.rows[0].ID, g.rows[0].Title, left))
			return
		}
		t.row(word, " "+g.line(t.names()))
		last := i == len(groups)-1 || i == maxRows-1 && !t.o.Verbose
		if last || groups[i+1].rows[0].Hint != g.rows[0].Hint {
			t.hint(g.rows[0].Hint)
		}
	}
}

// skips writes one line for all checks that were skipped in the same places for one reason.
func (t *textWriter) skips(groups []group) {
	all := reasons(groups)
	for i, reason := range all {
		if i == maxRows && !t.o.Verbose {
			t.row("SKIP", fmt.Sprintf(" for %d more reasons (-v lists them)", len(all)-i))
			return
		}
		if len(reason) == 1 {
			t.row("SKIP", " "+reason[0].line(t.names()))
			t.hint(reason[0].rows[0].Hint)
			continue
		}
		ids := slice.Map(reason, func(g group) string { return g.rows[0].ID })
		first := reason[0]
		t.row("SKIP", " "+strings.Join(ids, " ")+places(first.rows, t.names())+": "+outcome(first.rows[0])+first.suffix())
		t.hint(first.rows[0].Hint)
	}
}

// passes lists the results that passed without a hint. Without -v the verdict's count is enough.
func (t *textWriter) passes(r *Report) {
	for _, c := range r.Checks {
		if t.o.Verbose && c.Status == Pass && c.Hint == "" {
			t.row("pass", " "+c.ID+" "+c.Title+places([]Result{c}, 0)+": "+outcome(c))
		}
	}
}

func (t *textWriter) servers(r *Report) {
	names := slice.Map(r.Servers, func(s ReportServer) string { return cleanName(s.Name) + " " + clean(s.Version) })
	expected := "an unknown number"
	if r.ExpectedServers > 0 {
		expected = strconv.Itoa(r.ExpectedServers)
	}
	line := fmt.Sprintf(": %d answered, %s expected", len(r.Servers), expected)
	if len(names) > 0 {
		line += ": " + list(names, t.names())
	}
	t.row("servers", line)
}

// pages prints the command that explains the failed checks.
func (t *textWriter) pages(r *Report) {
	var ids []string
	for _, c := range r.withStatus(Fail) {
		ids = slice.AppendNew(ids, c.ID)
	}
	if len(ids) > 0 {
		t.row("see", " "+explainCommand(ids...))
	}
}

// explainCommand is the command that prints the pages of checks.
func explainCommand(ids ...string) string { return "cotalctl explain " + strings.Join(ids, " ") }
