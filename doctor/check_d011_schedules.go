package doctor

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
)

const (
	schedules      = "allow_msg_schedules"
	schedulesLevel = 2 // the lowest JetStream API level with schedules (nats-server jetstream_versioning.go)
)

// judgeSchedules (D011) checks that streams declared with schedules have them enabled, on servers that support them.
func judgeSchedules(j *judging) []Result {
	return j.perDeclared("schedules enabled, with API level 2 or above", func(h *seenAccount) finding {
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
		f.unseen, f.got = h.unseen, textfmt.Count(n, "stream")+" with schedules"
		return f
	})
}

func (j *judging) scheduled(h *seenAccount, d resources.Stream) []Result {
	row := Result{Object: "stream " + d.Name, Status: Skip}
	s := h.streams[d.Name]
	if s == nil {
		row.Got, row.Hint = "absent", "see "+idStreams
		return []Result{row}
	}
	actual, server := s.anyCopy()
	if actual == nil || s.offline() != "" {
		row.Got, row.Hint = "offline", "see "+idReplicas
		return []Result{row}
	}
	var out []Result
	if actual.Config[schedules] != true {
		row.Status, row.Server, row.Got = Fail, at(server), "schedules off"
		row.Hint = "find out who turned them off and turn them on again: new schedules are refused, and existing ones do not fire"
		out = append(out, row)
	}
	for _, c := range s.copies {
		for _, m := range j.view.members {
			if m.Name != c.server || m.varz == nil || m.varz.JetStream == nil || m.varz.JetStream.APILevel >= schedulesLevel {
				continue
			}
			low := Result{Object: "stream " + d.Name, Status: Fail, Server: at(c.server), Got: fmt.Sprintf("API level %d", m.varz.JetStream.APILevel),
				Hint: "upgrade nats-server on this server: it would take the stream offline"}
			if _, status, _ := compareVersion(m.Version, j.floors.Version); j.floors.Version != "" && status != Pass {
				low.Status, low.Hint = Skip, "see D002"
			} else if j.expect.APILevel >= schedulesLevel {
				low.Status, low.Hint = Skip, "see D010"
			}
			out = append(out, low)
		}
	}
	return out
}
