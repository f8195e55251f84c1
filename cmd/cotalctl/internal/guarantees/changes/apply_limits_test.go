//go:build integration

package changes

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func withLimits(limits string) string {
	return "accounts: {main: {" + limits + "}}\nstreams: {S: {subjects: s}}\nprofiles: {ops: {admin: true}}\nusers: {ops: [a, b, c]}\n"
}

func TestAccountLimitsAreEnforced(t *testing.T) {
	t.Parallel()
	fill := func(storage nats.StorageType) func(nats.JetStreamContext) error {
		return func(js nats.JetStreamContext) error {
			_, err := js.AddStream(&nats.StreamConfig{Name: "F", Subjects: []string{"f"}, Storage: storage})
			for range 8 {
				if err == nil {
					_, err = js.Publish("f", make([]byte, 256<<10))
				}
			}
			return err
		}
	}
	for _, c := range []struct {
		limit  string
		exceed func(nats.JetStreamContext) error
		want   server.ErrorIdentifier
	}{
		{"disk: 1MiB", fill(nats.FileStorage), server.JSAccountResourcesExceededErr},
		{"memory: 1MiB", fill(nats.MemoryStorage), server.JSAccountResourcesExceededErr},
		{"memory: 0", fill(nats.MemoryStorage), server.JSMemoryResourcesExceededErr},
		{"streams: 1", fill(nats.FileStorage), server.JSMaximumStreamsLimitErr},
		{"consumers_per_stream: 1", func(js nats.JetStreamContext) error {
			must.Get(js.AddConsumer("S", &nats.ConsumerConfig{Durable: "one"}))
			_, err := js.AddConsumer("S", &nats.ConsumerConfig{Durable: "two"})
			return err
		}, server.JSMaximumConsumersLimitErr},
	} {
		t.Run(c.limit, func(t *testing.T) {
			t.Parallel()
			p := rig.NewPolicyDir(t)
			p.Apply(0, withLimits(c.limit), "--yes")
			rig.Visit(t, p.Dir, func(_ *keydir.Dir, url string) {
				rig.Command(t, 0, "doctor", "--dir", p.Dir, "--timeout", rig.Patience.String())
				js := must.Get(natstest.LegacyJetStream(rig.ConnectWith(t, url, p.HandOut("ops.a.creds"))))
				var refusal *nats.APIError
				if err := c.exceed(js); !errors.As(err, &refusal) || server.ErrorIdentifier(refusal.ErrorCode) != c.want {
					t.Errorf("got %v, want error %d", err, c.want)
				}
				p.Apply(0, withLimits(c.limit), "--plan", "nothing to do")
				p.Apply(0, withLimits(""), "--yes", rig.Below("~ account main", `- `)+strings.ReplaceAll(c.limit, ":", ""))
				p.Check(c.exceed(js))
			})
		})
	}
}

// The doctor fails while the server refuses the account's messages, and apply can still raise the limit.
func TestDoctorSeesAFullAccount(t *testing.T) {
	t.Parallel()
	for limit, storage := range map[string]nats.StorageType{"disk": nats.FileStorage, "memory": nats.MemoryStorage} {
		t.Run(limit, func(t *testing.T) {
			t.Parallel()
			p := rig.NewPolicyDir(t)
			policy := func(size string) string {
				return strings.Replace(withLimits(limit+": "+size), "subjects: s", "subjects: s, storage: "+strings.ToLower(storage.String()), 1)
			}
			p.Apply(0, policy("1MiB"), "--yes")
			rig.Visit(t, p.Dir, func(_ *keydir.Dir, url string) {
				p.Apply(0, policy("1MiB"), "--yes") // creates a stream in memory again
				js := must.Get(natstest.LegacyJetStream(rig.ConnectWith(t, url, p.HandOut("ops.a.creds"))))
				for _, step := range []struct {
					size           string
					messages, code int
				}{{"1MiB", 32, 0}, {"1MiB", 29, 0}, {"1MiB", 3, 3}, {"512KiB", 1, 3}, {"2MiB", 1, 0}} {
					p.Apply(0, policy(step.size), "--yes")
					var refusal error
					for range step.messages {
						_, refusal = js.Publish("s", make([]byte, 16<<10))
					}
					out, _ := rig.Command(t, step.code, "doctor", "--dir", p.Dir, "--timeout", rig.Patience.String())
					if strings.Contains(out, "FAIL D026") != (refusal != nil) {
						t.Errorf("%+v: the server answers %v, but the doctor says:\n%s", step, refusal, out)
					}
				}
			})
		})
	}
}

