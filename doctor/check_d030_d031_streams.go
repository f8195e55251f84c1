package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// judgeStreams (D030) checks that every declared stream exists. If a server did not answer, a missing stream is a skip: it may be on that
// server.
func judgeStreams(j *judging) []Result {
	return j.perDeclared("every declared stream and bucket", func(h *seenAccount) finding {
		var f finding
		declared := j.declared(h)
		for _, d := range declared {
			if h.streams[d.Name] != nil {
				continue
			}
			r := Result{Object: "stream " + d.Name, Status: Fail, Got: "absent",
				Hint: "its messages are lost unless a backup has them, so first find out who deleted it; to create it again, empty, run " + j.provisioner()}
			if j.expect.Shape.Unmanaged(h.account, d.Name) {
				r.Hint = "it is declared with manage: false, so its owner has to create it"
			}
			if unseen := cmp.Or(h.unseen, j.withoutLeader()); unseen.why != "" {
				r.Status = Skip
				r.Got = unseen.why
				r.Hint = unseen.hint
			}
			f.rows = append(f.rows, r)
		}
		f.got = textfmt.Count(len(declared), "stream") + " present"
		return f
	})
}

// withoutLeader returns a reason if servers of a cluster know no leader. Their peers may then have streams of which they know nothing.
func (j *judging) withoutLeader() skipReason {
	alone := func(m *member) bool { return m.varz != nil && m.varz.meta() != nil && m.varz.meta().Leader == "" }
	if slices.ContainsFunc(j.view.members, alone) {
		return skipReason{"JetStream has no leader, and a server that has not answered may have it", "see " + idLeader}
	}
	return skipReason{}
}

// judgeSettings (D031) compares a stream's configuration on its leader with the declaration, and on each replica with the leader's. Disabled
// schedules are left to D011.
func judgeSettings(j *judging) []Result {
	if j.expect.Shape == nil {
		return append(j.recognized(), j.borrowed()...)
	}
	return append(j.managed(), j.borrowed()...)
}

// borrowed checks that the streams which a policy does not manage still store its subjects.
func (j *judging) borrowed() (rows []Result) {
	used := cmp.Or(j.expect.Used, &resources.Space{})
	for _, d := range used.Streams {
		if !used.Unmanaged(d.Account, d.Name) || used.Remote(d) {
			continue
		}
		h := j.holderOf(d)
		if h == nil {
			continue
		}
		actual := h.config(d.Name)
		var lacking []string
		for _, stated := range d.Config.Patterns("subjects") {
			if !subject.AnyOverlap(actual.Patterns("subjects"), []subject.Pattern{stated}) {
				lacking = append(lacking, string(stated))
			}
		}
		if copies := actual["mirror"] != nil || actual["sources"] != nil; len(lacking) > 0 && !copies {
			rows = append(rows, Result{Object: h.streamObject(d.Name), Status: Fail, Got: "it does not store " + strings.Join(lacking, ", "),
				Want: "it stores the subjects that the policy states",
				Hint: "it is declared with manage: false, so its owner has to add that subject; or correct the policy"})
		}
	}
	return rows
}

// managed is D031 in a space.
func (j *judging) managed() []Result {
	return j.perDeclared(wantSettings, func(h *seenAccount) finding {
		f := finding{unseen: h.unseen}
		n := 0
		for _, d := range j.declared(h) {
			s := h.streams[d.Name]
			if s == nil {
				continue
			}
			actual, server := s.anyCopy()
			if actual == nil || s.offline() != "" {
				continue // reported by D032
			}
			n++
			if r, differs := j.drift(h, d, actual.Config); differs {
				r.Server = at(server)
				f.rows = append(f.rows, r)
			}
			for _, c := range s.copies {
				changes := resources.Diff(c.Config, actual.Config)
				if c.server == server || len(changes) == 0 {
					continue
				}
				f.rows = append(f.rows, Result{Object: "stream " + d.Name, Status: Fail, Server: at(c.server), Got: texts(changes, nil),
					Want: "the settings of its leader" + on(server) + " (actual → the leader's)",
					Hint: "this replica is out of date: restart the server, and check that it then matches the leader"})
			}
		}
		if n > 0 { // otherwise D030 reports the missing streams
			f.got = textfmt.Count(n, "stream") + " as declared"
		}
		return f
	})
}

const wantSettings = "the declared settings (actual → declared)"

