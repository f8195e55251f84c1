package inbox

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/go-json-experiment/json"

	"github.com/cotalctl/cotalctl/broker/aep/danger"
	"github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/internal/base/retry"
)

const (
	maxRows    = 200
	leastRows  = 20 // rows reserved for each party, even if other parties have many requests
	hasty      = 2 * time.Second
	feedPoll   = 100 * time.Millisecond // how often a feed polls for changes
	feedSlow   = time.Second            // how often a feed refreshes sessions and time-dependent fields
	heartbeat  = 15 * time.Second
	writeWait  = 10 * time.Second
	maxFeeds   = 1024
	partyFeeds = 128
)

// recent returns the requests that wait or had an event in the last hour.
func (v *view) recent() []*request {
	return v.requests(func(r *request) bool {
		return (v.now.Sub(r.last().At) < time.Hour || r.waits(v.now)) && v.knows(r.Entry)
	})
}

// waiting returns the waiting requests that fit in the lists, soonest deadline first, and the total number waiting.
func (v *view) waiting(list []*request) (shown []*request, count int) {
	list = slices.DeleteFunc(slices.Clone(list), func(r *request) bool { return !r.waits(v.now) })
	slices.SortStableFunc(list, func(a, b *request) int { return a.deadline().Compare(b.deadline()) })
	taken := map[string]int{}
	for _, r := range list {
		if taken[r.Owner]++; len(shown) < maxRows || taken[r.Owner] <= leastRows && len(shown) < 2*maxRows {
			shown = append(shown, r)
		}
	}
	return shown, len(list)
}

// groupKey returns "" for a request that belongs to no group.
func (v *view) groupKey(r *request) string {
	if !v.shows(r) || !r.wants.Whole || !r.offers(allow) || !r.offers(deny) || r.verdict().Alike() == "" {
		return ""
	}
	return digest(r.Owner, r.wants.Host, r.wants.Cwd, r.wants.CwdDigest, r.verdict().Alike())
}

// alike returns a group's row. members must be sorted by deadline.
func alike(key string, members []*request) Alike {
	sessions := map[string]bool{}
	for _, r := range members {
		sessions[r.Session] = true
	}
	r := members[0]
	return Alike{Key: key, Party: r.Owner, Program: line(r.verdict().Alike()), Count: len(members), Sessions: len(sessions),
		Cwd: danger.Line(r.wants.Cwd, maxText), Host: line(r.wants.Host), Expires: millis(r.expires)}
}

func (v *view) group(key string) Group {
	shown, _ := v.waiting(v.recent())
	shown = slices.DeleteFunc(shown, func(r *request) bool { return v.groupKey(r) != key })
	if len(shown) == 0 {
		return Group{Alike: Alike{Key: line(key)}}
	}
	g := Group{Alike: alike(key, shown)}
	for _, r := range shown {
		g.Members = append(g.Members, v.request(r))
	}
	return g
}

// snapshot returns a Now without its time and its sessions.
func (v *view) snapshot(recent []*request) Now {
	now := Now{Me: Me{Name: v.login.Name, Party: v.login.Party(), Anonymous: v.login.Anonymous, Hasty: v.hasty(recent)}, ByRules: v.byRules(recent)}
	now.Me.NoEvents = !v.login.MayConsume(v.c.Log.Space())
	var shown []*request
	shown, now.Count = v.waiting(recent)
	groups, keys := map[string][]*request{}, make([]string, len(shown))
	for i, r := range shown {
		keys[i] = v.groupKey(r)
		groups[keys[i]] = append(groups[keys[i]], r)
	}
	for i, r := range shown {
		switch members := groups[keys[i]]; {
		case v.dangerous(r):
			now.Danger = append(now.Danger, v.row(r))
		case keys[i] == "" || len(members) == 1:
			now.Single = append(now.Single, v.row(r))
		case members[0] == r:
			now.Alike = append(now.Alike, alike(keys[i], members))
		}
	}
	var last, lastRule uint64
	for _, r := range recent {
		last = max(last, r.last().Stored)
	}
	for _, rule := range v.rules() {
		now.Rules, lastRule = now.Rules+1, rule.Stored
	}
	now.Revision = digest(fmt.Sprint(last, now.Count, lastRule, now.Rules))
	return now
}

