//go:build integration

package fitness

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
)

// sharedServer is a server of two teams. The policy is for the account SHOP, whose further settings replace SETTINGS.
const sharedServer = `server_name: s1
jetstream {STORE}
system_account: SYS
accounts {
  SYS {users: [{user: sys, password: pw}]}
  SHOP {
    SETTINGS
    users: [{user: shop, password: pw}]
  }
  ACME {jetstream: enabled, users: [{user: acme, password: pw}]}
}
`

const sensorPolicy = `streams: {READINGS: {subjects: readings, max_bytes: 1MiB}}
profiles: {sensor: {connection_types: mqtt, publish: readings}}
users: {sensor: [one]}`

// mqttAdmits reports whether the user of sensorPolicy can connect.
func mqttAdmits(t *testing.T, port int, password string) bool {
	const connectPacket, version, userPasswordClean = 0x10, 4, 0xc2
	conn := natstest.Must(net.Dial("tcp", fmt.Sprint("127.0.0.1:", port)))(t)
	defer conn.Close()
	natstest.OK(t, conn.SetDeadline(time.Now().Add(rig.Patience)))
	body := slices.Concat(rig.LoginField("MQTT"), []byte{version, userPasswordClean, 0, 0}, rig.LoginField(""),
		rig.LoginField("sensor.one"), rig.LoginField(password))
	natstest.Must(conn.Write(append(binary.AppendUvarint([]byte{connectPacket}, uint64(len(body))), body...)))(t)
	answer := make([]byte, 4)
	_, err := io.ReadFull(conn, answer)
	return err == nil && bytes.Equal(answer, []byte{0x20, 2, 0, 0})
}

const mqttBlocked = "its MQTT clients cannot connect: "

// TestSettingsThatBlockMQTT changes each setting as apply says, after which a client connects.
func TestSettingsThatBlockMQTT(t *testing.T) {
	t.Parallel()
	const noStores = "profiles: {sensor: {connection_types: mqtt, publish: readings}}\nusers: {sensor: [one]}"
	for _, tt := range []struct {
		name, policy, account, mqtt, says string
		old, mended                       string
	}{
		{"no JetStream", noStores, "# off", "", "they need JetStream; add jetstream: enabled to account SHOP", "# off", "jetstream: enabled"},
		{"too few streams", sensorPolicy, "jetstream {max_streams: 5}", "", "the account needs 6 streams", "max_streams: 5", "max_streams: 6"},
		{"max_bytes_required", sensorPolicy, "jetstream {max_bytes_required: true}", "", "their streams have no max_bytes", "max_bytes_required: true", ""},
		{"replicas", sensorPolicy, "jetstream: enabled", "stream_replicas: 3", "the server is in no cluster", "stream_replicas: 3", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			port := natstest.FreePorts(t, 1)[0]
			mqtt := fmt.Sprintf("mqtt {listen: '127.0.0.1:%d'\n%s\n}", port, tt.mqtt)
			p := rig.StartForeign(t, sharedServer+mqtt, "SETTINGS", tt.account).WithPolicy(tt.policy)
			first := p.Apply(3, "--account", "SHOP")
			rig.WantMatch(t, first, mqttBlocked+tt.says, true)
			rig.WantMatch(t, first, "the lines with ! say which setting to change", true)
			rig.WantMatch(t, p.Apply(3), mqttBlocked+tt.says, true)
			password := strings.TrimSpace(string(natstest.Must(os.ReadFile(filepath.Join(p.Out, "sensor.one.password")))(t)))
			p.Doctor(3, "^FAIL .*"+mqttBlocked+tt.says)
			if mqttAdmits(t, port, password) {
				t.Fatal("control: the client connects")
			}

			p.ReloadWith(tt.old, tt.mended)
			rig.WantMatch(t, p.Apply(0), mqttBlocked, false)
			if !mqttAdmits(t, port, password) {
				t.Errorf("the client is still refused:\n%s", p.Log)
			}
			p.Doctor(0, "^FIT")
		})
	}
}

func nscDoctor(s rig.NscSite, code int, policy string, patterns ...string) {
	s.Helper()
	system := s.System.User(s.T, jwt.Permissions{}, func(u *jwt.UserClaims) { u.Expires = time.Now().AddDate(0, 0, 1).Unix() })
	rig.WantText(s.T, code, []string{"doctor", "--contract", s.Save("policy.yaml", "policy: shop\n"+policy), "--nsc", "APP",
		"--nsc-store", s.Target().Dir, "--nsc-keys", s.Target().Keys, "--server", s.URL(), "--creds", system.File(s.T)}, patterns...)
}

