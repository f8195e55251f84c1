package inbox

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"github.com/cotalctl/cotalctl/broker/aep/danger"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/wire/aep"
)

const (
	minutes     = 30 // how far back the session list reaches
	silence     = 5 * time.Minute
	shownOfList = 100
	lineBytes   = 200  // limit for a string from an agent
	maxID       = 1024 // limit for stored ids; a session with a longer id is not shown
)

// about holds a session's key, start time and title.
type about struct {
	key     string
	started time.Time
	title   string
	titleBy mark // the event from which the title was taken

	project   string // the name of its first folder
	projectBy mark
}

// mark holds the fields of an event that decide who may see it.
type mark struct {
	typ     string
	capture aep.Capture
}

// session summarizes a session. It keeps no events, because each can be 1 MiB.
type session struct {
	ref
	about
	agent, source, run string
	phase              string // working, idle, paused, ended
	hook               bool   // true if the session's last request came through the hook receiver
	order              struct{ id, phase string }
	stored             uint64 // sequence of the last event
	lastType           string
	lastAt             time.Time
	tools              [16]uint64 // sequences of the latest tool events, oldest first
	calls              [minutes]struct{ minute, requested, completed int }
	open               map[*request]bool // requests that a session.ended event may still close
}

func digest(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return hex.EncodeToString(sum[:12])
}

func line(text string) string { return strings.Clone(danger.Line(text, lineBytes)) }

// hostOf returns the host of a source in the form of AEP-0001 §5.1.
func hostOf(source string) string {
	_, rest, _ := strings.Cut(source, "://")
	host, _, _ := strings.Cut(rest, "/")
	return host
}

func minuteOf(t time.Time) int { return int(t.Unix() / 60) }

func newSession(e *eventlog.Entry) *session {
	return &session{
		ref:   ref{owner: strings.Clone(e.Owner), session: strings.Clone(e.Session)},
		about: about{key: digest(e.Owner, e.Session), started: e.At},
		agent: line(e.Agent), source: line(e.Source), phase: "working", open: map[*request]bool{},
	}
}

// apply updates the session, and reports whether it was paused, resumed or ended. Events may be out of order, because load scans them by
// type.
func (s *session) apply(e *eventlog.Entry) bool {
	if e.IsForeign() {
		if phase := map[string]string{"control.pause": "paused", "control.resume": "working"}[e.Type]; phase != "" && len(e.ID) <= maxID {
			s.order.id, s.order.phase = strings.Clone(e.ID), phase
		}
		return false
	}
	if e.At.Before(s.started) {
		s.started = e.At
	}
	s.name(e)
	s.locate(e)
	s.count(e)
	if e.Stored < s.stored {
		return false
	}
	was := s.phase
	if s.stored, s.lastAt = e.Stored, e.At; s.lastType != e.Type {
		s.lastType = strings.Clone(e.Type)
	}
	if e.Run != "" && e.Run != s.run && len(e.Run) <= maxID {
		s.run = strings.Clone(e.Run)
	}
	switch {
	case e.Type == "session.ended":
		s.phase = "ended"
	case e.Type == "control.accepted" && e.Cause == s.order.id && e.Cause != "":
		s.phase = s.order.phase
	case was == "paused":
	case e.Type == "run.finished" || e.Type == "run.failed" || e.Type == "run.cancelled":
		s.phase, s.run = "idle", ""
	case e.Type == "session.started" || e.Type == "run.started" || e.Type == "tool.requested" || e.Type == "attention.requested":
		s.phase = "working"
	}
	return s.phase != was && (s.phase == "ended" || s.phase == "paused" || was == "paused")
}

