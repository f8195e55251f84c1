package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
)

const wantProof = "one server, in no cluster, and no gateway or leaf node that extends the accounts"

// judgeProof (D040) reports signs that there is more than one server. Only on a single server does a missing connection prove that a client is
// gone (the single-server proof). This is a note unless the operator requires that proof, because a cluster is healthy too.
func judgeProof(j *judging) []Result {
	if !j.expect.Proof && !j.expect.SingleServer {
		return nil
	}
	r := Result{Status: Pass, Want: wantProof}
	broken, unseen := j.breaks(), j.unprovenSingle()
	switch {
	case len(broken) > 0:
		r.Got = strings.Join(broken, "; ")
		r.Hint = "on this broker a missing connection does not prove that its client is gone, so operations that need that proof stay pending"
		if j.expect.SingleServer {
			r.Status, r.Hint = Fail, "run the space on one server without gateways or leaf nodes, or omit --single-server"
		}
	case unseen.why != "":
		r.Status, r.Got, r.Hint = Skip, unseen.why, unseen.hint
	default:
		r.Got = "holds: " + j.view.members[0].Name + " alone"
	}
	return []Result{r}
}

// breaks lists the reasons why the deployment is not just one server, in a fixed order.
func (j *judging) breaks() []string {
	var names, clusters, links []string
	for _, m := range j.view.members {
		names = append(names, m.Name)
		if m.Cluster != "" {
			clusters = append(clusters, m.Cluster)
		}
		if m.gateways != nil && (m.gateways.Name != "" || len(m.gateways.Clusters) > 0) || m.varz != nil && m.varz.Gateway != "" {
			links = append(links, "a gateway on "+m.Name)
		}
		if m.leafs == nil {
			continue
		}
		for _, l := range m.leafs.Leafs {
			if j.extends(l.Account) {
				links = append(links, fmt.Sprintf("a leaf node connection of %s to %s", m.Name, l.Name))
			}
		}
	}
	out := slice.Map(sortedSet(clusters), func(c string) string { return "cluster " + c })
	if len(names) > 1 {
		out = append(out, fmt.Sprintf("%d servers (%s)", len(names), strings.Join(names, ", ")))
	}
	return append(out, slices.Compact(links)...)
}

// extends reports whether account belongs to the space or is the system account. If the space's accounts are unknown, it returns true.
func (j *judging) extends(account string) bool {
	if len(j.expect.Keys) == 0 || slices.Contains(slices.Collect(maps.Values(j.expect.Keys)), account) {
		return true
	}
	return slices.ContainsFunc(j.view.members, func(m *member) bool { return m.varz != nil && m.varz.SystemAccount == account })
}

// unprovenSingle returns why there may be more servers than were seen.
func (j *judging) unprovenSingle() skipReason {
	for _, r := range judgeFanOut(j) {
		if r.Status != Pass {
			return skipReason{"the list of servers is not proven complete", hintFanOut}
		}
	}
	for _, m := range j.view.members {
		if why, _ := m.unreadable(); why != "" {
			return skipReason{m.Name + " gave " + why, hintFanOut}
		}
		if m.gateways == nil || m.leafs == nil {
			return skipReason{m.Name + " did not report its gateways and leaf nodes", hintCredential}
		}
	}
	if len(j.view.members) == 0 {
		return skipReason{"no server answered", hintFanOut}
	}
	return skipReason{}
}