// recognized is D031 without a space directory. Nothing then says with which replicas and limits the space was made, or by which program.
// So only a protected setting fails, and other differences are advice.
func (j *judging) recognized() []Result {
	type declaration struct {
		shape  *resources.Space
		stream resources.Stream
	}
	declared := map[string][]declaration{}
	for _, shape := range j.expect.Recognized {
		for _, d := range shape.Streams {
			declared[d.Name] = append(declared[d.Name], declaration{shape, d})
		}
	}
	return perSeenAccount(j.stores(), wantSettings, func(h *seenAccount) (f finding) {
		n := 0
		for _, name := range h.names() {
			for _, known := range declared[name] {
				shape, d, actual := known.shape, known.stream, h.config(name)
				if !subject.AnyOverlap(d.Config.Patterns("subjects"), actual.Patterns("subjects")) {
					continue // absent, or somebody's own stream of that name
				}
				n++
				changes := slices.DeleteFunc(shape.StreamDiff(d, actual), func(c resources.Change) bool {
					return c.Field == "num_replicas" || strings.HasPrefix(c.Field, "metadata") || shape.Outdated(d, c)
				})
				if len(changes) == 0 {
					continue
				}
				r := Result{Object: h.streamObject(d.Name), Status: Pass, Got: texts(changes, d.Protect), Hint: "unless that is meant, change it with nats stream edit"}
				if !shape.Policy() && slices.ContainsFunc(changes, func(c resources.Change) bool { return slices.Contains(d.Protect, c.Field) && resources.Weakens(c) }) {
					r.Status, r.Hint = Fail, "find out who changed it, and change it back: the contract's permissions rely on a protected setting"
				}
				f.rows = append(f.rows, r)
			}
		}
		if n > 0 {
			f.got = textfmt.Count(n, "stream") + " compared"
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

// drift returns a failing result if a stream's settings differ from its declaration.
func (j *judging) drift(h *seenAccount, d resources.Stream, actual resources.Config) (Result, bool) {
	changes := slices.DeleteFunc(j.expect.Shape.StreamDiff(d, actual), func(c resources.Change) bool { return c.Field == schedules && c.New == true })
	if len(changes) == 0 {
		return Result{}, false
	}
	if !slices.ContainsFunc(changes, func(c resources.Change) bool { return !j.expect.Shape.Outdated(d, c) }) {
		return Result{Object: "stream " + d.Name, Status: Pass, Got: texts(changes, nil),
			Hint: "these are the settings of an earlier release, and " + j.provisioner() + " updates them"}, true
	}
	r := Result{Object: "stream " + d.Name, Status: Fail, Got: texts(changes, d.Protect),
		Hint: "find out who changed it; " + j.provisioner() + " changes it back, and shows its plan with --plan"}
	weakens := func(c resources.Change) bool {
		return slices.Contains(d.Protect, c.Field) && resources.Weakens(c) && !j.expect.Shape.Outdated(d, c)
	}
	if refused := !d.Update || slices.ContainsFunc(changes, weakens); refused && !j.expect.Shape.Policy() {
		r.Hint = "find out who changed it; provisioning refuses to change it back, but this does"
		if slices.ContainsFunc(changes, lowersLimit) {
			r.Hint += ", and messages beyond the declared limit are lost"
		}
		r.Hint += ": " + j.inAccount(h, append([]string{"stream", "edit", d.Name}, editFlags(d, changes)...)...)
	}
	if slices.ContainsFunc(changes, resources.Irreversible) {
		r.Hint = "the broker refuses to change this back: find out who changed it, save its messages, and provision it again"
	}
	return r, true
}

// lowersLimit reports whether a change can make a stream remove messages. Less than 1 is no limit.
func lowersLimit(c resources.Change) bool {
	actual := resources.Number(c.Old)
	declared := resources.Number(c.New)
	return jsmodel.Stream.Of(c.Field).Drops && declared > 0 && (actual <= 0 || declared < actual)
}

// editFlags returns the flags with which nats stream edit makes some changes. For other settings than subjects and limits, it opens an editor.
func editFlags(d resources.Stream, changes []resources.Change) (flags []string) {
	unset := map[string]any{"discard": "old", "max_msgs": -1, "max_bytes": -1, "max_msg_size": -1, "max_msgs_per_subject": -1, "max_consumers": -1}
	for _, c := range changes {
		if c.Field == "subjects" {
			flags = append(flags, slice.Map(d.Config.Patterns(c.Field), func(p subject.Pattern) string { return "--subjects=" + string(p) })...)
			continue
		}
		if unset[c.Field] == nil {
			return []string{"--interactive"}
		}
		flags = append(flags, fmt.Sprintf("--%s=%v", strings.ReplaceAll(c.Field, "_", "-"), cmp.Or(c.New, unset[c.Field])))
	}
	return flags
}

// texts formats changes and marks those of protected settings.
func texts(changes []resources.Change, protected []string) string {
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
