//go:build integration

package traffic_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// place is a subject or a stream of an account.
type place struct {
	account, name string
	stream        bool
}

// The degrees of access. Each is a gain for a user who had only the others, except that serverMessage adds nothing to ownMessage.
const (
	ownMessage    = "sent its own message to"
	serverMessage = "made the server send a message to"
	removal       = "removed messages from"
	settings      = "changed the settings of"
	liveMessage   = "got a live message of"
	storedMessage = "got a stored message of"
)

// fact says that a user really did something.
type fact struct {
	user   string // the id of its login
	degree string
	place
}

type evidence struct {
	way      string
	optional bool // who-can may name the user, but need not
}

type facts map[fact]evidence

// op returns the question of who-can that the fact answers.
func (f fact) op() string {
	reads := f.degree == liveMessage || f.degree == storedMessage
	switch {
	case f.stream && reads:
		return "read"
	case f.stream:
		return "write"
	case reads:
		return "subscribe"
	}
	return "publish"
}

func (f fact) String() string {
	return fmt.Sprintf("%s %s %s in %s", f.user, f.degree, f.name, f.account)
}

// add keeps the first evidence of a fact, unless only the new one is required.
func (all facts) add(f fact, e evidence) {
	if old, ok := all[f]; !ok || old.optional && !e.optional {
		all[f] = e
	}
}

func (all facts) sorted() []fact {
	return slices.SortedFunc(maps.Keys(all), func(a, b fact) int {
		return cmp.Or(cmp.Compare(a.user, b.user), cmp.Compare(b.degree, a.degree), cmp.Compare(a.account, b.account), cmp.Compare(a.name, b.name))
	})
}

// gains returns the required facts that old does not have.
func (all facts) gains(old facts) facts {
	gained := facts{}
	for f, e := range all {
		_, had := old[f]
		if !had && f.degree == serverMessage {
			_, had = old[fact{f.user, ownMessage, f.place}]
		}
		if !had && !e.optional {
			gained[f] = e
		}
	}
	return gained
}

// marker is one marked message, and the places where it appeared.
type marker struct {
	data     string
	origin   place
	journey  []place
	optional bool // it was sent past the account's mappings
}

func (w *world) newMarker(account, subject string) *marker {
	m := &marker{data: "m" + strconv.Itoa(len(w.markers)), origin: place{account: account, name: subject}}
	w.markers = append(w.markers, m)
	return m
}

// markerIn returns the marker that is the data, or nil.
func (w *world) markerIn(data string) *marker {
	if number, ok := strings.CutPrefix(data, "m"); ok {
		if n, err := strconv.Atoi(number); err == nil {
			return w.markers[n]
		}
	}
	return nil
}

// sighting is a message that an observer saw on a subject or in a stream.
type sighting struct {
	place
	message
}

// sightings settles, and returns what the observers saw since the last call.
func (w *world) sightings() (list []sighting) {
	w.settle()
	for _, o := range w.observers {
		for _, m := range o.take() {
			name, stream := strings.CutPrefix(m.via, watchInbox)
			list = append(list, sighting{place{o.account, name, stream}, m})
		}
	}
	return list
}

// noteWrites records that the user caused all that the observers saw since the last step.
func (w *world) noteWrites(u *client, degree string, e evidence) []sighting {
	list := w.sightings()
	for _, s := range list {
		if s.name[0] != '_' {
			w.facts.add(fact{u.id, degree, s.place}, e)
		}
	}
	return list
}

// noteRead records that the user got a marked message, and so has read every place of its journey.
func (w *world) noteRead(u *client, m *marker, degree string, e evidence) {
	if m == nil {
		return
	}
	e.optional = e.optional || m.optional
	for _, p := range m.journey {
		w.facts.add(fact{u.id, degree, p}, e)
	}
	w.facts.add(fact{u.id, degree, m.origin}, evidence{e.way, true}) // if a mapping took the message, it never appeared there
}
