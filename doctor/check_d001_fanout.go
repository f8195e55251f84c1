package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// judgeFanOut (D001) checks that all servers answered. It returns a result for each cluster that answered or was named, the connected one first.
func judgeFanOut(j *judging) []Result {
	s, v, e := j.snap, j.view, j.expect
	clusters := v.census.Clusters()
	out := []Result{}
	for _, c := range clusters {
		r := j.cluster(c, v.faults(c.Name))
		if s.Interrupted != "" || s.Varz.Endless != "" {
			r.Status, r.Hint = Skip, "run it again: the answers were cut off, so they prove nothing"
			r.Got = strings.Join(nonEmpty(s.Interrupted, s.Varz.Endless), "; ") + "; until then: " + r.Got
		}
		if r.Status != Pass && s.Routez.Refused != "" && r.Hint == hintUnprovable {
			r.Hint += " (ROUTEZ: " + s.Routez.Refused + ")"
		}
		if e.NoContract && r.Hint == hintUnprovable { // routes may have two addresses of one server
			r.Status = Pass
		}
		if len(clusters) > 1 {
			r.Object = label(c.Name)
		}
		out = append(out, r)
	}
	return out
}

func label(cluster string) string {
	if cluster == "" {
		return "servers without a cluster"
	}
	return "cluster " + cluster
}

func nonEmpty(in ...string) []string {
	return slices.DeleteFunc(in, func(s string) bool { return s == "" })
}

const (
	hintUnprovable = "pass --servers N: the answers do not prove how many servers there are; count those that are cut off too, because a " +
		"change on one side can undo a revocation on the other"
	hintUnnamed = "start the missing servers, or a new one in the place of one that was removed; if there are none, correct the number or " +
		"cluster name that --servers or --cluster states, or that was remembered; " + census.OnlyIfOff
	hintNamed  = "a server in --server did not answer through this connection: list only servers of one broker, and check their routes"
	hintFaults = "find out who sent these answers: only a server or an unrestricted system user can"
)

// cluster compares the servers that answered with the expected number (0 if unknown), and with those that routes and JetStream peers name.
func (j *judging) cluster(c *census.Cluster, faults []string) Result {
	r := Result{Status: Fail}
	stated := c.Stated
	missing := slice.Map(c.Absent(), census.Absentee.String)
	agreeing := c.Agreeing()
	absent := j.hintMissing(slice.Map(c.Absent(), func(a census.Absentee) string { return a.Name }))
	r.Want = "all servers that routes and JetStream know, or the number in --servers"
	if stated > 0 {
		r.Want = textfmt.Count(stated, "server")
		if unnamed := stated - len(c.Members) - len(missing); unnamed > 0 {
			missing, absent = append(missing, fmt.Sprintf("%d of unknown name", unnamed)), hintUnnamed
		}
	}
	r.Got = textfmt.Count(len(c.Members), "server")
	if len(c.Members) > 0 {
		r.Got += " (" + strings.Join(slice.Map(c.Members, func(s *census.Server) string { return s.Name }), ", ") + ")"
	}
	switch {
	case len(faults) > 0:
		r.Got, r.Hint = r.Got+"; "+strings.Join(faults, "; "), hintFaults
	case len(missing) > 0:
		r.Got, r.Hint = r.Got+"; missing: "+strings.Join(missing, ", "), absent
		greeted := slice.Filter(c.Absent(), func(a census.Absentee) bool { return strings.HasPrefix(a.Source, census.ByAddress) })
		if len(greeted) == len(missing) {
			r.Hint = hintNamed
		}
	case stated > 0 && len(c.Members) > stated:
		r.Hint = "state the number of servers that the cluster really has, or find out which one does not belong to it"
	case stated > 0:
		r.Status = Pass
	case !c.Proven():
		r.Got, r.Hint = r.Got+fmt.Sprintf("; the list may be incomplete: %s", agreed(agreeing)), hintUnprovable
	case len(agreeing) == 1:
		r.Status, r.Got = Pass, r.Got+"; "+agreeing[0]+" agree, and no source counts more"
	default:
		r.Status, r.Got = Pass, r.Got+"; "+agreed(agreeing)
	}
	return r
}

