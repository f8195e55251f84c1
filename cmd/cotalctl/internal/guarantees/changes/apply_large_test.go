//go:build integration

package changes

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
	"github.com/cotalctl/cotalctl/internal/dev/test/large"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// One credential for these 60 streams and 60 consumers would be five times too long for the server.
func TestManyStoresFitADefaultControlLine(t *testing.T) {
	t.Parallel()
	s := rig.NscSiteOf(t, natstest.Start(t, natstest.FullResolver(t), func(o *server.Options) { natstest.LimitLines(o, server.MAX_CONTROL_LINE_SIZE) }))
	policy := strings.TrimPrefix(large.Stores(60), "policy: big\n")
	s.Apply(0, policy, "--yes")
	s.Apply(0, strings.ReplaceAll(policy, ".events.>}", ".events.>, max_age: 1d}"), "--yes")
	streams := 0
	for info := range must.Get(natstest.LegacyJetStream(rig.ConnectWith(t, s.URL(), s.CredsOf("svc0.one"), nats.CustomInboxPrefix("_INBOX_svc0")))).StreamsInfo() {
		if info.State.Consumers == 1 && info.Config.MaxAge == 24*time.Hour {
			streams++
		}
	}
	if streams != 60 {
		t.Errorf("got %d streams with their consumer and their new limit, want 60", streams)
	}
}

// wideProfiles has profiles whose keys take about 100 KB each in the account's JWT.
func wideProfiles(n int, account string) (lines string) {
	var subjects []string
	for i := range 400 {
		subjects = append(subjects, fmt.Sprint(strings.Repeat(strings.Repeat("w", 59)+".", 3), i))
	}
	for i := range n {
		lines += fmt.Sprintf("  %s%d: {account: %[1]s, publish: [%[3]s]}\n", account, i, strings.Join(subjects, ", "))
	}
	return lines
}

func TestAccountSizeIsCheckedFirst(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	const head = "accounts: [a, b]\nprofiles:\n  web: {publish: web}\n"
	p.Apply(3, head+wideProfiles(11, "a"), "--yes")
	_, errs := rig.Command(t, 3, "matrix", "check", p.Dir+".yaml")
	if _, err := os.Stat(p.Dir); err == nil || !strings.Contains(errs, "hint: move some profiles") {
		t.Errorf("the directory was made, or the hint is missing:\n%s", errs)
	}
	p.Apply(0, head+wideProfiles(10, "a")+wideProfiles(1, "b"), "--yes", `account a would have about \d+ bytes .* room for \d+ revocations`)
	stored := must.Get(must.Get(keydir.Open(p.Dir)).Account("shop", "")).JWT
	_, errs = rig.Command(t, 0, "matrix", "check", p.Dir+".yaml")
	var estimate int
	_, figure, _ := strings.Cut(errs, "about ")
	if _, err := fmt.Sscan(figure, &estimate); err != nil || estimate < len(stored) || estimate > len(stored)+1500 {
		t.Errorf("the JWT has %d bytes, but: %s", len(stored), errs)
	}
	p.Apply(3, head+wideProfiles(11, "a"), "--plan")
}

// Release 90d63bd0 stored an account's JWT of any size, and then failed before it stored the new keys and the policy.
func TestOversizedAccountRecovers(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	const policy = "profiles: {web: {publish: web}}"
	p.Apply(0, policy, "--yes")
	kept := p.Mint("web")
	revoked := p.Mint("web")
	rig.Command(t, 0, "revoke", revoked, "--dir", p.Dir)

	d := must.Get(keydir.Open(p.Dir))
	claims := must.Get(d.Account("shop", "")).Claims
	for _, scope := range claims.SigningKeys {
		if scope != nil {
			scope.(*jwt.UserScope).Template.Pub.Allow.Add("wider", strings.Repeat("x", jwt.MaxTokenSize))
		}
	}
	unstored := jwt.NewUserScope()
	unstored.Key, unstored.Role = must.Get(must.Get(nkeys.CreateAccount()).PublicKey()), "shop/new"
	claims.SigningKeys.AddScopedSigner(unstored)
	file := filepath.Join(p.Dir, "spaces", "shop", "account.jwt")
	store := func(key nkeys.KeyPair) {
		var doc keydir.Document
		p.Check(json.Unmarshal(must.Get(json.Marshal(claims)), &doc))
		p.Check(os.WriteFile(file, []byte(must.Get(accounts.Sign(doc, key, time.Now(), claims.IssuedAt))), 0o600))
	}
	store(must.Get(nkeys.CreateOperator()))
	p.Apply(1, policy, "--yes")

	store(must.Get(d.OperatorSigner()))
	p.Apply(0, policy, "--yes")
	p.Apply(0, policy, "--plan")
	if size := must.Get(os.Stat(file)).Size(); size > 4000 {
		t.Errorf("the JWT still has %d bytes", size)
	}
	rig.Visit(t, p.Dir, func(_ *keydir.Dir, url string) {
		p.Publishes(rig.ConnectWith(t, url, kept), "web", "wider")
		rig.WantRefused(t, url, revoked)
	})
}

func TestDoctorInspectsManyStreams(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	p.Apply(0, strings.TrimPrefix(large.Stores(300), "policy: big\n"), "--yes")
	rig.Visit(t, p.Dir, func(*keydir.Dir, string) {
		file := filepath.Join(t.TempDir(), "snapshot.json")
		rig.Command(t, 0, "doctor", "--dir", p.Dir, "--save", file, "--timeout", rig.Patience.String())
		var snapshot doctor.Snapshot
		p.Check(json.Unmarshal(must.Get(os.ReadFile(file)), &snapshot))
		inspected := 0
		for _, account := range snapshot.Accounts {
			for _, s := range cmp.Or(account.Inspection, &doctor.Inspection{}).Streams {
				if s.Data != nil && len(s.Consumers) == 1 {
					inspected++
				}
			}
		}
		if inspected != 300 {
			t.Errorf("the inspector read %d streams with their consumer, want 300", inspected)
		}
	})
}

func TestAccountLargerThanMaxPayload(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	policy := "accounts: [a, b]\nstreams:\n"
	for i := range 20 {
		policy += fmt.Sprintf("  S%d: {subjects: s%[1]d, account: %c}\n", i, 'a'+i%2)
	}
	policy += "profiles:\n" + wideProfiles(1, "a")
	p.Apply(0, policy, "--yes")
	rig.Command(t, 0, "compile", "cotalctl-inspector", "--contract", p.Dir+".yaml", "--account", "b")
	for payload, code := range map[int]int{64 << 10: 3, 128 << 10: 0} {
		s := must.Get(embedded.Start(rig.Bounded(t), embedded.Options{Dir: must.Get(keydir.Open(p.Dir)),
			Config: keydir.ServerOptions{Port: -1, MaxPayload: payload}, Announce: true}))
		if out, _ := rig.Command(t, code, "doctor", "--dir", p.Dir, "--timeout", rig.Patience.String()); strings.Contains(out, "FAIL D005") != (code != 0) {
			t.Errorf("max_payload %d:\n%s", payload, out)
		}
		p.Apply(0, policy, "--plan")
		p.Apply(code, policy+"  more: {publish: more}\n", "--plan")
		p.Check(s.Shutdown())
	}
}
