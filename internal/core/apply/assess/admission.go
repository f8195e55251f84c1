package assess

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
)

// turnedAway names the requests that a stream accepts today, and refuses with its new settings. The features of a policy's stream follow
// from the lines that need them.
func (s contents) turnedAway(policy bool) (items []apply.Item) {
	for _, c := range s.Changes {
		text := ""
		switch on := c.New == true; {
		case c.Field == "max_consumers" && lowers(c):
			text = s.roomForConsumers(resources.Number(c.New))
		case c.Field == "max_msg_size" && lowers(c):
			text = fmt.Sprintf("refuses messages above %v bytes from now on", c.New)
		case s.fillsUp(c):
			text = "with discard: new, it refuses new messages whenever it is at a limit"
		case c.Field == "no_ack" && on:
			text = "with no_ack, a publisher that waits for its acknowledgement gets none"
		case c.Field == "retention" && c.New == interest && (s.Messages == 0 || !policy):
			text = "from now on it keeps a message only while a consumer waits for it"
		case policy:
		case strings.HasPrefix(c.Field, "allow_") && !on, strings.HasPrefix(c.Field, "deny_") && on:
			text = "requests that need the old " + c.Field + " fail from now on"
		}
		if text != "" && !slices.ContainsFunc(items, func(i apply.Item) bool { return i.Text == text }) {
			items = append(items, s.item(false, c, text))
		}
	}
	return items
}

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
