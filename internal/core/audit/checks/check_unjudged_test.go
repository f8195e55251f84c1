package checks_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

var unjudgedFixtures = []Fixture{
	{Name: "no profile", Code: "A013", Edit: Untagged},
	{Name: "two profiles", Code: "A013", Edit: func(uc *jwt.UserClaims) { uc.Tags = append(uc.Tags, "profile:writer") }},
	{Name: "unknown profile", Code: "A013", Edit: func(uc *jwt.UserClaims) { uc.Tags = jwt.TagList{"profile:root", "space:main"} }},
	{Name: "scoped", Code: "A013", Edit: func(uc *jwt.UserClaims) {
		key, _ := nkeys.CreateAccount()
		uc.IssuerAccount, _ = key.PublicKey()
		uc.SetScoped(true)
	}},
	{Name: "known profile", Code: "A013", Passes: true, Edit: Unchanged},
}

var unjudgedCases = []accountCase{
	{"A055", "everywhere", false, func(t *testing.T, h *Hierarchy) {
		h.Scoped(t, "app.own")
		h.Raw["operator"] = func(c map[string]any) { c["odd"] = []any{1, "x", map[string]any{"a": "}\\\""}} }
		h.Raw["account"] = inNats(func(n map[string]any) {
			n["signing_keys"].([]any)[0].(map[string]any)["template"].(map[string]any)["odd"] = true
		})
		h.Raw["user"] = inNats(func(n map[string]any) { n["audience_limits"] = "x" })
	}, []string{"note:", "note:", "note:"}},
	{"A055", "a map's keys", false, func(t *testing.T, h *Hierarchy) {
		h.Account.Mappings = jwt.Mapping{"a.*": {{Subject: "b.$1", Weight: 50, Cluster: "c"}}}
		h.Account.Revocations = jwt.RevocationList{"*": 1}
		h.Account.Limits.JetStreamTieredLimits = jwt.JetStreamTieredLimits{"R1": {DiskStorage: 1}}
		h.Account.Trace = &jwt.MsgTrace{Destination: "x", Sampling: 1}
		h.Account.Exports = jwt.Exports{{Subject: "a", Type: jwt.Service, Latency: &jwt.ServiceLatency{Results: "r"}}}
		h.User.Src, h.User.Times, h.User.Locale, h.User.Resp = jwt.CIDRList{"1.2.3.0/24"},
			[]jwt.TimeRange{{Start: "01:00:00", End: "02:00:00"}}, "UTC", &jwt.ResponsePermission{MaxMsgs: 1}
	}, nil},
}

func inNats(edit func(map[string]any)) func(map[string]any) {
	return func(claims map[string]any) { edit(claims["nats"].(map[string]any)) }
}

// Naming more spaces than the audit judges is an error: otherwise padding could hide an entry.
func TestManySpaces(t *testing.T) {
	c := AppContract(t)
	edit := func(n int) func(*jwt.UserClaims) {
		return func(uc *jwt.UserClaims) {
			uc.Tags, uc.Pub.Allow = nil, nil
			for i := range n {
				uc.Pub.Allow.Add(fmt.Sprintf("app.a%d.other", i))
			}
			uc.Pub.Allow.Add("app.main.log.x")
		}
	}
	for n, want := range map[int]bool{grantee.MaxSpaces + 1: true, grantee.MaxSpaces - 2: false} {
		r := Judged(t, c, User(t, c, "worker", Worker(), edit(n)))
		if got := slices.ContainsFunc(r.Findings, func(f audit.Finding) bool {
			return f.Code == "A013" &&
				f.Severity == audit.Error
		}); got != want {
			t.Errorf("%d spaces: an error %t, want %t", n, got, want)
		}
	}
}

// A set that was compiled for another topology is A013.
func TestSetOfAnotherTopology(t *testing.T) {
	c := AppContract(t)
	c.Topologies = append(c.Topologies, &contract.Topology{Name: "two", Accounts: []string{"main"}, Place: map[string]string{"*": "main"}})
	_, set := Compiled(t, c, "writer", map[string]any{})
	for topology, want := range map[string][]string{"one": {}, "two": {"A013"}} {
		r, err := audit.Bytes(audit.Config{Contract: c, Topology: topology}, "set.json", SetJSON(t, set))
		Must(t, err)
		if diff := cmp.Diff(want, Codes(r)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", topology, diff)
		}
	}
}

// A013 is an error if the credential could not be compared with anything, and a warning if it was judged as untrusted.
func TestUnknownIsNoPass(t *testing.T) {
	t.Parallel()
	c := AppContract(t)
	account := NewKey(t, nkeys.CreateAccount)
	scopedUser := func(uc *jwt.UserClaims) {
		uc.IssuerAccount = PublicKey(t, account)
		uc.SetScoped(true)
	}
	without := func(tag string) func(*jwt.UserClaims) {
		return func(uc *jwt.UserClaims) {
			uc.Tags = slices.DeleteFunc(uc.Tags, func(s string) bool { return strings.HasPrefix(s, tag) })
		}
	}
	for _, tt := range []struct {
		name string
		edit func(*jwt.UserClaims)
		want string // severity of A013, "" for none
	}{
		{"as minted", func(*jwt.UserClaims) {}, ""},
		{"of a scope that is not given", scopedUser, audit.Error},
		{"a profile without a space", without("space:"), audit.Error},
		{"an identity that does not fit", func(uc *jwt.UserClaims) { without("owner:")(uc); uc.Tags.Add("owner:NO owner") }, audit.Error},
		{"a profile that nobody knows", func(uc *jwt.UserClaims) { without("profile:")(uc); uc.Tags.Add("profile:nobody") }, audit.Warning},
	} {
		got := ""
		for _, f := range Judged(t, c, User(t, c, "worker", Worker(), tt.edit)).Findings {
			if f.Code == "A013" {
				got = f.Severity
				if f.Hint == "" || tt.name == "of a scope that is not given" &&
					(!strings.Contains(f.Message, PublicKey(t, account)) || !strings.Contains(f.Hint, "cotalctl audit")) {
					t.Errorf("%s: message %q, hint %q", tt.name, f.Message, f.Hint)
				}
			}
		}
		if got != tt.want {
			t.Errorf("%s: got A013 of severity %q, want %q", tt.name, got, tt.want)
		}
	}
}
