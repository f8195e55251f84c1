package doctor

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/shape"
)

// A limit is told from this share of it on, in percent.
const nearlyFull = 80

// From so many replicated streams and consumers on a server, Synadia warns (https://www.synadia.com/insights/checks/nats-high-ha-assets);
// so many are what the server's authors recommend at the most (https://github.com/nats-io/nats-server/issues/8350).
const (
	manyAssets = 1000
	mostAssets = 2000
)

// judgeRoom asks of every declared stream whether it takes more consumers: else the next agent gets no durable.
func judgeRoom(j *judging) []Result {
	return j.perDeclared("room for more consumers of each stream", func(h *holding) finding {
		var f finding
		have := map[string]int64{}
		f.unseen = h.eachConsumer(j.known(h), func(c heldConsumer) { have[c.stream]++ })
		account, n := j.claimsOf(h), 0
		for _, d := range j.declared(h) {
			s := h.streams[d.Name]
			if s == nil {
				continue // D030 says so
			}
			st, _ := s.any()
			if st == nil || s.offline() != "" {
				continue // D032 says so
			}
			n++
			most, whose := j.mostConsumers(account, st)
			if most <= 0 || have[d.Name]*100 < most*nearlyFull {
				continue
			}
			r := Result{Object: "stream " + d.Name, Status: Pass, Got: fmt.Sprintf("%d of %d consumers, %s", have[d.Name], most, whose),
				Hint: "raise the limit before it refuses a durable: cotalctl provision space NAME brings the account's up to date; a stream's own is max_consumers"}
			if have[d.Name] >= most {
				r.Status = Fail
			}
			f.rows = append(f.rows, r)
		}
		f.got = plural(n, "stream") + " with room"
		return f
	})
}

// claimsOf are those of the account that a holding is of; nil: none are known.
func (j *judging) claimsOf(h *holding) *Claims {
	for _, c := range j.accounts() {
		if c.Key == j.expect.Keys[h.account] {
			return c.want
		}
	}
	return nil
}

// mostConsumers is how many consumers a stream takes, and by whose word, as a server decides it: the lower of the stream's own number and the
// account's, else the server's default. 0 is no limit, or one that nobody told.
func (j *judging) mostConsumers(account *Claims, s *Stream) (most int64, whose string) {
	lower := func(n int64, of string) {
		if n > 0 && (most == 0 || n < most) {
			most, whose = n, of
		}
	}
	lower(shape.Number(s.Config["max_consumers"]), "the stream's own limit")
	if account == nil {
		return most, whose
	}
	limit, tiered := account.Limits[fmt.Sprintf("R%d consumers", shape.Number(s.Config["num_replicas"]))]
	if !tiered {
		limit = account.Limits["consumers"]
	}
	lower(limit, "the limit of its account")
	if most > 0 {
		return most, whose
	}
	for _, m := range j.legible() {
		if js := m.varz.JetStream; js != nil {
			lower(int64(js.MostConsumers), "the default of the servers")
		}
	}
	return most, whose
}

// judgeAssets counts the replicated streams and consumers of each server of a cluster. Each is a Raft group, which costs processor time while
// nothing happens, and an election when a server is lost.
func judgeAssets(j *judging) []Result { return j.assets(manyAssets, mostAssets) }

// assets gives a hint from many on, and fails from most on.
func (j *judging) assets(many, most int) []Result {
	return j.perServing(fmt.Sprintf("fewer than %d replicated streams and consumers", most), func(m *member) (string, Status, string) {
		js := m.varz.JetStream
		if js == nil || js.Meta == nil {
			return "", "", ""
		}
		const hint = "give durables one replica (replicas: 1 in the contract), add servers, or provision further spaces on another cluster"
		switch got := fmt.Sprint(js.HAAssets); {
		case js.HAAssets >= most:
			return got, Fail, hint
		case js.HAAssets >= many:
			return got, Pass, hint
		default:
			return got, Pass, ""
		}
	})
}
