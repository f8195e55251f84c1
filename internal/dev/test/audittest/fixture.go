package audittest

import (
	"slices"
	"testing"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Fixture is an edit of a minted credential, with the findings that it must cause.
type Fixture struct {
	Name, Code     string
	Profile        string // worker by default
	Edit           func(*jwt.UserClaims)
	Passes         bool     // the code must not be found
	Also           []string // the other codes that must be found
	Entry, Witness string   // expected in the first finding with the code
}

// Excess adds A011, which every extra entry causes when the profile is known.
func Excess(more ...string) []string { return append([]string{"A011"}, more...) }

// RunFixtures audits each fixture under [AppContract]. Each required code needs one fixture that fires it and one that passes.
func RunFixtures(t *testing.T, fixtures []Fixture, required []string) {
	c := AppContract(t)
	for _, f := range fixtures {
		t.Run(f.Code+" "+f.Name, func(t *testing.T) { f.run(t, c) })
	}
	for _, code := range required {
		for _, passes := range []bool{false, true} {
			if !slices.ContainsFunc(fixtures, func(f Fixture) bool { return f.Code == code && f.Passes == passes }) {
				t.Errorf("%s has no fixture with Passes: %t", code, passes)
			}
		}
	}
}

func (f Fixture) run(t *testing.T, c *contract.Contract) {
	if f.Profile == "" {
		f.Profile = "worker"
	}
	r, want := Judged(t, c, User(t, c, f.Profile, Values(f.Profile), f.Edit)), slices.Clone(f.Also)
	if !f.Passes {
		want = append(want, f.Code)
	}
	if slices.Sort(want); !slices.Equal(want, Codes(r)) {
		t.Fatalf("codes: got %v, want %v", Codes(r), want)
	}
	if f.Passes {
		return
	}
	got := r.Findings[slices.IndexFunc(r.Findings, func(g audit.Finding) bool { return g.Code == f.Code })]
	if got.Entry != f.Entry || got.Witness != f.Witness {
		t.Errorf("entry and witness: got %q and %q, want %q and %q", got.Entry, got.Witness, f.Entry, f.Witness)
	}
	if got.Message == "" || got.Cite == "" || got.File != "user.jwt" || got.Subject != f.Profile+"1" {
		t.Errorf("incomplete finding %+v", got)
	}
}