// hintMissing says what to do about servers that are known to exist, and have not answered.
func (j *judging) hintMissing(names []string) string {
	const start = "start the missing servers"
	if !slices.ContainsFunc(j.view.members, func(m *member) bool { return m.varz != nil && m.varz.meta() != nil }) {
		return start + "; remove one that is gone for good from the others' routes; " + census.OnlyIfOff
	}
	names = slices.DeleteFunc(names, func(name string) bool { return strings.Contains(name, " ") }) // JetStream's text for an unknown name
	noQuorum := func(m *member) bool {
		return m.varz != nil && m.varz.meta() != nil && j.peersOf(m) <= m.varz.meta().Size/2
	}
	if slices.ContainsFunc(j.view.members, noQuorum) {
		return start + "; too few are left to remove one, so start a new server under the name of one that is gone for good, and copy the " +
			"remaining stores first; " + census.OnlyIfOff
	}
	return start + "; if one is gone for good, its streams with one replica are lost (" + census.OnlyIfOff + "), and this removes it: " +
		j.removal(names...)
}

func agreed(sources []string) string {
	switch len(sources) {
	case 0:
		return "no source agrees with the answers"
	case 1:
		return "only " + sources[0] + " agree with the answers"
	}
	last := len(sources) - 1
	return strings.Join(sources[:last], ", ") + " and " + sources[last] + " agree"
}

// faults lists the contradictions in one cluster's answers, in a fixed order. A reply that names no server is attributed to the connected
// cluster.
func (v *view) faults(cluster string) []string {
	var out []string
	named := map[string]string{}
	for _, m := range slice.Filter(v.members, func(m *member) bool { return m.Cluster == cluster }) {
		if m.conflict {
			out = append(out, fmt.Sprintf("%s (%s) gave two different answers", m.Name, m.ID))
		}
		if m.unlinked {
			out = append(out, m.Name+" answered, but no route, gateway or leaf node connection leads to it")
		}
		if id, twice := named[m.Name]; twice {
			out = append(out, fmt.Sprintf("%s answered under two ids, %s and %s", m.Name, id, m.ID))
		}
		named[m.Name] = m.ID
	}
	for _, a := range v.malformed {
		switch {
		case a.server.ID == "" && cluster == v.home:
			out = append(out, fmt.Sprintf("a reply of %d bytes is malformed: %s", a.Bytes, a.Reason))
		case a.server.ID != "" && a.server.Cluster == cluster:
			out = append(out, fmt.Sprintf("a reply of %s is malformed: %s", a.server.Name, a.Reason))
		}
	}
	if cluster == v.home {
		out = append(out, v.connectedFaults()...)
	}
	return repeated(out)
}

// maxFaults limits the faults listed for one cluster. A flood of replies could produce any number.
const maxFaults = 20

// repeated collapses duplicates into one text with a count, and keeps at most maxFaults texts.
func repeated(texts []string) []string {
	times, out := map[string]int{}, []string{}
	for _, text := range texts {
		if times[text]++; times[text] == 1 {
			out = append(out, text)
		}
	}
	more := len(out) - maxFaults
	out = out[:min(len(out), maxFaults)]
	for i, text := range out {
		if n := times[text]; n > 1 {
			out[i] = fmt.Sprintf("%s (%d times)", text, n)
		}
	}
	if more > 0 {
		out = append(out, fmt.Sprintf("and %d more faults", more))
	}
	return out
}

// connectedFaults compares the connection's INFO with the answer of the same server.
func (v *view) connectedFaults() []string {
	i := slices.IndexFunc(v.members, func(m *member) bool { return m.ID == v.connected.ID })
	if i < 0 {
		return []string{fmt.Sprintf("the connection's own server %s (%s) did not answer", v.connected.Name, v.connected.ID)}
	}
	if m := v.members[i]; m.Server != v.connected && !m.conflict {
		return []string{fmt.Sprintf("%s answered as %+v, but its INFO says %+v", m.Name, m.Server, v.connected)}
	}
	return nil
}
