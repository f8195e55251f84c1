package invariants_test

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/invariants"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/matrix"
)

// cotalVersions returns the last release of Cotal's contract that had no owners, and today's.
func cotalVersions(t *testing.T) (released, today *contract.Contract) {
	t.Helper()
	file, err := os.Open("../../../../testdata/released/11778fe8/cotal-v0.5.tar.gz")
	Must(t, err)
	defer file.Close()
	archive, fsys := tar.NewReader(must.Get(gzip.NewReader(file))), fstest.MapFS{}
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return must.Get(matrix.Load(fsys, "cotal-v0.5")), must.Get(matrix.Embedded("cotal-v0.5"))
		}
		Must(t, err)
		if header.Typeflag == tar.TypeReg {
			fsys[header.Name] = &fstest.MapFile{Data: must.Get(io.ReadAll(archive))}
		}
	}
}

// Each released code still names invariants. Together they guard the same stores, and one that kept its kind binds the same profiles.
func TestReleasedCodesResolve(t *testing.T) {
	t.Parallel()
	released, today := cotalVersions(t)
	for _, old := range released.Invariants {
		heirs := slice.Filter(today.Invariants, func(inv *contract.Invariant) bool { return inv.Code == old.Code || slices.Contains(inv.Was, old.Code) })
		if len(heirs) == 0 {
			t.Errorf("%s is neither a code nor in a list was", old.Code)
		}
		stores, profiles := slices.Clone(old.On), slices.Clone(old.Profiles)
		for _, inv := range heirs {
			stores = slices.DeleteFunc(stores, func(id string) bool { return len(inv.On) == 0 || slices.Contains(inv.On, id) })
			profiles = slices.DeleteFunc(profiles, func(name string) bool { return len(inv.Profiles) == 0 || slices.Contains(inv.Profiles, name) })
		}
		if lost := slices.Concat(stores, profiles); len(lost) > 0 {
			t.Errorf("%s no longer guards %v", old.Code, lost)
		}
	}
}

// probesOf returns a subject of each family that the rules name. Owners name every verb of every store.
func probesOf(rules []*invariants.Rule) (probes []string) {
	literal := strings.NewReplacer("*", "x", ">", "x")
	for _, r := range rules {
		for _, f := range r.Subjects {
			probes = append(probes, literal.Replace(string(f.Pattern)))
		}
	}
	return sorted.Set(probes)
}

// forbidden returns the codes of the errors that each permission of a profile's credential gets.
func forbidden(c *grantee.Contract, rules *invariants.Rules, profile string, may *inventory.Powers) map[subject.Grant][]string {
	codes := map[subject.Grant][]string{}
	user := &inventory.User{JWT: &jwt.UserClaims{}, Tags: map[string]string{"space": "main", "profile": profile}, May: may}
	for _, hit := range rules.Run(grantee.New(c, user)) {
		if hit.Severity == checks.Error {
			codes[hit.Grant] = append(codes[hit.Grant], hit.Code)
		}
	}
	return codes
}

