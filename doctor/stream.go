package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/shape"
)

const (
	idSchedules = "D011"
	idStreams   = "D030"
	idReplicas  = "D032"

	idUndeclared = "D033"
)

func streamChecks() []check {
	return []check{
		{idSchedules, "schedules usable", judgeSchedules},
		{idStreams, "streams present", judgeStreams},
		{"D031", "stream settings", judgeSettings},
		{idReplicas, "stream replicas", judgeReplicas},
		{idUndeclared, "undeclared streams", judgeUndeclared},
	}
}

// finding is a check's outcome for one account.
type finding struct {
	rows   []Result
	got    string    // text of the passing row, used if no other row fails or skips
	unseen blindness // what the check could not look at
}

// perHolding returns a check's rows for each account of the space: the rows from look, then a skip if something was unseen, or else a pass
// if nothing is wrong. An empty finding gives no rows.
func (j *judging) perHolding(want string, look func(h *holding) finding) []Result {
	if j.expect.Shape == nil {
		return nil
	}
	var out []Result
	for _, h := range j.holdings() {
		f := finding{unseen: h.unseen}
		if !h.absent {
			f = look(h)
		}
		whole := Result{Object: "account " + h.account, Status: Skip, Got: f.unseen.why, Want: want, Hint: f.unseen.hint}
		for _, r := range f.rows {
			if r.Want == "" {
				r.Want = want
			}
			out = append(out, r)
		}
		switch {
		case f.unseen.why != "":
			out = append(out, whole)
		case !slices.ContainsFunc(f.rows, func(r Result) bool { return r.Status != Pass }) && f.got != "":
			whole.Status, whole.Got = Pass, f.got
			out = append(out, whole)
		}
	}
	return out
}

// perDeclared is perHolding, limited to accounts with declared streams.
func (j *judging) perDeclared(want string, look func(h *holding) finding) []Result {
	return j.perHolding(want, func(h *holding) finding {
		if len(j.declared(h)) == 0 {
			return finding{}
		}
		return look(h)
	})
}

// declared returns an account's declared streams, sorted by name. A stream of another JetStream domain is included only if it was seen.
func (j *judging) declared(h *holding) []shape.Stream {
	var out []shape.Stream
	for _, s := range j.expect.Shape.Streams {
		if s.Account == h.account && (!j.expect.Shape.Remote(s) || h.streams[s.Name] != nil) {
			out = append(out, s)
		}
	}
	slices.SortFunc(out, func(a, b shape.Stream) int { return compareText(a.Name, b.Name) })
	return out
}

// provisioner returns the command that creates and updates the declared streams.
func (j *judging) provisioner() string {
	if j.expect.Shape.Policy() {
		return "cotalctl apply FILE"
	}
	return "cotalctl provision space"
}

// at converts a server name to Result.Server; "" becomes nil.
func at(server string) *string {
	if server == "" {
		return nil
	}
	return &server
}

// judgeStreams (D030) checks that every declared stream exists. While a server is silent, a missing stream is a skip: it may be on that
// server.
func judgeStreams(j *judging) []Result {
	return j.perDeclared("every declared stream and bucket", func(h *holding) finding {
		var f finding
		declared := j.declared(h)
		for _, d := range declared {
			if h.streams[d.Name] != nil {
				continue
			}
			r := Result{Object: "stream " + d.Name, Status: Fail, Got: "absent",
				Hint: j.provisioner() + " makes it anew, without what it held: find out first who deleted it"}
			if j.expect.Shape.Unmanaged(h.account, d.Name) {
				r.Hint = "it is declared with manage: false, so its owner has to create it"
			}
			if h.unseen.why != "" {
				r.Status, r.Got, r.Hint = Skip, "not seen: "+h.unseen.why, h.unseen.hint
			}
			f.rows = append(f.rows, r)
		}
		f.got = plural(len(declared), "stream") + " present"
		return f
	})
}

