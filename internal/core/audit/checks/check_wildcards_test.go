package checks_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

var wildcardsFixtures = []Fixture{
	{Name: "open star", Code: "A005", Edit: SubAllow("a.*"), Also: Excess(), Entry: "a.*", Witness: "a.any.rest"},
	{Name: "star closed for another queue", Code: "A005", Edit: Edits(SubAllow("a.* q"), SubDeny("a.*.> r")), Also: Excess(),
		Entry: "a.* q", Witness: "a.any.rest"},
	{Name: "unsound closing", Code: "A005", Edit: Edits(SubAllow("a.*", "a.b.c"), SubDeny("a.*.>")), Also: Excess("A025"), Entry: "a.*",
		Witness: "a.b.c"},
	{Name: "closed star", Code: "A005", Passes: true, Edit: Edits(SubAllow("a.*", "b.* q"), SubDeny("a.*.>", "b.*.> q")), Also: Excess()},
	{Name: "star below a granted subtree", Code: "A005", Passes: true, Edit: SubAllow("a.*", "a.>"), Also: Excess()},

	{Name: "API tail", Code: "A006", Edit: PubAllow("$JS.API.DIRECT.GET.S.k.*"), Also: Excess(), Entry: "$JS.API.DIRECT.GET.S.k.*",
		Witness: "$JS.API.DIRECT.GET.S.k.>"},
	{Name: "API tail inside", Code: "A006", Passes: true, Edit: PubAllow("$JS.API.DIRECT.GET.S.*.k"), Also: Excess()},

	{Name: "embedded star", Code: "A007", Edit: PubAllow("dec_u-*"), Also: Excess(), Entry: "dec_u-*"},
	{Name: "embedded star in a deny", Code: "A007", Edit: SubDeny("x.b*"), Entry: "x.b*"},
	{Name: "whole stars", Code: "A007", Passes: true, Edit: PubAllow("x.*.b"), Also: Excess()},

	{Name: "ignored deny", Code: "A012", Edit: SubDeny("a.>.x")},
	{Name: "deny in order", Code: "A012", Passes: true, Edit: SubDeny("a.*.x")},
}

// The credential really receives a message on the witness of A002 and A005.
func TestSubscribeWitnessIsReal(t *testing.T) {
	c, s := AppContract(t), natstest.Start(t)
	sender := s.Raw(t, s.User(t, jwt.Permissions{}))
	for _, tt := range []struct{ code, entry, sub, queue string }{
		{"A002", "_INBOX.>", "_INBOX.>", ""},
		{"A002", "*.x.>", "*.x.>", ""},
		{"A005", "a.*", "a.>", ""},
		{"A005", "a.* q", "a.>", "q"},
	} {
		uc := User(t, c, "worker", Worker(), SubAllow(tt.entry))
		w := FindingWith(t, Judged(t, c, uc), tt.code)
		conn := s.Raw(t, s.User(t, uc.Permissions))
		if errs := conn.Do(natstest.SubOp(tt.sub, tt.queue, "1"))[0].Errs; len(errs) > 0 {
			t.Errorf("%s: SUB %s %s: %v", tt.entry, tt.sub, tt.queue, errs)
			continue
		}
		sender.Do(natstest.PubOp(w, "", tt.code))
		if m := conn.Await().Msgs; m[0].Subject != w {
			t.Errorf("%s: got %+v, want a message on %s", tt.entry, m, w)
		}
		if errs := conn.Do(natstest.SubOp("app.main.other", "", "2"))[0].Errs; len(errs) == 0 {
			t.Errorf("%s: the credential also hears what no entry grants", tt.entry)
		}
	}
}

// For random subscribe lists, the server accepts some subscription that receives the witness of A002, A004 or A005.
func TestSubscribeWitnessesAreAdmitted(t *testing.T) {
	alphabet := []string{"_INBOX", "_INBOX_b", "a", "$KV", "*", "*"}
	r, seen := rand.New(rand.NewPCG(3, 4)), 0
	for range 3000 {
		sub := subject.Texts{Allow: RandomList(r, alphabet), Deny: RandomList(r, alphabet)}
		perms, _ := subject.Read(subject.Texts{}, sub)
		may := jwt.Permissions{Pub: jwt.Permission{Deny: []string{">"}}, Sub: jwt.Permission{Allow: sub.Allow, Deny: sub.Deny}}
		for _, f := range setHits(may) {
			if f.Witness == "" || strings.Contains(f.Says, "closing deny") {
				continue
			}
			seen++
			if !heard(perms, f) {
				t.Fatalf("%s: allow %q deny %q: entry %s, witness %s is not heard", f.Code, sub.Allow, sub.Deny, f.Grant, f.Witness)
			}
		}
	}
	if seen < 100 {
		t.Errorf("got %d witnesses, want many", seen)
	}
}

// heard reports whether the entry's own text, its widened form or the witness itself is a subscription that hears the witness.
func heard(perms subject.Permissions, f checks.Hit) bool {
	for _, sub := range []string{f.Witness, f.Grant.String(), string(f.Grant.Wide())} {
		if perms.CanSubscribe(sub, "").Allowed && perms.Delivers(sub, "", f.Witness) {
			return true
		}
	}
	return false
}

// A final * is A006 in a key or filter, and not in the place of a stream or consumer.
func TestFilterStars(t *testing.T) {
	for entry, want := range map[string]bool{
		"$JS.API.DIRECT.GET.S.k.*": true, "$JS.API.DIRECT.GET.S.*": true, "$JS.hub.API.DIRECT.GET.S.k.*": true,
		"$JS.API.CONSUMER.CREATE.S.c.o.*": true, "$JS.API.CONSUMER.CREATE.S.*": false,
		"$JS.API.DIRECT.GET.*": false, "$JS.API.STREAM.INFO.*": false, "$JS.API.CONSUMER.MSG.NEXT.S.*": false,
	} {
		if got := setCodes(perms([]string{entry}, ownInbox)); slices.Contains(got, "A006") != want {
			t.Errorf("%s: got %v, want A006: %t", entry, got, want)
		}
	}
}
