//go:build integration

package root

import (
	"os"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestApplyFindsConsumersWithOldFilters(t *testing.T) {
	t.Parallel()
	p := newPolicyDir(t)
	const stores = "streams: {S: {subjects: s.>}, R: {subjects: r.>}}\nbuckets: {b: {}}\n"
	const wide = stores + `profiles: {w: {consume: {stream: S, filter: "s.{user}.>"}, kv: b, read: R}}`
	const narrow = stores + `profiles: {w: {consume: {stream: S, filter: "s.{user}.a"}, kv: {bucket: b, keys: "{user}.>"},
  read: {stream: R, filter: "r.{user}"}}}`
	p.apply(0, wide, "--yes")
	alice := p.mint("w", "--set", "user=alice")
	visit(t, p.dir, func(_ *keydir.Dir, url string) {
		setFilters := func(consume, watch, read string) {
			nc, err := natstest.Dial(url, nats.UserCredentials(alice), nats.CustomInboxPrefix("_INBOX_w.alice"))
			p.check(err)
			defer nc.Close()
			js, err := natstest.LegacyJetStream(nc)
			p.check(err)
			for stream, config := range map[string]nats.ConsumerConfig{
				"S":    {Durable: "w__alice", FilterSubject: consume},
				"KV_b": {Name: "watch", FilterSubject: watch, DeliverSubject: "_INBOX_w.alice.1"},
				"R":    {Name: "read", FilterSubject: read},
			} {
				config.InactiveThreshold = 10 * patience
				_, err = js.UpdateConsumer(stream, &config)
				p.check(err)
			}
		}
		setFilters("s.alice.>", "$KV.b.bob.>", "r.>")
		p.apply(0, wide, "--yes", `\Ashop: nothing to do, applied`)
		found := []string{`^ *! consumer S/w__alice: .*delivers s.alice.>`, `^ *! consumer KV_b/watch: .*delivers \$KV.b.bob.>`, `^ *! consumer R/read: .*delivers r.>`}
		p.apply(0, narrow, "--plan", found...)
		for _, flags := range []string{"--yes", "--yes", "--plan"} {
			p.apply(3, narrow, flags, append(found, `^( *[!+]|In all:).*\n\z`)...)
		}
		setFilters("s.alice.a", "$KV.b.alice.>", "r.alice")
		p.apply(0, narrow, "--yes", `\Ashop: nothing to do, applied`)
	})
}

func TestApplyRefusesBeforeItWrites(t *testing.T) {
	t.Parallel()
	p := newPolicyDir(t)
	policy := func(a, b string) string {
		return "profiles: {w: {publish: x}}\nstreams: {A: {subjects: " + a + "}, B: {subjects: " + b + "}}"
	}
	p.apply(0, policy("a", "[b, c]"), "--yes")
	visit(t, p.dir, func(*keydir.Dir, string) {
		p.apply(0, policy("[a, c]", "b"), "--yes", "^applied")
		p.apply(3, policy("b", "a"), "--yes", "refused: .*in two steps")
		p.apply(3, policy("[a, c]", "b, replicas: 3"), "--yes", "^! stream B: refused: 3 replicas")
		p.apply(1, policy("a", "b, max_age: 1ms"), "--yes")
		p.apply(1, policy("a", "b, max_age: 1s, duplicate_window: 1h"), "--yes")
		moved := policyDir{t, p.dir + "2"}
		p.check(os.Rename(p.dir, moved.dir))
		moved.apply(3, policy("a", "b"), "--yes")
		p.check(os.Rename(moved.dir, p.dir))
		p.apply(0, policy("[a, c]", "b"), "--plan", `\Ashop: nothing to do`)
	})
}

func TestApplyNamesOtherPolicies(t *testing.T) {
	t.Parallel()
	p := newPolicyDir(t)
	const profiles = "profiles: {w: {publish: x}}"
	p.check(os.WriteFile(p.dir+".yaml", []byte("policy: old\n"+profiles), 0o600))
	command(t, 0, "apply", p.dir+".yaml", "--dir", p.dir, "--yes")
	p.apply(0, profiles, "--plan", `^! policy shop: is added next to old, whose credentials stay valid`)
}

func TestApplyBesideStoresOfOthers(t *testing.T) {
	t.Parallel()
	p := newPolicyDir(t)
	p.apply(0, "profiles: {root: {admin: true}}", "--yes")
	visit(t, p.dir, func(_ *keydir.Dir, url string) {
		js, err := natstest.LegacyJetStream(connectWith(t, url, p.mint("root")))
		p.check(err)
		_, err = js.CreateKeyValue(&nats.KeyValueConfig{Bucket: "b"})
		p.check(err)
		_, err = js.AddStream(&nats.StreamConfig{Name: "S", Subjects: []string{"s.a", "old.>"}})
		p.check(err)
		const ownKeys = "buckets: {b: {}}\n" + `profiles: {w: {kv: {bucket: b, keys: "{user}.>", do: write}}}`
		p.apply(0, "buckets: {b: {}}\nprofiles: {w: {kv: {bucket: b, do: write}}}", "--yes")
		p.apply(3, ownKeys, "--yes", `^! bucket b: allows rollups`)
		p.apply(0, ownKeys, "--yes --adopt b")
		p.apply(3, ownKeys+"\nstreams: {S: {subjects: s.>}}", "--yes --adopt S", below("~ stream S", `! would no longer store all of old.>`))
		p.apply(0, ownKeys+"\nstreams: {S: {subjects: [s.>, old.>]}}", "--yes --adopt S")
	})
}
