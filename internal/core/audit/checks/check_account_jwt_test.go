package checks_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

var accountCases = []accountCase{
	{"A043", "absent", false, func(_ *testing.T, h *Hierarchy) { h.Account.DefaultPermissions = jwt.Permissions{} }, []string{"note:"}},
	{"A043", "absent with a contract", true, func(_ *testing.T, h *Hierarchy) { h.Account.DefaultPermissions = jwt.Permissions{} },
		[]string{"warning:"}},
	{"A043", "a grant with a contract", true, func(_ *testing.T, h *Hierarchy) {
		h.Account.DefaultPermissions.Pub = jwt.Permission{Allow: jwt.StringList{"a.x"}}
	}, []string{"error:a.x"}},
	{"A043", "nothing", true, nothing, nil},

	{"A044", "JetStream", false, func(_ *testing.T, h *Hierarchy) { h.Account.Limits.DiskStorage = jwt.NoLimit }, []string{"note:"}},
	{"A044", "system JetStream", false, func(_ *testing.T, h *Hierarchy) {
		h.Operator.SystemAccount, h.Account.Limits.DiskStorage = h.Account.Subject, 1
	}, []string{"error:"}},
	{"A044", "bounded", false, nothing, nil},

	{"A045", "any account and a curve key", false, func(t *testing.T, h *Hierarchy) {
		h.Account.Authorization = jwt.ExternalAuthorization{AuthUsers: jwt.StringList{h.User.Subject},
			AllowedAccounts: jwt.StringList{jwt.AnyAccount},
			XKey:            PublicKey(t, NewKey(t, nkeys.CreateCurveKeys))}
	}, []string{"error:", "warning:", "warning:"}},
	{"A045", "none", false, nothing, nil},

	{"A057", "a subject", false, func(_ *testing.T, h *Hierarchy) {
		h.Account.Trace = &jwt.MsgTrace{Destination: "trace.x",
			Sampling: 100}
	}, []string{"warning:trace.x"}},
	{"A057", "with a contract", true, func(_ *testing.T, h *Hierarchy) {
		h.Account.Trace = &jwt.MsgTrace{Destination: "trace.x",
			Sampling: 100}
	}, []string{"error:trace.x"}},
	{"A057", "none", true, nothing, nil},
}

var allAccountCases = slices.Concat(
	accountCases, everythingCases, loginCases, scopedCases, sharingCases, signersCases, unjudgedCases)

// accountCase edits an operator, account and user, and lists the findings of one code.
type accountCase struct {
	code, name string
	contract   bool
	edit       func(*testing.T, *Hierarchy)
	want       []string // "severity:witness" of each expected finding, in order
}

func nothing(*testing.T, *Hierarchy) {}

// together audits a user with its account.
func together(t *testing.T, acc *natstest.Account, user string) *audit.Report {
	t.Helper()
	dir := t.TempDir()
	WriteFile(t, dir+"/account.jwt", []byte(acc.JWT(t)))
	WriteFile(t, dir+"/user.jwt", []byte(user))
	r, err := audit.Paths(audit.Config{Now: time.Now().Add(time.Second)}, []string{dir})
	Must(t, err)
	return r
}

// witnesses lists the witnesses of a code in user.jwt.
func witnesses(r *audit.Report, code string) []string {
	out := []string{}
	for _, f := range r.Findings {
		if f.Code == code && strings.HasSuffix(f.File, "user.jwt") {
			out = append(out, f.Witness)
		}
	}
	return out
}

func severities(r *audit.Report, code string) []string {
	out := []string{}
	for _, f := range r.Findings {
		if f.Code == code {
			out = append(out, f.Severity)
		}
	}
	return out
}

