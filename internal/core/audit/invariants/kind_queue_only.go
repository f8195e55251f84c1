package invariants

import (
	"cmp"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

var queueOnly = &Kind{
	Fix:       "subscribe with the queue that the invariant names, and remove any entry without a queue",
	direction: contract.DirSubscribe,
	title: func(inv *contract.Invariant) string {
		if inv.Queue.IsZero() {
			return fmt.Sprintf("subscriptions on %s are in the queue that token %d names", familiesText(inv), inv.Token)
		}
		return "subscriptions on " + familiesText(inv) + " are in the queue that is called " + inv.Queue.String()
	},
	entry: wrongQueue,
}

func wrongQueue(j *run, r *Rule, g subject.Grant, f *Family) (string, string) {
	want := cmp.Or(r.QueueName, literalAt(r.Token, g.Pattern, f.Pattern), fmt.Sprintf("named by token %d", r.Token))
	switch g.Queue {
	case want:
		return "", ""
	case "":
		return j.ifReached(g, f, "subscribes without a queue, but must use the queue "+want)
	}
	return j.ifReached(g, f, "subscribes with queue "+g.Queue+", but must use the queue "+want)
}
