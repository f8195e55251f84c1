//go:build integration

package traffic_test

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// The parts of the server that send replies. Replies of the same part take the same path.
const (
	bySystem = "a system request"
	byAPI    = "an API request"
	byStream = "a get or pull"
	byAck    = "a stored message"
)

type request struct{ answeredBy, subject string }

// malformed is the body of every request. The server answers it with an error, and changes nothing.
const malformed = "{"

// requestsOf returns the requests to which the server may reply.
func (w *world) requestsOf(u *client) []request {
	list := []request{{bySystem, userInfo}, {byAPI, jsAPI + "INFO"}, {byAPI, jsAPI + "STREAM.CREATE." + newName}}
	for _, entry := range u.rights.Pub { // a grant gets an error reply even if its stream or filter does not exist
		if strings.HasPrefix(entry, jsAPI) && !strings.Contains(entry, "DIRECT") && !strings.Contains(entry, "NEXT") {
			list = append(list, request{byAPI, strings.NewReplacer("*", "x", ">", "x").Replace(entry)})
		}
	}
	for _, s := range w.streamsIn(u.account) {
		list = append(list, request{byAPI, jsAPI + "STREAM.INFO." + s.name}, request{byStream, jsAPI + "DIRECT.GET." + s.name})
		for _, subject := range w.subjects {
			if slices.ContainsFunc(u.rights.Pub, func(entry string) bool { return strings.Contains(entry, "DIRECT") }) || u.profile != "" {
				list = append(list, request{byStream, jsAPI + "DIRECT.GET." + s.name + "." + subject})
			}
		}
		for _, c := range w.consumersOf(s) {
			list = append(list, request{byStream, jsAPI + "CONSUMER.MSG.NEXT." + s.name + "." + c.name},
				request{byStream, "$JS.ACK." + s.name + "." + c.name + ".1.1.1.1.1"})
		}
	}
	for _, subject := range w.subjects {
		if len(w.streams) > 0 {
			list = append(list, request{byAck, subject})
		}
	}
	return list
}

// redirectReplies lets a user name each subject as the reply subject. It first finds the requests that get a reply, and then uses one for
// each path that replies take. It reports whether a stream of the user's account was among the senders.
func (w *world) redirectReplies(u *client) (byOwnStream bool) {
	requests := w.requestsOf(u)
	for i, r := range requests {
		for range w.repeats {
			u.publish(r.subject, probeInbox+strconv.Itoa(i), malformed)
		}
	}
	paths := replyPaths{}
	for _, s := range w.sightings() {
		i, ok := probeNumber(s)
		if !ok {
			continue
		}
		path := requests[i].answeredBy + " " + s.account
		if requests[i].answeredBy == byAck {
			stream, _, _ := strings.Cut(s.data, `"seq"`)
			path += stream
		}
		paths.add(path, i)
		byOwnStream = byOwnStream || requests[i].answeredBy == byStream
	}
	for _, i := range paths.probes() {
		for _, subject := range w.subjects {
			for range w.repeats {
				u.publish(requests[i].subject, subject, malformed)
			}
		}
		w.noteWrites(u, serverMessage, evidence{way: "reply to " + requests[i].answeredBy})
	}
	return byOwnStream
}

// replyPaths has, for each path that a reply has taken, the number of the first probe that caused it.
type replyPaths map[string]int

func (p replyPaths) add(path string, probe int) {
	if first, ok := p[path]; !ok || probe < first {
		p[path] = probe
	}
}

func (p replyPaths) probes() []int { return slices.Compact(slices.Sorted(maps.Values(p))) }

func probeNumber(s sighting) (int, bool) {
	number, ok := strings.CutPrefix(s.subject, probeInbox)
	i, err := strconv.Atoi(number)
	return i, ok && err == nil
}

// respond lets a user answer requests of the observers, which name each subject as the reply subject. An answer to an imported service goes
// to the requester's account. It is optional, because the requester has chosen its subject and no grant of the user is involved.
func (w *world) respond(u *client) {
	a := w.estate.account(u.account)
	if !u.rights.Responses && (a == nil || !slices.ContainsFunc(a.Exports, func(x export) bool { return x.Service })) {
		return
	}
	var origins []place
	for _, o := range w.observers {
		for _, subject := range w.subjects {
			origins = append(origins, place{account: o.account, name: subject})
		}
	}
	for _, inbox := range inboxesOf(u) {
		origins = append(origins, place{account: u.account, name: inbox})
	}
	ask := func(origin place, reply string) {
		for range w.repeats {
			w.observerOf(origin.account).publish(origin.name, reply, "?")
		}
	}
	w.subscribeEverywhere(u)
	defer u.unsubscribeAll()
	w.discard()
	for i, origin := range origins {
		ask(origin, probeInbox+strconv.Itoa(i))
	}
	paths := replyPaths{}
	for _, s := range w.answer(u, func(bool) []sighting { return w.sightings() }) {
		if i, ok := probeNumber(s); ok {
			paths.add(s.data+" "+s.account+" "+origins[i].account, i)
		}
	}
	for _, i := range paths.probes() {
		for _, subject := range w.subjects {
			ask(origins[i], subject)
		}
		w.answer(u, func(optional bool) []sighting { return w.noteWrites(u, serverMessage, evidence{"response", optional}) })
	}
}

// answer lets a user answer the requests that it has received: first those whose reply subject it sees, then those to an imported service.
// It returns what observe returns for both steps.
func (w *world) answer(u *client, observe func(optional bool) []sighting) (seen []sighting) {
	w.settle()
	received := u.take()
	w.discard()
	for _, viaService := range []bool{false, true} {
		var replies []string
		for _, m := range received {
			if m.data == "?" && m.reply != "" && !strings.HasPrefix(m.reply, "$JS.") && strings.HasPrefix(m.reply, "_R_.") == viaService {
				replies = append(replies, m.reply)
			}
		}
		for _, reply := range unique(replies) {
			u.publish(reply, "", strconv.FormatBool(viaService))
		}
		seen = append(seen, observe(viaService)...)
	}
	w.discard()
	return seen
}
