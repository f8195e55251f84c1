package report

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/answer/who"
)

// legend explains the marks that occur in the tables.
func (d *Data) legend() string {
	occurs := map[string]bool{}
	for _, g := range d.Groups {
		occurs["(2)"] = occurs["(2)"] || g.Count > 0
		for _, l := range slices.Concat(g.Writes, g.Reads) {
			if l.Hidden {
				continue
			}
			occurs["any subject"] = occurs["any subject"] || d.Things[l.Thing].Kind == who.CopyTarget
			for word := range strings.SplitSeq(l.Label, " · ") {
				occurs[word] = true
			}
		}
	}
	meanings := those([][2]string{
		{"(2)", "two users with the same rights"},
		{"part", "the name before it reaches only some of the subjects"},
		{"own part", "the name before it reaches only subjects with its own name or tag"},
		{"by a consumer", "gets what an existing consumer selects"},
		{"overhears", "listens to the answers that other readers get"},
		{"copies", "the server does it for the user (dashed line)"},
		{"any subject", "these users can have the server deliver what they may read to any subject of the account (dashed line)"},
	}, func(m [2]string) bool { return occurs[m[0]] })
	return strings.Join(each(meanings, func(m [2]string) string { return "“" + m[0] + "”: " + m[1] + "." }), " ")
}
