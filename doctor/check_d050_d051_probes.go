package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

func judgeConnects(j *judging) []Result {
	p := j.snap.Proof
	if p == nil || p.Line == 0 {
		return nil
	}
	return j.perServer(fmt.Sprintf("the server accepts a CONNECT line of %d bytes", p.Line), func(m *member) (string, Status, string) {
		most, setting := m.varz.connectLine()
		if most < min(p.Line, j.floors.ControlLine) {
			return "its " + setting + " is too low", Skip, "see D004"
		}
		i := slices.IndexFunc(p.Connects, func(c ConnectProof) bool { return c.Of == m.ID })
		if i < 0 {
			j.unconfirmed("the largest credential on", m)
			return "not confirmed: no verified address leads to it, but its " + setting + " is high enough", Pass,
				"to try it, list its URL in --server, or give its address with --address " + m.Name + "=HOST:PORT"
		}
		return p.Connects[i].verdict("connected at "+p.Connects[i].Address, "the server's log says why; "+setting+" limits the CONNECT line")
	})
}

func judgeSchedule(j *judging) []Result {
	if j.snap.Proof == nil || j.snap.Proof.Schedule == nil {
		return nil
	}
	s := j.snap.Proof.Schedule
	r := Result{Want: "the scheduled message arrives"}
	r.Got, r.Status, r.Hint = s.verdict(fmt.Sprintf("fired %s after it was due", s.Late.Round(time.Millisecond)),
		"schedules need JetStream's API level 2 on every server, and a leader of the stream")
	return []Result{r}
}

func (t Tried) verdict(worked, hint string) (string, Status, string) {
	got, known, _ := strings.Cut(t.Error, "; hint: ") // Explain puts "; hint: " before the hint
	hint = cmp.Or(known, hint)
	switch {
	case t.Error == "":
		return worked, Pass, ""
	case t.Blind:
		return got, Skip, "run it again, with a larger --timeout; " + hint
	}
	return got, Fail, hint
}