func TestNscLimitsThatBlockMQTT(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name, says   string
		harm, remedy func(*jwt.AccountClaims)
	}{
		{"too few streams", "account APP needs 6 streams: nsc edit account .*--js-streams 6",
			func(c *jwt.AccountClaims) { c.Limits.Streams = 5 }, func(c *jwt.AccountClaims) { c.Limits.Streams = 6 }},
		{"max_bytes_required", "their streams have no max_bytes: nsc edit account .*--js-disable && nsc edit account .*--js-disk-storage",
			func(c *jwt.AccountClaims) { c.Limits.MaxBytesRequired = true }, func(c *jwt.AccountClaims) { c.Limits.MaxBytesRequired = false }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			port := natstest.FreePorts(t, 1)[0]
			s := rig.NscSiteOf(t, natstest.Start(t, natstest.FullResolver(t), func(o *server.Options) {
				o.ServerName = "s1"
				o.MQTT = server.MQTTOpts{Host: "127.0.0.1", Port: port}
			}))
			s.Change(tt.harm)
			flags := "--yes --server " + s.URL()
			s.Apply(3, sensorPolicy, flags, mqttBlocked+tt.says)
			password := strings.Split(s.Read(s.CredsOf("sensor.one")), "\n")[1]
			nscDoctor(s, 3, sensorPolicy, "^FAIL .*"+mqttBlocked+tt.says)
			if mqttAdmits(t, port, password) {
				t.Fatal("control: the client connects")
			}

			s.Change(tt.remedy)
			s.Apply(0, sensorPolicy, flags)
			if !mqttAdmits(t, port, password) {
				t.Error("the client is still refused")
			}
			nscDoctor(s, 0, sensorPolicy, "^FIT")
		})
	}
}

func TestDoctorChecksAnUnmanagedStream(t *testing.T) {
	t.Parallel()
	s := rig.StartForeign(t, sharedServer, "SETTINGS", "jetstream: enabled")
	s.Stream("shop", jetstream.StreamConfig{Name: "ORDERS", Subjects: []string{"orders.>", "returns"}})
	p := s.WithPolicy(`streams: {ORDERS: {subjects: ["orders.>", returns], manage: false}}` + "\nprofiles: {web: {publish: returns}}")
	p.Apply(0, "--account", "SHOP")
	for _, tt := range []struct {
		config jetstream.StreamConfig
		code   int
		want   []string
	}{
		{jetstream.StreamConfig{Subjects: []string{"orders.>"}}, 3, []string{"^FAIL D031 .*ORDERS.*it does not store returns", "its owner has to add that subject"}},
		{jetstream.StreamConfig{Subjects: []string{"orders.>", "returns", "refunds"}}, 0, []string{"^FIT", "!does not store|sealed"}},
		{jetstream.StreamConfig{Subjects: []string{"orders.>", "returns"}, Sealed: true}, 3, []string{"!D031", "^FAIL D074 .*ORDERS.*sealed, so it takes no messages"}},
	} {
		tt.config.Name = "ORDERS"
		natstest.Must(s.JS("shop").UpdateStream(t.Context(), tt.config))(t)
		p.Doctor(tt.code, tt.want...)
	}
}

// fillQueue makes a stream that refuses further messages.
func fillQueue(t *testing.T, js jetstream.JetStream) {
	natstest.Must(js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "QUEUE", MaxMsgs: 1, Discard: jetstream.DiscardNew}))(t)
	natstest.Must(js.Publish(t.Context(), "QUEUE", nil))(t)
}

func TestDoctorLeavesOtherAccountsToTheirTeams(t *testing.T) {
	t.Parallel()
	const policy = "streams: {ORDERS: {subjects: orders}}\nprofiles: {web: {publish: [orders, QUEUE]}}"
	const full = "^FAIL D062 .*stream QUEUE"
	t.Run("conf", func(t *testing.T) {
		t.Parallel()
		p := rig.StartForeign(t, sharedServer, "SETTINGS", "jetstream: enabled").WithPolicy(policy)
		p.Apply(0, "--account", "SHOP")
		fillQueue(t, p.JS("acme"))
		p.Doctor(0, "^FIT")
		rig.WantText(t, 3, []string{"doctor", "--contract", "none", "--server", p.As("sys")}, full)
		fillQueue(t, p.JS("shop"))
		p.Doctor(3, full)
	})
	t.Run("nsc", func(t *testing.T) {
		t.Parallel()
		s := rig.NewNscSite(t)
		s.Apply(0, policy, "--yes --server "+s.URL())
		acme := s.NewAccount(t, "ACME", func(c *jwt.AccountClaims) { c.Limits.Conn = 1 })
		s.Push(acme.JWT(t))
		fillQueue(t, natstest.Must(natstest.JetStream(s.Connect(t, acme.User(t, jwt.Permissions{}))))(t))
		nscDoctor(s, 0, policy, "^FIT")
		system := s.System.User(t, jwt.Permissions{}).File(t)
		rig.WantText(t, 3, []string{"doctor", "--contract", "none", "--server", s.URL(), "--creds", system}, full, "^FAIL .*ACME.*1 of 1 connections")
		fillQueue(t, natstest.Must(natstest.JetStream(s.Connect(t, s.User(t, jwt.Permissions{}))))(t))
		nscDoctor(s, 3, policy, full)
	})
}

