package changelog

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/mint"
)

// Runs returns one entry for each command, the newest first. An apply has its outcome, and lacks the policy's text.
func (l *Log) Runs() (runs []Entry) {
	var shown *Entry
	for i, e := range l.Entries {
		run := *e
		if e.Event == Apply {
			shown = cmp.Or(outcomeIn(l.Entries[i+1:]), &Entry{Error: "it has not finished"})
			run.Policy = ""
			run.Issued, run.Reached, run.Error, run.Void = shown.Issued, shown.Reached, shown.Error, shown.Void
			run.Items = slices.Concat(run.Items, shown.Items)
		}
		if e != shown {
			runs = append(runs, run)
		}
	}
	slices.Reverse(runs)
	return runs
}

// About keeps what concerns a store, profile, user or public key, under any name that it has had. A user is concerned by its profile's
// lines, and by the subjects that reach it through a stream or export.
func About(runs []Entry, name string) (kept []Entry) {
	names := namesOf(runs, name)
	isNamed := func(other string) bool { return slices.Contains(names, other) }
	profiles := slice.Map(names, profileOf)
	isProfile := func(other string) bool { return other != "" && slices.Contains(profiles, other) }
	ofStore := func(i apply.Item) bool {
		if i.Kind == apply.KindProfile {
			return usesStore(i, name)
		}
		_, store := i.Owner()
		return i.AboutStore() && (store == name || i.Name == name)
	}
	concerns := func(i apply.Item) bool {
		if i.AboutStore() || i.Reaches+i.Stops != "" || ofStore(i) {
			return ofStore(i) || slices.ContainsFunc(strings.Split(i.Reaches+i.Stops, ","), isProfile)
		}
		return i.Kind == apply.KindUser && (isNamed(i.Name) || isNamed(profileOf(i.Name))) ||
			i.Kind == apply.KindProfile && isProfile(i.Name)
	}
	holds := func(l apply.Login) bool {
		_, values, _ := strings.Cut(l.Name, " ")
		return isNamed(l.Name) || isNamed(l.Profile) || l.Key == name || values == name
	}
	known := false
	for _, run := range runs {
		run.Items = slice.Filter(run.Items, concerns)
		run.Issued = slice.Filter(run.Issued, holds)
		run.Ended = slice.Filter(run.Ended, holds)
		run.Disconnect = slice.Filter(run.Disconnect, func(user string) bool { return isNamed(user) || isNamed(profileOf(user)) })
		own := len(run.Issued)+len(run.Ended) > 0 || run.User == name || slices.ContainsFunc(run.Items, ofStore)
		if own || len(run.Items) > 0 {
			kept = append(kept, run)
		}
		known = known || own || slices.ContainsFunc(run.Items, func(i apply.Item) bool { return i.Kind == apply.KindUser || isNamed(i.Name) })
	}
	if whole := slices.ContainsFunc(runs, func(e Entry) bool { return e.First }); whole && !known { // its profile has never had such a user
		return nil
	}
	return kept
}

// usesStore reports whether a profile's line names a store, as in "read ORDERS" or "kv {bucket: carts, do: write}".
func usesStore(line apply.Item, store string) bool {
	if !slices.Contains([]string{"consume", "read", "kv", "object", "inspect", "manage"}, line.Key) {
		return false
	}
	fields := strings.Split(strings.Trim(strings.TrimPrefix(line.Text, line.Key), " {}"), ", ")
	return slices.ContainsFunc([]string{"", "stream: ", "bucket: ", "object: "}, func(key string) bool { return slices.Contains(fields, key+store) })
}

func profileOf(user string) string {
	profile, _, _ := strings.Cut(user, ".")
	return profile
}

func namesOf(runs []Entry, name string) []string {
	names := []string{name}
	for i := 0; i < len(names); i++ {
		for _, run := range runs {
			for from, to := range run.Renamed {
				names = slice.AppendNew(names, contract.Renames{from: to, to: from}.Of(names[i]))
			}
		}
	}
	return names
}

// Heading says when, by whom and from where a command ran.
func (e *Entry) Heading() string {
	line := e.Time + "  " + e.Command
	if e.By != "" {
		line += " by " + e.By
	}
	if e.Commit != "" {
		line += fmt.Sprintf(", commit %.12s", e.Commit)
	}
	if e.Edited {
		line += " with uncommitted changes"
	}
	return line
}

// Lines says what it changed, for [apply.Write].
func (e *Entry) Lines() []string {
	lines := apply.Describe(e.Items).Lines()
	for _, l := range e.Ended {
		if !l.Listed || e.Event != Apply {
			lines = append(lines, "- credential of "+describe(l))
		}
	}
	for _, l := range slice.Filter(e.Issued, func(l apply.Login) bool { return !l.Listed }) {
		until := ", valid until " + textfmt.Stamp(time.Unix(l.Expires, 0))
		if mint.Unlimited(l.IssuedAt, l.Expires) {
			until = ", which never expires"
		}
		lines = append(lines, "+ credential of "+describe(l)+until)
	}
	if e.Reason != "" {
		lines = append(lines, "! "+e.Event+": "+e.Reason)
	}
	if len(e.Disconnect) > 0 {
		lines = append(lines, "disconnected "+textfmt.Some(e.Disconnect, 20))
	}
	switch {
	case e.Error != "":
		lines = append(lines, "! not complete: "+e.Error)
	case len(e.Reached) > 0:
		lines = append(lines, "applied on "+apply.Names(e.Reached))
	case e.Event == Apply || e.Event == Outcome:
		lines = append(lines, "no server was updated")
	}
	return lines
}

func describe(l apply.Login) string {
	if l.Name == "" {
		return l.Key
	}
	return l.Name + " (" + l.Key + ")"
}
