package crossaccount

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// Write prints the verdict, the parts that exist, and then what to add.
func (p *Plan) Write(s textfmt.Screen) {
	style, verdict := p.verdict()
	s.Line(style, fmt.Sprintf("%s from %s to %s: %s", p.Call, p.From, p.To, verdict))
	s.Field("why", p.Cannot)
	if p.Live != nil {
		s.Field("live", p.Live.Text)
	}
	s.Field("partial", p.Partial...)
	var there, places []string
	open := map[string][]Part{}
	for _, part := range p.Parts {
		if part.State == There {
			there = append(there, part.Where+": "+part.Kind+" "+part.Subject)
		} else if open[part.Where] = append(open[part.Where], part); len(open[part.Where]) == 1 {
			places = append(places, part.Where)
		}
	}
	s.Field("present", there...)
	s.Field("note", p.Notes...)
	if i := slices.Index(places, "account "+p.To); i > 0 { // nsc needs the exports first
		places[0], places[i] = places[i], places[0]
	}
	for _, where := range places {
		p.writePlace(s, open[where])
	}
	if len(p.Client) == 1 {
		block(s, "In the configuration of the stream that copies:", p.Client)
	} else if len(p.Client) > 0 {
		block(s, "In the client (nats.go, or the nats command):", p.Client)
	}
	if slices.ContainsFunc(p.Parts, func(part Part) bool { return part.State != There && len(part.Nsc) > 0 }) {
		block(s, "Then push the accounts with nsc push, and hand out changed credentials.", nil)
	}
}

func (p *Plan) verdict() (textfmt.Style, string) {
	missing, unknown := p.Count(Missing), p.Count(NotKnown)
	all := missing + unknown + p.Count(There)
	switch {
	case p.Cannot != "":
		return textfmt.Bad, "cannot cross"
	case missing > 0:
		return textfmt.Bad, fmt.Sprintf("%d of %d parts missing", missing, all)
	case p.Fails():
		return textfmt.Bad, "fails on the server"
	case !p.compared:
		return textfmt.Bold, "what it needs"
	case unknown > 0 || len(p.Partial) > 0:
		return textfmt.Mind, fmt.Sprintf("%d of %d parts present, %d not known", all-unknown, all, unknown)
	}
	return textfmt.Good, "every part is in the files"
}

// writePlace prints the missing and unchecked parts of one account, server or user.
func (p *Plan) writePlace(s textfmt.Screen, parts []Part) {
	first := parts[0]
	title := "For " + first.Where
	if first.State == NotKnown && (first.Kind == "publish" || first.Kind == "subscribe") {
		title += ", only where it has an allow list"
	}
	if first.State == NotKnown && p.compared {
		title += " (not checked)"
	}
	block(s, title+":", nil)
	for i, part := range parts {
		if !slices.ContainsFunc(parts[:i], func(earlier Part) bool { return earlier.Change == part.Change }) {
			s.Line(textfmt.Plain, part.Change)
		}
	}
	for _, kind := range []string{"setting", "exports", "imports", "publish", "subscribe"} {
		indent(s, linesOf(kind, parts))
	}
}

// linesOf returns the lines to paste for the parts of one kind.
func linesOf(kind string, parts []Part) (lines []string) {
	var entries []string
	for _, part := range parts {
		if part.Kind != kind {
			continue
		}
		comment := ""
		if part.Only != "" {
			comment = "  # only " + part.Only
		}
		for _, command := range part.Nsc {
			lines = append(lines, command+comment)
		}
		if part.Config != "" && kind == "setting" {
			lines = append(lines, part.Config)
		} else if part.Config != "" {
			entries = append(entries, "  "+part.Config+comment)
		}
	}
	if entries == nil {
		return lines
	}
	return slices.Concat(lines, []string{kind + ": ["}, entries, []string{"]"})
}

func block(s textfmt.Screen, title string, lines []string) {
	fmt.Fprintln(s)
	s.Line(textfmt.Bold, title)
	indent(s, lines)
}

func indent(s textfmt.Screen, lines []string) {
	for _, line := range lines {
		fmt.Fprintln(s, "  "+textfmt.Clean(line))
	}
}