func TestApplyAtTheLimitOfConnections(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	p.Apply(0, withLimits("connections: 2")+"buckets: {a: {}, b: {}, c: {}, d: {}, e: {}, f: {}, g: {}, h: {}, i: {}}\n", "--yes")
	p.Apply(0, withLimits("connections: 3"), "--yes")
	rig.Visit(t, p.Dir, func(_ *keydir.Dir, url string) {
		a := p.HandOut("ops.a.creds")
		b := p.HandOut("ops.b.creds")
		c := p.HandOut("ops.c.creds")
		closed := make(chan struct{})
		rig.ConnectWith(t, url, a)
		rig.ConnectWith(t, url, b)
		rig.ConnectWith(t, url, c, nats.ClosedHandler(func(*nats.Conn) { close(closed) }))
		if _, err := natstest.Dial(url, nats.UserCredentials(a), connect.Quiet()); !errors.Is(err, nats.ErrMaxAccountConnectionsExceeded) {
			t.Fatalf("a fourth connection: got %v", err)
		}
		withoutC := func(limit string) string { return strings.Replace(withLimits(limit), ", c]", "]", 1) }
		p.Apply(3, withoutC("connections: 3"), "--yes", "connection limit")
		select {
		case <-closed:
		case <-rig.Bounded(t).Done():
			t.Fatal("the removed user is still connected")
		}
		rig.WantRefused(t, url, c)

		rig.ConnectWith(t, url, a)
		p.Apply(3, withoutC("connections: 9"), "--yes", rig.Below("~ account main", `~ connections 3 → 9`), "connection limit")
		p.Apply(0, withoutC("connections: 9"), "--yes", "nothing to do")
		rig.ConnectWith(t, url, a)
		p.Apply(3, withoutC("connections: 4"), "--yes", "limit on connections is lowered", "consumers cannot be checked")
		p.Apply(3, withoutC("connections: 9"), "--yes")
		p.Apply(1, withoutC("connections: 2")+"buckets: {late: {}}\n", "--yes")
	})
}

func TestLeftoverStreamsCount(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	p.Apply(0, withLimits("streams: 2")+"buckets: {old: {}}\n", "--yes")
	p.Apply(3, withLimits("streams: 2")+"buckets: {new: {}}\n", "--yes", "would have 3, but allows 2")
	p.Apply(0, withLimits("streams: 3")+"buckets: {new: {}}\n", "--yes")
}

// A single server takes such a JWT, and then leaves the account without JetStream.
func TestLimitsBeyondTheServer(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	p.Apply(3, withLimits("disk: 9999999GiB"), "--yes", "raise its max_file_store")
	p.Apply(1, withLimits("disk: 9999999GiB"), "--yes --offline")
	p.Apply(3, withLimits("disk: 1MiB"), "--yes")
	p.Apply(0, withLimits("disk: 1MiB"), "--yes")
	rig.Visit(t, p.Dir, func(_ *keydir.Dir, url string) {
		p.Apply(3, withLimits("memory: 9999999GiB"), "--yes", "raise its max_memory_store")
		p.Apply(3, withLimits("disk: 9999999GiB"), "--yes", `would reserve \d+ bytes of disk`)
		p.Apply(0, withLimits("disk: 2MiB"), "--yes")
		other := p.Dir + "-other.yaml"
		p.Check(os.WriteFile(other, []byte("policy: other\n"+withLimits("disk: 9999999GiB")), 0o600))
		out, _ := rig.Command(t, 3, "apply", other, "--dir", p.Dir, "--out", p.Out()+"2", "--yes", "--timeout", rig.Patience.String())
		if sum := fmt.Sprint("would reserve ", int64(9999999<<30+2<<20)); !strings.Contains(out, sum) {
			t.Errorf("want %q, the limits of both policies, in:\n%s", sum, out)
		}
	})
}

func TestNscLimitsAreCompared(t *testing.T) {
	t.Parallel()
	s := rig.NewNscSite(t)
	policy := "accounts: {main: {connections: 50, streams: 7}}\n" + nscWeb
	s.Apply(3, policy, "--yes", "nsc edit account APP --conns 50 --js-streams 7$")
	s.Publishes(s.Login("web.alice"), "a.alice", "chat")
	theirs := s.Edited(func(c *jwt.AccountClaims) { c.Limits.Conn, c.Limits.Streams = 50, 7 })
	s.Store(theirs)
	s.Push(theirs)
	s.Apply(0, policy, "--plan", "nothing to do")
	s.Apply(0, strings.Replace(policy, ", streams: 7", "", 1), "--yes", "keeps its limit on streams: nsc edit account APP --js-streams -1")
}

