package checks_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// The server checks permissions on the mapped subject. The audit reports a user only where that undoes a deny.
func TestMappingIsReal(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	s.UpdateAccount(t, s.Account, func(c *jwt.AccountClaims) {
		c.Mappings = jwt.Mapping{
			"other.*":      {{Subject: "app.inst.$1"}},
			"swap.*.*":     {{Subject: "sw.{{wildcard(2)}}.{{Wildcard(1)}}"}},
			"deep.>":       {{Subject: "app.tree.>"}},
			"app.secret.*": {{Subject: "app.open.$1"}},
			"cut.*":        {{Subject: "app.cut.{{partition(4,1)}}"}},
		}
	})
	listener := s.Raw(t, s.User(t, jwt.Permissions{}))
	listener.Do(natstest.SubOp(">", "", "1"))
	denied := func(allow, deny string) jwt.Permission {
		return jwt.Permission{Allow: []string{allow}, Deny: []string{deny}}
	}
	for _, tt := range []struct {
		name    string
		pub     jwt.Permission
		want    []string
		arrives []string
		refused string // a mapped subject that no grant admits
	}{
		{"literal", denied("app.inst.a", "other.*"), []string{"other.a"}, []string{"app.inst.a"}, "other.b"},
		{"swapped", denied("sw.x.y", "swap.>"), []string{"swap.y.x"}, []string{"sw.x.y"}, "swap.x.y"},
		{"tail", denied("app.tree.a.b", "deep.>"), []string{"deep.a.b"}, []string{"app.tree.a.b"}, "deep.a.c"},
		{"wildcard tail", denied("app.tree.a.>", "deep.*.b"), []string{"deep.a.b"}, []string{"app.tree.a.b"}, "deep.c.b"},
		{"not granted and not denied", denied("app.inst.a", "other.b"), []string{}, nil, "other.b"},
		{"against a deny", jwt.Permission{Allow: jwt.StringList{"app.secret.*", "app.open.*"}, Deny: jwt.StringList{"app.secret.k"}},
			[]string{"app.secret.k"}, []string{"app.open.k"}, "deep.a"},
		{"denied where it lands", jwt.Permission{Allow: jwt.StringList{"app.inst.>"}, Deny: jwt.StringList{"app.inst.*"}}, []string{}, nil,
			"other.a"},
		{"granted itself", jwt.Permission{Allow: jwt.StringList{"app.inst.*", "other.*"}}, []string{}, nil, "deep.a"},
		{"unrelated", jwt.Permission{Allow: jwt.StringList{"else.>"}}, []string{}, nil, "other.a"},
	} {
		user := s.User(t, jwt.Permissions{Pub: tt.pub})
		got := witnesses(together(t, s.Account, user.JWT), "A040")
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s: witnesses (-want +got):\n%s", tt.name, diff)
			continue
		}
		conn := s.Raw(t, user)
		for i, w := range got {
			if errs := conn.Do(natstest.PubOp(w, "", tt.name))[0].Errs; len(errs) > 0 {
				t.Errorf("%s: the broker refuses the witness %s: %v", tt.name, w, errs)
				continue
			}
			if m := listener.Await().Msgs; m[0].Subject != tt.arrives[i] {
				t.Errorf("%s: %s arrives on %s, want %s", tt.name, w, m[0].Subject, tt.arrives[i])
			}
		}
		if errs := conn.Do(natstest.PubOp(tt.refused, "", ""))[0].Errs; len(errs) == 0 {
			t.Errorf("%s: the broker admits %s", tt.name, tt.refused)
		}
	}
}

