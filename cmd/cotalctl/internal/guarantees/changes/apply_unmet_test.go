//go:build integration

package changes

import (
	"os"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestApplyFindsConsumersWithOldFilters(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	const stores = "streams: {S: {subjects: s.>}, R: {subjects: r.>}}\nbuckets: {b: {}}\n"
	const wide = stores + `profiles: {w: {consume: {stream: S, filter: "s.{user}.>"}, kv: b, read: R}}`
	const narrow = stores + `profiles: {w: {consume: {stream: S, filter: "s.{user}.a"}, kv: {bucket: b, keys: "{user}.>"},
  read: {stream: R, filter: "r.{user}"}}}`
	p.Apply(0, wide, "--yes")
	alice := p.Mint("w", "--set", "user=alice")
	rig.Visit(t, p.Dir, func(_ *keydir.Dir, url string) {
		setFilters := func(consume, watch, read string) {
			nc, err := natstest.Dial(url, nats.UserCredentials(alice), nats.CustomInboxPrefix("_INBOX_w.alice"))
			p.Check(err)
			defer nc.Close()
			js, err := natstest.LegacyJetStream(nc)
			p.Check(err)
			for stream, config := range map[string]nats.ConsumerConfig{
				"S":    {Durable: "w__alice", FilterSubject: consume},
				"KV_b": {Name: "watch", FilterSubject: watch, DeliverSubject: "_INBOX_w.alice.1"},
				"R":    {Name: "read", FilterSubject: read},
			} {
				config.InactiveThreshold = 10 * rig.Patience
				_, err = js.UpdateConsumer(stream, &config)
				p.Check(err)
			}
		}
		setFilters("s.alice.>", "$KV.b.bob.>", "r.>")
		p.Apply(0, wide, "--yes", `\Ashop: nothing to do, applied`)
		found := []string{`^ *! consumer S/w__alice: .*delivers s.alice.>`, `^ *! consumer KV_b/watch: .*delivers \$KV.b.bob.>`, `^ *! consumer R/read: .*delivers r.>`}
		p.Apply(0, narrow, "--plan", found...)
		for _, flags := range []string{"--yes", "--yes", "--plan"} {
			p.Apply(3, narrow, flags, append(found, `^( *[!+]|In all:).*\n\z`)...)
		}
		setFilters("s.alice.a", "$KV.b.alice.>", "r.alice")
		p.Apply(0, narrow, "--yes", `\Ashop: nothing to do, applied`)
	})
}

func TestApplyRefusesBeforeItWrites(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	policy := func(a, b string) string {
		return "profiles: {w: {publish: x}}\nstreams: {A: {subjects: " + a + "}, B: {subjects: " + b + "}}"
	}
	p.Apply(0, policy("a", "[b, c]"), "--yes")
	rig.Visit(t, p.Dir, func(*keydir.Dir, string) {
		p.Apply(0, policy("[a, c]", "b"), "--yes", "^applied")
		p.Apply(3, policy("b", "a"), "--yes", "refused: .*in two steps")
		p.Apply(3, policy("[a, c]", "b, replicas: 3"), "--yes", "^! stream B: refused: 3 replicas")
		p.Apply(1, policy("a", "b, max_age: 1ms"), "--yes")
		p.Apply(1, policy("a", "b, max_age: 1s, duplicate_window: 1h"), "--yes")
		moved := rig.PolicyDir{T: t, Dir: p.Dir + "2"}
		p.Check(os.Rename(p.Dir, moved.Dir))
		moved.Apply(3, policy("a", "b"), "--yes")
		p.Check(os.Rename(moved.Dir, p.Dir))
		p.Apply(0, policy("[a, c]", "b"), "--plan", `\Ashop: nothing to do`)
	})
}

func TestApplyNamesOtherPolicies(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	const profiles = "profiles: {w: {publish: x}}"
	p.Check(os.WriteFile(p.Dir+".yaml", []byte("policy: old\n"+profiles), 0o600))
	rig.Command(t, 0, "apply", p.Dir+".yaml", "--dir", p.Dir, "--yes")
	p.Apply(0, profiles, "--plan", `^! policy shop: is added next to old, whose credentials stay valid`)
}

func TestApplyBesideStoresOfOthers(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	p.Apply(0, "profiles: {root: {admin: true}}", "--yes")
	rig.Visit(t, p.Dir, func(_ *keydir.Dir, url string) {
		js, err := natstest.LegacyJetStream(rig.ConnectWith(t, url, p.Mint("root")))
		p.Check(err)
		_, err = js.CreateKeyValue(&nats.KeyValueConfig{Bucket: "b"})
		p.Check(err)
		_, err = js.AddStream(&nats.StreamConfig{Name: "S", Subjects: []string{"s.a", "old.>"}})
		p.Check(err)
		const ownKeys = "buckets: {b: {}}\n" + `profiles: {w: {kv: {bucket: b, keys: "{user}.>", do: write}}}`
		p.Apply(0, "buckets: {b: {}}\nprofiles: {w: {kv: {bucket: b, do: write}}}", "--yes")
		p.Apply(3, ownKeys, "--yes", `^! bucket b: allows rollups`)
		p.Apply(0, ownKeys, "--yes --adopt b")
		p.Apply(3, ownKeys+"\nstreams: {S: {subjects: s.>}}", "--yes --adopt S", rig.Below("~ stream S", `! would no longer store all of old.>`))
		p.Apply(0, ownKeys+"\nstreams: {S: {subjects: [s.>, old.>]}}", "--yes --adopt S")
	})
}
