//go:build integration

package changes

import (
	"errors"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/apply/spacedir"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func stopAt(p rig.PolicyDir, steps int, policy string) bool {
	return stopIn(p, spacedir.Target{Dir: p.Dir}, p.Request(policy), steps)
}

// stopIn applies a policy but aborts after the given number of writes, as a kill would. It reports whether it aborted.
func stopIn(p rig.PolicyDir, into target.Target, req target.Request, steps int) bool {
	stop := errors.New("stopped")
	req.Wrote = func(string) error {
		if steps--; steps <= 0 {
			return stop
		}
		return nil
	}
	r, err := into.Plan(req)
	if err == nil {
		defer r.Close()
		err = r.Apply()
	}
	if !errors.Is(err, stop) {
		p.Check(err)
	}
	return err != nil
}

func TestApplyFinishesAStoppedRun(t *testing.T) {
	t.Parallel()
	first := "profiles: {web: {publish: a}, gone: {publish: g}, " + rig.FullProfile("a") + "}\nusers: {web: [stays, leaves], full: bob}"
	next := "buckets: {b: {}}\nprofiles: {web: {publish: b}, added: {publish: c}, " + rig.FullProfile("b") + "}\nusers: {web: stays, full: bob}"
	stride := rig.Sized(4, 1)
	for step, more := stride, true; more; step += stride {
		p := rig.NewPolicyDir(t)
		more = stopAt(p, step, first)
		p.Apply(0, first, "--yes")
		web := p.Mint("web")
		gone := p.Mint("gone")
		full := p.Mint("full", "--set", "user=alice")
		stays := p.HandOut("web.stays.creds")
		leaves := p.HandOut("web.leaves.creds")
		bob := p.HandOut("full.bob.creds")
		rig.Visit(t, p.Dir, func(d *keydir.Dir, url string) {
			more = stopAt(p, step, next) || more
			p.Apply(0, next, "--yes")
			p.Apply(0, next, "--plan", `\Ashop: nothing to do`)
			p.Publishes(rig.ConnectWith(t, url, web), "b", "a")
			p.Publishes(rig.ConnectWith(t, url, p.Mint("added")), "c", "a")
			p.Publishes(rig.ConnectWith(t, url, stays), "b", "a")
			p.Publishes(rig.ConnectWith(t, url, p.HandOut("full.bob.creds")), "b", "a")
			for _, ended := range []string{gone, full, leaves, bob} {
				rig.WantRefused(t, url, ended)
			}
			acc, err := d.Account("shop", "")
			p.Check(err)
			if got := len(acc.Claims.SigningKeys); got != 3 {
				t.Errorf("stopped at write %d: got %d signing keys, want the account's own and two profiles", step, got)
			}
		})
	}
}

func TestApplyOnACluster(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	const policy = "profiles: {root: {admin: true}}\nstreams: {S: {subjects: s}, ONE: {subjects: o, replicas: 1}, TWO: {subjects: t, replicas: 2}}"
	p.Apply(0, policy, "--yes")
	d, err := keydir.Open(p.Dir)
	p.Check(err)
	_, urls := rig.Cluster(t, d)
	p.Apply(0, policy, "--yes --server "+urls, `^applied on 3 of 3 servers`)
	p.Apply(0, policy, "--plan --server "+urls, `\Ashop: nothing to do, applied on 3 of 3 servers`)
	p.Apply(3, policy, "--yes")
	next := strings.Replace(policy, "profiles: {", "profiles: {app: {publish: s}, ", 1)
	p.Apply(0, next, "--yes --offline", "^No server was updated")
	p.Apply(3, next, "--plan --server "+urls, "a server does not have the policy")
	p.Apply(0, next, "--yes --server "+urls, `^applied on 3 of 3 servers`)
	js, err := natstest.LegacyJetStream(rig.ConnectWith(t, urls, p.Mint("root")))
	p.Check(err)
	for name, want := range map[string]int{"S": 3, "ONE": 1, "TWO": 2} {
		info, err := js.StreamInfo(name)
		p.Check(err)
		if info.Config.Replicas != want {
			t.Errorf("%s: got %d replicas, want %d", name, info.Config.Replicas, want)
		}
	}

	t.Log("The doctor's advice on the stream with one replica is followed.")
	stored := natstest.Must(js.Publish("o", nil))(t)
	doctor := []string{"doctor", "--dir", p.Dir, "--server", urls, "--timeout", rig.Patience.String()}
	setting := rig.PrintedValues(t, rig.WantText(t, 0, doctor), `^note D067 .*\(ONE\).*\n.*give each (replicas: \d) in the policy, and apply it`)[0]
	p.Apply(0, strings.Replace(next, "replicas: 1", setting, 1), "--yes --server "+urls)
	rig.WantText(t, 0, doctor, "^FIT", "!D067")
	natstest.WantCurrent(t, "stream ONE", natstest.Must(js.StreamInfo("ONE"))(t).Cluster)
	natstest.Must(js.GetMsg("ONE", stored.Sequence))(t)
	natstest.Must(js.Publish("o", nil))(t)
}

func TestApplyFinishesAStoppedReturn(t *testing.T) {
	t.Parallel()
	const first, second = "profiles: {web: {publish: a}}", "profiles: {web: {publish: b}}"
	p := rig.NewPolicyDir(t)
	p.Apply(0, first, "--yes")
	for step, more := 1, true; more; step++ {
		p.Apply(0, second, "--yes")
		req := p.Request(first)
		req.Returning = true
		more = stopIn(p, spacedir.Target{Dir: p.Dir}, req, step)
		p.Apply(0, second, "--previous --yes")
		p.Apply(0, first, "--plan", "nothing to do")
		p.Apply(0, first, "--previous --plan", rig.Below("~ profile web", `\+ publish b`))
	}
}