// judgeSettings (D031) compares each declared stream's leader with the declaration, and the other replicas with the leader. Disabled
// schedules are left to D011.
func judgeSettings(j *judging) []Result {
	return j.perDeclared("the declared settings (held → declared)", func(h *holding) finding {
		f := finding{unseen: h.unseen}
		n := 0
		for _, d := range j.declared(h) {
			s := h.streams[d.Name]
			if s == nil {
				continue
			}
			held, server := s.any()
			if held == nil || s.offline() != "" {
				continue // reported by D032
			}
			n++
			if r, differs := j.drift(d, held.Config); differs {
				r.Server = at(server)
				f.rows = append(f.rows, r)
			}
			for _, c := range s.copies {
				changes := shape.Diff(c.Config, held.Config)
				if c.server == server || len(changes) == 0 {
					continue
				}
				f.rows = append(f.rows, Result{Object: "stream " + d.Name, Status: Fail, Server: at(c.server), Got: texts(changes, nil),
					Want: "the settings of its leader" + on(server) + " (held → the leader's)",
					Hint: "its copy is stale: restart this server, and see whether it follows the leader then"})
			}
		}
		if n > 0 { // otherwise D030 reports the missing streams
			f.got = plural(n, "stream") + " as declared"
		}
		return f
	})
}

func on(server string) string {
	if server == "" {
		return ""
	}
	return " on " + server
}

// drift returns a failing row if a stream's settings differ from its declaration.
func (j *judging) drift(d shape.Stream, held shape.Config) (Result, bool) {
	changes := slices.DeleteFunc(j.expect.Shape.StreamDiff(d, held), func(c shape.Change) bool { return c.Field == schedules && c.New == true })
	if len(changes) == 0 {
		return Result{}, false
	}
	r := Result{Object: "stream " + d.Name, Status: Fail, Got: texts(changes, d.Protect),
		Hint: "find out who changed it; " + j.provisioner() + " --plan shows the same difference, and without --plan it is changed back"}
	if slices.ContainsFunc(changes, shape.Irreversible) {
		r.Hint = "the broker refuses to change this back: find out who made it so, move what it holds, and provision it anew"
	}
	return r, true
}

// texts formats changes and marks those of protected settings.
func texts(changes []shape.Change, protected []string) string {
	var out []string
	for _, c := range changes {
		text := c.String()
		if slices.Contains(protected, c.Field) {
			text += " (protected)"
		}
		out = append(out, text)
	}
	return strings.Join(out, "; ")
}

const (
	schedules      = "allow_msg_schedules"
	schedulesLevel = 2 // the API level that admits schedules (nats-server jetstream_versioning.go)
)

// judgeSchedules (D011) checks that streams declared with schedules have them enabled, on servers that support them.
func judgeSchedules(j *judging) []Result {
	return j.perDeclared("schedules on, at API level 2 or above", func(h *holding) finding {
		var f finding
		n := 0
		for _, d := range j.declared(h) {
			if d.Config[schedules] != true {
				continue
			}
			n++
			f.rows = append(f.rows, j.scheduled(h, d)...)
		}
		if n == 0 {
			return finding{}
		}
		f.unseen, f.got = h.unseen, plural(n, "stream")+" with schedules"
		return f
	})
}

func (j *judging) scheduled(h *holding, d shape.Stream) []Result {
	row := Result{Object: "stream " + d.Name, Status: Skip}
	s := h.streams[d.Name]
	if s == nil {
		row.Got, row.Hint = "absent", "see "+idStreams
		return []Result{row}
	}
	held, server := s.any()
	if held == nil || s.offline() != "" {
		row.Got, row.Hint = "offline", "see "+idReplicas
		return []Result{row}
	}
	var out []Result
	if held.Config[schedules] != true {
		row.Status, row.Server, row.Got = Fail, at(server), "schedules off"
		row.Hint = "find out who turned them off and turn them on again: what a client schedules is refused, and what was armed does not fire"
		out = append(out, row)
	}
	for _, c := range s.copies {
		for _, m := range j.view.members {
			if m.Name != c.server || m.varz == nil || m.varz.JetStream == nil || m.varz.JetStream.APILevel >= schedulesLevel {
				continue
			}
			low := Result{Object: "stream " + d.Name, Status: Fail, Server: at(c.server), Got: fmt.Sprintf("API level %d", m.varz.JetStream.APILevel),
				Hint: "upgrade nats-server on this server: it would take the stream offline"}
			if _, status, _ := lookFloor(m.Version, j.floors.Version); j.floors.Version != "" && status != Pass {
				low.Status, low.Hint = Skip, "see D002"
			} else if j.expect.APILevel >= schedulesLevel {
				low.Status, low.Hint = Skip, "see D010"
			}
			out = append(out, low)
		}
	}
	return out
}