// Defaults apply only to a user without any permissions. Setting one direction leaves the other open.
func TestDefaultPermissionsAreReal(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	s.UpdateAccount(t, s.Account, func(c *jwt.AccountClaims) {
		c.DefaultPermissions.Pub.Allow = jwt.StringList{"free"}
		c.DefaultPermissions.Sub.Deny = jwt.StringList{">"}
	})
	for _, tt := range []struct {
		name  string
		perms jwt.Permissions
		pub   bool // whether the user may publish to "closed"
		sub   bool
		want  []string // entries of A001
	}{
		{"none of its own", jwt.Permissions{}, false, false, []string{}},
		{"a subscription", jwt.Permissions{Sub: jwt.Permission{Allow: jwt.StringList{"own"}}}, true, false, []string{"publish"}},
		{"a publication", jwt.Permissions{Pub: jwt.Permission{Allow: jwt.StringList{"own"}}}, false, true, []string{"subscribe"}},
	} {
		user := s.User(t, tt.perms)
		conn := s.Raw(t, user)
		if in := len(conn.Do(natstest.PubOp("closed", "", ""))[0].Errs) == 0; in != tt.pub {
			t.Errorf("%s: the broker admits a publish: %t, want %t", tt.name, in, tt.pub)
		}
		if in := len(conn.Do(natstest.SubOp("closed", "", "1"))[0].Errs) == 0; in != tt.sub {
			t.Errorf("%s: the broker admits a subscription: %t, want %t", tt.name, in, tt.sub)
		}
		got := []string{}
		for _, f := range together(t, s.Account, user.JWT).Findings {
			if f.Code == "A001" && strings.HasSuffix(f.File, "user.jwt") {
				got = append(got, strings.Fields(strings.TrimPrefix(f.Message, "may "))[0])
			}
		}

		if !cmp.Equal(tt.want, got) {
			t.Errorf("%s: A001 of %v, want %v", tt.name, got, tt.want)
		}
	}
	free := s.Raw(t, s.User(t, jwt.Permissions{}))
	if errs := free.Do(natstest.PubOp("free", "", ""))[0].Errs; len(errs) > 0 {
		t.Errorf("the default grant does not hold: %v", errs)
	}
}

// sharing returns the test contract with a second account, and an export between the two.
func sharing(t *testing.T) *contract.Contract {
	c := AppContract(t)
	c.Topologies[0].Accounts = []string{"main", "back"}
	c.Rows = append(c.Rows, &contract.Row{ID: "SHARE", Pos: problem.Pos{File: "rows.yaml", Line: 12, Col: 1}, Cite: "§SHARE",
		Op: contract.Op{Kind: contract.OpShare, Subject: Tmpl(t, "{P}.shared.>"), From: "main", To: []string{"back"}, Type: "stream"}})
	return c
}

func TestAccounts(t *testing.T) {
	t.Parallel()
	c := sharing(t)
	fired, passed := map[string]bool{"A056": true}, map[string]bool{"A056": true} // TestBadJWTs covers A056
	for _, tt := range allAccountCases {
		h := NewHierarchy(t)
		tt.edit(t, h)
		cfg := audit.Config{Now: Now()}
		if tt.contract {
			cfg.Contract = c
		}
		dir := t.TempDir()
		for name, data := range h.Files(t) {
			WriteFile(t, filepath.Join(dir, name+".jwt"), data)
		}
		r, err := audit.Paths(cfg, []string{dir})
		if err != nil {
			t.Fatalf("%s %s: %v", tt.code, tt.name, err)
		}
		var got []string
		for _, f := range r.Findings {
			if f.Code == tt.code {
				got = append(got, f.Severity+":"+f.Witness)
				if f.Message == "" || f.Cite == "" || !strings.HasPrefix(f.File, dir) || f.Subject == "" {
					t.Errorf("%s %s: incomplete finding %+v", tt.code, tt.name, f)
				}
			}
		}
		slices.Sort(got)
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s %s (-want +got):\n%s", tt.code, tt.name, diff)
		}
		if len(tt.want) > 0 {
			fired[tt.code] = true
		} else {
			passed[tt.code] = true
		}
		if r.Checked.Files != 3 {
			t.Errorf("%s %s: files, got %d, want 3", tt.code, tt.name, r.Checked.Files)
		}
	}
	for _, check := range checks.All {
		if check.Code >= "A040" && check.Code < "A060" && (!fired[check.Code] || !passed[check.Code]) {
			t.Errorf("%s: fires %t, passes %t, want both", check.Code, fired[check.Code], passed[check.Code])
		}
	}
}
