package assess

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// replayed is about the messages that a consumer has processed, and that the one in its place gets again.
func (b *backlog) replayed(d delivery) {
	var heirs []Line
	if b.change.ends(b.Place, d) {
		heirs = b.heirs(d)
	}
	heirs = append(heirs, b.inPlaceOf(d.consumer)...)
	c := d.consumer.ConsumerInfo
	heirs = slice.Filter(heirs, func(heir Line) bool { return b.goesBack(heir, c) && b.repeated(c, heir.Reach()).N > 0 })
	if len(heirs) == 0 {
		return
	}
	d.group = heirs[0].Name
	text := heirs[0].Name + " takes its place and gets %s again; " + b.toKeep(d, heirs[0])
	b.found.count(d, b.ofLeaving(d), b.repeated(c, Reach(heirs)), "processed message", text)
}

// inPlaceOf returns the durables that a contract declares in place of one on the server. One that it does not declare any more may be
// the forerunner of any newcomer.
func (b *backlog) inPlaceOf(c *Consumer) (heirs []Line) {
	next := b.change.Next
	if !b.change.Edited || next.Policy {
		return nil
	}
	for _, was := range naming(b.change.Old.durables()[b.Place], c.Name) {
		renamed := func(is Line) bool { return is.id == was.id && !is.Names(c.Name) }
		heirs = append(heirs, slice.Filter(next.durables()[b.Place], renamed)...)
	}
	if c.Config["durable_name"] != nil && len(next.recognize(b.Place, c.Name)) == 0 {
		heirs = append(heirs, b.change.newcomers(b.Place)...)
	}
	return heirs
}

// goesBack reports whether an heir begins before the position of a consumer.
func (b *backlog) goesBack(heir Line, c *jsplan.ConsumerInfo) bool {
	made := b.made[heir.Name]
	if heir.ofHolders() {
		made = b.ofHolder(c, heir)
	}
	switch {
	case c.Delivered.Count == 0 || b.retention() == workQueue:
		return false
	case made == nil:
		return heir.start != contract.StartNew
	}
	keepsFilters := heir.ofHolders() || resources.Uncovered(heir.Reach(), made.Config.Filters()) == ""
	hasNothing := keepsFilters && made.Pending+made.Unacked == 0
	return made.AckFloor.Seq < c.AckFloor.Seq && !hasNothing
}

// ofHolder returns the consumer that the holder of c has by a new line, or nil.
func (b *backlog) ofHolder(c *jsplan.ConsumerInfo, heir Line) *Consumer {
	if b.holders[heir.Name] == nil {
		b.holders[heir.Name] = map[string]*Consumer{}
		for _, other := range slice.Filter(b.Consumers, func(other Consumer) bool { return heir.Names(other.Name) }) {
			b.holders[heir.Name][b.holder(b.change.Next, other.Name)] = &other
		}
	}
	holder := b.holder(b.change.Old, c.Name)
	if made := b.holders[heir.Name][holder]; holder != "" && made != nil && made.Name != c.Name {
		return made
	}
	return nil
}

// holder returns the parameters in the name of a consumer, or "" if the version does not declare it.
func (b *backlog) holder(v *Version, name string) string {
	params := func(c resources.Consumer) string { return fmt.Sprint(c.Params) }
	return strings.Join(sorted.Set(slice.Map(v.recognize(b.Place, name), params)), " ")
}

// hasTwin reports whether the holder of a consumer has one of a new line already, which waits for the same messages.
func (b *backlog) hasTwin(c *jsplan.ConsumerInfo, heir Line) bool {
	other := b.ofHolder(c, heir)
	level := other != nil && other.Pending == c.Pending && other.Unacked+c.Unacked == 0
	return level && slices.Equal(other.Config.Filters(), c.Config.Filters())
}

// repeated counts the messages that a consumer has processed, and that some filters select.
func (b *backlog) repeated(c *jsplan.ConsumerInfo, filters []subject.Pattern) Amount {
	processed := b.stored(c.Config.Filters(), nil).N
	processed -= min(processed, c.Pending+c.Unacked)
	selected := b.stored(subject.Common(c.Config.Filters(), filters...), nil).N
	return Amount{N: min(processed, selected), Bound: true} // it may have skipped some under an earlier filter
}

// toKeep says how a new line can go on with the consumer of an old one.
func (b *backlog) toKeep(d delivery, heir Line) string {
	if !b.change.Next.Policy {
		return "to keep the position, keep the name"
	}
	old := d.was[0]
	word, _, _ := strings.Cut(old.Name, "__")
	if word == apply.FirstName(b.change.Old.Contract, old.Profile) && word != heir.Profile {
		return "to keep the position, give profile " + heir.Profile + " was: " + word + ", or its line consumer: " + old.Name
	}
	return "to keep the position, write consumer: " + old.Name
}
