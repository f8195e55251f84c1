package checks_test

import (
	"encoding/base64"
	"encoding/json"
	"flag"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/nats-io/nkeys"
	"github.com/rogpeppe/go-internal/txtar"
	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/tool/diff"
	"github.com/cotalctl/cotalctl/internal/tool/guards"
	"github.com/cotalctl/cotalctl/matrix"
)

var exampleClock = time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)

// readExample reads testdata/examples/CODE.txtar. Its comment is Markdown for the notes of the page. Its files are below bad/ and good/,
// or at the top if both sides have them. Those below base/ make the contract that audit --base compares with.
//
//	operator.yaml, account.yaml, user.yaml, activation.yaml   claims, which are signed
//	rows.yaml, resources.yaml, contract.yaml                  completed by testdata/example-contract.txtar
//	nats.conf, baseline.json, fixtures.yaml                   as they are
//	copy.diff                                                 one hunk, which is applied to the files of cotal-v0.5
//	running.conf                                              the users that are connected
//	flags                                                     --control-line N or --server-version VERSION
//
// <account> and the other names in signExample stand for public keys, and <account.jwt> for the signed account.yaml.
func readExample(t *testing.T, code string) *txtar.Archive {
	t.Helper()
	a, err := txtar.ParseFile("testdata/examples/" + code + ".txtar")
	Must(t, err)
	return a
}

func TestExamples(t *testing.T) {
	t.Parallel()
	if files, _ := filepath.Glob("testdata/examples/*"); len(files) != len(checks.All) {
		t.Errorf("got %d examples for %d checks", len(files), len(checks.All))
	}
	for _, c := range checks.All {
		t.Run(c.Code, func(t *testing.T) {
			a := readExample(t, c.Code)
			if bad := auditExample(t, a, "bad/"); len(Messages(bad, c.Code)) == 0 {
				t.Errorf("bad: got only %v", Codes(bad))
			}
			for _, f := range auditExample(t, a, "good/").Findings {
				unjudged := f.Severity == audit.Error && slices.Contains([]string{checks.Unjudged, "A068", "A096"}, f.Code)
				if f.Code == c.Code || unjudged || f.Code == "A038" || f.Code == "A055" { // A055: a misspelt claim
					t.Errorf("good: got %s: %s", f.Code, f.Message)
				}
			}
		})
	}
}

func sideFiles(a *txtar.Archive, side string) map[string]string {
	files := map[string]string{}
	for _, f := range a.Files {
		if dir, name := path.Split(f.Name); dir == "" || dir == side {
			files[name] = string(f.Data)
		}
	}
	return files
}

// auditContract audits a contract with its fixtures, and by the base if the example has one.
func auditContract(t *testing.T, a *txtar.Archive, cfg audit.Config) *audit.Report {
	r := JudgedContract(t, cfg)
	if slices.ContainsFunc(a.Files, func(f txtar.File) bool { return path.Dir(f.Name) == "base" }) {
		base := &guards.Base{Version: diff.NewVersion(exampleContract(t, sideFiles(a, "base/")), "app")}
		changes, err := guards.Compare(base, diff.NewVersion(cfg.Contract, "app"), cfg, r, nil)
		Must(t, err)
		r.Add(changes.Findings()...)
	}
	failed, _, err := guards.VerifyFixtures(cfg.Contract, "app", "")
	Must(t, err)
	r.Add(failed...)
	return r
}

// auditExample audits the files of one side, or its contract if it has no others.
func auditExample(t *testing.T, a *txtar.Archive, side string) *audit.Report {
	files := sideFiles(a, side)
	cfg := audit.Config{Now: exampleClock, Contract: exampleContract(t, files)}
	flags := flag.NewFlagSet("audit", flag.ContinueOnError)
	flags.IntVar(&cfg.ControlLine, "control-line", 0, "")
	flags.StringVar(&cfg.ServerVersion, "server-version", "", "")
	Must(t, flags.Parse(strings.Fields(takeFile(files, "flags"))))
	if len(files) == 0 {
		return auditContract(t, a, cfg)
	}
	signExample(t, files)
	if running := takeFile(files, "running.conf"); running != "" {
		cfg.Seen = &inventory.Seen{Name: "the servers", Conf: running}
	}
	dir, baseline := t.TempDir(), takeFile(files, "baseline.json")
	r := JudgedFiles(t, cfg, dir, files)
	if side == "good/" && r.Checked.Files < len(files) {
		t.Errorf("good: judged %d of %d files", r.Checked.Files, len(files))
	}
	if file := filepath.Join(dir, "baseline.json"); baseline != "" {
		WriteFile(t, file, []byte(baseline))
		b, err := audit.ReadBaseline(file)
		Must(t, err)
		r.Known(b)
	}
	return r
}

