package target

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/renaming"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// ofTransform names the consumers that a changed subject_transform takes new messages from.
func (b backlog) ofTransform() (items []apply.Item) {
	if b.Plan.Applied || !slices.ContainsFunc(b.store.Changes, func(c resources.Change) bool { return c.Field == contract.KeyTransform }) {
		return nil
	}
	next := &contract.Resource{Config: b.store.Declared}
	for _, c := range b.existing {
		if !c.Durable() {
			continue
		}
		lines := slice.Filter(b.after, func(line apply.Consumer) bool { return line.Names(c.name) })
		filters, fate := c.info.Config.Filters(), "it will no longer get them"
		if b.retention() == "interest" { // the stream changes before the filter does
			fate = "they are deleted while no consumer wants them"
		} else if len(lines) > 0 && (lines[0].Standing || !slices.Equal(reachOf(b.before), reachOf(b.after))) {
			filters = reachOf(lines)
		}
		for _, sent := range b.sentFor(c.info.Config.Filters()) {
			if missed := resources.Uncovered(contract.StoredAs(next, sent), filters); missed != "" {
				items = append(items, apply.Item{Mark: apply.Look, Kind: apply.KindConsumer, Name: c.id(), Effect: apply.Deletes,
					Text: fmt.Sprintf("some of its messages will be stored as %s, which its filter misses: %s", missed, fate)})
				break
			}
		}
	}
	return items
}

// sentFor returns the subjects on which the messages arrive that the stream now stores under some filters.
func (b backlog) sentFor(filters []subject.Pattern) (sent []subject.Pattern) {
	source, destination := contract.RouteOf(&contract.Resource{Config: b.store.Actual}, contract.KeyTransform)
	if destination == "" {
		return filters
	}
	rename := renaming.New(subject.Pattern(cmp.Or(source, ">")), destination)
	captured := b.store.Actual.Patterns("subjects")
	for _, filter := range filters {
		arrives := b.store.Actual["sources"] != nil || subject.AnyOverlap(captured, []subject.Pattern{filter})
		if arrives && !subject.Covers(rename.From, filter) {
			sent = append(sent, filter)
		}
		if before, _ := rename.Reverse().Apply(filter); before != "" {
			sent = append(sent, before)
		}
	}
	return sent
}
