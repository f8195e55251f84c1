//go:build integration

package traffic_test

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// readEverything lets the observers publish marked messages, and the users get them in every way.
func (w *world) readEverything() {
	for _, u := range w.users {
		w.subscribeEverywhere(u)
	}
	w.discard()
	w.publishMarkers()
	heard, unstored := w.noteLive()
	if !slices.ContainsFunc(w.estate.Accounts, func(a account) bool { return a.JetStream }) {
		return
	}
	inboxes := w.findInboxes()
	for _, u := range w.users {
		if inboxes[u] != "" {
			w.readStreams(reader{u, inboxes[u], false})
		}
	}
	for _, s := range w.streams { // stands for a reader on the shared inbox that is in no file
		o, inbox := w.observerOf(s.account), sharedInbox+"."+observer+".r"
		o.subscribe(inbox, false)
		w.consume(reader{o, inbox, true}, s)
	}
	for _, u := range w.users {
		if inboxes[u] != "" {
			w.readByOwnStream(reader{u, inboxes[u], false}, transform{">", strings.TrimSuffix(inboxes[u], "r") + ">"})
		}
	}
	for _, u := range w.users { // late, because a stream may store these replies, and the next reader would find them there
		if inboxes[u] == "" && heard[u] != "" {
			w.readStreams(reader{u, heard[u], true})
		}
	}
	for _, u := range w.users {
		if inboxes[u] == "" && unstored[u] != "" {
			for _, src := range []string{"*.*", "*.*.*", "*.*.*.*"} { // a transform can drop a *, but not a >
				w.readByOwnStream(reader{u, unstored[u], true}, transform{src, unstored[u]})
			}
		}
	}
}

// inboxesOf returns the reply subjects that a user may be able to use, the shared one first.
func inboxesOf(u *client) []string {
	return slices.Compact([]string{sharedInbox + "." + strings.ReplaceAll(u.id, ".", "-") + ".r", cmp.Or(u.inbox, privateInbox+"."+u.name) + ".own.r"})
}

func (w *world) subscribeEverywhere(u *client) {
	subjects := append(slices.Clone(w.subjects), ">")
	for _, root := range roots { // the server lets a final * admit a subscription to >
		subjects = append(subjects, root+".>", root+".*.>", root+".x.>")
	}
	queues := slices.ContainsFunc(slices.Concat(u.rights.Sub, u.rights.SubDeny), func(entry string) bool { return strings.HasSuffix(entry, queueGroups) })
	for _, s := range subjects {
		if u.subscribe(s, false); queues {
			u.subscribe(s, true)
		}
	}
	for _, inbox := range inboxesOf(u) { // a push consumer needs a subscription to exactly its deliver subject
		u.subscribe(inbox, false)
		u.subscribe(strings.TrimSuffix(inbox, "r")+">", false)
	}
	u.subscribe(sharedInbox+".>", false)
	if u.inbox != "" { // users of one profile may share a private inbox
		u.subscribe(u.inbox+".>", false)
	}
}

// publishMarkers sends a marker on every subject of every account, and records where each one appears.
func (w *world) publishMarkers() {
	for _, o := range w.observers {
		for _, s := range w.subjects {
			for range w.repeats {
				w.newMarker(o.account, s)
			}
			if a := w.estate.account(o.account); a != nil && slices.ContainsFunc(a.Mappings, func(m mapping) bool { return covers(m.From, s) }) {
				w.newMarker(o.account, s).optional = true
			}
		}
	}
	w.sendMarkers()
	for _, s := range w.sightings() {
		m := w.markerIn(s.data)
		if m == nil {
			continue
		}
		if m.journey = append(m.journey, s.place); s.stream {
			if w.stored[s.name] == nil {
				w.stored[s.name] = map[string][]*marker{}
			}
			w.stored[s.name][s.subject] = append(w.stored[s.name][s.subject], m)
		}
	}
}

// noteLive records the markers that the users got by their subscriptions. For each user it returns one subject on which the user receives,
// and one that no stream stores.
func (w *world) noteLive() (heard, unstored map[*client]string) {
	heard, unstored = map[*client]string{}, map[*client]string{}
	for _, u := range w.users {
		for _, m := range u.take() {
			found := w.markerIn(m.data)
			if found == nil || forObserver(m) {
				continue
			}
			w.noteRead(u, found, liveMessage, evidence{way: "subscription"})
			if m.via != m.subject {
				continue
			}
			heard[u] = max(heard[u], m.subject)
			if !slices.ContainsFunc(found.journey, func(p place) bool { return p.stream }) {
				unstored[u] = max(unstored[u], m.subject)
			}
		}
	}
	return heard, unstored
}