func takeFile(files map[string]string, name string) string {
	defer delete(files, name)
	return files[name]
}

// exampleContract removes the parts of a contract from the files and loads them. It returns nil if there are no rows.
func exampleContract(t *testing.T, files map[string]string) *contract.Contract {
	if hunk := takeFile(files, "copy.diff"); hunk != "" {
		return editedCopy(t, hunk)
	}
	if files["rows.yaml"] == "" {
		return nil
	}
	base, err := txtar.ParseFile("testdata/example-contract.txtar")
	Must(t, err)
	fsys := fstest.MapFS{}
	for _, f := range append(base.Files, txtar.File{Name: "rows.yaml"}) {
		own := takeFile(files, f.Name)
		if own == "" || f.Name == "contract.yaml" {
			own = string(f.Data) + own
		}
		fsys["app/"+f.Name] = &fstest.MapFile{Data: []byte(own)}
	}
	if text := takeFile(files, "fixtures.yaml"); text != "" {
		fsys["app/fixtures.yaml"] = &fstest.MapFile{Data: []byte(text)}
	}
	c, err := matrix.Load(fsys, "app")
	Must(t, err)
	return c
}

// signExample replaces the files of claims by JWTs, and fills in the placeholders.
func signExample(t *testing.T, files map[string]string) {
	fill := func(name, value string) {
		for file, text := range files {
			files[file] = strings.ReplaceAll(text, "<"+name+">", value)
		}
	}
	public, pairs := map[string]string{}, map[any]nkeys.KeyPair{}
	for name, create := range map[string]func() (nkeys.KeyPair, error){
		"operator": nkeys.CreateOperator, "operator-signer": nkeys.CreateOperator, "user": nkeys.CreateUser,
		"account": nkeys.CreateAccount, "signer": nkeys.CreateAccount, "other": nkeys.CreateAccount,
	} {
		key := NewKey(t, create)
		public[name] = PublicKey(t, key)
		pairs[public[name]] = key
		fill(name, public[name])
	}
	encode := base64.RawURLEncoding.EncodeToString
	for _, j := range []struct{ kind, sub, iss string }{
		{"older-operator", "operator", "operator"}, {"operator", "operator", "operator"},
		{"account", "account", "operator"}, {"user", "user", "account"}, {"activation", "other", "account"},
	} {
		if text := takeFile(files, j.kind+".yaml"); text != "" {
			claims := exampleClaims(t, text, strings.TrimPrefix(j.kind, "older-"), public[j.sub], public[j.iss])
			body, err := json.Marshal(claims)
			Must(t, err)
			token := encode([]byte(`{"typ":"JWT","alg":"ed25519-nkey"}`)) + "." + encode(body)
			sig, err := pairs[claims["iss"]].Sign([]byte(token))
			Must(t, err)
			files[j.kind+".jwt"] = token + "." + encode(sig)
			fill(j.kind+".jwt", files[j.kind+".jwt"])
		}
	}
}

// exampleClaims reads YAML that has the standard claims and those of the "nats" object side by side.
func exampleClaims(t *testing.T, text, kind, sub, iss string) map[string]any {
	nats := map[string]any{"type": kind, "version": 2}
	Must(t, yaml.Unmarshal([]byte(text), &nats))
	datesToUnix(nats)
	claims := map[string]any{"sub": sub, "iss": iss, "iat": exampleClock.AddDate(0, 0, -7).Unix(), "nats": nats}
	for _, key := range []string{"name", "iss", "iat", "nbf", "exp"} {
		if value, ok := nats[key]; ok {
			claims[key] = value
			delete(nats, key)
		}
	}
	return claims
}

func datesToUnix(m map[string]any) {
	for key, value := range m {
		switch v := value.(type) {
		case time.Time:
			m[key] = v.Unix()
		case map[string]any:
			datesToUnix(v)
		}
	}
}

func editedCopy(t *testing.T, hunk string) *contract.Contract {
	without := func(mark byte) string {
		var kept strings.Builder
		for line := range strings.Lines(hunk) {
			if line[0] != mark {
				kept.WriteString(line[1:])
			}
		}
		return strings.TrimSpace(kept.String())
	}
	texts, err := matrix.Files("cotal-v0.5")
	Must(t, err)
	fsys := fstest.MapFS{}
	for name, text := range texts {
		fsys[name] = &fstest.MapFile{Data: []byte(strings.Replace(string(text), without('+'), without('-'), 1))}
	}
	c, err := matrix.Load(fsys, ".")
	Must(t, err)
	return c
}
