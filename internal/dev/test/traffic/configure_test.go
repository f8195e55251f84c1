//go:build integration

package traffic_test

import (
	"slices"
	"strings"
)

// readByOwnStream lets a user create or update a stream, so that it takes all messages of the account and republishes them to the user.
func (w *world) readByOwnStream(r reader, to transform) {
	w.discard()
	u, streams, republish := r.client, w.streamsIn(r.account), object{"republish": to}
	free := slices.DeleteFunc(slices.Clone(w.subjects), func(subject string) bool {
		return subject == to.Dest || slices.ContainsFunc(streams, func(s storedStream) bool { return coveredBy(w.drawn(s).Subjects, subject) })
	})
	// configure tries all other streams as sources. The server refuses some combinations, so it then tries each alone, and none.
	configure := func(api, name string, config object, undo func()) (worked bool) {
		attempts, all := []object{nil}, []object{}
		for _, s := range streams {
			if s.name != name {
				all, attempts = append(all, object{"name": s.name}), append(attempts, object{"sources": []object{{"name": s.name}}})
			}
		}
		for i, sources := range append([]object{{"sources": all}}, attempts...) {
			err := w.request(u, api+name, toJSON(with(with(config, republish), sources)))
			if err == nil {
				w.noteRepublished(r)
				undo()
				worked = true
			}
			if i == 0 && (err == nil || err == errNoReply) {
				break
			}
		}
		return worked
	}
	remove := func() { w.administer(u.account, "STREAM.DELETE."+newName, "") }
	if configure("STREAM.CREATE.", newName, object{"name": newName, "storage": "memory", "subjects": free}, remove) {
		return
	}
	for _, s := range streams {
		config := s.config
		if w.drawn(s).Mirror == nil {
			config = with(config, object{"subjects": slices.Concat(w.drawn(s).Subjects, free)})
		}
		configure("STREAM.UPDATE.", s.name, config, func() {
			w.administer(u.account, "STREAM.UPDATE."+s.name, toJSON(s.config))
			w.passTime()
		})
	}
}

// noteRepublished sends the markers again, and records those that the user gets from a stream that republishes them.
func (w *world) noteRepublished(r reader) {
	e := evidence{"stream configuration", r.optional || w.repeats > 1} // a weighted mapping may send a marker another way this time
	w.passTime()
	w.sendMarkers()
	w.settle()
	for _, m := range r.take() {
		if strings.Contains(m.header, "Nats-Last-Sequence: ") && !forObserver(m) && (m.subject == r.inbox || m.subject[0] == '_') {
			w.noteRead(r.client, w.markerIn(m.data), storedMessage, e)
		}
	}
	w.discard()
}

// republishEverywhere lets a user create a stream that republishes to each root. The observer gives that stream its messages.
func (w *world) republishEverywhere(u *client) {
	const feed = "_FEED."
	if a := w.estate.account(u.account); a == nil || !a.JetStream {
		return
	}
	for _, root := range roots {
		config := object{"name": newName, "storage": "memory", "subjects": []string{feed + ">"}, "republish": transform{feed + ">", root + ".>"}}
		if w.request(u, "STREAM.CREATE."+newName, toJSON(config)) != nil {
			return
		}
		for _, s := range w.subjects {
			if tail, ok := strings.CutPrefix(s, root+"."); ok {
				w.observerOf(u.account).publish(feed+tail, "", "")
			}
		}
		w.noteWrites(u, serverMessage, evidence{way: "stream configuration"})
		w.administer(u.account, "STREAM.DELETE."+newName, "")
	}
}
