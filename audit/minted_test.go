package audit_test

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/matrix"
)

// rowsByRisk maps "code severity residual" to rows.
type rowsByRisk map[string][]string

// doctorRisks has the expected findings of the doctor's credentials, by profile and account.
var doctorRisks = map[string]rowsByRisk{
	"doctor system": {
		"A053 note":               nil,
		"A100 note INBOX-SHARED":  {"OWN-INBOX"},
		"A100 note SERVER-VIEW":   {"DOCTOR-CLAIMS", "DOCTOR-PING"},
		"A100 note CLAIMS-SPREAD": {"DOCTOR-CLAIMS"},
		"A100 note REDIRECT-SYS":  {"DOCTOR-CLAIMS", "DOCTOR-PING", "DOCTOR-USER-INFO"},
	},
	"inspector space":        inspects("INSPECT-CONSUMER", "INSPECT-CONSUMER-LIST", "INSPECT-STREAM"),
	"inspector authority":    inspects("INSPECT-CONSUMER", "INSPECT-CONSUMER-LIST", "INSPECT-STREAM"),
	"inspector space single": inspects("INSPECT-CONSUMER", "INSPECT-CONSUMER-LIST", "INSPECT-STREAM"),
}

func inspects(rows ...string) rowsByRisk {
	return rowsByRisk{"A053 note": nil, "A018 note META": rows, "A100 note INBOX-SHARED": {"OWN-INBOX"}, "A100 note META": rows,
		"A100 note REDIRECT-API": rows}
}

// The doctor's credentials have exactly the listed residuals and deputy classes.
func TestDoctorCredentials(t *testing.T) {
	m, _ := newMinter(t)
	judged := map[string]bool{}
	for _, top := range m.cfg.Contract.Topologies {
		for profile, class := range map[string]string{"doctor": contract.DeputySystem, "inspector": contract.DeputyAPI} {
			m.topology, m.profile = top, m.cfg.Contract.Profiles[profile]
			for _, m.account = range compile.Accounts(m.cfg.Contract, top, m.profile) {
				name := profile + " " + m.account
				if profile == "inspector" && top.Name == "single" {
					name += " single"
				}
				file := filepath.Join(t.TempDir(), profile+".creds")
				Must(t, os.WriteFile(file, m.mint(t, map[string]any{"space": "main"}), 0o600))
				report, err := audit.Paths(audit.Config{Contract: m.cfg.Contract, Topology: top.Name, Now: m.cfg.Now}, []string{file})
				Must(t, err)
				if d := cmp.Diff(doctorRisks[name], risksOf(report)); d != "" {
					t.Errorf("%s, %s (-want +got):\n%s", name, top.Name, d)
				}
				if d := cmp.Diff([]string{class}, classes(report)); d != "" {
					t.Errorf("%s, %s: classes of bytes (-want +got):\n%s", name, top.Name, d)
				}
				judged[name] = true
			}
		}
	}
	if d := cmp.Diff(sorted.Keys(doctorRisks), sorted.Keys(judged)); d != "" {
		t.Errorf("credentials (-want +judged):\n%s", d)
	}
}

func risksOf(r *audit.Report) rowsByRisk {
	rows := map[string]map[string]bool{}
	for _, f := range r.Findings {
		ids := f.Residuals()
		if len(ids) == 0 {
			ids = []string{""}
		}
		for _, id := range ids {
			key := f.Code + " " + f.Severity
			if id != "" {
				key += " " + id
			}
			if rows[key] == nil {
				rows[key] = map[string]bool{}
			}
			for _, row := range f.Rows {
				rows[key][row] = true
			}
		}
	}
	out := rowsByRisk{}
	for key, of := range rows {
		out[key] = slices.Sorted(maps.Keys(of))
	}
	return out
}

func classes(r *audit.Report) []string {
	found := map[string]bool{}
	for _, d := range r.Deputies {
		found[d.Class] = true
	}
	return slices.Sorted(maps.Keys(found))
}

// minter mints credentials of one profile, as the command line does.
type minter struct {
	cfg      audit.Config
	topology *contract.Topology
	profile  *contract.Profile
	account  string // "" means the profile's own account
	issuer   *mint.Issuer
}