func (v *view) byRules(recent []*request) (n int) {
	for _, r := range recent {
		if _, ok := v.ruleOf(r); ok && v.knows(r.closing().Entry) {
			n++
		}
	}
	return n
}

// hasty returns Me.Hasty. The answers of a group share a source, and count as one.
func (v *view) hasty(recent []*request) (run int) {
	type answer struct {
		*note
		asked time.Time
	}
	var mine []answer
	for _, r := range recent {
		if tap := r.used(); tap != nil && tap.By == v.login.Party() {
			mine = append(mine, answer{tap, r.At})
		}
	}
	slices.SortFunc(mine, func(a, b answer) int { return cmp.Compare(a.Stored, b.Stored) })
	for i, a := range mine {
		switch {
		case i > 0 && a.Source == mine[i-1].Source:
		case a.data.Answer.Option == allow && (a.At.Sub(a.asked) < hasty || i > 0 && a.At.Sub(mine[i-1].At) < hasty):
			run++
		default:
			run = 0
		}
	}
	return run
}

// feed writes a Now whenever it differs from the last one. It sends states, not changes, so a slow reader needs no queue.
func (h *Inbox) feed(w http.ResponseWriter, r *http.Request, l *login.Login) error {
	if !h.feeds.Take(l.Party(), 1) {
		return &Problem{"busy", "Too many pages are open."}
	}
	defer h.feeds.Give(l.Party(), 1)
	if err := h.CatchUp(r.Context()); err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	w.Header().Set("X-Accel-Buffering", "no")
	out := http.NewResponseController(w)
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(l.Context(), cancel)()
	defer context.AfterFunc(h.c.Stopping, cancel)()
	var f feeder
	for lost := time.Now(); ; {
		began := time.Now()
		if h.c.Log.Ready() {
			lost = began
		} else if began.Sub(lost) > feedSlow { // end the feed, so that the page does not show stale data as live
			return nil
		}
		if now, ok := f.next(h, l); ok && ctx.Err() == nil {
			_ = out.SetWriteDeadline(time.Now().Add(writeWait))
			if _, err := w.Write(append(encode(now), '\n')); err != nil || out.Flush() != nil {
				return nil
			}
			_ = out.SetWriteDeadline(time.Time{})
		}
		if retry.Sleep(ctx, min(max(feedPoll, 10*time.Since(began)), feedSlow/2)) != nil {
			return nil
		}
	}
}

// feeder remembers what a feed has sent.
type feeder struct {
	changes            uint64
	polled, sent       time.Time
	lists, sessionList []byte
}

func (f *feeder) next(h *Inbox, l *login.Login) (Now, bool) {
	changes := h.changes.Load()
	if changes == f.changes && time.Since(f.polled) < feedSlow {
		return Now{}, false
	}
	v := h.view(l)
	f.changes, f.polled = changes, v.now
	recent := v.recent()
	now, working := v.snapshot(recent), v.working(recent)
	lists, sessionList := encode(now), encode(working)
	if !bytes.Equal(sessionList, f.sessionList) {
		now.Sessions = working
	} else if bytes.Equal(lists, f.lists) && v.now.Sub(f.sent) < heartbeat-2*feedSlow {
		return Now{}, false
	}
	f.lists, f.sessionList, f.sent, now.Time = lists, sessionList, v.now, time.Now().UnixMilli()
	return now, true
}

func encode(value any) []byte {
	text, _ := json.Marshal(value, encoding) // cannot fail for the API's types
	return text
}
