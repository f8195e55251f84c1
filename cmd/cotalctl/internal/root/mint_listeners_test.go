//go:build integration

package root_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const clientProfiles = `policy: site
profiles:
  near: {subscribe: up.>, source_networks: [127.0.0.0/8]}
  far: {subscribe: up.>, source_networks: [192.0.2.0/24]}
  browser: {publish: up.web, subscribe: down.>, connection_types: websocket, max_payload: 1KiB, max_subscriptions: 2}
`

const edgeProfiles = `  device: {publish: up.device, subscribe: down.>, connection_types: mqtt}
  gateway: {publish: up.site, subscribe: down.>, connection_types: leafnode}
`

// TestLoginsOfProfiles tries every profile on every listener, as a user of a scoped key and with a full credential.
func TestLoginsOfProfiles(t *testing.T) {
	t.Parallel()
	for _, form := range []string{"scoped", "full"} {
		t.Run(form, func(t *testing.T) {
			t.Parallel()
			s := rig.NewLoginSite(t)
			s.Apply(clientProfiles + edgeProfiles)
			s.Serve("--websocket", "--mqtt", "--leafnodes")
			want := map[string][]string{"near": {"nats", "ws"}, "far": nil, "browser": {"ws"}, "device": {"mqtt"}, "gateway": {"nats-leaf"}}
			for _, profile := range []string{"near", "far", "browser", "device", "gateway"} {
				if form == "full" {
					s.CLI(0, "deprovision", "scoped", profile)
				}
				s.Mint(profile)
				var got []string
				for _, scheme := range []string{"nats", "ws", "mqtt", "nats-leaf"} {
					if s.Admits(scheme, profile) {
						got = append(got, scheme)
					}
				}
				if diff := cmp.Diff(want[profile], got); diff != "" {
					t.Errorf("listeners that admit %s (-want +got):\n%s", profile, diff)
				}
			}
			checkLimits(s)
			checkEdge(s)
			checkTakenBack(s)
		})
	}
}

func checkLimits(s *rig.LoginSite) {
	nc := s.Client("browser")
	s.OK(nc.Publish("up.web", make([]byte, 1024)))
	for n := 1; n <= 3; n++ {
		_, err := nc.SubscribeSync("down.x")
		s.OK(errors.Join(err, nc.Flush()))
		if err := nc.LastError(); errors.Is(err, nats.ErrMaxSubscriptionsExceeded) != (n == 3) {
			s.Errorf("subscription %d of at most 2: got %v", n, err)
		}
	}
	if err := errors.Join(nc.Publish("up.web", make([]byte, 1025)), nc.Flush()); err == nil {
		s.Error("1025 bytes were published, want a refusal")
	}
}

// checkEdge runs the doctor and its gate beside a leaf node and an MQTT subscription, for which the server makes a push consumer.
func checkEdge(s *rig.LoginSite) {
	const subscribePacket, qos1, refused = 0x82, 1, 0x80
	conn := s.MQTT("device")
	for topic, want := range map[string]byte{"down/#": qos1, "up/#": refused} {
		if got := s.ExchangeMQTT(conn, subscribePacket, 5, []byte{0, 1}, rig.LoginField(topic), []byte{qos1}); got != want {
			s.Errorf("subscribe %s: got %#x, want %#x", topic, got, want)
		}
	}
	if out := s.CLI(1, "doctor"); !strings.Contains(out, "--own-logins") {
		s.Errorf("the doctor does not ask about the leaf node's logins:\n%s", out)
	}
	s.CLI(0, "broker", "forget", "unnamed", "--own-logins")
	s.CLI(0, "doctor")
	if out := s.CLI(0, "mint", "near", "-o", s.Creds("near"), "--server", s.URLs["nats"]); strings.Contains(out, "warning") {
		s.Errorf("the gate warns:\n%s", out)
	}
}

func checkTakenBack(s *rig.LoginSite) {
	s.Apply(clientProfiles)
	d, err := keydir.Open(s.Dir)
	s.OK(err)
	acc, err := d.Account("site", "")
	s.OK(err)
	if l := acc.Claims.Limits; !l.DisallowBearer || l.LeafNodeConn != 0 || s.Admits("mqtt", "device") || s.Admits("nats-leaf", "gateway") {
		s.Errorf("MQTT or leaf nodes are allowed after their profiles went: %+v", l)
	}
	if out := s.CLI(3, "doctor"); !strings.Contains(out, "D013") || !strings.Contains(out, "$MQTT_sess") {
		s.Errorf("the doctor accepts MQTT, which nothing declares:\n%s", out)
	}
}

