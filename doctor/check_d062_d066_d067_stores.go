package doctor

import (
	"fmt"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
)

// judgeFull (D062) reports streams and accounts that refuse the next message, or soon will.
func judgeFull(j *judging) []Result {
	if j.snap.Health == nil {
		return nil
	}
	return j.perStore("room for another message of the usual size", func(h *seenAccount, streams []*seenStream) (f finding) {
		next := map[any]int64{} // the most that a usual message takes, by kind of storage
		for _, s := range streams {
			st, server := s.anyCopy()
			if st == nil {
				continue
			}
			f.got = "no stream is full"
			next[st.Config["storage"]] = max(next[st.Config["storage"]], st.usualSize()*max(1, resources.Number(st.Config["num_replicas"])))
			if r, ok := st.fullness(); ok {
				r.Object, r.Server = h.streamObject(s.name), at(server)
				if j.unneeded(h, s.name) {
					r.Status = Pass
				}
				f.rows = append(f.rows, r)
			}
		}
		for _, u := range h.usage { // D026 has the limits of a space's accounts
			f.rows = append(f.rows, h.fullness(u.Tier, "disk", clamp(u.Store), u.Limits.Store, next["file"])...)
			f.rows = append(f.rows, h.fullness(u.Tier, "memory", clamp(u.Memory), u.Limits.Memory, next["memory"])...)
		}
		return f
	})
}

// usualSize is the mean size of the stored messages, in bytes.
func (s *Stream) usualSize() int64 { return clamp(s.Bytes / max(1, s.Messages)) }

// fill judges how much of a limit is used. A server refuses the message that would exceed it, so a full store stays below it by up to
// next. ok is false if there is nothing to say.
func fill(used, limit, next int64) (status Status, ok bool) {
	switch left := limit - used; {
	case limit <= 0:
		return "", false
	case left < max(next, 1):
		return Fail, true
	default:
		return Pass, left <= limit/10
	}
}

// fullness returns a result for a stream that refuses messages at its limits, and is at or near one.
func (s *Stream) fullness() (r Result, ok bool) {
	if s.Config["discard"] != "new" || s.Config["sealed"] == true {
		return r, false
	}
	r.Hint = "with discard: new it refuses messages at this limit: raise the limit, or remove messages"
	mostBytes, mostMessages := resources.Number(s.Config["max_bytes"]), resources.Number(s.Config["max_msgs"])
	if status, near := fill(clamp(s.Bytes), mostBytes, s.usualSize()); near {
		r.Status, r.Got = status, fmt.Sprintf("%s of its max_bytes of %s in use", textfmt.Size(clamp(s.Bytes)), textfmt.Size(mostBytes))
	}
	if status, near := fill(clamp(s.Messages), mostMessages, 1); near && r.Status != Fail {
		r.Status, r.Got = status, fmt.Sprintf("%d of its max_msgs of %d in use", s.Messages, mostMessages)
	}
	return r, r.Status != ""
}

const hintAccountFull = "raise the account's limit; if messages may be lost, purge or shrink its streams instead"

func (h *seenAccount) fullness(tier, kind string, used, limit, next int64) []Result {
	status, near := fill(used, limit, next)
	if !near {
		return nil
	}
	return []Result{{Object: "account " + h.account, Status: status,
		Got:  fmt.Sprintf("%s%s: %s of %s in use", kind, labeled(" of tier", tier), textfmt.Size(used), textfmt.Size(limit)),
		Hint: hintAccountFull}}
}

// maxQuiet is how long a mirror or source may go without a message or heartbeat. Heartbeats come every second.
const maxQuiet = 30 * time.Second

// originNotFound is the error that a mirror or source keeps from its last attempt until its next one.
const originNotFound = "stream not found"

// externalOrigins returns the names of a stream's mirror and sources that are in another account or domain.
func externalOrigins(config resources.Config) (names []string) {
	for _, origin := range jsplan.OriginSettings(config) {
		if origin["external"] != nil {
			name, _ := origin["name"].(string)
			names = append(names, name)
		}
	}
	return names
}