// Whatever apply accepts, the server enforces at once and after a restart.
func TestLimitsOnASmallServer(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	policy := func(a, b, reserved int) string {
		disk := func(n int) string { return strings.TrimPrefix(fmt.Sprintf("disk: %dMiB", n), "disk: 0MiB") }
		return fmt.Sprintf("accounts: {a: {%s}, b: {%s}}\nstreams: {S: {subjects: s, max_bytes: %dMiB}}\n", disk(a), disk(b), reserved) +
			"profiles: {a: {admin: true}, b: {admin: true, account: b}}\nusers: {a: [x], b: [x]}\n"
	}
	p.Apply(0, policy(0, 0, 1), "--yes")
	s := p.SmallServer()
	enforced := func(a, b int) {
		t.Helper()
		for name, want := range map[string]int{"a": a, "b": b} {
			nc := rig.ConnectWith(t, s.ClientURL(), p.HandOut(name+".x.creds"))
			if got := must.Get(must.Get(natstest.LegacyJetStream(nc)).AccountInfo()).Limits.MaxStore; got != cmp.Or(int64(want)<<20, -1) {
				t.Errorf("account %s has the limit %d, want %d MiB", name, got, want)
			}
		}
	}
	for _, step := range []struct{ code, a, b, reserved int }{
		{0, 0, 0, 1}, {3, 5, 5, 1}, {3, 0, 6, 6}, {0, 2, 7, 1}, {3, 7, 2, 1}, {0, 2, 2, 1}, {0, 7, 2, 1}, {0, 0, 2, 1}, {3, 0, 2, 9}, {0, 0, 2, 7},
	} {
		p.Apply(step.code, policy(step.a, step.b, step.reserved), "--yes --server "+s.ClientURL())
		if step.code == 0 {
			enforced(step.a, step.b)
		}
	}
	p.Apply(0, policy(0, 9, 7), "--yes --offline")
	p.Apply(3, policy(0, 9, 7), "--yes --server "+s.ClientURL(), "raise its max_file_store")
	p.Apply(0, policy(0, 2, 7), "--yes --server "+s.ClientURL())
	s.Shutdown()
	s.WaitForShutdown()
	s = p.SmallServer()
	enforced(0, 2)
}

// An account can be above its limits: they were lowered, or a cluster has let it overshoot.
func TestRestoreAboveTheLimits(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	p.Apply(0, withLimits(""), "--yes")
	jetStream := func(url string) nats.JetStreamContext {
		return must.Get(natstest.LegacyJetStream(rig.ConnectWith(t, url, p.HandOut("ops.a.creds"))))
	}
	var was nats.Tier
	rig.Visit(t, p.Dir, func(_ *keydir.Dir, url string) {
		js := jetStream(url)
		must.Get(js.AddStream(&nats.StreamConfig{Name: "OTHER", MaxBytes: 4 << 20}))
		for i := range 8 {
			must.Get(js.Publish("s", make([]byte, 256<<10)))
			must.Get(js.AddConsumer("S", &nats.ConsumerConfig{Durable: fmt.Sprint("c", i)}))
		}
		p.Apply(0, withLimits("disk: 1MiB, streams: 1, consumers_per_stream: 1"), "--yes", "limit on streams is lowered",
			"limit on consumers_per_stream is lowered")
		was = must.Get(js.AccountInfo()).Tier
	})
	source, target := rig.TransferSite{T: t, Dir: p.Dir, Name: "shop"}, rig.TransferSite{T: t, Dir: p.Dir + "-restored", Name: "shop"}
	p.Check(target.Restore(target.Env(), source.Export(), 0))
	rig.Visit(t, target.Dir, func(_ *keydir.Dir, url string) {
		if diff := gocmp.Diff(was, must.Get(jetStream(url).AccountInfo()).Tier); diff != "" {
			t.Error(diff)
		}
	})

	// A single server ignores limits that it cannot reserve beside those of other spaces.
	for taken, fits := range map[string]bool{"3MiB": true, "9500KiB": false} {
		host := rig.NewPolicyDir(t)
		p.Check(os.WriteFile(host.Dir+".yaml", []byte("policy: other\n"+withLimits("disk: "+taken)), 0o600))
		apply := []string{"apply", host.Dir + ".yaml", "--dir", host.Dir, "--out", host.Out(), "--yes", "--timeout", rig.Patience.String()}
		rig.Command(t, 0, apply...)
		tight := rig.TransferSite{T: t, Dir: host.Dir, URL: host.SmallServer().ClientURL(), Name: "shop"}
		rig.Command(t, 0, append(apply, "--server", tight.URL)...)
		err := tight.Restore(tight.Env(), source.Export(), 0)
		if !fits {
			wantTransferRefused(t, err, "limits on disk")
			continue
		}
		p.Check(err)
		if must.Get(jetStream(tight.URL).AccountInfo()).Tier != was {
			t.Errorf("on a small server, the account differs from %+v", was)
		}
	}

	running, _ := rig.NewTransferSite(t, "other", 3)
	p.Check(running.Of(t, "shop").Restore(running.Env(), source.Export(), 3))
	natstest.Await(t, func() string { return gocmp.Diff(was.Limits, must.Get(jetStream(running.URL).AccountInfo()).Limits) })

	// A cluster takes any limit, but a single server must have room for it.
	rig.PolicyDir{T: t, Dir: running.Dir}.Apply(0, withLimits("disk: 9999999GiB"), "--yes --server "+running.URL)
	small := rig.TransferSite{T: t, Dir: p.Dir + "-small", Name: "shop"}
	wantTransferRefused(t, small.Restore(small.Env(), running.Of(t, "shop").Export(), 1), "limits on disk")
}
