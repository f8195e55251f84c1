package inbox

import (
	"cmp"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

const (
	pageRows   = 50
	maxChoices = 200 // choices listed per filter
)

// filter is the query of the history.
type filter struct {
	since, until, within, before, limit int64
	party, session, answer, by, has     string
	dangerous                           bool
}

func parseFilter(q url.Values) (filter, error) {
	f := filter{until: math.MaxInt64, before: math.MaxInt64, limit: pageRows, party: q.Get("party"),
		session: q.Get("session"), answer: q.Get("answer"), by: q.Get("by"), has: strings.ToLower(q.Get("has")), dangerous: q.Get("dangerous") == "1"}
	for i, into := range []*int64{&f.since, &f.until, &f.within, &f.before, &f.limit} {
		if name := []string{"since", "until", "within", "before", "limit"}[i]; q.Get(name) != "" {
			n, err := strconv.ParseInt(q.Get(name), 10, 64)
			if *into = n; err != nil || n < 0 {
				return f, &Problem{"invalid", "The filter " + name + " must be a whole number, 0 or more."}
			}
		}
	}
	f.limit = min(max(f.limit, 1), maxRows)
	return f, nil
}

// pass reports whether r matches. It searches only text that the login may read; otherwise hit counts would reveal a hidden command.
func (f filter) pass(v *view, r *request, o *Outcome) bool {
	return (f.party == "" || f.party == r.Owner) &&
		(f.session == "" || f.session == r.about.key) &&
		(f.answer == "" || State(f.answer) == v.stateOf(r)) &&
		(f.by == "" || f.by == "_"+o.Via || f.by == o.By && o.Via == "person") &&
		(f.within == 0 || o.Via == "person" && o.At-millis(r.At) < f.within) &&
		(f.has == "" || v.shows(r) && strings.Contains(strings.ToLower(r.data.Prompt), f.has)) &&
		(!f.dangerous || v.dangerous(r))
}

func (v *view) history(f filter) History {
	h, listed := History{Time: millis(v.now)}, map[string]bool{}
	closed := v.requests(func(r *request) bool {
		return millis(r.At) >= f.since && millis(r.At) < f.until && !r.waits(v.now) && v.knows(r.Entry)
	})
	for _, r := range slices.Backward(closed) {
		o := v.outcome(r)
		h.count(v.stateOf(r), o, o.At-millis(r.At))
		if !listed[r.about.key] && len(h.Sessions) < maxChoices {
			listed[r.about.key] = true
			h.Sessions = append(h.Sessions, Option{r.about.key, v.title(refOf(r.Entry, ""), r.about)})
		}
		h.Owners = withChoice(h.Owners, r.Owner)
		if !f.pass(v, r, o) {
			continue
		}
		h.Matched++
		if int64(r.Stored) >= f.before {
			continue
		}
		if len(h.Rows) < int(f.limit) {
			h.Rows = append(h.Rows, v.row(r))
		} else {
			h.Next = cmp.Or(h.Next, h.Rows[len(h.Rows)-1].Key)
		}
	}
	return h
}

func (h *History) count(state State, o *Outcome, took int64) {
	h.Total++
	switch o.Via {
	case "rule":
		h.Rules++
	case "nobody":
		h.Nobody++
	case "person", "terminal":
		h.People++
	}
	if o.Via != "person" {
		return
	}
	if state == Approved && took < hasty.Milliseconds() {
		h.Hasty++
	}
	h.Parties = withChoice(h.Parties, o.By)
}

// withChoice adds a party to the sorted list of a filter.
func withChoice(list []string, party string) []string {
	if i, found := slices.BinarySearch(list, party); !found && party != "" && len(list) < maxChoices {
		return slices.Insert(list, i, party)
	}
	return list
}
