package checks_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

var ownInbox = []string{"_INBOX_u.>"}

// setHits runs the checks of permission sets without a contract.
func setHits(p jwt.Permissions) []checks.Hit {
	return checks.RunSet(&grantee.Grantee{Powers: *inventory.NewPowers(p)})
}

func setCodes(p jwt.Permissions) (codes []string) {
	for _, hit := range setHits(p) {
		codes = append(codes, hit.Code)
	}
	return slices.Compact(codes)
}

var fixtures = slices.Concat(
	bucketsFixtures, clientFixtures, contractFixtures, everythingFixtures, inboxFixtures, jetstreamFixtures, loginFixtures, systemFixtures,
	unjudgedFixtures, wildcardsFixtures)

func TestFixtures(t *testing.T) {
	var required []string
	for _, c := range checks.All {
		if c.Code < "A040" && !slices.Contains([]string{"A009", "A035", "A036", "A037", "A038"}, c.Code) { // the others have tests of their own
			required = append(required, c.Code)
		}
	}
	RunFixtures(t, fixtures, required)
}

// The lists of Power and FilesOnly checks are fixed. The audit of a contract must fire no FilesOnly check.
func TestTraits(t *testing.T) {
	t.Parallel()
	var power, outside []string
	for _, c := range checks.All {
		if c.Power {
			power = append(power, c.Code)
		}
		if c.Set == nil && c.Samples == nil && !c.Whole && !strings.HasPrefix(c.Code, "A08") || c.FilesOnly {
			outside = append(outside, c.Code)
		}
	}
	if diff := cmp.Diff(strings.Fields("A014 A015 A016 A017 A018 A019 A020 A021 A022 A023 A024 A028 A029 A030 A034"), power); diff != "" {
		t.Errorf("powers (-want +got):\n%s", diff)
	}
	want := strings.Fields("A003 A008 A009 A010 A011 A012 A027 A031 A032 A035")
	for _, c := range checks.All {
		if c.Code >= "A040" && c.Code < "A070" || c.Code >= "A073" && c.Code <= "A077" || strings.HasPrefix(c.Code, "A09") { // accounts, operators and servers
			want = append(want, c.Code)
		}
	}
	want = append(want, "A121", "A122")
	if diff := cmp.Diff(want, outside); diff != "" {
		t.Errorf("outside a contract (-want +got):\n%s", diff)
	}
	for _, c := range Shipped(t) {
		r, err := audit.Contract(audit.Config{Contract: c})
		Must(t, err)
		for _, f := range r.Findings {
			if slices.Contains(outside, f.Code) {
				t.Errorf("%s: %s fires: %s", c.Name, f.Code, f.Message)
			}
		}
	}
}

func TestChecksAreComplete(t *testing.T) {
	var codes []string
	for _, c := range audit.Checks() {
		codes = append(codes, c.Code)
		if c.Title == "" || c.Cite == "" || !slices.Contains([]string{audit.Error, audit.Warning, audit.Note}, c.Severity) {
			t.Errorf("incomplete check %+v", c)
		}
		if c.Severity == audit.Error && c.Hint == "" {
			t.Errorf("%s has no hint", c.Code)
		}
	}
	if len(codes) == 0 || !slices.IsSorted(codes) || len(slices.Compact(slices.Clone(codes))) != len(codes) {
		t.Errorf("codes: got %v, want them sorted and distinct", codes)
	}
}

// A duplicate entry, or one that another entry covers, causes no finding.
func TestRedundancyIsNoFinding(t *testing.T) {
	c := AppContract(t)
	uc := User(t, c, "worker", Worker(), PubAllow("app.main.status.alice.dev", "app.main.status.alice.dev"))
	if got := Codes(Judged(t, c, uc)); len(got) > 0 {
		t.Errorf("twice: got %v, want none", got)
	}
	for _, entries := range [][]string{{"$KV.b.k"}, {"$KV.b.>", "$KV.b.k", "$KV.b.k"}} {
		uc := User(t, c, "worker", Worker(), PubOnly(entries...))
		r, err := audit.Bytes(audit.Config{}, "u", Signed(t, uc))
		Must(t, err)
		if diff := cmp.Diff([]string{"A024", "A026"}, Codes(r)); diff != "" {
			t.Errorf("%v (-want +got):\n%s", entries, diff)
		}
	}
}

func unedited(code, name string) Fixture {
	return Fixture{Name: name, Code: code, Edit: Unchanged, Passes: true}
}

func passes(code, name string, edit func(*jwt.UserClaims), also ...string) Fixture {
	return Fixture{Name: name, Code: code, Edit: edit, Passes: true, Also: Excess(also...)}
}

func granted(code, name, entry, witness string, edit func(...string) func(*jwt.UserClaims)) Fixture {
	return Fixture{Name: name, Code: code, Edit: edit(entry), Also: Excess(), Entry: entry, Witness: witness}
}
