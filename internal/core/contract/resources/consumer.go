package resources

import (
	"cmp"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Consumer is a declared consumer together with its name at the broker.
type Consumer struct {
	ID        string // id of the declaration, or of the row that names the consumer inline
	Pos       problem.Pos
	Account   string // name in the topology
	Stream    string // name at the broker
	Name      string
	Standing  bool
	Ephemeral bool
	Params    map[string]string // parameters parsed from Name
	// Config is the declared configuration. It omits the start sequence of a consumer that starts after a frontier, and the filter unless
	// Name determines all of it. It is nil for a consumer that a row names inline.
	Config Config
	// Filters are the allowed filters, sorted. Parts that Name does not determine appear as "{name}". It is nil if the contract states no
	// filter.
	Filters []string

	start    contract.Start
	bound    bool // a row names it inline but does not create it
	lastOnly bool // true if the stream holds one message per subject, so that "all" and "last per subject" are the same
	filters  []filter
}

// filter is one pattern that a consumer's filter may have, with the values parsed from the consumer's name.
type filter struct {
	filterForm
	match match
}

// close fills in Filters. If the name determines a single filter, that goes into Config too.
func (c *Consumer) close() {
	open := false
	for _, f := range c.filters {
		text, closed := f.match.write(f.form)
		open = open || !closed
		c.Filters = slice.AppendNew(c.Filters, text)
	}
	slices.Sort(c.Filters)
	if len(c.Filters) == 1 && !open && c.Config != nil {
		c.Config["filter_subject"] = c.Filters[0]
		c.filters = nil
	}
}

// Diff compares the broker's configuration with the declaration, sorted by field. If the consumer starts at a recorded sequence, it checks
// the deliver policy but not that sequence, which is unknown here.
func (c *Consumer) Diff(actual Config) []Change {
	var changes []Change
	if c.Config != nil {
		changes = slices.DeleteFunc(DiffConsumer(actual, c.Config), func(d Change) bool { return c.ignores(d, actual) })
	}
	if got, _ := actual["filter_subject"].(string); c.filters != nil && !c.admits(got) {
		changes = append(changes, Change{Field: "filter_subject", Old: significant("", got), New: c.wanted()})
	}
	slices.SortFunc(changes, func(a, b Change) int { return cmp.Compare(a.Field, b.Field) })
	return changes
}

// ignores reports whether d can be ignored, because it is harmless or results from another difference.
func (c *Consumer) ignores(d Change, actual Config) bool {
	tookOver := actual.Metadata()[contract.AfterMark] != nil
	switch d.Field {
	case "filter_subject":
		_, stated := c.Config[d.Field]
		return !stated && !c.Standing
	case "opt_start_seq":
		return c.start == contract.StartAfterFrontier || tookOver
	case "deliver_policy":
		return tookOver && d.Old == "by_start_sequence" || c.lastOnly && d.Old == "last_per_subject" && d.New == "all"
	case "max_waiting":
		return actual["deliver_subject"] != nil // a push consumer has no waiting pulls
	}
	return false
}

// admits reports whether the contract allows this filter for the consumer.
func (c *Consumer) admits(text string) bool {
	found := false
	for _, f := range c.filters {
		if len(text) <= maxFilter {
			f.match.read(f.form, text, func(match) { found = true })
		}
	}
	return found
}

// wanted returns the allowed filters for a Change: a string if there is one, else a list.
func (c *Consumer) wanted() any {
	if len(c.Filters) == 1 {
		return c.Filters[0]
	}
	out := make([]any, len(c.Filters))
	for i, f := range c.Filters {
		out[i] = f
	}
	return out
}
