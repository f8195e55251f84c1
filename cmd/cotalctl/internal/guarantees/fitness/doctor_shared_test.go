//go:build integration

package fitness

import (
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/apply/calloutsetup"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// appliedPolicy is a policy on somebody's server, with a client of its account.
type appliedPolicy struct {
	js     jetstream.JetStream
	doctor func(code int, patterns ...string)
	url    string
	out    string // the folder with the credentials of its listed users
}

func appliedToConf(p rig.ConfPolicy, flags ...string) appliedPolicy {
	p.Apply(0, append(flags, "--account", "SHOP")...)
	return appliedPolicy{p.JS("shop"), p.Doctor, p.ClientURL(), p.Out}
}

func appliedToNsc(s rig.NscSite, policy string) appliedPolicy {
	s.Apply(0, policy, "--yes --server "+s.URL())
	js := natstest.Must(natstest.JetStream(s.Connect(s.T, s.User(s.T, jwt.Permissions{}))))(s.T)
	return appliedPolicy{js, func(code int, patterns ...string) { nscDoctor(s, code, policy, patterns...) }, s.URL(), s.Out()}
}

// onConfAndNsc applies a policy to each kind of target. The account may have so many consumers on a stream; -1 is no limit.
func onConfAndNsc(t *testing.T, policy string, consumers int64, test func(*testing.T, appliedPolicy)) {
	t.Run("conf", func(t *testing.T) {
		t.Parallel()
		p := rig.StartForeign(t, sharedServer, "SETTINGS", fmt.Sprintf("jetstream {max_consumers: %d}", consumers)).WithPolicy(policy)
		test(t, appliedToConf(p))
	})
	t.Run("nsc", func(t *testing.T) {
		t.Parallel()
		s := rig.NewNscSite(t)
		s.Change(func(c *jwt.AccountClaims) { c.Limits.Consumer = consumers })
		test(t, appliedToNsc(s, policy))
	})
}

func TestDoctorMissesUnmanagedStores(t *testing.T) {
	t.Parallel()
	const policy = "streams: {ORDERS: {subjects: orders, manage: false}}\nbuckets: {prices: {manage: false}}\nprofiles: {web: {publish: orders}}"
	const stream, bucket = "^FAIL .*ORDERS.*does not exist", "^FAIL .*prices.*does not exist"
	onConfAndNsc(t, policy, -1, func(t *testing.T, p appliedPolicy) {
		p.doctor(3, stream, bucket)
		natstest.Must(p.js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "ORDERS", Subjects: []string{"orders"}}))(t)
		p.doctor(3, "!"+stream, bucket)
		natstest.Must(p.js.CreateKeyValue(t.Context(), jetstream.KeyValueConfig{Bucket: "prices"}))(t)
		p.doctor(0, "^FIT")
	})
}

func TestDoctorSeesAStreamAtItsConsumerLimit(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name, stream string
		account      int64
	}{
		{"of the account", "", 2},
		{"of the stream", ", max_consumers: 2", -1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			policy := "streams: {ORDERS: {subjects: orders" + tt.stream + "}}\nprofiles: {web: {consume: ORDERS}}"
			onConfAndNsc(t, policy, tt.account, func(t *testing.T, p appliedPolicy) {
				add := func(name string) error {
					_, err := p.js.CreateConsumer(t.Context(), "ORDERS", jetstream.ConsumerConfig{Durable: name})
					return err
				}
				natstest.OK(t, add("first"))
				p.doctor(0, "^FIT", "!D038")
				natstest.OK(t, add("second"))
				rig.FailureOf(t, add("third"))
				p.doctor(3, "^FAIL D038 .*ORDERS.*2 of 2 consumers", "raise the limit")
				natstest.OK(t, p.js.DeleteConsumer(t.Context(), "ORDERS", "second"))
				natstest.OK(t, add("web"))
				p.doctor(0, "^note D038 .*2 of 2 consumers")
			})
		})
	}
}

// TestDoctorBesideTheCalloutOfAnotherTeam has a callout whose service does not run. It matters only if the whole server is checked.
func TestDoctorBesideTheCalloutOfAnotherTeam(t *testing.T) {
	t.Parallel()
	const policy = "profiles: {web: {publish: orders}}\nusers: {web: [one]}"
	t.Run("conf", func(t *testing.T) {
		t.Parallel()
		issuer := must.Get(must.Get(nkeys.CreateAccount()).PublicKey())
		callout := "authorization {auth_callout {issuer: " + issuer + ", account: ACME, auth_users: [acme], allowed_accounts: [ACME]}}"
		p := rig.StartForeign(t, sharedServer+callout, "SETTINGS", "").WithPolicy(policy)
		p.Apply(0, "--account", "SHOP")
		natstest.OK(t, rig.TryLogin(p.ClientURL(), natstest.Must(nats.NkeyOptionFromSeed(filepath.Join(p.Out, "web.one.nk")))(t)))
		p.Doctor(0, "^FIT", "!D070")
	})
	t.Run("nsc", func(t *testing.T) {
		t.Parallel()
		s := rig.NewNscSite(t)
		s.Apply(0, policy, "--yes --server "+s.URL())
		acme := s.NewAccount(t, "ACME")
		user := acme.User(t, jwt.Permissions{})
		s.Push(acme.Sign(t, time.Now(), func(c *jwt.AccountClaims) {
			c.Authorization.AuthUsers.Add(must.Get(jwt.DecodeUserClaims(user.JWT)).Subject)
		}))
		service := s.Connect(t, user)
		rig.WantServed(t, s.Login("web.one"))
		nscDoctor(s, 0, policy, "^FIT", "!D070")

		whole := []string{"doctor", "--contract", "none", "--server", s.URL(), "--creds", s.System.User(t, jwt.Permissions{}).File(t)}
		const down = "^FAIL D070 .*callout of account ACME.*no service listens"
		rig.WantText(t, 3, whole, down)
		for _, wildcard := range []string{">", "$SYS.>"} {
			rig.Subscribe(t, service, wildcard)
			rig.WantText(t, 3, whole, down)
		}
		rig.Subscribe(t, service, calloutsetup.Requests)
		rig.WantText(t, 0, whole, "^FIT")
	})
}

