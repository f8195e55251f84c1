package checks_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/compile"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/matrix"
)

var scopedCases = []accountCase{
	{"A046", "without a scope", false, nothing, []string{"note:"}},
	{"A046", "with one", false, scoped(nil, "app.own"), nil},

	{"A048", "queue beside a template", false, func(t *testing.T, h *Hierarchy) {
		h.Scoped(t, "app.own").Template.Sub.Allow = jwt.StringList{"in.* q", "in.{{tag(x)}}"}
		h.User.Tags = jwt.TagList{"x:y"}
	}, []string{"error:"}},
	{"A048", "missing tag", false, scoped(nil, "app.{{tag(x)}}"), []string{"warning:"}},
	{"A048", "nothing lost", false, scoped([]string{"x:y"}, "app.{{tag(x)}}"), nil},

	{"A049", "a wildcard", false, scoped([]string{"x:*"}, "app.{{tag(x)}}"), []string{"error:"}},
	{"A049", "a token more", false, scoped([]string{"x:a.b"}, "app.{{tag(x)}}"), []string{"warning:"}},
	{"A049", "one token", false, scoped([]string{"x:a"}, "app.{{tag(x)}}"), nil},

	{"A050", "two lists", false, scoped([]string{"x:1", "x:2", "y:1", "y:2"}, "app.{{tag(x)}}.{{tag(y)}}"), []string{"warning:"}},
	{"A050", "too many", false, scoped(ManyTags(65), "app.{{tag(x)}}.{{tag(ch)}}"), []string{"error:"}},
	{"A050", "one list", false, scoped([]string{"x:1", "x:2", "y:1"}, "app.{{tag(x)}}.{{tag(y)}}"), nil},

	{"A051", "limits", false, func(t *testing.T, h *Hierarchy) { h.Scoped(t, "app.own"); h.User.SetScoped(false) }, []string{"error:"}},
	{"A051", "none", false, scoped(nil, "app.own"), nil},
}

// The server refuses a user of a scoped key that has its own limits or permissions, and the audit reports it.
func TestScopedUserWithItsOwn(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	key := NewKey(t, nkeys.CreateAccount)
	scope := jwt.NewUserScope()
	scope.Key, _ = key.PublicKey()
	scope.Template.Pub.Allow = jwt.StringList{"a"}
	s.UpdateAccount(t, s.Account, func(c *jwt.AccountClaims) { c.SigningKeys.AddScopedSigner(scope) })
	signer := natstest.Account{Key: key, Claims: s.Account.Claims}
	for _, tt := range []struct {
		name string
		edit func(*jwt.UserClaims)
		in   bool
	}{
		{"empty", func(uc *jwt.UserClaims) { uc.SetScoped(true) }, true},
		{"limits", func(*jwt.UserClaims) {}, false},
		{"permissions", func(uc *jwt.UserClaims) { uc.SetScoped(true); uc.Pub.Allow = jwt.StringList{"a"} }, false},
	} {
		user := signer.User(t, jwt.Permissions{}, func(uc *jwt.UserClaims) { uc.IssuerAccount = s.Account.PublicKey() }, tt.edit)
		if in := len(s.Login(t, user)) == 0; in != tt.in {
			t.Errorf("%s: the broker admits it: %t, want %t", tt.name, in, tt.in)
		}
		if found := slices.Contains(Codes(together(t, s.Account, user.JWT)), "A051"); found == tt.in {
			t.Errorf("%s: A051, got %t, want %t", tt.name, found, !tt.in)
		}
	}
}

