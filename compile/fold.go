package compile

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/subject"
)

// fold rewrites a.*.> to a.> if another plain grant of the same list covers a.*. The two together match exactly a.>; no other union of
// patterns is itself a pattern. [Close] folds first, because the closing deny of a.* would remove a.*.>.
//
// The folded grant lists the rows of both and keeps its own Row, for the position of problems.
func fold(grants []Grant) []Grant {
	var out []Grant // copied on the first change
	for i := 0; i < len(grants); i++ {
		short, ok := strings.CutSuffix(string(grants[i].Entry.Pattern), "*.>")
		if !ok || short != "" && !strings.HasSuffix(short, ".") || grants[i].Entry.Queue != "" {
			continue
		}
		other := slices.IndexFunc(grants, func(h Grant) bool {
			return h.Dir == grants[i].Dir && h.Deny == grants[i].Deny && h.Entry.Queue == "" && subject.Covers(h.Entry.Pattern, subject.Pattern(short+"*"))
		})
		if other < 0 {
			continue
		}
		if out == nil {
			out = slices.Clone(grants)
			grants = out
		}
		g := &grants[i]
		g.Entry.Pattern = subject.Pattern(short + ">")
		g.Rows = slices.Concat(g.Rows, grants[other].Rows)
		i = -1 // start over: the new pattern may allow further folds
	}
	return grants
}
