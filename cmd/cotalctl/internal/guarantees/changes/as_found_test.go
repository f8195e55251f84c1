//go:build integration

package changes

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// captured returns the first group of each match.
func captured(pattern, text string) (all []string) {
	for _, match := range regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, match[1])
	}
	return all
}

func TestTighteningKeepsRestrictions(t *testing.T) {
	t.Parallel()
	websocket := func(c *jwt.UserClaims) { c.AllowedConnectionTypes.Add(jwt.ConnectionTypeWebsocket) }
	network := func(c *jwt.UserClaims) { c.Src.Add("10.1.0.0/16") }
	payload := func(c *jwt.UserClaims) { c.Limits.Payload = 1024 }
	subs := func(c *jwt.UserClaims) { c.Subs = 10 }
	for name, tc := range map[string]struct {
		old     func(*jwt.UserClaims)
		profile string
		lost    []string
	}{
		"no restriction":     {func(*jwt.UserClaims) {}, "", nil},
		"any type":           {websocket, "", []string{"connection types"}},
		"one more type":      {websocket, "connection_types: [websocket, standard]", []string{"connection types"}},
		"the same type":      {websocket, "connection_types: [websocket]", nil},
		"any network":        {network, "", []string{"source networks"}},
		"a wider network":    {network, "source_networks: [10.0.0.0/8]", []string{"source networks"}},
		"one more network":   {network, "source_networks: [10.1.0.0/16, 10.2.0.0/16]", []string{"source networks"}},
		"a narrower network": {network, "source_networks: [10.1.2.0/24]", nil},
		"any payload":        {payload, "", []string{"limit on payloads"}},
		"a larger payload":   {payload, "max_payload: 1025", []string{"limit on payloads"}},
		"the same payload":   {payload, "max_payload: 1024", nil},
		"any subscriptions":  {subs, "", []string{"limit on subscriptions"}},
		"more subscriptions": {subs, "max_subscriptions: 11", []string{"limit on subscriptions"}},
		"same subscriptions": {subs, "max_subscriptions: 10", nil},
		"data":               {func(c *jwt.UserClaims) { c.Data = 1024 }, "", []string{"limit on data"}},
		"proxy":              {func(c *jwt.UserClaims) { c.ProxyRequired = true }, "", []string{"need for a proxy"}},
		"hours": {func(c *jwt.UserClaims) { c.Times = []jwt.TimeRange{{Start: "08:00:00", End: "17:00:00"}} }, "",
			[]string{"hours of login"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := rig.NewNscSite(t)
			s.AddUser(s.Account, "ann", tc.old)
			policy := "profiles:\n  ann:\n    publish: news\n    " + tc.profile + "\nusers: {ann: {ann: {login: " + s.UserClaims("ann").Subject + "}}}\n"
			before := s.Read(s.File("APP.jwt"))

			// A run that is not refused exits with 3 too, because the old credential still works.
			out, errs := rig.Command(t, 3, s.Args(policy, "--yes")...)
			if diff := cmp.Diff(tc.lost, captured(`would lose its ([a-z ]+)`, out)); diff != "" {
				t.Errorf("lost restrictions:\n%s", diff)
			}
			_, err := os.Stat(s.CredsOf("ann.ann"))
			got := map[string]bool{"credential": err == nil, "account": s.Read(s.File("APP.jwt")) != before}
			if diff := cmp.Diff(map[string]bool{"credential": tc.lost == nil, "account": tc.lost == nil}, got); diff != "" {
				t.Errorf("written without --force:\n%s%s%s", diff, out, errs)
			}
			if tc.lost != nil {
				if !strings.Contains(errs, "--force") {
					t.Errorf("the refusal does not name --force:\n%s", errs)
				}
				s.Apply(0, policy, "--yes --force", "ann: is revoked")
				s.Read(s.CredsOf("ann.ann"))
			}
		})
	}
}

func TestInitLeavesOutRefusedAccounts(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		edit        func(*jwt.AccountClaims)
		users, left []string
	}{
		"expires later": {func(c *jwt.AccountClaims) { c.Expires = time.Now().Add(time.Hour).Unix() }, []string{"bob", "ann"}, nil},
		"expired":       {func(c *jwt.AccountClaims) { c.Expires = time.Now().Add(-time.Hour).Unix() }, []string{"bob"}, []string{"ann"}},
		"invalid": {func(c *jwt.AccountClaims) { c.Exports.Add(&jwt.Export{Subject: "two words", Type: jwt.Stream}) },
			[]string{"bob"}, []string{"ann"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			broker := natstest.Start(t, natstest.FullResolver(t))
			acme := broker.NewAccount(t, "ACME")
			s := rig.NscSiteOf(t, broker)
			s.AddUser(s.Account, "ann")
			s.AddUser(acme, "bob")
			s.Store(s.Edited(tc.edit))
			policy := filepath.Join(t.TempDir(), "policy.yaml")
			_, errs := rig.Command(t, 0, "init", policy, "--from", s.Target().Dir)
			got := [][]string{captured(`(\w+): \{login: `, s.Read(policy)), captured(`left out, because they cannot log in: (.*)`, errs)}
			if diff := cmp.Diff([][]string{tc.users, tc.left}, got); diff != "" {
				t.Errorf("users, and those left out:\n%s", diff)
			}
		})
	}
}

