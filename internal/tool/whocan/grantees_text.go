package whocan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// folded is how many names or lines of a secondary list are shown.
const folded = 6

func (h *Grantee) name() string {
	if h.User != "" {
		return h.User
	}
	name, word := "profile "+h.Profile, " with "
	for _, key := range sorted.Keys(h.Params) {
		name, word = name+word+key+"="+h.Params[key], " "
	}
	if h.Topology != "" {
		name += " in topology " + h.Topology
	}
	return name
}

// Write prints the answer. With all, nothing is folded.
func (a *Holders) Write(s textfmt.Screen, all bool) {
	direct := slices.DeleteFunc(slices.Clone(a.Holders), func(h *Grantee) bool { return h.Indirect })
	s.Line(textfmt.Bold, a.headline(distinct(direct)))
	most := folded
	if all {
		most = math.MaxInt
	}
	writeGrants(s, direct, all)
	a.writeIndirect(s, most)
	var refused []string
	for _, h := range a.Refused {
		if all || !h.Indirect {
			refused = append(refused, fmt.Sprintf("%s (%s) cannot log in: %s", h.name(), shortKey(h.Account), h.Refused))
		}
	}
	if len(refused)+len(a.Notes)+len(a.Partial) > 0 {
		fmt.Fprintln(s)
	}
	s.Field("left out", fold(refused, most)...)
	s.Field("note", fold(a.Notes, most)...)
	s.Field("partial", fold(a.Partial, most)...)
}

// tally counts users and profiles apart.
type tally struct{ users, profiles int }

// phrase formats both counts, each after its prefix. A zero count is omitted, unless both are zero.
func (t tally) phrase(users, profiles string) string {
	users, profiles = users+textfmt.Count(t.users, "user"), profiles+textfmt.Count(t.profiles, "profile")
	switch {
	case t.profiles == 0:
		return users
	case t.users == 0:
		return profiles
	}
	return users + " and " + profiles
}

// distinct counts a profile once, in however many accounts it has rows.
func distinct(holders []*Grantee) tally {
	users, profiles := 0, map[string]bool{}
	for _, h := range holders {
		if h.User == "" {
			profiles[h.Profile] = true
		} else if !h.Role {
			users++
		}
	}
	return tally{users, len(profiles)}
}

func (a *Holders) headline(direct tally) string {
	what := strings.Replace(a.Op, "subscribe", "subscribe to", 1) + " " + a.words
	line := a.among.phrase(fmt.Sprint(direct.users, " of "), fmt.Sprint(direct.profiles, " of ")) + a.of + " can " + what
	switch {
	case a.unsure && direct == tally{}, !a.Complete && len(a.Holders) == 0:
		line = fmt.Sprintf("It is not known who can %s: no grant found among %s", what, a.among.phrase("", "")+a.of)
	case a.unsure:
		line = "At least " + line
	}
	if all := distinct(a.Holders); all != direct {
		line += "; " + tally{all.users - direct.users, all.profiles - direct.profiles}.phrase("", "") + " indirectly"
	}
	if roles := slice.Filter(a.Holders, func(h *Grantee) bool { return h.Role }); roles != nil {
		line += "; " + textfmt.Count(len(roles), "role") + " without users could"
	}
	if len(a.Partial) > 0 {
		line += " (partial)"
	}
	return line
}

func writeGrants(s textfmt.Screen, direct []*Grantee, all bool) {
	width := 0
	for _, h := range direct {
		width = max(width, min(32, textfmt.Columns(textfmt.Clean(h.name()))))
	}
	for i, h := range direct {
		if i == 0 || direct[i-1].Account != h.Account {
			fmt.Fprintln(s, "\n"+s.Paint(textfmt.Bold, "account "+h.Account))
		}
		name := h.name()
		var shown []string
		for _, w := range h.Ways {
			if w.Kind != viaGrant || !all && (slices.Contains(shown, "") || slices.Contains(shown, w.Only)) {
				continue
			}
			how := w.How
			if w.Only != "" && w.Only != w.Grant {
				how += ", only " + w.Only
			}
			hang(s, name, width, how+": "+w.Grant)
			name, shown = "", append(shown, w.Only)
		}
	}
}

// writeIndirect lists each user or profile once, under its strongest kind of indirect access.
func (a *Holders) writeIndirect(s textfmt.Screen, most int) {
	groups, width := map[Way][]string{}, 0
	var order []Way
	several := slices.ContainsFunc(a.Holders, func(h *Grantee) bool { return h.Account != a.Holders[0].Account })
	for _, h := range a.Holders {
		i := slices.IndexFunc(h.Ways, func(w Way) bool { return w.Kind != viaGrant && (h.Indirect || w.Kind == viaImport) })
		if i < 0 {
			continue
		}
		w, name := h.Ways[i], h.name()
		key := Way{Kind: w.Kind, How: w.How}
		if w.Account != h.Account {
			key.How += " in account " + shortKey(w.Account)
		}
		key.How += w.through
		if several || w.Account != h.Account {
			name += " (" + shortKey(h.Account) + ")"
		}
		if w.Only != "" {
			name += " in part"
		}
		if groups[key] == nil {
			order, width = append(order, key), max(width, len(key.Kind))
		}
		groups[key] = append(groups[key], name)
	}
	if len(order) > 0 {
		fmt.Fprintln(s, "\n"+s.Paint(textfmt.Bold, "indirectly"))
	}
	slices.SortStableFunc(order, compareWays)
	for _, key := range order {
		hang(s, key.Kind, width, textfmt.Some(groups[key], most)+": can "+key.How)
	}
}

// hang writes a label and a text whose further lines are indented.
func hang(s textfmt.Screen, label string, width int, text string) {
	if label = textfmt.Clean(label); textfmt.Columns(label) > width {
		fmt.Fprintln(s, "  "+label)
		label = ""
	}
	for _, line := range textfmt.Wrap(textfmt.Clean(text), s.Width-width-4) {
		fmt.Fprintln(s, "  "+label+strings.Repeat(" ", width-textfmt.Columns(label)+2)+line)
		label = ""
	}
}

func fold(lines []string, most int) []string {
	if len(lines) <= most {
		return lines
	}
	return append(lines[:most:most], fmt.Sprintf("and %d more; -o json has all", len(lines)-most))
}

// shortKey abbreviates a name if it is a public key.
func shortKey(name string) string {
	if len(name) == 56 && strings.Trim(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") == "" {
		return name[:8] + "…"
	}
	return cmp.Or(name, "-")
}
