package assess

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// turnedAway names the requests that are accepted today, and that a stream refuses after the change. It gets other settings, or takes
// over subjects from a stream that has other settings.
func (x *comparison) turnedAway(s *Store) []apply.Item {
	items := x.refusals(s, x.newSettings(s), "", everything)
	if s.Actual != nil && !s.Alters("subjects") {
		return items
	}
	for _, former := range x.captured().Overlapping(subject.InAccount(s.Account, s.Next().Patterns("subjects")...)...) {
		if former == s {
			continue
		}
		concernsSenders := func(c resources.Change) bool { return c.Field != "max_consumers" }
		changes := slice.Filter(resources.Diff(former.Actual, s.Next()), concernsSenders)
		taken := subject.Common(former.Actual.Patterns("subjects"), s.Next().Patterns("subjects")...)
		if s.Next()["subject_transform"] != nil { // it stores them under other subjects
			taken = everything
		}
		items = append(items, x.refusals(s, changes, "takes over subjects of "+former.Label+", and differs from it: ", taken)...)
	}
	return items
}

// capturing returns the stores by their accounts and the subjects that they capture before the change.
func (c Change) capturing() *subject.Table[*Store] {
	table := &subject.Table[*Store]{}
	for _, s := range c.Stores {
		table.Add(s, subject.InAccount(s.Account, s.Actual.Patterns("subjects")...)...)
	}
	return table
}

// refusals words what some new settings refuse, with the profiles that send it. The features of a policy's stream follow from the lines
// that need them.
func (x *comparison) refusals(store *Store, changes []resources.Change, prefix string, subjects []subject.Pattern) (items []apply.Item) {
	s := contents{Store: store}
	policy := x.Next.Policy
	for _, c := range changes {
		var users []end
		text := ""
		switch on := c.New == true; {
		case c.Field == "max_consumers" && lowers(c):
			text = s.roomForConsumers(resources.Number(c.New))
			users = x.after.receivers.at(s.Place, everything...)
		case c.Field == "max_msg_size" && lowers(c):
			text = fmt.Sprintf("refuses messages above %v bytes from now on", c.New)
		case c.Field == "max_bytes" && lowers(c) && resources.Number(c.New) < smallStream && s.Next()["discard"] != "new":
			text = fmt.Sprintf("keeps no message above %v bytes from now on", c.New)
			users = append(x.feeding(s.Place, subjects), x.after.receiving(s.Place, everything)...)
		case s.fillsUp(c):
			text = "with discard: new, it refuses new messages whenever it is at a limit"
		case c.Field == "no_ack" && on:
			text = "with no_ack, a publisher that waits for its acknowledgement gets none"
		case c.Field == "retention" && c.New == interest && (s.Messages == 0 || !policy):
			text = "from now on it keeps a message only while a consumer waits for it"
		case policy:
		case strings.HasPrefix(c.Field, "allow_") && !on, strings.HasPrefix(c.Field, "deny_") && on:
			text = "requests that need the old " + c.Field + " fail from now on"
			users = append(x.feeding(s.Place, subjects), x.after.receivers.at(s.Place, everything...)...)
		}
		if text == "" || slices.ContainsFunc(items, func(i apply.Item) bool { return i.Text == prefix+text }) {
			continue
		}
		text = prefix + text
		if users == nil {
			users = x.feeding(s.Place, subjects)
		}
		isLimit := strings.HasPrefix(c.Field, "max_") || strings.HasPrefix(c.Field, "discard")
		for _, e := range slice.Filter(users, func(e end) bool { return isLimit && e.profile == "" && e.Place != s.Place }) {
			x.say(e.Place, false, "the messages that "+s.Label+" does not keep no longer reach ", "")
		}
		item := s.item(false, c, text)
		profiles := slice.Filter(sorted.Set(slice.Map(users, func(e end) string { return e.profile })), func(p string) bool { return p != "" })
		if profiles != nil {
			item.Stops = strings.Join(profiles, ",")
			item.Measured = text + "; that concerns " + textfmt.Some(profiles, mostNames)
		}
		items = append(items, item)
	}
	return items
}

// newSettings returns the changes of a stream. One that has vanished and is created again is compared with its old declaration.
func (x *comparison) newSettings(s *Store) []resources.Change {
	isCreated := s.Actual == nil && s.Declared != nil
	if !isCreated || x.Old == nil {
		return s.Changes
	}
	was := x.Old.configAt(s.Place)
	if was == nil {
		return nil
	}
	return resources.Diff(was, x.Next.configAt(s.Place))
}

// feeding returns the senders whose messages a stream stores under some subjects. A sender does not learn that a copy was refused, so for
// a stream with copies it also returns the receivers.
func (x *comparison) feeding(stream travel.Place, subjects []subject.Pattern) []end {
	origins := x.after.Origins(stream, subjects...)
	found := x.after.sending(origins)
	if slices.ContainsFunc(origins, func(v travel.View) bool { return !keepsReply(v) }) {
		found = append(found, x.after.receiving(stream, subjects)...)
	}
	return found
}

// smallStream is a size below which a single message may well exceed a whole stream.
const smallStream = 4096

func (s contents) roomForConsumers(limit int64) string {
	const fails = "creating one fails, also for a new user, a watcher or a read of history"
	if s.Store.Store.Consumers >= limit {
		return "the new max_consumers leaves no room for another consumer: " + fails
	}
	return fmt.Sprintf("beyond %s, %s", textfmt.Count(int(limit), "consumer"), fails)
}

// fillsUp reports whether a change brings the point nearer at which the stream refuses messages. ofSettings has a limit that is passed.
func (s contents) fillsUp(c resources.Change) bool {
	sizes := []string{"max_msgs", "max_bytes"}
	if s.Next()["discard_new_per_subject"] == true {
		sizes = append(sizes, "max_msgs_per_subject")
	}
	limited := slices.ContainsFunc(sizes, func(field string) bool { return resources.Number(s.Next()[field]) > 0 })
	begins := c.Field == "discard" || c.Field == "discard_new_per_subject" && c.New == true
	nearer := slices.Contains(sizes, c.Field) && lowers(c) && !s.exceeds(c.Field)
	return s.Next()["discard"] == "new" && limited && (begins || nearer)
}
