package diff

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

var regoPackage = lazy.Regexp(`(?m)^\s*package\s+([\w.]+)\s*(#|$)`)

// rules reports the files of rules that are changed or gone. A new file matters if it can change what an old one finds.
func (g *guards) rules() {
	old := g.old.ruleFiles()
	next := g.next.ruleFiles()
	var oldText strings.Builder
	for _, file := range sorted.Values(old) {
		oldText.WriteString(strings.TrimPrefix(g.old.Rules[file], "\ufeff") + "\n")
	}
	for _, name := range keysOf(old, next) {
		a, b := g.old.Rules[old[name]], g.next.Rules[next[name]]
		d := declaration{"rule", name, problem.Pos{File: old[name]}, problem.Pos{File: next[name]}}
		words := strings.Fields(b)
		switch {
		case slices.Equal(meaningOf(a), meaningOf(b)):
		case next[name] == "":
			g.add(d, weakening{what: "is removed"}, nil)
		case contract.IsRuleTest(name):
		case old[name] != "":
			g.add(d, weakening{what: "is changed, and may find less"}, words)
		case len(old) > 0 && !standsAlone(b, oldText.String()):
			g.add(d, weakening{what: "is new, and adds to a package or to data that other rules use"}, words)
		}
	}
}

// standsAlone reports whether a file is a package that other rules neither name nor contain.
func standsAlone(text, others string) bool {
	own := regoPackage().FindAllStringSubmatch(text, -1)
	if len(own) != 1 || strings.Contains(others, own[0][1]) {
		return false
	}
	return !slices.ContainsFunc(regoPackage().FindAllStringSubmatch(others, -1), func(m []string) bool { return strings.HasPrefix(own[0][1], m[1]+".") })
}

// meaningOf returns the lines of a rule without those that are empty or only a comment. Metadata, which states the severity, is kept.
func meaningOf(text string) (lines []string) {
	metadata := false
	for line := range strings.Lines(strings.TrimPrefix(text, "\ufeff")) {
		line = strings.TrimRight(line, " \t\r\n")
		comment := strings.HasPrefix(strings.TrimSpace(line), "#")
		metadata = comment && (metadata || strings.Contains(line, "METADATA"))
		if line != "" && (!comment || metadata) {
			lines = append(lines, line)
		}
	}
	return lines
}
