package who

import (
	"cmp"
	"encoding/csv"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/answer"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/describe"
)

// cell is a list of texts. A narrow column shows the first few and counts the rest.
type cell struct {
	items []string
	style answer.Style
}

func newCell(style answer.Style, items ...string) cell {
	c := cell{style: style}
	for _, item := range items {
		c.items = append(c.items, answer.Clean(item))
	}
	return c
}

func (c cell) String() string { return cmp.Or(strings.Join(c.items, ", "), "-") }

func (c cell) fit(width int) string {
	text, more := c.String(), ""
	for n := min(len(c.items)-1, width); n > 0 && answer.Columns(text+more) > width; n-- {
		text, more = strings.Join(c.items[:n], ", "), fmt.Sprintf(" +%d", len(c.items)-n)
	}
	if answer.Columns(text+more) <= width {
		return text + more
	}
	runes := []rune(text)
	runes = runes[:min(len(runes), width)]
	for len(runes) > 0 && answer.Columns(string(runes)+more) >= width {
		runes = runes[:len(runes)-1]
	}
	return string(runes) + "…" + more
}

// columns has each column's title and its relative share of the width. A column of weight 0 is never truncated.
var columns = []struct {
	title  string
	weight int
}{{"USER", 5}, {"ACCOUNT", 2}, {"EXPIRES", 0}, {"LOGIN", 0}, {"WRITES", 4}, {"READS", 3}, {"FINDING", 0}}

// pipeWidth bounds the table where there is no terminal.
const pipeWidth = 160

// Write prints the table and, below it, what its codes mean.
func (l *Users) Write(s answer.Screen) {
	s.Line(answer.Bold, l.headline())
	table, titles := [][]cell{nil}, map[string]string{}
	for _, c := range columns {
		table[0] = append(table[0], newCell(answer.Bold, c.title))
	}
	for _, r := range l.Users {
		if table = append(table, r.cells(l.now)); r.Finding != nil {
			titles[r.Finding.Code] = r.Finding.Title
		}
	}
	if len(l.Users) > 0 {
		fmt.Fprintln(s)
		writeTable(s, table)
	}
	if len(titles)+len(l.Notes)+len(l.Partial) > 0 {
		fmt.Fprintln(s)
	}
	for _, code := range contract.SortedKeys(titles) {
		s.Field(code, titles[code])
	}
	s.Field("note", fold(l.Notes, folded)...)
	s.Field("partial", fold(l.Partial, folded)...)
	if len(titles) > 0 {
		s.Field("next", "cotalctl audit on the same files shows each finding and its fix")
	}
}

func (l *Users) headline() string {
	line := describe.Count(l.total, "user")
	if !l.until.IsZero() {
		line = fmt.Sprintf("%d of %s will have expired by %s", len(l.Users), line, l.until.UTC().Format("2006-01-02 15:04 UTC"))
	} else if l.total > 1 {
		line += ", the riskiest first"
	}
	if len(l.Partial) > 0 {
		line += " (partial)"
	}
	return line
}

func writeTable(s answer.Screen, table [][]cell) {
	widths := columnWidths(table, cmp.Or(s.Width, pipeWidth))
	for _, row := range table {
		line := ""
		for i, c := range row {
			text := c.fit(widths[i])
			line += s.Paint(c.style, text) + strings.Repeat(" ", max(0, widths[i]-answer.Columns(text))+2)
		}
		fmt.Fprintln(s, strings.TrimRight(line, " "))
	}
}

// columnWidths narrows the column that is widest for its weight until the table fits.
func columnWidths(table [][]cell, screen int) []int {
	widths, total := make([]int, len(columns)), -2
	for i := range columns {
		for _, row := range table {
			widths[i] = max(widths[i], min(screen, answer.Columns(row[i].String())))
		}
		total += widths[i] + 2
	}
	for ; total > screen; total-- {
		cut := -1
		for i, c := range columns {
			if c.weight > 0 && widths[i] > 7 && (cut < 0 || widths[i]*columns[cut].weight > widths[cut]*c.weight) {
				cut = i
			}
		}
		if cut < 0 {
			break
		}
		widths[cut]--
	}
	return widths
}

func (r *Row) cells(now time.Time) []cell {
	finding := cell{}
	if f := r.Finding; f != nil && f.Severity == audit.Error {
		finding = newCell(answer.Bad, f.Code+" error")
	} else if f != nil {
		finding = newCell(answer.Mind, f.Code+" warn")
	}
	return []cell{newCell(answer.Plain, shortKey(r.User)), newCell(answer.Plain, shortKey(r.Account)), r.expiry(now),
		newCell(answer.Plain, r.Login), r.powers(r.Writes, ">"), r.powers(r.Reads, "*"), finding}
}

func (r *Row) powers(list []string, everything string) cell {
	switch {
	case !r.Known:
		return newCell(answer.Mind, "not known")
	case !slices.Contains(list, everything):
		return newCell(answer.Plain, list...)
	case len(r.Denies) > 0:
		return newCell(answer.Bold, "almost all")
	}
	return newCell(answer.Bold, "all")
}

func (r *Row) expiry(now time.Time) cell {
	const day = 24 * time.Hour
	switch {
	case r.revoked():
		return newCell(answer.Plain, "revoked")
	case r.Expires != nil && !r.Expires.After(now):
		return newCell(answer.Plain, "expired")
	case r.Refused != "":
		return newCell(answer.Plain, "refused")
	case r.Login == "":
		return cell{}
	case r.Expires == nil:
		return newCell(answer.Plain, "never")
	}
	switch left := r.Expires.Sub(now); {
	case left < time.Hour:
		return newCell(answer.Mind, fmt.Sprintf("in %dm", left/time.Minute))
	case left < 2*day:
		return newCell(answer.Mind, fmt.Sprintf("in %dh", left/time.Hour))
	case left < 1000*day:
		return newCell(answer.Plain, fmt.Sprintf("in %dd", left/day))
	}
	return newCell(answer.Plain, r.Expires.Format("in 2006"))
}

// WriteCSV prints every row in full. Lists are separated by blanks.
func (l *Users) WriteCSV(w io.Writer) error {
	records := [][]string{{"user", "account", "profile", "expires", "refused", "login", "writes", "denies", "reads",
		"finding", "severity", "files"}}
	for _, r := range l.Users {
		f, expires, writes, reads := cmp.Or(r.Finding, &Finding{}), "", strings.Join(r.Writes, " "), strings.Join(r.Reads, " ")
		if r.Expires != nil {
			expires = r.Expires.Format(time.RFC3339)
		}
		if !r.Known {
			writes, reads = "not known", "not known"
		}
		record := []string{r.User, r.Account, r.Profile, expires, r.Refused, r.Login, writes, strings.Join(r.Denies, " "), reads, f.Code,
			f.Severity, strings.Join(r.Files, " ")}
		for i := range record {
			record[i] = formula.ReplaceAllString(answer.Clean(record[i]), "$1'$2")
		}
		records = append(records, record)
	}
	return csv.NewWriter(w).WriteAll(records)
}

// formula matches text that a spreadsheet would evaluate, including after a semicolon, where some spreadsheets split cells.
var formula = regexp.MustCompile(`(^|;)([ "]*[-=+@＝＋－＠])`)