// locate names the session's project by its folder. At the default capture level, only a request has that.
func (s *session) locate(e *eventlog.Entry) {
	if s.project != "" || e.Capture < aep.Redacted || e.Type != "session.started" && e.Type != "attention.requested" {
		return
	}
	var data struct {
		Cwd  string `json:"cwd"`
		Hook struct {
			Cwd string `json:"cwd"`
		} `json:"cotalctl"`
	}
	if json.Unmarshal(e.Data, &data) == nil {
		folder := strings.TrimRight(cmp.Or(data.Cwd, data.Hook.Cwd), `/\`)
		s.project = line(folder[strings.LastIndexAny(folder, `/\`)+1:])
		s.projectBy = mark{strings.Clone(e.Type), e.Capture}
	}
}

// name sets the session's title to its label or, if it has none, to its first prompt.
func (s *session) name(e *eventlog.Entry) {
	if e.Capture < aep.Redacted || e.Type != "session.started" && (e.Type != "run.started" || s.title != "") {
		return
	}
	var data struct {
		Label  string `json:"label"`
		Prompt string `json:"prompt"`
	}
	if json.Unmarshal(e.Data, &data) == nil && data.Label+data.Prompt != "" {
		s.title, s.titleBy = line(cmp.Or(data.Label, data.Prompt)), mark{strings.Clone(e.Type), e.Capture}
	}
}

func (s *session) count(e *eventlog.Entry) {
	if !strings.HasPrefix(e.Type, "tool.") {
		return
	}
	if s.tools[0] == 0 {
		for i := range s.tools {
			s.tools[i] = e.Stored
		}
	}
	copy(s.tools[:], s.tools[1:])
	s.tools[len(s.tools)-1] = e.Stored

	minute := minuteOf(e.At)
	bar := &s.calls[minute%minutes]
	if bar.minute != minute {
		bar.minute, bar.requested, bar.completed = minute, 0, 0
	}
	if e.Type == "tool.requested" {
		bar.requested++
	} else {
		bar.completed++
	}
}

// sessions returns copies of the sessions for which pass returns true.
func (h *Inbox) sessions(pass func(*session) bool) (list []session) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	for _, s := range h.state.sessions {
		if pass(s) {
			list = append(list, *s)
		}
	}
	return list
}

// seesSession reports whether the login may see a session's last event, or its requests.
func (v *view) seesSession(s *session) bool {
	return v.sees(s.ref, mark{typ: s.lastType}) || len(s.open) > 0 && v.sees(s.ref, mark{typ: "attention.requested"})
}

func (v *view) title(at ref, a about) string {
	const idBytes = 4 // tells the sessions of one project apart; ids that sort by time differ at their ends
	titled := a.title != "" && v.sees(at, a.titleBy)
	located := a.project != "" && a.project != at.session && v.sees(at, a.projectBy)
	switch {
	case titled && located:
		return a.project + ": " + a.title
	case titled:
		return a.title
	case located && len(at.session) > 3*idBytes:
		return a.project + " (…" + line(at.session[len(at.session)-idBytes:]) + ")"
	case located:
		return a.project + " (" + line(at.session) + ")"
	}
	return line(at.session)
}

// working lists the sessions. recent has the requests of the last hour, and all that wait.
func (v *view) working(recent []*request) *Working {
	of, oldest := map[string][]*request{}, map[string]*request{}
	for _, r := range recent {
		of[r.about.key] = append(of[r.about.key], r)
		if r.waits(v.now) {
			oldest[r.about.key] = cmp.Or(oldest[r.about.key], r)
		}
	}
	list := v.sessions(func(s *session) bool {
		return oldest[s.key] != nil || v.now.Sub(s.lastAt) < minutes*time.Minute && v.seesSession(s)
	})
	rows := make([]Session, len(list))
	for i := range list {
		rows[i] = v.sessionRow(&list[i], oldest[list[i].key])
	}
	rank := func(s Session) int {
		return slices.Index([]string{"waits", "paused", "silent", "working", "idle", "ended"}, s.State)
	}
	slices.SortFunc(rows, func(a, b Session) int {
		if a.State == "waits" && b.State == "waits" && a.Since != b.Since {
			return cmp.Compare(a.Since, b.Since)
		}
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Title, b.Title), cmp.Compare(a.Key, b.Key))
	})
	w := &Working{Count: len(rows), List: rows[:min(len(rows), shownOfList)]}
	for i := range list {
		if at := slices.IndexFunc(w.List, func(row Session) bool { return row.Key == list[i].key }); at >= 0 {
			w.List[at].Bars, w.List[at].May = v.bars(&list[i], of[list[i].key]), v.orders(list[i].ref)
		}
	}
	return w
}

func (v *view) sessionRow(s *session, waiting *request) Session {
	row := Session{Key: s.key, Party: s.owner, Title: v.title(s.ref, s.about), Agent: s.agent, Host: hostOf(s.source),
		State: s.phase, Since: s.lastAt.UnixMilli()}
	if waiting != nil {
		row.State, row.Since, row.Request = "waits", waiting.At.UnixMilli(), waiting.key()
	} else if s.phase == "working" && v.now.Sub(s.lastAt) > silence {
		row.State = "silent"
	}
	return row
}

func (v *view) bars(s *session, requests []*request) []int {
	bars, first := make([]int, minutes), minuteOf(v.now)-minutes+1
	for _, c := range s.calls {
		if i := c.minute - first; i >= 0 && i < minutes && v.sees(s.ref, mark{typ: "tool.requested"}) {
			bars[i] = max(c.requested, c.completed)
		}
	}
	for _, r := range requests {
		end := v.now
		if o := v.outcome(r); o != nil && o.Via == "rule" {
			continue
		} else if o != nil {
			end = time.UnixMilli(o.At)
		}
		for i := max(minuteOf(r.At)-first, 0); i <= min(minuteOf(end)-first, minutes-1); i++ {
			bars[i] = -1
		}
	}
	return bars
}
