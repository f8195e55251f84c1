package compile_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/matrix"
)

const policyDir = "../matrix/testdata/policies/"

func examplePolicy(t *testing.T, name string) *contract.Contract {
	t.Helper()
	c, err := matrix.LoadFile(policyDir + name)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// policyGrants compiles a profile with each parameter set to its own name in capitals.
func policyGrants(t *testing.T, c *contract.Contract, profile string) jwt.Permissions {
	t.Helper()
	special := map[string]any{"id": "0123456789ab", "rooms": []any{"a", "b"}}
	values := map[string]any{"space": c.Name}
	for _, p := range c.Profiles[profile].Params {
		if values[p.Name] = special[p.Name]; values[p.Name] == nil {
			values[p.Name] = strings.ToUpper(p.Name)
		}
	}
	scope, err := compile.NewScope(c, c.Topologies[0], c.Profiles[profile], compile.Input{Values: values})
	if err != nil {
		t.Fatal(err)
	}
	set, err := compile.Compile(scope, "")
	if err != nil {
		t.Fatal(err)
	}
	return set.JWT()
}

func TestPolicyGrants(t *testing.T) {
	t.Parallel()
	files, _ := filepath.Glob(policyDir + "*.yaml") // the pattern is valid
	var got strings.Builder
	for _, file := range files {
		c := examplePolicy(t, filepath.Base(file))
		for _, w := range c.Warnings {
			t.Errorf("warning: %v", w)
		}
		for _, p := range sorted.Values(c.Profiles) {
			if p.Builtin {
				continue
			}
			g := policyGrants(t, c, p.Name)
			fmt.Fprintf(&got, "%s %s\n", filepath.Base(file), p.Name)
			for i, list := range []jwt.StringList{g.Pub.Allow, g.Pub.Deny, g.Sub.Allow, g.Sub.Deny} {
				for _, entry := range list {
					fmt.Fprintf(&got, "  %s %s\n", []string{"pub", "deny pub", "sub", "deny sub"}[i], entry)
				}
			}
		}
	}
	const golden = policyDir + "grants.txt"
	if *update {
		if err := os.WriteFile(golden, []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if diff := cmp.Diff(string(want), got.String()); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}

func TestPolicyValues(t *testing.T) {
	t.Parallel()
	c := examplePolicy(t, "tenants-by-subject.yaml")
	for value, want := range map[string]bool{"a": true, "A-1_b": true, strings.Repeat("a", 64): true, strings.Repeat("a", 65): false,
		"": false, "a__b": false, "a_": false, "_INBOX": false, "$JS": false, "a.b": false, "*": false, ">": false,
		"a b": false, "{app}": false} {
		in := compile.Input{Values: map[string]any{"space": c.Name, "tenant": value, "app": "x"}}
		if _, err := compile.NewScope(c, c.Topologies[0], c.Profiles["app"], in); (err == nil) != want {
			t.Errorf("%q: got %v, want admitted: %v", value, err, want)
		}
	}
}

// A grant for the long acknowledgement form that ends right after the consumer would also match the short form of every other consumer.
func TestLongAckReachesNoOtherConsumer(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	js, err := natstest.JetStream(s.Connect(t, s.User(t, jwt.Permissions{})))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "OTHER", Storage: jetstream.MemoryStorage}); err != nil {
		t.Fatal(err)
	}
	if _, err := js.CreateConsumer(t.Context(), "OTHER", jetstream.ConsumerConfig{Durable: "theirs"}); err != nil {
		t.Fatal(err)
	}
	if _, err := js.Publish(t.Context(), "OTHER", []byte("private")); err != nil {
		t.Fatal(err)
	}
	const foreign = "$JS.ACK.OTHER.theirs.ORDERS.billing.1.1.1"
	wantPublishes(t, s, policyGrants(t, examplePolicy(t, "shop.yaml"), "billing"), map[string]bool{foreign: false,
		"$JS.ACK.ORDERS.billing.1.1.1.1.0": true, "$JS.ACK._.HASH.ORDERS.billing.1.1.1.1.0": true})
	loose := s.Connect(t, s.User(t, jwt.Permissions{Pub: jwt.Permission{Allow: []string{"$JS.ACK.*.*.ORDERS.billing.>"}}}))
	next, err := loose.SubscribeSync("next")
	if err := errors.Join(err, loose.PublishRequest(foreign, "next", []byte("+NXT"))); err != nil {
		t.Fatal(err)
	}
	if msg, err := next.NextMsg(natstest.Patience); err != nil || string(msg.Data) != "private" {
		t.Errorf("with the shorter grant, got %v and %v, want the other consumer's message", msg, err)
	}
}

func TestReaderIsDeniedNamedConsumers(t *testing.T) {
	t.Parallel()
	want := map[string]bool{}
	for _, form := range []string{"CREATE.ORDERS.%s.orders.paid.>", "INFO.ORDERS.%s", "MSG.NEXT.ORDERS.%s", "DELETE.ORDERS.%s"} {
		want["$JS.API.CONSUMER."+fmt.Sprintf(form, "mine")], want["$JS.API.CONSUMER."+fmt.Sprintf(form, "worker")] = true, false
	}
	wantPublishes(t, natstest.Start(t), policyGrants(t, examplePolicy(t, "replay-part-of-a-stream.yaml"), "auditor"), want)
}

// wantPublishes asks the server which of some subjects a user may publish to.
func wantPublishes(t *testing.T, s *natstest.Server, grants jwt.Permissions, want map[string]bool) {
	t.Helper()
	raw, got := s.Raw(t, s.User(t, grants)), map[string]bool{}
	for subject := range want {
		got[subject] = len(raw.Do(natstest.PubOp(subject, "", ""))[0].Errs) == 0
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("admitted (-want +got):\n%s", diff)
	}
}
