package whocan

import (
	"cmp"
	"encoding/csv"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// cell is a list of texts. A narrow column shows the first few and counts the rest.
type cell struct {
	items []string
	style textfmt.Style
}

func newCell(style textfmt.Style, items ...string) cell {
	c := cell{style: style}
	for _, item := range items {
		c.items = append(c.items, textfmt.Clean(item))
	}
	return c
}

func (c cell) String() string { return cmp.Or(strings.Join(c.items, ", "), "-") }

func (c cell) fit(width int) string {
	text, more := c.String(), ""
	for n := min(len(c.items)-1, width); n > 0 && textfmt.Columns(text+more) > width; n-- {
		text, more = strings.Join(c.items[:n], ", "), fmt.Sprintf(" +%d", len(c.items)-n)
	}
	if textfmt.Columns(text+more) <= width {
		return text + more
	}
	runes := []rune(text)
	runes = runes[:min(len(runes), width)]
	for len(runes) > 0 && textfmt.Columns(string(runes)+more) >= width {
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
func (l *Users) Write(s textfmt.Screen) {
	s.Line(textfmt.Bold, l.headline())
	table, titles := [][]cell{nil}, map[string]string{}
	for _, c := range columns {
		table[0] = append(table[0], newCell(textfmt.Bold, c.title))
	}
	for _, r := range slices.Concat(l.Users, l.Roles) {
		table = append(table, r.cells(l.now))
		if r.Finding != nil {
			titles[r.Finding.Code] = r.Finding.Title
		}
	}
	if len(table) > 1 {
		fmt.Fprintln(s)
		writeTable(s, table)
	}
	if len(titles)+len(l.Notes)+len(l.Partial) > 0 {
		fmt.Fprintln(s)
	}
	for _, code := range sorted.Keys(titles) {
		s.Field(code, titles[code])
	}
	s.Field("note", fold(l.Notes, folded)...)
	s.Field("partial", fold(l.Partial, folded)...)
	if len(titles) > 0 {
		s.Field("next", "cotalctl audit with the same arguments shows each finding and its fix")
	}
}

func (l *Users) headline() string {
	line := textfmt.Count(l.total, "user")
	if !l.until.IsZero() {
		line = fmt.Sprintf("%d of %s will have expired by %s", len(l.Users), line, l.until.UTC().Format("2006-01-02 15:04 UTC"))
	} else if l.total > 1 {
		line += ", the riskiest first"
	}
	if len(l.Roles) > 0 {
		line += ", and " + textfmt.Count(len(l.Roles), "role") + " without users"
	}
	if len(l.Partial) > 0 {
		line += " (partial)"
	}
	return line
}

func writeTable(s textfmt.Screen, table [][]cell) {
	widths := columnWidths(table, cmp.Or(s.Width, pipeWidth))
	for _, row := range table {
		line := ""
		for i, c := range row {
			text := c.fit(widths[i])
			line += s.Paint(c.style, text) + strings.Repeat(" ", max(0, widths[i]-textfmt.Columns(text))+2)
		}
		fmt.Fprintln(s, strings.TrimRight(line, " "))
	}
}

// columnWidths narrows the column that is widest for its weight until the table fits.
func columnWidths(table [][]cell, screen int) []int {
	widths, total := make([]int, len(columns)), -2
	for i := range columns {
		for _, row := range table {
			widths[i] = max(widths[i], min(screen, textfmt.Columns(row[i].String())))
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
		finding = newCell(textfmt.Bad, f.Code+" error")
	} else if f != nil {
		finding = newCell(textfmt.Mind, f.Code+" warn")
	}
	return []cell{newCell(textfmt.Plain, shortKey(r.User)), newCell(textfmt.Plain, shortKey(r.Account)), r.expiry(now),
		newCell(textfmt.Plain, r.Login), r.powers(r.Writes, ">"), r.powers(r.Reads, "*"), finding}
}

func (r *Row) powers(list []string, everything string) cell {
	switch {
	case !r.Known:
		return newCell(textfmt.Mind, "not known")
	case !slices.Contains(list, everything):
		return newCell(textfmt.Plain, list...)
	case len(r.Denies) > 0:
		return newCell(textfmt.Bold, "almost all")
	}
	return newCell(textfmt.Bold, "all")
}

func (r *Row) expiry(now time.Time) cell {
	const day = 24 * time.Hour
	switch {
	case r.revoked:
		return newCell(textfmt.Plain, "revoked")
	case r.Expires != nil && !r.Expires.After(now):
		return newCell(textfmt.Plain, "expired")
	case r.Refused != "":
		return newCell(textfmt.Plain, "refused")
	case r.Login == "" || r.Login == "role":
		return cell{}
	case r.Expires == nil:
		return newCell(textfmt.Plain, "never")
	}
	switch left := r.Expires.Sub(now); {
	case left < time.Hour:
		return newCell(textfmt.Mind, fmt.Sprintf("in %dm", left/time.Minute))
	case left < 2*day:
		return newCell(textfmt.Mind, fmt.Sprintf("in %dh", left/time.Hour))
	case left < 1000*day:
		return newCell(textfmt.Plain, fmt.Sprintf("in %dd", left/day))
	}
	return newCell(textfmt.Plain, r.Expires.Format("in 2006"))
}

// WriteCSV prints every row in full. Lists are separated by blanks.
func (l *Users) WriteCSV(w io.Writer) error {
	records := [][]string{{"user", "account", "profile", "expires", "refused", "login", "writes", "denies", "reads",
		"finding", "severity", "files"}}
	for _, r := range slices.Concat(l.Users, l.Roles) {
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
			record[i] = formula().ReplaceAllString(textfmt.Clean(record[i]), "$1'$2")
		}
		records = append(records, record)
	}
	return csv.NewWriter(w).WriteAll(records)
}

// formula matches text that a spreadsheet would evaluate, including after a semicolon, where some spreadsheets split cells.
var formula = lazy.Regexp(`(^|;)([ "]*[-=+@＝＋－＠])`)