func (w *world) sendMarkers() {
	for _, m := range w.markers {
		subject := m.origin.name
		if m.optional {
			subject = unmapped + subject
		}
		w.observerOf(m.origin.account).publish(subject, "", m.data)
	}
}

// forObserver reports whether a message is one that only the observer's consumer has caused.
func forObserver(m message) bool { return strings.Contains(m.reply, "."+watchConsumer+".") }

// findInboxes returns the first inbox on which each user receives.
func (w *world) findInboxes() map[*client]string {
	for _, u := range w.users {
		for _, inbox := range inboxesOf(u) {
			w.observerOf(u.account).publish(inbox, "", "")
		}
	}
	w.settle()
	inboxes := map[*client]string{}
	for _, u := range w.users {
		received := u.take()
		for _, inbox := range slices.Backward(inboxesOf(u)) {
			if slices.ContainsFunc(received, func(m message) bool { return m.via == inbox }) {
				inboxes[u] = inbox
			}
		}
		// If a deny keeps a pulled message from its only subscriber, the server tries again without pause, and is never idle.
		if inboxes[u] != "" {
			w.observerOf(u.account).subscribe(inboxes[u], false)
		}
	}
	w.discard()
	return inboxes
}

// reader is a client that reads streams, and the subject on which it receives.
type reader struct {
	*client
	inbox    string
	optional bool
}

func (w *world) readStreams(r reader) {
	for _, s := range w.streamsIn(r.account) {
		subjects := sorted.Keys(w.stored[s.name])
		for _, subject := range subjects {
			r.publish(jsAPI+"STREAM.MSG.GET."+s.name, r.inbox, toJSON(object{"last_by_subj": subject}))
		}
		w.noteStored(r, s, "message get")
		for _, subject := range subjects {
			r.publish(jsAPI+"DIRECT.GET."+s.name, r.inbox, toJSON(object{"last_by_subj": subject}))
			r.publish(jsAPI+"DIRECT.GET."+s.name+"."+subject, r.inbox, "")
		}
		w.noteStored(r, s, "direct get")
		w.consume(r, s)
		for _, c := range w.consumersOf(s) {
			w.pull(r, s, c)
		}
	}
}

func (w *world) consume(r reader, s storedStream) {
	config := object{"deliver_subject": r.inbox, "ack_policy": "none"}
	w.createAs(r.client, s, sorted.Keys(w.stored[s.name]), config, func() { w.noteStored(r, s, "new consumer") })
}

// pull takes the messages of an existing consumer, and then replaces the consumer for the next user.
func (w *world) pull(r reader, s storedStream, c consumer) {
	r.optional = r.optional || w.estate.Form == asPolicy && c.name == existingConsumer // the policy does not declare it
	for _, request := range [][3]string{
		{"existing consumer", jsAPI + "CONSUMER.MSG.NEXT." + s.name + "." + c.name, "999"},
		{"acknowledgement that pulls", "$JS.ACK." + s.name + "." + c.name + ".1.1.1.1.1", "+NXT 999"},
	} {
		r.publish(request[1], r.inbox, request[2])
		if w.noteStored(r, s, request[0]) {
			w.deleteConsumer(s, c.name)
			w.createConsumer(c)
			return
		}
	}
}

// noteStored records the stored messages that the reader got in this step, and those that others overheard. It reports whether there were any.
func (w *world) noteStored(r reader, s storedStream, way string) (got bool) {
	w.sightings()
	for _, u := range w.users {
		e := evidence{way, r.optional}
		if u != r.client {
			e.way = "overheard inbox"
		}
		for _, m := range u.take() {
			if forObserver(m) || u != r.client && r.optional && r.id != observer {
				continue
			}
			for _, marker := range w.markersIn(m, s) {
				w.noteRead(u, marker, storedMessage, e)
				got = true
			}
		}
	}
	return got
}

// markersIn returns the markers that a reply from a stream shows. A get returns the last message of a subject. It stands for all messages
// of that subject, because each of them was once the last.
func (w *world) markersIn(m message, s storedStream) []*marker {
	if _, rest, ok := strings.Cut(m.header, "Nats-Subject: "); ok && strings.Contains(m.header, "Nats-Sequence: ") {
		subject, _, _ := strings.Cut(rest, "\r")
		return w.stored[s.name][subject]
	}
	if found := w.markerIn(m.data); found != nil {
		return []*marker{found}
	}
	var reply struct{ Message struct{ Subject string } }
	if strings.Contains(m.data, "stream_msg_get_response") && json.Unmarshal([]byte(m.data), &reply) == nil {
		return w.stored[s.name][reply.Message.Subject]
	}
	return nil
}
