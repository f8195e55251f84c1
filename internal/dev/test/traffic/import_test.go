//go:build integration

package traffic_test

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/yamledit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/applycmd"
	"github.com/cotalctl/cotalctl/internal/cli/explaincmd"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/policycmd"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/matrix"
)

var (
	importCount = flag.Int("imports", 60, "TestImport: the number of estates")
	importFirst = flag.Uint64("first-import", 1, "TestImport: the seed of the first estate")
)

// secrets matches the password, a seed and a JWT.
var secrets = regexp.MustCompile(password + `|\bS[OAU][A-Z2-7]{56}\b|eyJ[\w-]+\.[\w-]+`)

// TestImport describes drawn estates with init --from. Even seeds give a configuration, and odd seeds an nsc store.
func TestImport(t *testing.T) {
	t.Setenv("NSC_HOME", t.TempDir())
	var total importTotals
	for i := range uint64(*importCount) {
		seed := *importFirst + i
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			d := newDrawer(seed)
			d.form = []string{asConf, asJWT}[seed%2]
			m := newImport(t, d)
			m.describe()
			total.estates++
			total.users += len(m.found)
			if seed%20 < 2 { // every tenth estate, in both forms
				m.askServer(&total)
			}
			m.changeOneSubject(d)
		})
	}
	t.Logf("%+v", total)
	if total.estates >= 60 && (total.userInfos == 0 || total.allowed == 0 || total.refused == 0) {
		t.Error("the servers did not give every kind of answer")
	}
}

type importTotals struct{ estates, users, servers, logins, userInfos, allowed, refused int }

// importRun is an estate in a directory of its own.
type importRun struct {
	*estate
	t                 *testing.T
	dir, from, policy string
	found             []contract.Found
}

func newImport(t *testing.T, d drawer) *importRun {
	e := d.estate()
	for e.Template || !loads(e) {
		e = d.estate()
	}
	f, from := files{confFile: hubConf(e, false)}, confFile
	if e.Form == asJWT {
		f, from = nscStore(e), "stores"
	}
	dir := f.save(t.TempDir())
	m := &importRun{estate: e, t: t, dir: dir, from: filepath.Join(dir, from), policy: filepath.Join(dir, policyFile)}
	t.Cleanup(func() {
		if t.Failed() {
			policy, _ := os.ReadFile(m.policy)
			t.Logf("%s--- the imported policy\n%s", describe(e), policy)
		}
	})
	return m
}

// loads reports whether a server accepts the configuration, or else every account's JWT.
func loads(e *estate) bool {
	if e.Form == asConf {
		return new(server.Options).ProcessConfigString(hubConf(e, false)) == nil
	}
	var results jwt.ValidationResults
	for _, a := range e.Accounts {
		accountClaims(e, a, false).Validate(&results)
	}
	return !results.IsBlocking(true)
}

// nscStore writes the JWTs and keys of an estate as nsc keeps them.
func nscStore(e *estate) files {
	const home = "stores/operator/"
	system := jwt.NewAccountClaims(accountKey("SYS").public)
	system.Name = "SYS"
	operator := jwt.NewOperatorClaims(operatorKey().public)
	operator.Name = "operator"
	operator.SystemAccount = system.Subject
	f := files{home + ".nsc": `{"name":"operator","kind":"operator","version":"1"}`, home + "operator.jwt": sign(operator, operatorKey()),
		home + "accounts/SYS/SYS.jwt": sign(system, operatorKey())}
	keys := []key{operatorKey(), accountKey("SYS")}
	for _, a := range e.Accounts {
		f[home+"accounts/"+a.ID+"/"+a.ID+".jwt"] = sign(accountClaims(e, a, false), operatorKey())
		keys = append(keys, accountKey(a.ID), scopeKey(a.ID))
	}
	for _, l := range jwtLogins(e) {
		if l.id != observer {
			f[home+"accounts/"+l.account+"/users/"+l.name+".jwt"] = l.token
			f["keys/creds/operator/"+l.account+"/"+l.name+".creds"] = l.creds()
		}
	}
	for _, k := range keys {
		f[filepath.Join("keys/keys", k.public[:1], k.public[1:3], k.public+".nk")] = string(must.Get(k.Seed()))
	}
	return f
}

// tree returns the text of every file, and every directory with no text.
func (m *importRun) tree() files {
	f := files{}
	must.OK(fs.WalkDir(os.DirFS(m.dir), ".", func(path string, d fs.DirEntry, err error) error {
		f[path] = ""
		if err == nil && !d.IsDir() {
			f[path] = string(must.Get(os.ReadFile(filepath.Join(m.dir, path))))
		}
		return err
	}))
	return f
}

// expect runs a command and returns its output. It ends the test if the exit code is another.
func (m *importRun) expect(want int, what string, run func(*app.App) error) string {
	m.t.Helper()
	a, out := newApp()
	a.Stderr = out
	err, got := run(a), 0
	if failed, ok := errors.AsType[*exit.Error](err); ok {
		got = failed.Code
	} else if err != nil {
		got = exit.CodeFailed
	}
	if got != want {
		m.t.Fatalf("%s: exit %d, want %d: %v\n%s", what, got, want, err, out)
	}
	return out.String()
}

func (m *importRun) init(a *app.App) error {
	a.Given = map[string]bool{"from": true}
	return (&policycmd.InitCmd{Dir: m.policy, From: m.from}).Run(a)
}

