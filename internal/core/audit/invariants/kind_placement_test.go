package invariants_test

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

// formsContract is the test contract with one invariant alone.
func formsContract(t testing.TB, inv *contract.Invariant) *contract.Contract {
	t.Helper()
	c := AppContract(t)
	inv.Code, inv.Severity, inv.Cite = "T200", audit.Error, "§20"
	c.Invariants = []*contract.Invariant{inv}
	return c
}

// Placement by resource, profile and several accounts; confinement by verbs and for all profiles.
func TestForms(t *testing.T) {
	families := func(text ...string) (out []contract.Template) {
		for _, s := range text {
			out = append(out, Tmpl(t, s))
		}
		return out
	}
	onVault := contract.Invariant{Kind: audit.KindPlacement, On: []string{"vault"}, Account: "back"}
	onLog := contract.Invariant{Kind: audit.KindPlacement, On: []string{"LOG"}, Account: "back"}
	attic := contract.Invariant{Kind: audit.KindPlacement, Families: families("{P}.attic.>"), Accounts: []string{"back", "attic"}}
	here := contract.Invariant{Kind: audit.KindPlacement, Families: families("{P}.talk.>"), Accounts: []string{"main", "back"}}
	workers := contract.Invariant{Kind: audit.KindPlacement, Profiles: []string{"worker"}, Account: "back"}
	verbs := contract.Invariant{Kind: audit.KindConfined, Families: families("$JS.>"),
		Within: []contract.Bound{{Verbs: []string{"stream.info", "consumer.next"},
			On: []string{"LOG", "desk"}}, {Verbs: []string{"account.info"}}}}
	inbox := contract.Invariant{Kind: audit.KindConfined, Direction: contract.DirSubscribe, Families: families("_INBOX_nonce1.>"),
		Within: []contract.Bound{{Family: Tmpl(t, "_INBOX_{conn}.>")}}}
	same := func(*jwt.UserClaims) {}
	for _, tt := range []struct {
		name    string
		inv     contract.Invariant
		edit    func(*jwt.UserClaims)
		witness string // "" expects no finding
	}{
		{"verb on a resource of another account", onVault, PubAllow("$JS.API.STREAM.INFO.KV_vault_main"), "$JS.API.STREAM.INFO.KV_vault_main"},
		{"any verb", onVault, PubAllow("$JS.API.CONSUMER.*.KV_vault_main.c"), "$JS.API.CONSUMER.CREATE.KV_vault_main.c"},
		{"acknowledgement", onVault, PubAllow("$JS.ACK.KV_vault_main.c.>"), "$JS.ACK.KV_vault_main.c.rest"},
		{"key of a bucket", onVault, PubAllow("$KV.vault_main.k"), "$KV.vault_main.k"},
		{"subject that a stream captures", onLog, PubAllow("app.main.log.x"), "app.main.log.x"},
		{"such a subject heard", onLog, SubAllow("app.main.log.x"), ""},
		{"verb on a resource of this account", onVault, PubAllow("$JS.API.STREAM.INFO.LOG_main", "$KV.desk_main.k", "$JS.API.INFO"), ""},
		{"in none of several accounts", attic, SubAllow("app.main.attic.x"), "app.main.attic.x"},
		{"in one of several accounts", here, PubAllow("app.main.talk.alice.dev.x"), ""},
		{"whatever the profile holds", workers, same, "app.main.status.alice.dev"},
		{"verb outside the bound", verbs, PubAllow("$JS.API.STREAM.PURGE.LOG_main"), "$JS.API.STREAM.PURGE.LOG_main"},
		{"stream outside the bound", verbs, PubAllow("$JS.API.STREAM.INFO.KV_vault_main"), "$JS.API.STREAM.INFO.KV_vault_main"},
		{"any stream", verbs, PubAllow("$JS.API.STREAM.INFO.*"), "$JS.API.STREAM.INFO.any"},
		{"deeper than the verb", verbs, PubAllow("$JS.API.CONSUMER.MSG.NEXT.LOG_main.>"), "$JS.API.CONSUMER.MSG.NEXT.LOG_main.rest.rest"},
		{"verbs of the bound", verbs, PubAllow("$JS.API.STREAM.INFO.LOG_main", "$JS.API.CONSUMER.MSG.NEXT.KV_desk_main.*", "$JS.API.INFO"), ""},
		{"another's inbox, of no known profile", inbox, Edits(Untagged, SubAllow("_INBOX_nonce2.>")), "_INBOX_nonce1.rest"},
		{"own inbox, of no known profile", inbox, Untagged, ""},
		{"own inbox", inbox, same, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := formsContract(t, &tt.inv)
			r := Judged(t, c, User(t, c, "worker", Worker(), tt.edit))
			var got []string
			for _, f := range r.Findings {
				if f.Code == "T200" {
					got = append(got, f.Witness)
				}
			}
			if tt.witness == "" && len(got) > 0 || tt.witness != "" && !slices.Contains(got, tt.witness) {
				t.Errorf("witnesses: got %q, want %q", got, tt.witness)
			}
		})
	}
}