func TestTighteningInTheSecondAccount(t *testing.T) {
	t.Parallel()
	broker := natstest.Start(t, natstest.FullResolver(t))
	shop := broker.NewAccount(t, "SHOP")
	s := rig.NscSiteOf(t, broker)
	s.Push(shop.JWT(t))
	for name, a := range map[string]*natstest.Account{"ann": s.Account, "bob": shop} {
		s.AddUser(a, name)
		user := rig.ActingUser{Conn: s.Connect(t, a.User(t, jwt.Permissions{}))}
		natstest.Must(user.Request("$JS.API.STREAM.CREATE.ORDERS", `{"name":"ORDERS","subjects":["`+name+`.>"]}`))(t)
	}
	file := filepath.Join(t.TempDir(), "shop.yaml")
	rig.Command(t, 0, "init", file, "--from", s.Target().Dir, "--server", s.URL(), "--creds", s.System.User(t, jwt.Permissions{}).File(t))
	_, policy, _ := strings.Cut(s.Read(file), "policy: shop\n")
	policy = strings.Replace(policy, "account: SHOP\n    as_found: {}", "account: SHOP\n    read: ORDERS", 1)

	out, _ := rig.Command(t, 0, s.Args(policy, "--yes --force")...)
	got := [][]string{captured(`(accounts? .*) of operator test`, out), captured(`^\+ (.*)`, out), captured(`^ +\+ (users? [^:\n]*)$`, out)}
	if diff := cmp.Diff([][]string{{"account SHOP"}, {"profile bob"}, {"user bob.bob"}}, got); diff != "" {
		t.Errorf("heading and additions:\n%s%s", diff, out)
	}
	bob := rig.ActingUser{Conn: rig.ConnectWith(t, s.URL(), s.CredsOf("bob.bob"), nats.CustomInboxPrefix("_INBOX_bob"))}
	if info := natstest.Must(bob.Request("$JS.API.STREAM.INFO.ORDERS", ""))(t); !strings.Contains(info, `"subjects":["bob.`) {
		t.Errorf("bob sees another stream: %s", info)
	}
	s.Apply(0, policy, "", "nothing to do", "^1 of 2 users as found$")

	policy = strings.Replace(policy, "as_found: {}", "read: ORDERS", 1)
	s.Apply(0, policy, "--plan", "accounts APP, SHOP of operator test")
}

// A directory keeps the operator's key that it got first, even if the servers trust another one too.
func TestProvisionAgainWithOperatorKey(t *testing.T) {
	t.Parallel()
	signer := natstest.Must(nkeys.CreateOperator())(t)
	public := natstest.Must(signer.PublicKey())(t)
	s := rig.NscSiteOf(t, natstest.Start(t, natstest.FullResolver(t), func(o *server.Options) { o.TrustedOperators[0].SigningKeys.Add(public) }))
	first := s.Save("first.nk", string(natstest.Must(signer.Seed())(t)))
	dir := filepath.Join(t.TempDir(), "space")
	stranger := s.Save("stranger.nk", string(natstest.Must(natstest.Must(nkeys.CreateOperator())(t).Seed())(t)))
	args := []string{"provision", "space", "main", "--dir", dir, "--contract", s.Save("p.yaml", "policy: main\nprofiles: {web: {publish: news}}\n")}
	store := []string{"--operator", "test", "--nsc-store", filepath.Dir(s.Target().Dir), "--nsc-keys", s.Target().Keys}
	rig.Command(t, 0, slices.Concat(args, store, []string{"--operator-key", first})...)
	for _, login := range [][]string{store, {"--creds", s.System.User(t, jwt.Permissions{}).File(t)}} {
		for _, tc := range []struct {
			key  string
			code int
			want string
		}{
			{s.OperatorSeed, 0, public + " → "},
			{first, 0, " → " + public},
			{stranger, 3, "may not sign accounts of test"},
			{first, 0, "nothing to change"},
		} {
			if out, errs := rig.Command(t, tc.code, slices.Concat(args, login, []string{"--operator-key", tc.key})...); !strings.Contains(out+errs, tc.want) {
				t.Errorf("with %s: want %q in:\n%s%s", login[0], tc.want, out, errs)
			}
		}
	}
}