func (m *importRun) diff(before, after string) func(*app.App) error {
	return (&explaincmd.DiffCmd{Before: before, After: after, NoNewAccess: true, View: "auto", DirFlag: noSpace(m.policy), Output: "text"}).Run
}

func (m *importRun) apply(a *app.App) error {
	cmd := &applycmd.ApplyCmd{File: m.policy, Yes: true, Out: filepath.Join(m.dir, "creds")}
	cmd.Output = "text"
	cmd.Timeout = flags.WaitFlag(time.Minute)
	cmd.Offline = true // the port in the file is not ours
	if m.Form == asConf {
		cmd.Conf = m.from
	} else {
		cmd.NSCFlags = flags.NSCFlags{Nsc: m.Accounts[0].ID, NscStore: m.from, NscKeys: filepath.Join(m.dir, "keys")}
	}
	return cmd.Run(a)
}

// describe imports the estate, and checks that the policy is equal to it, has no secret and changes nothing.
func (m *importRun) describe() {
	before := m.tree()
	m.expect(0, "init --from", m.init)
	m.found = contract.AsFound(must.Get(matrix.LoadFile(m.policy)))
	written := m.tree()
	if !slices.ContainsFunc(slices.Collect(maps.Values(before)), secrets.MatchString) {
		m.t.Error("the estate has no secret that the policy could copy")
	}
	if secret := secrets.FindString(written[policyFile]); secret != "" {
		m.t.Errorf("the policy has the secret %s", secret)
	}
	m.expect(0, "diff to the policy", m.diff(m.from, m.policy))
	m.expect(0, "diff from the policy", m.diff(m.policy, m.from))
	m.expect(0, "the first apply", m.apply)
	for _, name := range []string{policyFile, "policy.schema.json"} {
		before[name] = written[name]
	}
	if diff := cmp.Diff(before, m.tree()); diff != "" {
		m.t.Errorf("init or the first apply changed files (-want +got):\n%s", diff)
	}
}

// changeOneSubject edits the policy so that one user may do more or less. diff and apply must notice that.
func (m *importRun) changeOneSubject(d drawer) {
	for range 1000 {
		f := pick(d, m.found...)
		changed := f.Access
		key, list := "publish", &changed.Publish
		if d.percent(50) {
			key, list = "subscribe", &changed.Subscribe
		}
		*list = d.withOtherSubject(*list)
		gains, loses := m.exceeds(changed, f.Access), m.exceeds(f.Access, changed)
		if !gains && !loses {
			continue
		}
		m.rewrite(f.Profile, changed)
		before := m.tree()
		if gains {
			m.expect(exit.CodeFindings, f.Name+" may "+key+" more: diff to the policy", m.diff(m.from, m.policy))
		}
		if loses {
			m.expect(exit.CodeFindings, f.Name+" may "+key+" less: diff from the policy", m.diff(m.policy, m.from))
		}
		out := m.expect(exit.CodeFindings, "apply of the changed policy", m.apply)
		if !regexp.MustCompile(regexp.QuoteMeta(f.Name) + `\b.*no longer as found.* ` + key).MatchString(out) {
			m.t.Errorf("apply does not name the drift of %s:\n%s", f.Name, out)
		}
		if diff := cmp.Diff(before, m.tree()); diff != "" {
			m.t.Errorf("apply changed files because of drift (-want +got):\n%s", diff)
		}
		return
	}
	m.t.Fatal("found no subject whose change changes access")
}

// withOtherSubject replaces one entry. If there is none, it adds a deny.
func (d drawer) withOtherSubject(s contract.Subjects) contract.Subjects {
	all := slices.Concat(s.Allow, s.Deny)
	if len(all) == 0 {
		return contract.Subjects{Deny: []string{d.pattern()}}
	}
	all[d.IntN(len(all))] = d.pattern()
	return contract.Subjects{Allow: all[:len(s.Allow)], Deny: all[len(s.Allow):]}
}

func (m *importRun) rewrite(profile string, a contract.Access) {
	found := object{"allow_responses": a.Responses}
	for key, s := range map[string]contract.Subjects{"publish": a.Publish, "subscribe": a.Subscribe} {
		lists := object{}
		put(lists, "allow", s.Allow)
		put(lists, "deny", s.Deny)
		found[key] = lists
	}
	text := must.Get(yamledit.Set(must.Get(os.ReadFile(m.policy)), []string{"profiles", profile, "as_found"}, "{}"))
	text = must.Get(yamledit.Apply(text, yamledit.Change{Path: []string{"profiles", profile, "as_found"}, Value: toJSON(found), Replace: true}))
	must.OK(os.WriteFile(m.policy, text, 0o600))
}

// exceeds reports whether a allows an attempt that b refuses.
func (m *importRun) exceeds(a, b contract.Access) bool {
	b = withOpenEnds(b)
	return slices.ContainsFunc(m.attempts(), func(at attempt) bool { return at.allowedBy(a) && !at.allowedBy(b) })
}

// withOpenEnds adds what a user can read by a wildcard: where a.* is allowed, the server also accepts a subscription to a.>.
func withOpenEnds(a contract.Access) contract.Access {
	a.Subscribe.Allow = slice.Map(a.Subscribe.Allow, func(entry string) string { return finalStar.ReplaceAllString(entry, "$1>$2") })
	return a
}

var finalStar = regexp.MustCompile(`^(\S*)\*( .*)?$`)
