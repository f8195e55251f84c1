//go:build integration

package root_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestExplainStreamWithoutAcknowledgements(t *testing.T) {
	t.Parallel()
	s := rig.StartForeign(t, "jetstream {STORE}")
	config := jetstream.StreamConfig{Name: "LOG", Subjects: []string{"log"}, NoAck: true}
	s.Stream("", config)
	args := []string{"explain", "nats: timeout", "--tried", "js publish log", "--server", s.As("")}
	rig.WantText(t, 0, args, "^why .*Stream LOG has no_ack", "^do +Turn no_ack off")

	config.NoAck = false
	natstest.Must(s.JS("").UpdateStream(t.Context(), config))(t)
	natstest.Must(s.JS("").Publish(t.Context(), "log", nil))(t)
	rig.WantText(t, 0, args, "!has no_ack")
}

func TestExplainAccountWithoutARemote(t *testing.T) {
	t.Parallel()
	const says = "No remote of this leaf node joins"
	const config = `accounts {TILLS {users: [{user: till, password: pw}]}, OFFICE {users: [{user: clerk, password: pw}]}}
		leafnodes {remotes: [{url: 'nats://office:pw@127.0.0.1:LEAF', account: OFFICE}, MORE]}`
	port := fmt.Sprint(natstest.FreePorts(t, 1)[0])
	hub := rig.StartForeign(t, `leafnodes {listen: '127.0.0.1:LEAF'}
		accounts {A {users: [{user: office, password: pw}]}, B {users: [{user: tills, password: pw}]}}`, "LEAF", port)
	hub.Serve("tills", "price")
	leaf := rig.StartForeign(t, config, "LEAF", port, ", MORE", "")
	_, err := leaf.Dial("till").Request("price", nil, rig.Patience)
	text := rig.FailureOf(t, err)
	explain := func(at *rig.ForeignServer, user string) string {
		out, _ := rig.Command(t, 0, "explain", text, "--tried", "request price", "--server", at.As(user), "--in", at.Conf)
		return out
	}
	out := explain(leaf, "till")
	rig.WantMatch(t, out, says+` the client's account TILLS to the hub\. The remotes are for OFFICE\.`, true)
	rig.WantMatch(t, explain(leaf, "clerk"), says, false)

	remote := fmt.Sprintf("{url: 'nats://tills:pw@127.0.0.1:%s', %s}", port, lineToPaste(t, out, "account: "))
	leaf = rig.StartForeign(t, config, "LEAF", port, "MORE", remote)
	till := leaf.Dial("till")
	natstest.Until(t, "the hub's service answers", func() bool {
		_, err := till.Request("price", nil, rig.Patience)
		return err == nil
	})
	rig.WantMatch(t, explain(leaf, "till"), says, false)
}

func TestExplainServerWithoutTheGateway(t *testing.T) {
	t.Parallel()
	const cluster = "cluster {name: east, listen: '127.0.0.1:%d'}\n"
	const gateway = "gateway {name: east, listen: '127.0.0.1:%d'}\n"
	const says = `peer\.conf has a gateway, and .*nats\.conf of the same cluster has none`
	for _, tt := range []struct {
		name      string
		own, peer bool // which has a gateway
		want      string
	}{
		{"only the peer", false, true, says},
		{"both", true, true, "!has a gateway"},
		{"neither", false, false, "!has a gateway"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			config := func(hasGateway bool) string {
				ports := natstest.FreePorts(t, 2)
				if hasGateway {
					return fmt.Sprintf(cluster+gateway, ports[0], ports[1])
				}
				return fmt.Sprintf(cluster, ports[0])
			}
			s := rig.StartForeign(t, config(tt.own))
			peer := rig.KeptFile(t, "peer.conf", fmt.Sprintf("listen: 127.0.0.1:%d\n%s", natstest.FreePorts(t, 1)[0], config(tt.peer)))
			rig.WantText(t, 0, []string{"explain", "nats: no responders available for request", "--tried", "request price",
				"--server", s.As(""), "--in", s.Conf, "--in", peer}, tt.want)
		})
	}
}

func TestExplainMirrorWithoutFlowControl(t *testing.T) {
	t.Parallel()
	const config = `jetstream {STORE}
		accounts {
		  SHOP {jetstream: enabled, users: [{user: shop, password: pw}]
		    exports: [{service: "$JS.API.CONSUMER.>", response_type: stream}, {stream: "copy.>"}, {service: "$JS.FC.>"}]}
		  BACKUP {jetstream: enabled, users: [{user: backup, password: pw}]
		    imports: [{service: {account: SHOP, subject: "$JS.API.CONSUMER.>"}, to: "SHOP.API.CONSUMER.>"}
		      {stream: {account: SHOP, subject: "copy.>"}}
		      # flow control
		    ]}
		}`
	s := rig.StartForeign(t, config)
	s.Stream("shop", jetstream.StreamConfig{Name: "ORDERS", Subjects: []string{"orders"}})
	natstest.Must(s.JS("shop").Publish(t.Context(), "orders", nil))(t)
	origin := &jetstream.StreamSource{Name: "ORDERS", External: &jetstream.ExternalStream{APIPrefix: "SHOP.API", DeliverPrefix: "copy"}}
	mirror := s.Stream("backup", jetstream.StreamConfig{Name: "COPY", Mirror: origin})
	natstest.Until(t, "the mirror has the message", func() bool { return natstest.Must(mirror.Info(t.Context()))(t).State.Msgs == 1 })
	args := []string{"explain", "no messages", "--tried", "stream info COPY", "--server", s.As("backup"), "--in", s.Conf}
	out, _ := rig.Command(t, 0, args...)
	rig.WantMatch(t, out, `Stream COPY copies from another account, and the flow control \$JS\.FC\.> is not imported`, true)

	advised := strings.NewReplacer("from ACCOUNT", "from BACKUP", "to ACCOUNT", "to SHOP", "FILE", s.Conf).Replace(lineToPaste(t, out, "cotalctl explain"))
	plan := strings.Fields(advised)[1:]
	out, _ = rig.Command(t, 3, plan...)
	s.ReloadWith("# flow control", regexp.MustCompile(`\{service: .*FC.*`).FindString(out))
	rig.WantText(t, 0, args, "!flow control")
	rig.WantText(t, 0, plan, "!parts missing")
}
