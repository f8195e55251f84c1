package doctor

import (
	"cmp"
	"slices"
	"time"
)

// History tracks the reports of one broker over time. The zero value is ready to use.
type History struct {
	at map[place]trackedResult
}

// place identifies a result across reports.
type place struct{ id, server, object string }

// trackedResult is the latest result for one check, server and object, and the time since which it has had that status.
type trackedResult struct {
	Result
	since time.Time
}

// Change is a result whose status differs from the previous report.
type Change struct {
	Result Result    // the current result, or the last one if Gone
	Was    Status    // the previous status; "" for a new result
	Since  time.Time // when the previous status began; zero for a new result
	Gone   bool      // the report no longer lists the result
}

func placeOf(c Result) place { return place{c.ID, serverOf(c), c.Object} }

// severity orders statuses, the worst first.
func (s Status) severity() int { return slices.Index([]Status{Fail, Skip, Pass}, s) }

// Add records a report taken at the given time and returns the changes since the previous one, worst first. The first report has no
// changes. Of two results for the same check, server and object, the worse one counts.
func (h *History) Add(r *Report, at time.Time) []Change {
	next := map[place]trackedResult{}
	for _, c := range r.Checks {
		p := placeOf(c)
		if known, twice := next[p]; twice && known.Status.severity() <= c.Status.severity() {
			continue
		}
		since := at
		if old, known := h.at[p]; known && old.Status == c.Status {
			since = old.since
		}
		next[p] = trackedResult{c, since}
	}
	var out []Change
	if h.at != nil {
		out = changes(h.at, next)
	}
	h.at = next
	return out
}

// changes compares two reports. It ignores passing results that appear or disappear.
func changes(last, next map[place]trackedResult) []Change {
	var out []Change
	for p, now := range next {
		if was := last[p]; was.Status != now.Status && (was.Status != "" || now.Status != Pass) {
			out = append(out, Change{Result: now.Result, Was: was.Status, Since: was.since})
		}
	}
	for p, was := range last {
		if _, listed := next[p]; !listed && was.Status != Pass {
			out = append(out, Change{Result: was.Result, Was: was.Status, Since: was.since, Gone: true})
		}
	}
	slices.SortFunc(out, func(a, b Change) int {
		x, y := placeOf(a.Result), placeOf(b.Result)
		return cmp.Or(a.order()-b.order(), cmp.Compare(x.id, y.id), cmp.Compare(x.server, y.server), cmp.Compare(x.object, y.object))
	})
	return out
}

// order sorts failures first and vanished results last.
func (c Change) order() int {
	if c.Gone {
		return Pass.severity() + 1
	}
	return c.Result.Status.severity()
}

func (c Change) word() string {
	switch {
	case c.Gone:
		return "no longer listed"
	case c.Result.Status == Fail:
		return "failed"
	case c.Result.Status == Skip:
		return "could not run"
	}
	return "recovered"
}

// Since returns when a result of the last report got its current status, or the zero time.
func (h *History) Since(c Result) time.Time {
	if s, known := h.at[placeOf(c)]; known && s.Status == c.Status {
		return s.since
	}
	return time.Time{}
}

// DescribeChanges returns one line for each check and kind of change. since formats the time at which an earlier failure or skip began. A
// line lists no more servers or objects than the argument most; 0 means no limit.
func DescribeChanges(list []Change, most int, since func(time.Time) string) []string {
	type news struct{ id, word, since string }
	var order []news
	rows := map[news][]Result{}
	for _, c := range list {
		n := news{id: c.Result.ID, word: c.word()}
		if c.Was != Pass && !c.Since.IsZero() {
			n.since = " (" + map[Status]string{Fail: "failed", Skip: "could not run"}[c.Was] + " since " + since(c.Since) + ")"
		}
		if rows[n] == nil {
			order = append(order, n)
		}
		rows[n] = append(rows[n], c.Result)
	}
	out := make([]string, len(order))
	for i, n := range order {
		first := rows[n][0]
		out[i] = n.word + ": " + first.ID + " " + first.Title + places(rows[n], most) + n.since
	}
	return out
}
