//go:build integration

package root

import (
	"crypto/rand"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/matrix"
)

// request builds the request for the policy shop, as apply does.
func (p policyDir) request(policy string) target.Request {
	text := []byte("policy: shop\n" + policy)
	c, err := matrix.ParsePolicy("policy.yaml", text)
	p.check(err)
	return target.Request{Policy: c, Text: text, Out: target.Out(p.out()), Timeout: patience,
		Context: bounded(p), Now: time.Now, Rand: rand.Reader, Notes: io.Discard}
}

func (p policyDir) stopAt(steps int, policy string) bool {
	return p.stopIn(space.Target{Dir: p.dir}, p.request(policy), steps)
}

// stopIn applies a policy but aborts after the given number of writes, as a kill would. It reports whether it aborted.
func (p policyDir) stopIn(into target.Target, req target.Request, steps int) bool {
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
		p.check(err)
	}
	return err != nil
}

func TestApplyFinishesAStoppedRun(t *testing.T) {
	t.Parallel()
	first := "profiles: {web: {publish: a}, gone: {publish: g}, " + fullProfile("a") + "}\nusers: {web: [stays, leaves], full: bob}"
	next := "buckets: {b: {}}\nprofiles: {web: {publish: b}, added: {publish: c}, " + fullProfile("b") + "}\nusers: {web: stays, full: bob}"
	stride := sized(4, 1)
	for step, more := stride, true; more; step += stride {
		p := newPolicyDir(t)
		more = p.stopAt(step, first)
		p.apply(0, first, "--yes")
		web, gone, full := p.mint("web"), p.mint("gone"), p.mint("full", "--set", "user=alice")
		stays, leaves, bob := p.handOut("web.stays.creds"), p.handOut("web.leaves.creds"), p.handOut("full.bob.creds")
		visit(t, p.dir, func(d *keydir.Dir, url string) {
			more = p.stopAt(step, next) || more
			p.apply(0, next, "--yes")
			p.apply(0, next, "--plan", `\Ashop: nothing to do`)
			p.publishes(connectWith(t, url, web), "b", "a")
			p.publishes(connectWith(t, url, p.mint("added")), "c", "a")
			p.publishes(connectWith(t, url, stays), "b", "a")
			p.publishes(connectWith(t, url, p.handOut("full.bob.creds")), "b", "a")
			for _, ended := range []string{gone, full, leaves, bob} {
				wantRefused(t, url, ended)
			}
			acc, err := d.Account("shop", "")
			p.check(err)
			if got := len(acc.Claims.SigningKeys); got != 3 {
				t.Errorf("stopped at write %d: got %d signing keys, want the account's own and two profiles", step, got)
			}
		})
	}
}

func TestApplyOnACluster(t *testing.T) {
	t.Parallel()
	p := newPolicyDir(t)
	const policy = "profiles: {root: {admin: true}}\nstreams: {S: {subjects: s}, ONE: {subjects: o, replicas: 1}, TWO: {subjects: t, replicas: 2}}"
	p.apply(0, policy, "--yes")
	d, err := keydir.Open(p.dir)
	p.check(err)
	_, urls := cluster(t, d)
	p.apply(0, policy, "--yes --server "+urls, `^applied on 3 of 3 servers`)
	p.apply(0, policy, "--plan --server "+urls, `\Ashop: nothing to do, applied on 3 of 3 servers`)
	p.apply(3, policy, "--yes")
	next := strings.Replace(policy, "profiles: {", "profiles: {app: {publish: s}, ", 1)
	p.apply(0, next, "--yes --offline", "^No server was updated")
	p.apply(3, next, "--plan --server "+urls, "a server does not have the policy")
	p.apply(0, next, "--yes --server "+urls, `^applied on 3 of 3 servers`)
	js, err := natstest.LegacyJetStream(connectWith(t, urls, p.mint("root")))
	p.check(err)
	for name, want := range map[string]int{"S": 3, "ONE": 1, "TWO": 2} {
		info, err := js.StreamInfo(name)
		p.check(err)
		if info.Config.Replicas != want {
			t.Errorf("%s: got %d replicas, want %d", name, info.Config.Replicas, want)
		}
	}

	t.Log("The doctor's advice on the stream with one replica is followed.")
	stored := natstest.Must(js.Publish("o", nil))(t)
	doctor := []string{"doctor", "--dir", p.dir, "--server", urls, "--timeout", patience.String()}
	setting := printedValues(t, wantText(t, 0, doctor), `^note D067 .*\(ONE\).*\n.*give each (replicas: \d) in the policy, and apply it`)[0]
	p.apply(0, strings.Replace(next, "replicas: 1", setting, 1), "--yes --server "+urls)
	wantText(t, 0, doctor, "^FIT", "!D067")
	natstest.WantCurrent(t, "stream ONE", natstest.Must(js.StreamInfo("ONE"))(t).Cluster)
	natstest.Must(js.GetMsg("ONE", stored.Sequence))(t)
	natstest.Must(js.Publish("o", nil))(t)
}

func TestApplyFinishesAStoppedReturn(t *testing.T) {
	t.Parallel()
	const first, second = "profiles: {web: {publish: a}}", "profiles: {web: {publish: b}}"
	p := newPolicyDir(t)
	p.apply(0, first, "--yes")
	for step, more := 1, true; more; step++ {
		p.apply(0, second, "--yes")
		req := p.request(first)
		req.Returning = true
		more = p.stopIn(space.Target{Dir: p.dir}, req, step)
		p.apply(0, second, "--previous --yes")
		p.apply(0, first, "--plan", "nothing to do")
		p.apply(0, first, "--previous --plan", below("~ profile web", `\+ publish b`))
	}
}