// Through a public service export, another account can publish as any sender. A private export refuses the import.
func TestExportIsReal(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	listener := s.Raw(t, s.User(t, jwt.Permissions{}))
	listener.Do(natstest.SubOp("app.>", "", "1"))
	for _, tt := range []struct {
		name    string
		private bool
		want    []string // severities of A041
	}{{"public", false, []string{audit.Error}}, {"private", true, []string{}}} {
		s.UpdateAccount(t, s.Account, func(c *jwt.AccountClaims) {
			c.Exports = jwt.Exports{{Subject: "app.talk.*", Type: jwt.Service, TokenReq: tt.private}}
		})
		other := s.NewAccount(t, "OTHER-"+tt.name, func(c *jwt.AccountClaims) {
			c.Imports = jwt.Imports{{Account: s.Account.PublicKey(), Subject: "app.talk.*", Type: jwt.Service}}
		})
		s.Raw(t, other.User(t, jwt.Permissions{})).Do(natstest.PubOp("app.talk.alice", "", tt.name))
		sender := s.Raw(t, s.User(t, jwt.Permissions{}))
		sender.Do(natstest.PubOp("app.talk.end", "", "")) // end marker: any admitted message arrives before it
		heard := []string{}
		for len(heard) == 0 || heard[len(heard)-1] != "app.talk.end" {
			for _, m := range listener.Await().Msgs {
				heard = append(heard, m.Subject)
			}
		}
		want := []string{"app.talk.alice", "app.talk.end"}
		if tt.private {
			want = want[1:]
		}
		if diff := cmp.Diff(want, heard); diff != "" {
			t.Errorf("%s: heard (-want +got):\n%s", tt.name, diff)
		}
		r, err := audit.Bytes(audit.Config{Now: time.Now().Add(time.Second)}, "account.jwt", []byte(s.Account.JWT(t)))
		if err != nil {
			t.Fatal(err)
		}
		if got := severities(r, "A041"); !cmp.Equal(tt.want, got) {
			t.Errorf("%s: A041, got %v, want %v", tt.name, got, tt.want)
		}
	}
}

// Through a renamed import of the API, a user without JetStream grants deletes a stream of the exporter.
func TestRenamedImportIsReal(t *testing.T) {
	t.Parallel()
	b := newPowerBench(t)
	b.s.UpdateAccount(t, b.s.Account, func(c *jwt.AccountClaims) {
		c.Exports.Add(&jwt.Export{Name: "api", Subject: "$JS.API.>", Type: jwt.Service})
	})
	perms := jwt.Permissions{Pub: jwt.Permission{Allow: jwt.StringList{"far.>"}}, Sub: jwt.Permission{Allow: jwt.StringList{"_INBOX_u.>"}}}
	near := b.s.NewAccount(t, "NEAR")
	far := b.s.NewAccount(t, "FAR", func(c *jwt.AccountClaims) {
		c.Imports.Add(&jwt.Import{Name: "api", Account: b.s.Account.PublicKey(), Subject: "$JS.API.>", LocalSubject: "far.>",
			Type: jwt.Service})
	})
	for _, tt := range []struct {
		acc  *natstest.Account
		want []string // severities of A042
	}{{near, []string{}}, {far, []string{audit.Error}}} {
		creds := tt.acc.User(t, perms)
		if diff := cmp.Diff(tt.want, severities(together(t, tt.acc, creds.JWT), "A042")); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.acc.Claims.Name, diff)
		}
		raw := b.s.Raw(t, creds)
		raw.Do(natstest.SubOp("_INBOX_u.r", "", "1"))
		if errs := raw.Do(natstest.PubOp("far.STREAM.DELETE.S", "_INBOX_u.r", ""))[0].Errs; len(errs) > 0 {
			t.Fatalf("%s: %v", tt.acc.Claims.Name, errs)
		}
		if tt.acc == far {
			if m := raw.Await().Msgs[0]; !strings.Contains(m.Data, `"success":true`) {
				t.Errorf("got %s, want the stream deleted", m.Data)
			}
		} else if _, err := b.js.Stream(t.Context(), "S"); err != nil {
			t.Errorf("without the import: %v", err)
		}
	}
}
