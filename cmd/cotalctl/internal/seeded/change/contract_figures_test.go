//go:build integration

package change

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file compares the numbers of messages in a plan with the real ones.

type contractFigure struct {
	item      contractItem
	verb      string // "" if it counts a harm
	precision string
	n         int
}

var contractFigureText = regexp.MustCompile(`(?:(holds|begins with) )?(?:(up to|about) )?(\d+) (?:\w+ )?message`)

func (w *contractWorld) figures(plan contractResult) (figures []contractFigure) {
	for _, i := range plan.Items {
		for _, m := range contractFigureText.FindAllStringSubmatch(strings.Replace(i.Measured, "nothing now", "0 messages", 1), -1) {
			figures = append(figures, contractFigure{i, m[1], cmp.Or(m[2], "exact"), natstest.Must(strconv.Atoi(m[3]))(w)})
		}
	}
	return figures
}

func (w *contractWorld) checkFigures(plan contractResult, before, after contractState, harms []contractHarm) {
	figures := w.figures(plan)
	for _, f := range figures {
		causes := []contractFigure{f}
		harm := slices.IndexFunc(harms, func(h contractHarm) bool { return h.announcedBy(f.item) })
		want := 0
		switch {
		case f.verb == "holds":
			want = len(before.messages[f.item.Name]) + len(before.messages["KV_"+f.item.Name])
		case f.verb == "begins with":
			want = len(w.backlog(after, f.item.Name))
		case harm >= 0:
			want = len(harms[harm].messages)
			causes = slice.Filter(figures, func(g contractFigure) bool { return g.verb == "" && harms[harm].announcedBy(g.item) })
		}
		w.counts["figures: "+f.precision]++
		if !contractAccountFor(causes, want) {
			kind := "a figure is wrong: " + contractNamesAndNumbers.ReplaceAllString(f.item.Text, "_")
			w.fail(kind, "%s: got %s %d, want %d", f.item.Name, f.precision, f.n, want)
		}
	}
}

// contractAccountFor reports whether the figures of all causes fit a number of messages. Two limits can delete the same message, so the
// number lies between the largest figure and their sum. An estimate only says that there are some.
func contractAccountFor(causes []contractFigure, messages int) bool {
	var least, most int
	for _, f := range causes {
		most += f.n
		switch f.precision {
		case "exact":
			least = max(least, f.n)
		case "about":
			least = max(least, 1)
			most += messages
		}
	}
	return least <= messages && messages <= most
}
