package assess

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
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
	text := heirs[0].Name + " takes its place and gets %s again; " + b.toKeep(d, heirs[0])
	b.found.count(d, b.ofLeaving(d), b.repeated(c, Reach(heirs)), "processed message", text)
}

// inPlaceOf returns the durables that a contract declares in place of one on the server. No row need read either: a durable keeps its
// position until one does. One that an earlier version has left behind may be the forerunner of any newcomer for its subjects.
func (b *backlog) inPlaceOf(c *Consumer) (heirs []Line) {
	if !b.change.Edited || b.change.Next.Policy {
		return nil
	}
	declarations := b.change.Old.Shape.Recognize(b.Account, b.Stream, c.Name)
	for _, was := range declarations {
		heirs = append(heirs, slice.Map(b.change.successors(was.ID, b.Place), b.declared)...)
	}
	if len(declarations) == 0 && c.Config["durable_name"] != nil {
		overlaps := func(l Line) bool { return subject.AnyOverlap(l.Reach(), c.Config.Filters()) }
		heirs = slice.Filter(b.newcomers(), overlaps)
	}
	if len(naming(heirs, c.Name)) > 0 {
		return nil
	}
	return heirs
}

// newcomers returns the durables of a contract that have neither the name nor the work of one in the old version.
func (b *backlog) newcomers() (lines []Line) {
	if !b.change.Edited {
		return nil
	}
	old := b.change.Old.durables()[b.Place]
	for _, is := range b.change.Next.durables()[b.Place] {
		continues := func(was *contract.Consumer) bool {
			sameWork := was.ID == is.ID && fmt.Sprint(was.Filter, was.Filters) == fmt.Sprint(is.Filter, is.Filters)
			return sameWork || was.Name.Source == is.Name.Source
		}
		if !slices.ContainsFunc(old, continues) {
			lines = append(lines, b.declared(is))
		}
	}
	return lines
}

// unseenForerunners is about the newcomers of a stream whose consumers could not be listed.
func (b *backlog) unseenForerunners() {
	mayRepeat := b.Messages > 0 && b.Store.Store.Consumers > 0 && b.retention() != workQueue
	if b.ConsumersKnown || !mayRepeat || b.change.Moment == Done {
		return
	}
	for _, line := range slice.Filter(b.newcomers(), func(l Line) bool { return l.start != contract.StartNew }) {
		b.found.say(delivery{name: line.Name}, b.change.unknown(false), "may get processed messages again: "+b.change.whyUnknown())
	}
}

// successors returns the next declaration of a durable on a stream. If its id is gone, any new one there may be that.
func (c *Change) successors(id string, stream travel.Place) []*contract.Consumer {
	was := c.Old.Consumers[id]
	if !slices.Contains(c.Old.durables()[stream], was) {
		return nil
	}
	return slice.Filter(c.Next.durables()[stream], func(is *contract.Consumer) bool {
		newID := c.Next.Consumers[id] == nil && c.Old.Consumers[is.ID] == nil && is.Standing == was.Standing
		return is.ID == id || newID
	})
}

// renamedUnread returns a delivery for each durable of a contract that no row reads, and that gets another name.
func (c *Change) renamedUnread(stream travel.Place) (all []delivery) {
	for _, was := range c.Old.durables()[stream] {
		read := slices.ContainsFunc(c.Old.Lines(stream), func(l Line) bool { return l.id == was.ID })
		differs := func(is *contract.Consumer) bool { return is.Name.Source != was.Name.Source }
		if !read && slices.ContainsFunc(c.successors(was.ID, stream), differs) {
			all = append(all, delivery{name: was.Name.Source})
		}
	}
	return all
}

// declared returns a line without a reader for a durable of the next version.
func (b *backlog) declared(d *contract.Consumer) Line {
	shape := b.change.Next.Shape
	same := func(c resources.Consumer) bool { return c.ID == d.ID }
	line := Line{Consumer: apply.Consumer{Name: d.Name.Source, Standing: d.Standing}, id: d.ID, start: d.Start}
	line.names = func(name string) bool { return slices.ContainsFunc(shape.Recognize(b.Account, b.Stream, name), same) }
	if i := slices.IndexFunc(shape.Durables, same); i >= 0 {
		line.Name = shape.Durables[i].Name
		line.Filters = shape.Durables[i].Filters
	}
	return line
}

// goesBack reports whether an heir begins before the position of a consumer.
func (b *backlog) goesBack(heir Line, c *jsplan.ConsumerInfo) bool {
	switch made := b.made[heir.Name]; {
	case c.Delivered.Count == 0 || b.retention() == workQueue:
		return false
	case heir.ofHolders():
		return (heir.start != contract.StartNew || made != nil) && !b.hasTwin(c, heir)
	case made != nil:
		return made.AckFloor.Seq < c.AckFloor.Seq
	}
	return heir.start != contract.StartNew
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
	if !b.change.Old.Policy {
		return "to keep the position, keep the name"
	}
	old := d.was[0]
	word, _, _ := strings.Cut(old.Name, "__")
	if word == apply.FirstName(b.change.Old.Contract, old.Profile) && word != heir.Profile {
		return "to keep the position, give profile " + heir.Profile + " was: " + word + ", or its line consumer: " + old.Name
	}
	return "to keep the position, write consumer: " + old.Name
}