// newMinter returns a minter for the embedded profile that has a params file in testdata, and those parameters.
func newMinter(t testing.TB) (minter, map[string]any) {
	t.Helper()
	files, err := filepath.Glob("testdata/minted/*/*.yaml")
	if err != nil || len(files) != 1 {
		t.Fatalf("params files: got %v and %v, want one", files, err)
	}
	data, err := os.ReadFile(files[0])
	Must(t, err)
	values, _, err := source.DecodeParams(files[0], data, nil)
	Must(t, err)
	c, err := matrix.Embedded(filepath.Base(filepath.Dir(files[0])))
	Must(t, err)
	name := filepath.Base(files[0])
	m := minter{cfg: audit.Config{Contract: c, Now: Now()}, profile: c.Profiles[name[:len(name)-len(".yaml")]]}
	if m.topology, _ = c.Topology(""); m.profile == nil {
		t.Fatalf("%s: no such profile", files[0])
	}
	key, account := NewKey(t, nkeys.CreateAccount), NewKey(t, nkeys.CreateAccount)
	public, err := account.PublicKey()
	Must(t, err)
	seed, err := key.Seed()
	Must(t, err)
	if m.issuer, err = mint.NewIssuer(seed, public); err != nil {
		t.Fatal(err)
	}
	return m, values
}

// mint returns the text of a .creds file. It skips the size check.
func (m minter) mint(t testing.TB, values map[string]any) []byte {
	t.Helper()
	key := NewKey(t, nkeys.CreateUser)
	public, err := key.PublicKey()
	Must(t, err)
	seed := make([]byte, 32)
	if text, err := key.Seed(); err != nil {
		t.Fatal(err)
	} else if _, seed, err = nkeys.DecodeSeed(text); err != nil {
		t.Fatal(err)
	}
	scope, err := compile.NewScope(m.cfg.Contract, m.topology, m.profile, compile.Input{Values: values, UserKey: public})
	Must(t, err)
	set, err := compile.Compile(scope, m.account)
	Must(t, err)
	tags, err := scope.Tags()
	Must(t, err)
	open := *m.profile
	open.Gate = 0
	cred, err := m.issuer.Mint(mint.Request{Set: set, Profile: &open, Name: m.profile.Name, UserSeed: seed, Tags: tags, Now: time.Now()})
	Must(t, err)
	text, err := cred.Creds()
	Must(t, err)
	return text
}

// A credential minted with parameters that use every row has no finding above a note, and the audit recognises every row.
func TestMintedCredentials(t *testing.T) {
	m, values := newMinter(t)
	found, placed := map[string]bool{}, Placed(t, m.cfg.Contract, "")
	for _, reads := range []string{"direct", "mediated"} {
		for _, capability := range values["capabilities"].([]any) {
			one := map[string]any{"space": "main", "reads": reads}
			for name, v := range values {
				one[name] = v
			}
			one["capabilities"] = []any{capability}
			data := m.mint(t, one)
			r, err := audit.Bytes(m.cfg, "x.creds", data)
			Must(t, err)
			h := grantee.New(placed, inventory.ReadBytes("x.creds", data).Users[0])
			h.Join()
			for _, f := range r.Findings {
				if f.Severity != audit.Note {
					t.Errorf("%s %v: %s %s %s", reads, capability, f.Code, f.Entry, f.Message)
				}
			}
			for e := range h.Written() {
				if len(h.Rows[e]) == 0 {
					t.Errorf("%s %v: no row for %s", reads, capability, e)
				}
				for _, row := range h.Rows[e] {
					found[row] = true
				}
			}
		}
	}
	var missing []string
	for _, row := range m.cfg.Contract.Rows {
		if (slices.Contains(row.Profiles, m.profile.Name) || slices.Contains(row.Profiles, "*")) && !found[row.ID] {
			missing = append(missing, row.ID)
		}
	}
	if diff := cmp.Diff([]string(nil), missing); diff != "" || len(found) < 30 {
		t.Errorf("%d rows found; missing (-want +got):\n%s", len(found), diff)
	}
}
