package inventory_test

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// userInfo is what the server says about a connection, with sorted and distinct entries.
type userInfo struct{ PubAllow, PubDeny, SubAllow, SubDeny []string }

func inOrder(list []string) []string {
	out := append([]string{}, list...)
	slices.Sort(out)
	return slices.Compact(out)
}

func ask(t *testing.T, conn *natstest.Raw) userInfo {
	t.Helper()
	replies := conn.Do(natstest.SubOp("_INBOX.me", "", "9"), natstest.PubOp("$SYS.REQ.USER.INFO", "_INBOX.me", ""))
	for _, r := range replies {
		if len(r.Errs) > 0 {
			t.Fatalf("USER.INFO: %v", r.Errs)
		}
	}
	msgs := replies[1].Msgs
	if len(msgs) == 0 {
		msgs = conn.Await().Msgs
	}
	var answer struct {
		Data struct {
			Permissions struct {
				Publish, Subscribe struct{ Allow, Deny []string }
			} `json:"permissions"`
		} `json:"data"`
	}
	Must(t, json.Unmarshal([]byte(msgs[0].Data), &answer))
	p := answer.Data.Permissions
	return userInfo{inOrder(p.Publish.Allow), inOrder(p.Publish.Deny), inOrder(p.Subscribe.Allow), inOrder(p.Subscribe.Deny)}
}

func written(p *inventory.Powers) userInfo {
	text := func(list []subject.Entry) []string {
		var out []string
		for _, e := range list {
			out = append(out, e.String())
		}
		return inOrder(out)
	}
	return userInfo{text(p.Pub.Allow), text(p.Pub.Deny), text(p.Sub.Allow), text(p.Sub.Deny)}
}

// scopeCase is a template, and a user of it.
type scopeCase struct {
	name     string
	pub, sub jwt.Permission // in addition to the entries needed for USER.INFO
	user     string
	tags     []string // written verbatim, without lowering the case
	login    bool
	want     []string // codes of the user's own findings among A048 to A051
}

func scopeCases() []scopeCase {
	allow := func(list ...string) jwt.Permission { return jwt.Permission{Allow: list} }
	return []scopeCase{
		{name: "plain", pub: allow("a.>"), sub: allow("b.* q"), login: true, want: []string{}},
		{name: "one tag", pub: allow("app.{{tag(owner)}}.x"), tags: []string{"owner:alice"}, login: true, want: []string{}},
		{name: "all operations", pub: allow("{{name()}}.{{ subject() }}.{{account-name()}}.{{account-subject()}}.{{account-tag(area)}}"),
			user: "bob", login: true, want: []string{}},
		{name: "case of the operation", pub: allow("x.{{TAG(owner)}}", "y.{{Name()}}"), user: "n",
			tags: []string{"owner:alice", "tag(owner:odd"}, login: true, want: []string{}},
		{name: "case of the tag", pub: allow("x.{{tag(Owner)}}", "a.{{tag(OWNER)}}"), tags: []string{"owner:Alice", "Owner:Bob"}, login: true,
			want: []string{}},
		{name: "two values", pub: allow("c.{{tag(ch)}}.m"), tags: []string{"ch:a", "ch:b"}, login: true, want: []string{}},
		{name: "two lists multiply", pub: allow("c.{{tag(ch)}}.{{tag(x)}}"), tags: []string{"ch:a", "ch:b", "x:1", "x:2"}, login: true,
			want: []string{"A050"}},
		{name: "one list twice", pub: allow("c.{{tag(ch)}}.{{tag(ch)}}"), tags: []string{"ch:a", "ch:b"}, login: true, want: []string{}},
		{name: "missing tag", pub: allow("c.{{tag(ch)}}", "d"), login: true, want: []string{"A048"}},
		{name: "missing tag leaves nothing", sub: allow("{{tag(ch)}}.x"), pub: allow("d"), login: true, want: []string{"A048"}},
		{name: "missing tag in a deny", pub: jwt.Permission{Allow: jwt.StringList{"d"}, Deny: jwt.StringList{"d.{{tag(ch)}}"}},
			want: []string{"A048"}},
		{name: "tag in a deny", pub: jwt.Permission{Allow: jwt.StringList{"d.>"}, Deny: jwt.StringList{"d.{{tag(ch)}}"}},
			tags: []string{"ch:x"}, login: true, want: []string{}},
		{name: "queue beside a template", sub: allow("w.* q", "{{tag(ch)}}.x"), tags: []string{"ch:a"}, login: true, want: []string{}},
		{name: "queue beside a template in a deny", sub: jwt.Permission{Allow: jwt.StringList{"w.>"},
			Deny: jwt.StringList{"w.* q", "{{tag(ch)}}.x"}}, tags: []string{"ch:a"}, want: []string{"A048"}},
		{name: "wildcard in a tag", pub: allow("app.{{tag(owner)}}.x"), tags: []string{"owner:*"}, login: true, want: []string{"A049"}},
		{name: "rest in a tag", pub: allow("app.{{tag(owner)}}"), tags: []string{"owner:>"}, login: true, want: []string{"A049"}},
		{name: "rest in the middle", pub: allow("app.{{tag(owner)}}.x"), tags: []string{"owner:>"}, login: true,
			want: []string{"A049", "A048"}},
		{name: "wildcard in the name", sub: allow("in.{{name()}}"), user: ">", login: true, want: []string{"A049"}},
		{name: "dots in a tag", pub: allow("app.{{tag(owner)}}.x"), tags: []string{"owner:a.b"}, login: true, want: []string{"A049"}},
		{name: "template in a tag", pub: allow("{{tag(a)}}.{{tag(b)}}"), tags: []string{"a:{{tag(b)}}", "b:z"}, login: true,
			want: []string{"A049"}},
		{name: "space in a tag", pub: allow("app.{{tag(owner)}}"), tags: []string{"owner:a b"}, login: true, want: []string{"A048"}},
		{name: "unknown operation", pub: allow("app.{{owner()}}"), want: []string{"A048"}},
		{name: "too many", pub: allow("c.{{tag(ch)}}.{{tag(x)}}"), tags: ManyTags(65), want: []string{"A050"}},
		{name: "just enough", pub: allow("c.{{tag(ch)}}.{{tag(x)}}"), tags: ManyTags(62), login: true, want: []string{"A050"}},
	}
}

