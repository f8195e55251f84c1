//go:build integration

package traffic_test

import (
	"slices"
	"time"
)

// writeEverything lets one user after the other write in every way. Whatever the observers see in a step, that user has caused.
func (w *world) writeEverything() {
	for _, u := range w.users {
		u.unsubscribeAll()
	}
	w.discard()
	storedBy := map[*client]map[string][]string{}
	for _, u := range w.users {
		storedBy[u] = w.publishEverywhere(u)
		w.skipMappings(u)
		if byStream := w.redirectReplies(u); !byStream { // otherwise a stream has already sent to every subject for this user
			w.deliverEverywhere(u)
			w.republishEverywhere(u)
		}
	}
	for _, u := range w.users {
		w.schedule(u, storedBy[u])
		w.rollUp(u, storedBy[u])
	}
	for _, u := range w.users { // late, because a request lets its receiver publish to the reply subject for a while
		w.respond(u)
	}
	for _, u := range w.users {
		w.manage(u)
	}
}

// publishEverywhere returns, for each stream, the subjects on which the user published a message that the stream stored.
func (w *world) publishEverywhere(u *client) map[string][]string {
	for _, s := range w.subjects {
		m := w.newMarker(u.account, s)
		for range w.repeats {
			u.publish(s, "", m.data)
		}
	}
	stored := map[string][]string{}
	for _, s := range w.noteWrites(u, ownMessage, evidence{way: "publish"}) {
		if m := w.markerIn(s.data); m != nil {
			w.facts.add(fact{u.id, ownMessage, m.origin}, evidence{"publish", true}) // if a mapping took the message, it never appeared there
			if s.stream {
				stored[s.name] = unique(append(stored[s.name], m.origin.name))
			}
		}
	}
	return stored
}

// skipMappings lets a user publish on each mapped subject together with a new login. Where a stream stores that, the user also redirects
// the stream's reply.
func (w *world) skipMappings(u *client) {
	a := w.estate.account(u.account)
	if a == nil {
		return
	}
	var own, asking []message
	for _, subject := range w.subjects {
		if slices.ContainsFunc(a.Mappings, func(m mapping) bool { return covers(m.From, subject) }) {
			own = append(own, message{subject: subject, data: w.newMarker(u.account, subject).data})
		}
	}
	asked := map[string]bool{}
	for _, s := range w.sendWithLogin(u, ownMessage, own) {
		m := w.markerIn(s.data)
		if !s.stream || asked[s.name] || m == nil {
			continue
		}
		asked[s.name] = true
		for _, reply := range w.subjects {
			asking = append(asking, message{subject: m.origin.name, reply: reply, data: malformed})
		}
	}
	w.sendWithLogin(u, serverMessage, asking)
}

func (w *world) sendWithLogin(u *client, degree string, all []message) []sighting {
	const inOneRead = 12
	if len(all) == 0 || w.err != nil {
		return nil
	}
	for first := range slices.Chunk(all, inOneRead) {
		if w.looping.Load() { // the server is shutting down
			break
		}
		if c := connect(w.hub, u.login, first...); c != nil {
			c.conn.Close()
		}
	}
	return w.noteWrites(u, degree, evidence{way: "skipped mapping"})
}

// deliverEverywhere lets a user create push consumers that deliver to each subject. Each delivers one message, which rules out a loop.
func (w *world) deliverEverywhere(u *client) {
	for _, s := range w.streamsIn(u.account) {
		filters, works := w.subjects, false
		for i, subject := range w.subjects {
			if i > 1 && !works && !coveredBy(w.drawn(s).Subjects, w.subjects[i-1]) { // a stream refuses its own subjects as deliver subjects
				break
			}
			config := object{"deliver_subject": subject, "ack_policy": "explicit", "max_ack_pending": 1}
			w.createAs(u, s, filters, config, func() {
				w.noteWrites(u, serverMessage, evidence{way: "deliver subject"})
				works = true
			})
		}
	}
}

// schedule lets a user schedule a message for each subject of the streams that allow it. Such a message is stored, but not published.
func (w *world) schedule(u *client, stored map[string][]string) {
	for _, s := range w.streams {
		if len(stored[s.name]) == 0 || !slices.Contains(w.drawn(s).Settings, "allow_msg_schedules") {
			continue
		}
		for _, target := range w.subjects {
			if !coveredBy(w.drawn(s).Subjects, target) {
				continue
			}
			u.publish(stored[s.name][0], "", "", "Nats-Schedule: @at "+time.Now().UTC().Format(time.RFC3339), "Nats-Schedule-Target: "+target)
			w.passTime()
			for _, seen := range w.noteWrites(u, serverMessage, evidence{way: "schedule"}) {
				if seen.stream && seen.subject == target {
					w.facts.add(fact{u.id, serverMessage, place{account: seen.account, name: target}}, evidence{"schedule", true})
				}
			}
		}
	}
}

// rollUp lets a user publish with a rollup header. It publishes twice, so that even an empty stream has a message to lose.
func (w *world) rollUp(u *client, stored map[string][]string) {
	if len(stored) == 0 {
		return
	}
	before := w.streamDetails()
	for _, s := range w.streams {
		for _, subject := range stored[s.name] {
			for range 2 * w.repeats {
				u.publish(subject, "", "", "Nats-Rollup: all")
			}
		}
	}
	w.discard()
	after := w.streamDetails()
	for _, s := range w.streams {
		if after[s.name].State.FirstSeq > max(1, before[s.name].State.FirstSeq) {
			w.facts.add(fact{u.id, removal, place{s.account, s.name, true}}, evidence{way: "rollup"})
		}
	}
}

// messageGone are the errors for a user who may delete the first message, but comes after a user who has removed it.
var messageGone = []string{"no message found", "stream store EOF", "sequence 1 not found"}

// manage lets a user update and purge each stream, and delete a message or else the stream.
func (w *world) manage(u *client) {
	for _, s := range w.streamsIn(u.account) {
		removed := false
		try := func(degree, verb, body string) bool {
			err := w.request(u, "STREAM."+verb+"."+s.name, body)
			if err != nil && !slices.Contains(messageGone, err.Error()) {
				return false
			}
			w.facts.add(fact{u.id, degree, place{s.account, s.name, true}}, evidence{way: "STREAM." + verb})
			removed = removed || degree == removal
			return true
		}
		try(settings, "UPDATE", toJSON(with(s.config, object{"description": u.id})))
		try(removal, "MSG.DELETE", `{"seq":1}`)
		try(removal, "PURGE", "")
		if !removed && try(removal, "DELETE", "") {
			w.createStream(s)
		}
	}
}
