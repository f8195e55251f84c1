package assess

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
)

// replayed is about the messages that a consumer has processed, and that the one in its place gets again.
func (b *backlog) replayed(d delivery) {
	var heirs []Line
	if b.change.ends(b.Place, d) {
		heirs = b.heirs(d)
	}
	heirs = append(heirs, b.renamed(d.name)...)
	if len(heirs) == 0 || b.retention() == workQueue {
		return
	}
	c := d.consumer.ConsumerInfo
	heir := heirs[0]
	if heir.start == contract.StartNew || heir.ofHolders() && b.hasTwin(c, heir) {
		return
	}
	b.found.count(d, b.ofLeaving(d), b.repeated(c, heir), "processed message", heir.Name+" takes its place and gets %s again; "+b.toKeep(d, heir))
}

// renamed returns the durables that a contract declares in place of one on the server. No row need read either: a durable keeps its
// position until one does.
func (b *backlog) renamed(name string) (heirs []Line) {
	if !b.change.Edited || b.change.Next.Policy {
		return nil
	}
	for _, was := range b.change.Old.Shape.Recognize(b.Account, b.Stream, name) {
		heirs = append(heirs, slice.Map(b.change.successors(was.ID, b.Place), b.declared)...)
	}
	return slice.Filter(heirs, func(heir Line) bool { return !heir.Names(name) })
}

// successors returns the next declaration of a durable on a stream. If its id is gone, any new one there may be that.
func (c *Change) successors(id string, stream travel.Place) []*contract.Consumer {
	was := c.Old.Consumers[id]
	if was == nil || was.Ephemeral || c.Old.Places()[was.Resource] != stream {
		return nil
	}
	return slice.Filter(sorted.Values(c.Next.Consumers), func(is *contract.Consumer) bool {
		newID := c.Next.Consumers[id] == nil && c.Old.Consumers[is.ID] == nil && is.Standing == was.Standing
		follows := is.ID == id || newID
		return follows && !is.Ephemeral && c.Next.Places()[is.Resource] == stream
	})
}

// renamedUnread returns a delivery for each durable of a contract that no row reads, and that gets another name.
func (c *Change) renamedUnread(stream travel.Place) (all []delivery) {
	if c.Next.Policy {
		return nil
	}
	for _, was := range sorted.Values(c.Old.Consumers) {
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
	}
	return line
}

// repeated counts the messages that a consumer has processed, and that its heir gets too.
func (b *backlog) repeated(c *jsplan.ConsumerInfo, heir Line) Amount {
	made := b.made[heir.Name]
	caughtUp := made != nil && !heir.ofHolders() && made.AckFloor.Seq >= c.AckFloor.Seq
	if c.Delivered.Count == 0 || caughtUp {
		return Amount{}
	}
	again := b.stored(c.Config.Filters(), nil)
	again.N -= min(again.N, c.Pending+c.Unacked)
	again.Bound = true // it may have skipped some under an earlier filter
	return again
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