// Templates expand to what the server reports in USER.INFO, and fail exactly where it refuses the login.
func TestTemplatesAsTheBroker(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	n := 0
	for _, tt := range scopeCases() {
		key := NewKey(t, nkeys.CreateAccount)
		scope := jwt.NewUserScope()
		scope.Key, _ = key.PublicKey()
		scope.Template.Pub, scope.Template.Sub = tt.pub, tt.sub
		scope.Template.Pub.Allow = append(slices.Clone(tt.pub.Allow), "$SYS.REQ.USER.INFO")
		if len(tt.sub.Allow) > 0 && tt.name != "missing tag leaves nothing" {
			scope.Template.Sub.Allow = append(slices.Clone(tt.sub.Allow), "_INBOX.me")
		}
		s.UpdateAccount(t, s.Account, func(c *jwt.AccountClaims) {
			c.Tags = jwt.TagList{"area:north"}
			c.SigningKeys = jwt.SigningKeys{}
			c.SigningKeys.AddScopedSigner(scope)
		})
		signer := natstest.Account{Key: key, Claims: s.Account.Claims}
		user := signer.User(t, jwt.Permissions{}, func(uc *jwt.UserClaims) {
			uc.SetScoped(true)
			uc.IssuerAccount, uc.Name, uc.Tags = s.Account.PublicKey(), tt.user, tt.tags
		})
		dir := t.TempDir()
		r := JudgedFiles(t, audit.Config{}, dir, map[string]string{"account.jwt": s.Account.JWT(t), "user.jwt": user.JWT})
		estate, err := inventory.Read(inventory.Options{}, dir)
		Must(t, err)
		may := estate.Users[0].May
		judged := may != nil
		got := []string{}
		for _, f := range r.Findings {
			if filepath.Base(f.File) == "user.jwt" && f.Code >= "A048" && f.Code <= "A051" && !slices.Contains(got, f.Code) {
				got = append(got, f.Code)
			}
		}
		slices.Sort(got)
		if want := inOrder(tt.want); !cmp.Equal(want, got) {
			t.Errorf("%s: codes, got %v, want %v", tt.name, got, want)
		}
		errs := s.Login(t, user)
		if in := len(errs) == 0; in != tt.login || judged != tt.login {
			t.Errorf("%s: the broker admits it %t (%v), the audit judges it %t, want %t", tt.name, in, errs, judged, tt.login)
			continue
		}
		if n++; !tt.login {
			continue
		}
		if tt.name == "missing tag leaves nothing" { // this user cannot receive the USER.INFO answer
			if diff := cmp.Diff(userInfo{[]string{"$SYS.REQ.USER.INFO", "d"}, []string{}, []string{}, []string{">"}}, written(may)); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tt.name, diff)
			}
			if errs := s.Raw(t, user).Do(natstest.SubOp("a.x", "", "1"))[0].Errs; len(errs) == 0 {
				t.Errorf("%s: the broker admits a subscription", tt.name)
			}
			continue
		}
		if diff := cmp.Diff(ask(t, s.Raw(t, user)), written(may)); diff != "" {
			t.Errorf("%s (-broker +audit):\n%s", tt.name, diff)
		}
	}
	if n < 20 {
		t.Errorf("compared %d templates, want all", n)
	}
}
