package unused

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

// Reasons not to subscribe: a consumer whose client has gone could deliver to the watcher.
const (
	gateways        = "watching across gateways can lose a message (see --accept-loss)"
	perhapsGateways = "there may be gateways, where watching can lose a message (see --accept-loss)"
	customInbox     = "it may cover an inbox, where watching can lose a message (see --accept-loss)"
)

// gatewayTime is how long to wait for answers from other clusters. An ordinary user cannot find out how many there are.
const gatewayTime = 2 * time.Second

// findGateways asks all servers for their cluster name before the watcher subscribes. A server with a gateway always has a cluster name.
func (w *Watcher) findGateways() {
	c := &w.poller
	if c.answers != nil {
		w.broadcast(fmt.Appendf(nil, askOpen, pageSize, 0))
	}
	if c.cluster == "" || w.opts.AcceptLoss {
		return
	}
	if len(c.servers) == 0 {
		w.stopTaps(perhapsGateways)
	}
	for end := time.After(min(gatewayTime, w.opts.Timeout)); w.unsafe == ""; {
		select {
		case m := <-w.msgs:
			w.receive(m)
		case <-end:
			w.drain()
			return
		}
	}
}

// stopTaps ends the watcher's subscriptions (taps) and prevents new ones, unless Options.AcceptLoss is set.
func (w *Watcher) stopTaps(why string) {
	if w.opts.AcceptLoss || w.unsafe != "" {
		return
	}
	w.unsafe = why
	for sub, t := range w.taps {
		for _, e := range w.grants.publish.entries[t.Pattern] {
			e.blind = cmp.Or(e.blind, why)
		}
		_ = sub.Unsubscribe() // fails only if the subscription has already ended
	}
	clear(w.taps)
}

// findInboxes collects the inboxes that the contract declares or the permissions imply.
func (w *Watcher) findInboxes(s *input.Input) {
	if s.Contract != nil {
		for _, p := range s.Contract.Profiles {
			if !p.Inbox.IsZero() && !strings.Contains(p.Inbox.Source, subject.Inbox) {
				w.inboxes.add(&entry{Grant: subject.Grant{Entry: subject.Entry{Pattern: grantee.Outline(p.Inbox, nil) + ".>"}}})
			}
		}
	}
	for _, u := range w.grants.users {
		if u.unwatched == "" {
			for _, e := range u.inboxes() {
				w.inboxes.add(e)
			}
		}
	}
}

// inboxes returns the subscribe entries named like an inbox. If there are none and the user may pull, any wildcard entry may be its inbox.
func (u *user) inboxes() []*entry {
	var named, wildcards []*entry
	pulls, shared := false, u.May.CanSubscribe(subject.Inbox+".id.*", "").Allowed
	for _, e := range u.entries {
		switch text := string(e.Pattern); {
		case e.Dir == subject.Pub:
			pulls = pulls || strings.Contains(text, "CONSUMER.MSG.NEXT") || subject.Overlaps(e.Pattern, "$JS.API.CONSUMER.MSG.NEXT.>") ||
				subject.Overlaps(e.Pattern, "$JS.*.API.CONSUMER.MSG.NEXT.>")
		case text == subject.Inbox+".>": // only random tokens follow; see unwatchable
		case strings.Contains(text, subject.Inbox):
			named = append(named, e)
		case !e.Pattern.IsLiteral():
			wildcards = append(wildcards, e)
		}
	}
	if pulls && !shared && named == nil {
		return wildcards
	}
	return named
}

func (w *Watcher) coversInbox(p subject.Pattern) bool {
	return !w.opts.AcceptLoss &&
		slices.ContainsFunc(w.inboxes.index.Overlapping(p), func(i int) bool { return subject.Overlaps(w.inboxes.patterns[i], p) })
}