func TestDoctorLeavesOtherMappingsToTheirTeams(t *testing.T) {
	t.Parallel()
	const mapping = `mappings {orders: legacy}`
	p := rig.StartForeign(t, sharedServer, "SETTINGS", "# none", "ACME {", "ACME {"+mapping+", ").WithPolicy("profiles: {web: {publish: orders}}")
	p.Apply(0, "--account", "SHOP")
	p.Doctor(0, "^FIT", "!it maps")
	p.ReloadWith("# none", mapping)
	p.Doctor(3, "^FAIL D073 .*account SHOP.*it maps orders to legacy", "!ACME.*it maps")
	rig.WantText(t, 0, []string{"doctor", "--contract", "none", "--server", p.As("sys")}, "!it maps")
}

func TestApplyRefusesWhenItsAccountIsGone(t *testing.T) {
	t.Parallel()
	p := rig.StartForeign(t, sharedServer, "SETTINGS", "").WithPolicy("profiles: {web: {publish: orders}}\nusers: {web: [one]}")
	read := func() string { return string(natstest.Must(os.ReadFile(p.Conf))(t)) }
	shop := regexp.MustCompile(`(?s)  SHOP \{.*\n  ACME`)
	p.Apply(0, "--account", "SHOP")
	p.Apply(0)
	p.ReloadWith(shop.FindString(read()), "  ACME")
	before := read()
	rig.WantMatch(t, p.Apply(3), `(?s)applied to account SHOP of .*that account is gone.*put account SHOP back.*--account`, true)
	if after := read(); after != before {
		t.Errorf("the refused run has changed the configuration:\n%s", after)
	}

	p.Apply(0, "--account", "ACME", "--force")
	natstest.OK(t, rig.TryLogin(p.ClientURL(), natstest.Must(nats.NkeyOptionFromSeed(filepath.Join(p.Out, "web.one.nk")))(t)))
	p.Apply(0)
}

// policyCluster is a policy in a space directory, on three servers.
type policyCluster struct {
	rig.PolicyDir
	*natstest.Servers
	plain bool // n3 starts without JetStream
}

func startPolicyCluster(t *testing.T, plain bool) *policyCluster {
	const policy = "streams: {ORDERS: {subjects: orders, replicas: 2}}\nprofiles: {web: {request: orders}}"
	c := &policyCluster{PolicyDir: rig.NewPolicyDir(t), plain: plain}
	c.Apply(0, policy, "--yes --offline")
	plan := spaceservers.Plan(t, natstest.Must(keydir.Open(c.Dir))(t), 3)
	whole := plan.Config
	plan.Config = func(at natstest.Place, store string) string {
		if c.plain && at.Name == "n3" {
			return regexp.MustCompile(`(?ms)^jetstream:? *\{.*?^\}`).ReplaceAllString(whole(at, store), "")
		}
		return whole(at, store)
	}
	c.Servers = natstest.StartServers(t, plan)
	c.Apply(0, policy, "--yes --server "+c.URL())
	c.AwaitReady()
	return c
}

// args returns a command that reaches the cluster through n1.
func (c *policyCluster) args(words ...string) []string {
	return append(words, "--dir", c.Dir, "--server", c.Embedded[0].URL())
}

func TestDoctorAcceptsAServerThatOnlyRoutes(t *testing.T) {
	t.Parallel()
	c := startPolicyCluster(t, true)
	web := rig.ConnectWith(t, c.Embedded[2].URL(), c.Mint("web", "--server", c.URL()), nats.CustomInboxPrefix("_INBOX_web"))
	natstest.Must(web.Request("orders", nil, rig.Patience))(t)
	rig.WantText(t, 0, c.args("doctor"), "^FIT")
}

// TestClusterThatLosesItsPeers first turns off the JetStream of a peer, and then stops the servers one by one.
func TestClusterThatLosesItsPeers(t *testing.T) {
	t.Parallel()
	c := startPolicyCluster(t, false)
	rig.WantText(t, 0, c.args("doctor"), "^FIT")
	c.Stop(2)
	c.plain = true
	c.Start(2)
	natstest.Until(t, "n3 is back", func() bool { return c.Embedded[0].NumRemotes() == 2 && c.Embedded[1].NumRemotes() == 2 })
	rig.WantText(t, 3, c.args("doctor", "--timeout", "1s"), "^FAIL D006 .*n3.*disabled")

	c.Stop(2)
	const removal, noQuorum = "peer-remove n3", "too few are left to remove one, so start a new server under the name"
	rig.WantText(t, 3, c.args("doctor", "--timeout", "1s"), "^FAIL D001", removal, "!"+noQuorum)

	c.Stop(1)
	rig.WantText(t, 3, c.args("doctor", "--timeout", "1s"), "^FAIL D001", noQuorum, "!peer-remove")
}