func TestDoctorNamesTheCertificateThatItHasNotSeen(t *testing.T) {
	t.Parallel()
	const says = "whether clients accept the certificate of the websocket listener"
	ca := rig.NewAuthority(t, "Shop CA")
	lasting := func(days int) string {
		return "tls {" + ca.Issue(t, "broker", x509.Certificate{NotAfter: time.Now().AddDate(0, 0, days)}).Settings() + "}"
	}
	for _, tt := range []struct{ name, listener, kind, want string }{
		{"TLS", lasting(90), "websocket", says},
		{"no TLS", "no_tls: true", "websocket", "!" + says},
		{"no profile uses it", lasting(90), "standard", "!" + says},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			websocket := fmt.Sprintf("websocket {listen: '127.0.0.1:%d', %s}", natstest.FreePorts(t, 1)[0], tt.listener)
			p := rig.StartForeign(t, sharedServer+websocket, "SETTINGS", "").WithPolicy("profiles: {web: {publish: orders, connection_types: " + tt.kind + "}}")
			p.Apply(0, "--account", "SHOP")
			p.Doctor(0, "^FIT", tt.want)
		})
	}
}

func TestDoctorSavesTheSnapshotOfAnExpiredCertificate(t *testing.T) {
	t.Parallel()
	ca := rig.NewAuthority(t, "Shop CA")
	for left, code := range map[time.Duration]int{-time.Minute: 3, 90 * 24 * time.Hour: 0} {
		cert := ca.Issue(t, "broker", x509.Certificate{NotAfter: time.Now().Add(left)})
		s := rig.StartForeign(t, sharedServer+"tls {"+cert.Settings()+"}", "SETTINGS", "")
		file := filepath.Join(t.TempDir(), "snapshot.json")
		verdict := map[int]string{3: "^FAIL .*expired", 0: "^FIT"}[code]
		rig.WantText(t, code, []string{"doctor", "--contract", "none", "--server", s.As("sys"), "--tlsca", ca.Cert, "--snapshot", file}, verdict)
		rig.WantText(t, code, []string{"doctor", "--contract", "none", "--from", file}, verdict)
	}
}

// startPolicyDir applies a policy to a new space directory, and starts its server.
func startPolicyDir(t *testing.T, policy string) (rig.PolicyDir, string) {
	p := rig.NewPolicyDir(t)
	p.Apply(0, policy, "--yes --offline")
	url := p.SmallServer().ClientURL()
	p.Apply(0, policy, "--yes --server "+url)
	return p, url
}

func TestDoctorAdvisesOnUsersRevokedByHand(t *testing.T) {
	t.Parallel()
	const says = `^note D048 .*revoked by hand, so they cannot log in: 1 of 2 listed users \(web.ann\)`
	p, url := startPolicyDir(t, "profiles: {web: {publish: news}}\nusers: {web: [ann, bob]}")
	at := []string{"--dir", p.Dir, "--server", url}
	doctor := append([]string{"doctor"}, at...)
	creds := filepath.Join(p.Out(), "web.ann.creds")
	rig.WantText(t, 0, doctor, "^FIT", "!D048")

	rig.Command(t, 0, append([]string{"revoke", creds}, at...)...)
	rig.WantRefused(t, url, creds)
	rig.WantText(t, 0, doctor, "^FIT", says)

	out, _ := rig.Command(t, 0, doctor...)
	remedy := regexp.MustCompile(`run cotalctl (.* --renew web.ann)`).FindStringSubmatch(out)
	if remedy == nil {
		t.Fatalf("no command renews the user in:\n%s", out)
	}
	rig.Command(t, 0, append(strings.Fields(remedy[1]), "--yes", "--out", p.Out())...)
	natstest.OK(t, rig.TryLogin(url, nats.UserCredentials(creds)))
	rig.WantText(t, 0, doctor, "^FIT", "!D048")
}

// TestDoctorReadsCredentialsInAFolderNamedNats has the folder in which a mesh keeps its store, and people their files.
func TestDoctorReadsCredentialsInAFolderNamedNats(t *testing.T) {
	t.Parallel()
	p, url := startPolicyDir(t, "profiles: {web: {publish: news}}")
	doctor := []string{"doctor", "--dir", p.Dir, "--server", url}
	file := filepath.Join(p.Dir, "nats", "web.creds")
	p.Check(os.Mkdir(filepath.Dir(file), 0o700))
	rig.Command(t, 0, "mint", "web", "--dir", p.Dir, "--server", url, "-o", file)
	rig.WantText(t, 0, doctor, "^FIT")

	p.Check(os.Remove(file))
	rig.Command(t, 0, "mint", "web", "--dir", p.Dir, "--server", url, "-o", file, "--ttl", "1s")
	expiry := must.Get(jwt.DecodeUserClaims(must.Get(jwt.ParseDecoratedJWT(must.Get(os.ReadFile(file)))))).Expires
	natstest.Until(t, "the credential has expired", func() bool { return time.Now().Unix() >= expiry })
	rig.WantText(t, 3, doctor, "^FAIL D041 .*nats/web.creds: expired")
}