// Whatever permission the released invariants forbid a profile, or a user without one, is still forbidden.
func TestOwnersLoseNothing(t *testing.T) {
	t.Parallel()
	released, today := cotalVersions(t)
	resolve := func(c *contract.Contract) (*grantee.Contract, *invariants.Rules) {
		placed := Placed(t, c, "")
		single := slice.Filter(c.Invariants, func(inv *contract.Invariant) bool { // the others would relate the probes, or hide a loss
			return len(inv.Between) == 0 && inv.Kind != audit.KindNoDeputy && inv.Kind != audit.KindPlacement && len(inv.Tokens) == 0
		})
		return placed, invariants.Resolve(placed, "main", single...)
	}
	old, oldRules := resolve(released)
	now, rules := resolve(today)
	probes := probesOf(slices.Concat(oldRules.All, rules.All))
	if !tier.Long { // the API of a domain repeats each verb
		probes = slice.Filter(probes, func(s string) bool { return !strings.HasPrefix(s, "$JS.x.API.") || strings.Contains(s, "$KV.") })
	}
	plain := slice.Filter(probes, func(s string) bool { return !strings.HasPrefix(s, "$JS.") })
	may := inventory.NewPowers(jwt.Permissions{Pub: jwt.Permission{Allow: probes}, Sub: jwt.Permission{Allow: plain}})
	for _, profile := range append(sorted.Keys(released.Profiles), "") {
		before, after := forbidden(old, oldRules, profile, may), forbidden(now, rules, profile, may)
		if len(before) < len(probes)/4 {
			t.Errorf("%q: the release forbids only %d of %d probes", profile, len(before), len(probes))
		}
		for g, codes := range before {
			if after[g] == nil {
				t.Errorf("%q may now %s on %s, against %v", profile, g.Dir.Verb(), g.Pattern, codes)
			}
		}
	}
}

// A baseline that accepted a credential under the released invariants accepts it under the owners, and accepts nothing more.
func TestReleasedBaselineCoversOwners(t *testing.T) {
	t.Parallel()
	released, today := cotalVersions(t)
	dir := t.TempDir()
	agent := jwt.NewUserClaims(PublicKey(t, NewKey(t, nkeys.CreateUser)))
	agent.Tags = jwt.TagList{"profile:agent", "space:main", "owner:local", "actor:alice", "uid:" + strings.Repeat("a", 26)}
	agent.Sub.Allow.Add("$KV.cotal_auth_main.>", "cotal.main.ep.one.>")
	agent.Pub.Allow.Add("cotal.main.epf.>", "$KV.*.key", "$JS.API.STREAM.PURGE.*", "$JS.API.CONSUMER.PAUSE.CHAT_main.x", "$JS.API.CONSUMER.NAMES.DM_main")
	judged := func(c *contract.Contract) *audit.Report {
		return JudgedFiles(t, audit.Config{Contract: c, Now: Now()}, dir, map[string]string{"agent.jwt": string(Signed(t, agent))})
	}
	file := filepath.Join(t.TempDir(), "baseline.json")
	var text strings.Builder
	Must(t, must.Get(judged(released).NewBaseline(file, audit.Error)).Write(&text))
	WriteFile(t, file, []byte(text.String()))
	baseline, err := audit.ReadBaseline(file, audit.AllRules(today, nil)...)
	Must(t, err)
	const added = "cotal.main.epw.x"
	agent.Pub.Allow.Add(added)
	r := judged(today)
	r.Known(baseline)
	for _, f := range r.Findings {
		if f.Severity == audit.Error && f.Baselined == (f.Entry == added) || f.Code == checks.StaleBaseline {
			t.Errorf("%s %s: %s; in the baseline: %t", f.Code, f.Entry, f.Message, f.Baselined)
		}
	}
	if r.Errors() == 0 {
		t.Error("the added permission is no error")
	}
}

// A baseline of notes names rows, and duties have replaced some of them.
func TestReleasedBaselineCoversDuties(t *testing.T) {
	t.Parallel()
	released, today := cotalVersions(t)
	files := map[string]string{"inspector.jwt": string(must.Get(os.ReadFile("../../../../fixtures/jwt/inspector.jwt")))}
	dir := t.TempDir()
	judged := func(c *contract.Contract) *audit.Report {
		return JudgedFiles(t, audit.Config{Contract: c, Topology: "single"}, dir, files)
	}
	baseline := must.Get(judged(released).NewBaseline(filepath.Join(dir, "baseline.json"), audit.Note))
	r := judged(today)
	if len(r.Findings) == 0 {
		t.Fatal("the inspector has no notes")
	}
	r.Known(baseline)
	for _, f := range r.Findings {
		if f.Counts() {
			t.Errorf("%s %s is not in the baseline: %s", f.Code, f.Entry, f.Message)
		}
	}
}