// judgeOrigins (D066) reports mirrors and sources that copy nothing, and mirrors that skip messages.
func judgeOrigins(j *judging) []Result {
	if j.snap.Health == nil {
		return nil
	}
	const hint = "check the origin's name, and across accounts or domains its API prefix and imports: cotalctl explain mirror STREAM --from A --to B"
	return j.perStore("contact with the origin", func(h *seenAccount, streams []*seenStream) (f finding) {
		for _, s := range streams {
			st, server := s.lead()
			if st == nil {
				continue // reported by D032
			}
			inAccount := func(name string) bool {
				exists := slices.ContainsFunc(streams, func(other *seenStream) bool { return other.name == name })
				return exists && !slices.Contains(externalOrigins(st.Config), name)
			}
			for _, o := range st.Origins {
				f.got = "every origin is in contact"
				r := Result{Object: h.streamObject(s.name), Server: at(server), Status: Pass, Hint: hint}
				skipped := uint64(0)
				if st.Config["mirror"] != nil && inAccount(o.Name) {
					skipped = skips(st, slice.Find(streams, func(other *seenStream) bool { return other.name == o.Name }))
				}
				switch {
				case skipped > 0:
					r.Status = Fail
					r.Got = fmt.Sprintf("is ahead of %s, which has begun again, and so skips its first %s", o.Name, textfmt.Count(int(skipped), "message"))
					r.Hint = "a mirror cannot go back: declare a mirror with a new name, and move its readers there; a source follows such a restart"
				case o.Error == originNotFound && inAccount(o.Name):
					r.Got = "does not copy from " + o.Name + " yet, which was created after it"
					r.Hint = "the server tries again by itself, within two minutes"
				case o.Error != "":
					r.Status, r.Got = Fail, "cannot copy from "+o.Name+": "+o.Error
				case o.Active < 0 && inAccount(o.Name):
					continue // the server connects it within seconds of a start
				case o.Active < 0: // also for a moment after a start
					r.Got = "has never heard from " + o.Name
				case o.Active > maxQuiet:
					r.Status, r.Got = Fail, fmt.Sprintf("last heard from %s %v ago", o.Name, o.Active.Round(time.Second))
				default:
					continue
				}
				if j.unneeded(h, s.name) {
					r.Status = Pass
				}
				f.rows = append(f.rows, r)
			}
		}
		return f
	})
}

// skips returns the last sequence of a mirror if its origin counts from 1 again and has not reached that, and otherwise 0. A mirror that
// was only read later than its origin is ahead too, but then it has the newest message.
func skips(mirror *Stream, of *seenStream) uint64 {
	origin, _ := of.lead()
	if origin == nil || origin.Last >= mirror.Last || origin.Last > 0 && !origin.Newest.After(mirror.Newest) {
		return 0
	}
	return mirror.Last
}

// judgeRedundancy (D067) advises on streams with one replica in a cluster that could have three.
func judgeRedundancy(j *judging) []Result {
	able := func(m *member) bool { return m.varz != nil && m.varz.meta() != nil && m.varz.meta().Size >= 3 }
	if h := j.snap.Health; h == nil || !h.Survey && j.expect.Shape == nil || !slices.ContainsFunc(j.view.members, able) {
		return nil
	}
	hint := "they stop with their server, and are lost with its disk: nats stream edit NAME --replicas 3"
	switch {
	case j.floors.Policy || j.expect.Shape != nil && j.expect.Shape.Policy():
		hint = "they stop with their server, and are lost with its disk: give each replicas: 3 in the policy, and apply it"
	case j.expect.Shape != nil:
		hint = "they stop with their server, and are lost with its disk: run " + j.provisioner() + " --replicas 3"
	}
	return j.perStore("three replicas in a cluster", func(h *seenAccount, streams []*seenStream) (f finding) {
		var alone []string
		for _, s := range streams {
			if config := h.config(s.name); config != nil && resources.Number(config["num_replicas"]) <= 1 {
				alone = append(alone, s.name)
			}
		}
		switch {
		case len(alone) > 0:
			f.rows = []Result{{Object: "account " + h.account, Status: Pass, Hint: hint,
				Got: fmt.Sprintf("%s with one replica (%s)", textfmt.Count(len(alone), "stream"), list(alone, maxPlaces))}}
		case len(streams) > 0:
			f.got = "every stream has several"
		}
		return f
	})
}