func TestPolicyInSystemAccount(t *testing.T) {
	t.Parallel()
	const without = "policy: metrics\nprofiles:\n  app: {publish: a}\n"
	const ping, policy = "$SYS.REQ.SERVER.PING.", without + "  collector: {account: system, request: $SYS.REQ.SERVER.PING.%}\n"
	s := rig.NewLoginSite(t)
	s.Apply(without)
	s.Serve()
	for i, kind := range [][2]string{{"VARZ", "JSZ"}, {"JSZ", "VARZ"}} { // the change needs no new credential
		s.Apply(strings.Replace(policy, "%", kind[0], 1))
		if i == 0 {
			s.Mint("collector")
		}
		nc := s.Client("collector")
		_, err := nc.Request(ping+kind[0], nil, rig.Patience)
		s.OK(errors.Join(err, nc.Publish(ping+kind[1], nil), nc.Flush()))
		if err := nc.LastError(); !errors.Is(err, nats.ErrPermissionViolation) {
			t.Errorf("%s: got %v, want a refusal", kind[1], err)
		}
	}
	s.CLI(0, "doctor")
	for _, end := range []string{"revoke " + s.Creds("collector"), "rotate system", "apply", "revoke *"} {
		s.Apply(strings.Replace(policy, "%", "JSZ", 1))
		s.Mint("collector")
		before := s.Admits("nats", "collector")
		if end == "apply" {
			s.Apply(without)
		} else {
			s.CLI(0, strings.SplitN(end, " ", 2)...)
		}
		if after := s.Admits("nats", "collector"); !before || after {
			t.Errorf("%s: admitted before %t and after %t, want only before", end, before, after)
		}
	}
}

const workingPolicy = `policy: shop
streams:
  ORDERS: {subjects: orders.>}
  LOG: {subjects: log.>}
  THEIRS: {manage: false}
  REMOTE: {manage: false, domain: hub}
buckets:
  carts: {}
profiles:
  web:
    inbox: "replies.{user}"
    consume: {stream: ORDERS, filter: "orders.{user}.>"}
    read: LOG
    kv: {bucket: carts, keys: "{user}.>", do: [read, write]}
  owner: {admin: true}
`

// TestDoctorAcceptsWorkingClients checks that the doctor accepts the consumers that the policy allows, and reports others. The user Alice
// tests upper case in a tag.
func TestDoctorAcceptsWorkingClients(t *testing.T) {
	t.Parallel()
	s := rig.NewLoginSite(t)
	ctx := rig.Bounded(t)
	s.Apply(workingPolicy)
	s.Serve()
	s.Mint("web", "--set", "user=Alice")
	s.Mint("owner")
	owner, err := natstest.JetStream(s.Client("owner"))
	s.OK(err)
	theirs, err := owner.CreateStream(ctx, jetstream.StreamConfig{Name: "THEIRS", Subjects: []string{"theirs.>"}, MaxMsgs: 7})
	s.OK(err)
	_, err = theirs.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "its-owner"})
	s.OK(err)
	js, err := natstest.JetStream(s.Client("web"))
	s.OK(err)
	_, err = js.CreateConsumer(ctx, "ORDERS", jetstream.ConsumerConfig{Durable: "web__Alice", FilterSubject: "orders.Alice.>", MaxDeliver: 3,
		DeliverPolicy: jetstream.DeliverNewPolicy})
	s.OK(err)
	_, err = owner.CreatePushConsumer(ctx, "ORDERS", jetstream.ConsumerConfig{Durable: "web__carol", FilterSubject: "orders.carol.>",
		DeliverSubject: "replies.carol.1"})
	s.OK(err)
	_, err = js.OrderedConsumer(ctx, "LOG", jetstream.OrderedConsumerConfig{})
	s.OK(err)
	carts, err := js.KeyValue(ctx, "carts")
	s.OK(err)
	_, err = carts.Watch(ctx, "Alice.>")
	s.OK(errors.Join(err, js.Conn().Publish("$KV.carts.alice.x", nil), js.Conn().Flush()))
	if err := js.Conn().LastError(); !errors.Is(err, nats.ErrPermissionViolation) {
		t.Errorf("Alice writes a key of alice: got %v, want a refusal", err)
	}
	s.CLI(0, "doctor")

	_, err = owner.CreateConsumer(ctx, "ORDERS", jetstream.ConsumerConfig{Durable: "web__bob", FilterSubject: "orders.>"})
	s.OK(err)
	_, err = owner.CreatePushConsumer(ctx, "LOG", jetstream.ConsumerConfig{Name: "leak", DeliverSubject: "elsewhere", InactiveThreshold: rig.Patience})
	s.OK(errors.Join(err, owner.DeleteStream(ctx, "THEIRS")))
	out := s.CLI(3, "doctor")
	for _, want := range []string{"ORDERS/web__bob", "LOG/leak", "stream THEIRS"} {
		if !strings.Contains(out, want) {
			t.Errorf("the doctor does not name %s:\n%s", want, out)
		}
	}
}