// Placement and setting rules judge the contract's own declarations.
func TestDeclaredForms(t *testing.T) {
	vault := contract.Invariant{Kind: audit.KindPlacement, On: []string{"vault"}, Account: "back"}
	writer := contract.Invariant{Kind: audit.KindPlacement, Profiles: []string{"writer"}, Accounts: []string{"main"}}
	primary := contract.Invariant{Kind: audit.KindSetting, On: []string{"LOG", "desk"}, Settings: map[string]any{"mirror": nil}}
	log := contract.Invariant{Kind: audit.KindSetting, On: []string{"LOG"}, Settings: map[string]any{"subjects": "{P}.log.>"}}
	copies := contract.Invariant{Kind: audit.KindSetting, On: []string{"LOG"}, Settings: map[string]any{"sources": nil}}
	keys := contract.Invariant{Kind: audit.KindSetting, On: []string{"desk"}, Settings: map[string]any{"subjects": nil}}
	for _, tt := range []struct {
		name string
		inv  contract.Invariant
		edit func(*contract.Contract)
		want []string // subject, entry and message of each finding
	}{
		{"resource moved", vault, func(c *contract.Contract) { c.Resources["vault"].Home = "main" }, []string{
			"scanner $JS.API.STREAM.MSG.GET.KV_vault_main: may publish this in account main, which is for account back only",
			"vault : is placed in account main, but the invariant requires back"}},
		{"profile moved", writer, func(c *contract.Contract) { c.Profiles["writer"].Home = "back" }, []string{
			"writer : is placed in account back, but the invariant requires main", "writer _INBOX_aaaa.>: may subscribe this in account back, which is for account main only",
			"writer app.main.log.>: may publish this in account back, which is for account main only"}},
		{"mirror", primary, func(c *contract.Contract) { c.Resources["LOG"].Config["mirror"] = "OTHER" },
			[]string{"LOG : mirror is OTHER, but the invariant requires none"}},
		{"a declared mirror", primary, func(c *contract.Contract) { c.Resources["LOG"].Mirror = "vault" },
			[]string{"LOG : mirror is vault, but the invariant requires none"}},
		{"declared sources", copies, func(c *contract.Contract) { c.Resources["LOG"].Sources = []string{"vault", "desk"} },
			[]string{"LOG : sources is desk vault, but the invariant requires none"}},
		{"one subject more", log, func(c *contract.Contract) {
			c.Resources["LOG"].Subjects = append(c.Resources["LOG"].Subjects, Tmpl(t, "{P}.all.>"))
		}, []string{"LOG : subjects is {P}.all.> {P}.log.>, but the invariant requires {P}.log.>"}},
		{"subjects of a bucket", keys, func(c *contract.Contract) { c.Resources["desk"].Subjects = []contract.Template{Tmpl(t, "x")} },
			[]string{"desk : subjects is x, but the invariant requires none"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := formsContract(t, &tt.inv)
			if r := JudgedContract(t, audit.Config{Contract: c, Space: "main"}); slices.Contains(Codes(r), "T200") {
				t.Fatalf("before the change: got %+v, want no finding", r.Findings)
			}
			tt.edit(c)
			var got []string
			for _, f := range JudgedContract(t, audit.Config{Contract: c, Space: "main"}).Findings {
				if f.Code == "T200" {
					got = append(got, f.Subject+" "+f.Entry+": "+f.Message)
				}
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("findings (-want +got):\n%s", diff)
			}
		})
	}
}
