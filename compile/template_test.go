package compile_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
)

// templateCase is one holder of one template, and the set that the same parameters give without it.
type templateCase struct {
	name     string
	profile  *contract.Profile
	template *compile.Template
	scope    *compile.Scope
	flat     *compile.PermissionSet
	tags     []string
}

// templateCases compiles every sample in both forms, with every [compile.Fix] that gives a template, for a holder with this key.
func templateCases(t *testing.T, c *contract.Contract, topology *contract.Topology, n int, userKey string, do func(templateCase)) {
	t.Helper()
	for _, p := range sorted.Values(c.Profiles) {
		for _, sample := range compile.Samples(c, p, "main", n) {
			for _, by := range []compile.Fix{compile.FixLeast, compile.FixLists, compile.FixAll} {
				in := compile.Input{Values: map[string]any{}, UserKey: userKey}
				for name, v := range sample.Input.Values {
					if at := slices.IndexFunc(p.Params, func(q *contract.Param) bool { return q.Name == name }); by == compile.FixAll && name != contract.KeyParam(p) || at < 0 || p.Params[at].Default != contract.DefaultUserKey {
						in.Values[name] = v
					}
				}
				for _, account := range compile.Accounts(c, topology, p) {
					template, err := compile.NewTemplate(c, topology, p, compile.Fixed(p, in.Values, by), account)
					if err != nil {
						if by == compile.FixAll {
							t.Errorf("%s %s: a template with every parameter fixed: %v", p.Name, sample.Name, err)
						}
						continue
					}
					do(bothForms(t, c, topology, p, in, fmt.Sprintf("%s %s in %s, %s", p.Name, sample.Name, account, by), template))
				}
			}
		}
	}
}

func bothForms(t *testing.T, c *contract.Contract, topology *contract.Topology, p *contract.Profile, in compile.Input, name string, template *compile.Template) templateCase {
	t.Helper()
	s, err := compile.NewScope(c, topology, p, in)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	flat, err := compile.Compile(s, template.Set.Account)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	tags, err := template.UserTags(s)
	if err != nil && !strings.Contains(err.Error(), "has no tag") {
		t.Fatalf("%s: %v", name, err)
	}
	if err != nil {
		tags = nil
	}
	return templateCase{name, p, template, s, flat, tags}
}

// TestTemplatesAreTheProfile checks for every sample that a template with the user's tags gives the same entries as a direct compile. The
// only allowed refusal is a missing required tag.
func TestTemplatesAreTheProfile(t *testing.T) {
	t.Parallel()
	same, lacking, byFix := 0, 0, map[string]int{}
	for name, c := range contracts(t) {
		for _, topology := range c.Topologies {
			templateCases(t, c, topology, 1, compile.PlaceholderKey, func(tt templateCase) {
				if tt.tags == nil {
					lacking++
					return
				}
				if err := tt.template.Same(tt.scope, tt.tags, compile.PlaceholderKey); err != nil {
					t.Errorf("%s/%s: %s: %v", name, topology.Name, tt.name, err)
				}
				same++
				byFix[tt.name[strings.LastIndex(tt.name, " ")+1:]]++
			})
		}
	}
	if same < 300 || lacking == 0 || len(byFix) != 3 {
		t.Errorf("%d cases (%v), %d users without a tag that they need, want at least 300 of each fix, and some", same, byFix, lacking)
	}
	t.Logf("%d cases, %v; %d users without a tag that they need", same, byFix, lacking)
}

// TestStolenTemplateKey checks the limits in docs/design/compiler.md#scoped-keys for an attacker with a template's key, who can write any tag. The attacker reaches
// anything below an entry's literal prefix, but no other inbox, and escapes no deny.
func TestStolenTemplateKey(t *testing.T) {
	t.Parallel()
	c := embedded(t)
	topology, _ := c.Topology("single")
	profile := c.Profiles["agent"]
	template, err := compile.NewTemplate(c, topology, profile, compile.Input{Values: map[string]any{"space": "main", "reads": "mediated"}}, "")
	if err != nil {
		t.Fatal(err)
	}
	s := natstest.Start(t)
	key, err := nkeys.CreateAccount()
	if err != nil {
		t.Fatal(err)
	}
	public, _ := key.PublicKey()
	s.UpdateAccount(t, s.Account, func(a *jwt.AccountClaims) {
		a.SigningKeys = jwt.SigningKeys{}
		a.SigningKeys.AddScopedSigner(template.Scope(public, "agent", "", profile))
	})
	signer := &natstest.Account{Key: key, Claims: s.Account.Claims}
	user := func(tags ...string) natstest.Creds {
		return signer.User(t, jwt.Permissions{}, func(uc *jwt.UserClaims) {
			uc.SetScoped(true)
			uc.IssuerAccount, uc.Tags = s.Account.PublicKey(), tags
		})
	}
	if errs := s.Login(t, user("actor:x", "uid:x")); len(errs) == 0 {
		t.Error("a user without an owner is let in, want it refused: a deny names the tag")
	}
	r := s.Raw(t, user("owner:*", "actor:*", "uid:*", "ep-one:*.*.any.*", "ep-events:>", "allowpublish:>", "allowsubscribe:>"))
	for i, tt := range []struct {
		op   probe.Op
		want bool
	}{
		{probe.Pub("cotal.main.chat.bob.boss.any.channel"), true},
		{probe.Pub("cotal.main.ep.one.com_acme.stop.any.x.bob.boss.ceo.id"), true},
		{probe.Sub("cotal.main.epe.>", ""), true},
		{probe.Sub("cotal.main.>", ""), false},
		{probe.Sub("_INBOX_"+compile.PlaceholderKey+".>", ""), false},
		{probe.Pub("cotal.other.chat.bob.boss.any"), false},
		{probe.Pub("cotal.main.epf.com_acme.dec.x"), false},
		{probe.Pub("$JS.API.STREAM.INFO.CHAT_main"), false},
		{probe.Pub("$JS.API.CONSUMER.CREATE.DM_main.x"), false},
	} {
		if errs := r.Do(tt.op.Line(i + 1))[0].Errs; len(errs) == 0 != tt.want {
			t.Errorf("%v: allowed %t %v, want %t", tt.op, len(errs) == 0, errs, tt.want)
		}
	}
}
