package sandbox

import (
	"crypto/rand"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
	"github.com/cotalctl/cotalctl/matrix"
)

const policy = `policy: p
streams:
  S: {subjects: s.>}
buckets:
  b: {}
profiles:
  app:
    publish: s.{user}.x
    subscribe: news.*
  worker:
    consume: S
`

func planOf(c *contract.Contract, profiles ...string) *probe.Plan {
	topology, _ := c.Topology("")
	plan := must.Get(probe.NewPlan(c, topology, "p", rand.Reader))
	for _, name := range profiles {
		must.OK(plan.Add(c.Profiles[name]))
	}
	return plan
}

func probed(t *testing.T, plan *probe.Plan) *probe.Report {
	report := probe.NewReport()
	must.OK(Run(t.Context(), plan, report, Options{Wait: time.Minute, Now: time.Now, Rand: rand.Reader}))
	return report
}

// TestPlantedFaults changes the minted permissions but not the prediction. The probe must report the difference.
func TestPlantedFaults(t *testing.T) {
	t.Parallel()
	type set = compile.PermissionSet
	add := func(list *[]compile.Entry, pattern string) { *list = append(*list, compile.Entry{Pattern: pattern}) }
	withoutClosing := "" // newer servers need no closing deny
	if serverfacts.FinalStarAdmitsDeeper.HoldsOn(server.VERSION) {
		withoutClosing = "subscribe news.>: delivery of news.rest.x"
	}
	for _, tt := range []struct {
		want     string // one expected disagreement; "" means none
		plant    func(*set)
		redirect bool // the acknowledgement can still be redirected
	}{
		{"", func(*set) {}, true},
		{"publish far.away: allowed", func(s *set) { add(&s.Pub.Allow, "far.away") }, true},
		{"publish s.b.x: allowed", func(s *set) { add(&s.Pub.Allow, "s.*.x") }, true},
		{"publish $JS.API.CONSUMER.DELETE.S.worker: allowed", func(s *set) { add(&s.Pub.Allow, "$JS.API.CONSUMER.>") }, true},
		{"publish s.a.x: refused", func(s *set) { s.Pub.Allow = s.Pub.Allow[:len(s.Pub.Allow)-1] }, false},
		{withoutClosing, func(s *set) { s.Sub.Deny = nil }, true},
		{"subscribe news.*: no delivery of news.any", func(s *set) { add(&s.Sub.Deny, "news.any") }, true},
	} {
		plan := planOf(must.Get(matrix.ParsePolicy("p.yaml", []byte(policy))), "app")
		tt.plant(plan.Users[0].Set)
		report := probed(t, plan)
		var got []string
		for _, d := range report.Disagreements {
			got = append(got, d.Operation+": "+d.Got)
		}
		if tt.want == "" && len(got) > 0 || tt.want != "" && !slices.Contains(got, tt.want) {
			t.Errorf("got %q, want %q", got, tt.want)
		}
		if r := report.Residuals[0]; r.ID != "BASE-REDIRECT-ACK" || r.Possible != tt.redirect || (report.Effects.Stored > 0) != tt.redirect {
			t.Errorf("%s: got %+v and %+v, want possible and stored: %t", tt.want, r, report.Effects, tt.redirect)
		}
	}
}

// TestResidualsAreSeen declares every action as a residual of every row. Only those that the grants allow may be reported.
func TestResidualsAreSeen(t *testing.T) {
	t.Parallel()
	for profile, want := range map[string][]string{
		"app":    {"ack", "deliver", "learn-id", "receive", "server-state", "store", "system", "take-id"},
		"worker": {"any-filter", "api", "consumer.ack", "consumer.next", "metadata", "receive", "server-state", "status", "stored", "system"},
	} {
		c := must.Get(matrix.ParsePolicy("p.yaml", []byte(policy)))
		for _, action := range contract.ProbeActions() {
			c.Residuals[action] = &contract.Residual{ID: action, Probe: []string{action}}
			if !slices.ContainsFunc(trials(), func(t trial) bool { return slices.Contains(t.actions, action) }) {
				t.Errorf("no trial shows %s", action)
			}
		}
		for _, row := range c.Rows {
			row.Residuals = contract.ProbeActions()
		}
		var got []string
		for _, r := range probed(t, planOf(c, profile)).Residuals {
			if r.Possible {
				got = append(got, r.ID)
			}
		}
		if d := cmp.Diff(want, got); d != "" {
			t.Errorf("%s: %s", profile, d)
		}
	}
}
