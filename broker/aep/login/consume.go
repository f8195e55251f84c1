package login

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/subject"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// MayConsume reports whether the login may see any events other than the commands addressed to it.
func (l *Login) MayConsume(space aep.Space) bool {
	return l.may.Sub.Open() || slices.ContainsFunc(l.may.Sub.Allow, func(e subject.Entry) bool {
		_, events := subject.Intersect(e.Pattern, subject.Pattern(space.Events()))
		_, types, own := strings.Cut(string(e.Pattern), "."+l.Party()+".*.*.")
		return events && !(own && (types == "control.>" || types == "x.*.control.>"))
	})
}