// scopedAgent returns a hierarchy whose signing key has the template of an agent, and the tags of one agent.
func scopedAgent(t *testing.T) (h *Hierarchy, tags []string, cfg audit.Config) {
	t.Helper()
	c, err := matrix.Embedded("cotal-v0.5")
	Must(t, err)
	topology, _ := c.Topology("single")
	values := map[string]any{"space": "main", "owner": "local", "actor": "alice", "uid": "aaaaaaaaaaaaaaaaaaaaaaaaaa", "reads": "mediated",
		"allowSubscribe": []any{"team.>"}, "allowPublish": []any{"team.backend", "team.ops"},
		"capabilities": []any{map[string]any{"endpoint": "com.acme.deploy", "commands": []any{
			map[string]any{"name": "start", "class": "ephemeral", "rails": []any{"one"}, "targets": []any{"self", "owner"}}}}}}
	h = NewHierarchy(t)
	profile := c.Profiles["agent"]
	scope, err := compile.NewScope(c, topology, profile, compile.Input{Values: values, UserKey: h.User.Subject})
	Must(t, err)
	template, err := compile.NewTemplate(c, topology, profile, compile.Input{Values: map[string]any{"space": "main", "reads": "mediated"}},
		"")
	Must(t, err)
	if tags, err = template.UserTags(scope); err != nil {
		t.Fatal(err)
	}
	h.Account.Name = "main"
	h.Account.SigningKeys = jwt.SigningKeys{}
	h.Account.SigningKeys.AddScopedSigner(template.Scope(PublicKey(t, h.SignerKey), "agent", "", profile))
	h.User.SetScoped(true)
	h.User.Expires = time.Now().Add(time.Hour).Unix()
	return h, tags, audit.Config{Contract: c, Topology: "single", Now: time.Now().Add(time.Second)}
}

// A template accepts any tag value, so the audit checks tags against their grammars and the expanded entries against the contract.
func TestScopedUserOfAProfile(t *testing.T) {
	t.Parallel()
	swap := func(name, value string) func([]string) []string {
		return func(tags []string) []string {
			out := slices.DeleteFunc(tags, func(tag string) bool { return strings.HasPrefix(tag, name+":") })
			return append(out, name+":"+value)
		}
	}
	for _, tt := range []struct {
		name string
		edit func([]string) []string
		want []string // the code and a part of the message of each error and warning
	}{
		{"as minted", func(tags []string) []string { return tags }, nil},
		{"no capability", func(tags []string) []string {
			return slices.DeleteFunc(tags, func(tag string) bool { return strings.HasPrefix(tag, "ep-") })
		}, nil},
		{"another tenant", swap("owner", "*"), []string{"A049 the tag owner"}},
		{"everything", swap("actor", ">"), []string{"A049 the tag actor"}},
		{"two tokens", swap("actor", "alice.bob"), []string{"A049 the tag actor"}},
		{"another grammar", swap("uid", "short"), []string{"A049 the tag uid"}},
		{"a template", swap("uid", "{{tag(owner)}}"), []string{"A049 the tag uid"}},
		{"a final star", swap("allowsubscribe", "team.*"), []string{"A049 the tag allowsubscribe"}},
		{"every endpoint", swap("ep-one", "*.start.self"), []string{"A049 the tag ep-one"}},
		{"a rail of its own", swap("ep-one", "com_acme_deploy.start.root"), []string{"A049 the tag ep-one"}},
		{"somebody else's events", swap("ep-events", "com_acme_deploy.*.*.goal.x"), []string{"A049 the tag ep-events"}},
		{"a command that no agent asks for", swap("ep-one", "delivery.evict-principal"), []string{"C406 "}},
		{"no owner", func(tags []string) []string {
			return slices.DeleteFunc(tags, func(tag string) bool { return strings.HasPrefix(tag, "owner:") })
		}, []string{"A048 the broker refuses the user"}},
	} {
		h, tags, cfg := scopedAgent(t)
		h.User.Tags = tt.edit(tags)
		dir := t.TempDir()
		for name, data := range h.Files(t) {
			WriteFile(t, dir+"/"+name+".jwt", data)
		}
		r, err := audit.Paths(cfg, []string{dir})
		Must(t, err)
		var got []string
		for _, f := range r.Findings {
			if strings.HasSuffix(f.File, "user.jwt") && f.Severity == audit.Error {
				got = append(got, f.Code+" "+f.Message)
			}
		}
		for _, want := range tt.want {
			if !slices.ContainsFunc(got, func(g string) bool { return strings.HasPrefix(g, want) }) {
				t.Errorf("%s: errors, got %q, want one that begins with %q", tt.name, got, want)
			}
		}
		if tt.want == nil {
			if diff := cmp.Diff([]string(nil), got); diff != "" {
				t.Errorf("%s: errors (-want +got):\n%s", tt.name, diff)
			}
		}
	}
}

func scoped(tags []string, entries ...string) func(*testing.T, *Hierarchy) {
	return func(t *testing.T, h *Hierarchy) { h.Scoped(t, entries...); h.User.Tags = tags }
}
