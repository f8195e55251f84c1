package target

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply/assess"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// planReturns narrows apply's own consumers whose line now has fewer subjects and leaves them to their client. Otherwise a second filter,
// with which apply takes a consumer over, could not be taken back. It adds the steps to planned, and reports whether there are any.
func (s *Stores) planReturns(planned map[[2]string]*jsplan.Durable) (found bool) {
	for _, c := range s.consumers {
		if c.planned || !c.named || c.Config.Metadata()[resources.PolicyMark] != s.req.Policy.Name {
			continue
		}
		filter := c.narrowerIn(s.change.Next.Lines(c.place()))
		if filter == "" {
			continue
		}
		step := s.session.Return(c.Account, c.stream, &c.info, filter)
		at := len(s.steps.Actions)
		if c.Stream["retention"] == "workqueue" { // it must let go of a subject before another consumer can have that
			at = 1 + slices.IndexFunc(s.steps.Actions, func(a provision.Action) bool { return a.Store == c.store })
		}
		s.steps.Actions = slices.Insert(s.steps.Actions, at, step)
		planned[[2]string{step.Account, step.Name}] = step.Durable
		found = true
	}
	return found
}

// narrowerIn returns the one filter that the consumer's line has, if that is a part of its present ones, or if an earlier run has set it
// and left its marks or settings. Otherwise it returns "".
func (c *consumer) narrowerIn(lines []assess.Line) subject.Pattern {
	own := slice.Filter(lines, func(line assess.Line) bool { return line.Name == c.name })
	if len(own) == 0 || len(own[0].Filters) > 1 || strings.Contains(cmp.Or(own[0].Filters...), "{") {
		return ""
	}
	filter := own[0].Reach()[0]
	present := c.Config.Filters()
	due := resources.Uncovered(present, assess.Reach(own)) != "" || c.info.Settled() && filter != ">"
	stated := len(resources.Stated(c.Config)) > 0
	narrower := subject.CoveredBy(filter, present)
	if stated && !narrower && len(present) == 1 { // its client sets the wider filter
		return present[0]
	}
	if !due && !stated || !narrower {
		return ""
	}
	return filter
}
