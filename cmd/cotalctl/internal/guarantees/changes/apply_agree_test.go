//go:build integration

package changes

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// examined is a deployment with a login for the doctor. Its policy is in policy.yaml.
type examined struct {
	*rig.Deployment
	doctorFlags []string
}

// examine makes a target.
func examine(t *testing.T, kind string) examined {
	e := examined{Deployment: rig.Deploy(t, kind, t.TempDir())}
	t.Cleanup(e.Halt)
	switch kind {
	case "dir":
		e.doctorFlags = e.Flags
		return e
	case "nsc":
		e.doctorFlags = append(slices.Clone(e.Flags), "--creds", doctorCredsIn(t, e.Dir))
	case "conf":
		e.doctorFlags = []string{"--conf", e.Path("nats.conf")}
	}
	e.Halt()
	config := strings.NewReplacer(", users: [{user: app, password: pw}]", "", "accounts {\n",
		"system_account: SYS\naccounts {\n  SYS {users: [{user: sys, password: pw, "+
			"permissions: {publish: \"$SYS.REQ.>\", subscribe: \"_INBOX.>\"}}]}\n")
	e.write("nats.conf", "server_name: s\n"+config.Replace(e.read("nats.conf")))
	e.Start()
	return e
}

// doctorCredsIn signs a user of the system account of the nsc store below dir, and returns its file.
func doctorCredsIn(t *testing.T, dir string, edit ...func(*jwt.UserClaims)) string {
	public := must.Get(jwt.DecodeGeneric(string(must.Get(os.ReadFile(dir + "/stores/test/accounts/SYS/SYS.jwt"))))).Subject
	account := must.Get(nkeys.FromSeed(must.Get(os.ReadFile(filepath.Join(dir, "keys", "keys", public[:1], public[1:3], public+".nk")))))
	user := must.Get(nkeys.CreateUser())
	claims := jwt.NewUserClaims(must.Get(user.PublicKey()))
	claims.Expires, claims.AllowedConnectionTypes = time.Now().Add(20*24*time.Hour).Unix(), []string{jwt.ConnectionTypeStandard}
	claims.Pub.Allow.Add("$SYS.REQ.SERVER.PING", "$SYS.REQ.SERVER.*.*", "$SYS.REQ.ACCOUNT.*.*",
		"$SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP", "$SYS.REQ.USER.INFO")
	claims.Sub.Allow.Add("_INBOX.>")
	for _, change := range edit {
		change(claims)
	}
	file := filepath.Join(t.TempDir(), "doctor.creds")
	natstest.OK(t, os.WriteFile(file, must.Get(jwt.FormatUserConfig(must.Get(claims.Encode(account)), must.Get(user.Seed()))), 0o600))
	return file
}

func (e examined) read(name string) string {
	return string(natstest.Must(os.ReadFile(e.Path(name)))(e))
}

func (e examined) write(name, text string) {
	natstest.OK(e, os.WriteFile(e.Path(name), []byte(text), 0o600))
}

func (e examined) applies(policy string) {
	e.Helper()
	e.write("policy.yaml", policy)
	if code, out, errs := e.Apply("policy.yaml", "--yes"); code != 0 {
		e.Fatalf("apply exited %d:\n%s%s", code, out, errs)
	}
}

// wantRun runs a command, and compares its exit code. Each regular expression must match the output, which it returns.
func wantRun(t testing.TB, code int, args []string, want ...string) string {
	t.Helper()
	var out bytes.Buffer
	got := root.Run(args, strings.NewReader(""), &out, &out)
	if got != code || slices.ContainsFunc(want, func(line string) bool { return !regexp.MustCompile("(?m)" + line).Match(out.Bytes()) }) {
		t.Errorf("cotalctl %s: exit %d, want %d and %q in:\n%s", strings.Join(args, " "), got, code, want, &out)
	}
	return out.String()
}

// followApply runs the apply that a report's hint names, and says yes to its question.
func followApply(t testing.TB, report string) {
	t.Helper()
	hint := regexp.MustCompile(`hint: cotalctl (apply .*) shows the details`).FindStringSubmatch(report)
	if hint == nil {
		t.Fatalf("no hint names apply in:\n%s", report)
	}
	wantRun(t, 0, append(strings.Fields(hint[1]), "--yes", "--out", t.TempDir()))
}

func (e examined) doctor(code int, want ...string) string {
	e.Helper()
	url := e.URL
	if e.Kind == "conf" {
		url = strings.Replace(url, "//", "//sys:pw@", 1)
	}
	return wantRun(e, code, slices.Concat([]string{"doctor", "-v", "--contract", e.Path("policy.yaml"), "--server", url,
		"--timeout", rig.Patience.String()},
		e.doctorFlags), want...)
}

// copyFiles copies the target's files and the credentials to a new folder, and returns it.
func (e examined) copyFiles() string {
	to := e.TempDir()
	if e.Kind == "conf" {
		natstest.OK(e, os.WriteFile(filepath.Join(to, "nats.conf"), []byte(e.read("nats.conf")), 0o600))
		return to
	}
	for _, name := range []string{"creds", map[string]string{"dir": "D", "nsc": "stores"}[e.Kind]} {
		natstest.OK(e, os.CopyFS(filepath.Join(to, name), os.DirFS(e.Path(name))))
	}
	return to
}

// audit fails the test for each error, except those about the rig's own system user.
func (e examined) audit() {
	e.Helper()
	args := []string{"audit", "-o", "json", e.Path("policy.yaml")}
	for _, name := range map[string][]string{"dir": {"D", "creds"}, "nsc": {"stores", "creds"}, "conf": {"nats.conf"}}[e.Kind] {
		args = append(args, e.Path(name))
	}
	var out, errs bytes.Buffer
	code := root.Run(args, strings.NewReader(""), &out, &errs)
	var report struct{ Findings []map[string]any }
	if err := json.Unmarshal(out.Bytes(), &report); err != nil || code != 0 && code != 3 {
		e.Fatalf("audit exited %d: %v\n%s", code, err, &errs)
	}
	for _, f := range report.Findings {
		if f["severity"] == "error" && !strings.Contains(fmt.Sprint(f), "sys (account SYS)") {
			e.Errorf("audit: %v", f)
		}
	}
}

// TestToolsAgreeWithApply applies each example to each target. Then audit and doctor pass, and diff finds no gain in a narrower policy.
func TestToolsAgreeWithApply(t *testing.T) {
	t.Parallel()
	// The rig's servers have no further listeners, so the doctor misses those that an example needs.
	listeners := map[string]string{"browser.yaml": "WEBSOCKET", "leaf-node.yaml": "LEAFNODE", "mqtt-devices.yaml": "MQTT"}
	// The examples list no users. The narrower policy drops the user bob, and a grant. without is for a plain configuration.
	examples := map[string]struct{ users, grant, without string }{
		"browser.yaml": {users: "{chat: [alice, bob], browser: {alice: {room: lobby}}}", grant: "    publish: rooms.>\n",
			without: "--without max_payload --without max_subscriptions"},
		"device-settings.yaml": {users: "{device: [alice, bob], manager: [m]}"},
		"leaf-node.yaml":       {users: "{gateway: [alice, bob], center: [c]}", grant: "    publish: sites.*.down.>\n"},
		"micro-services.yaml": {users: "{prices: [alice, bob], stock: [s], storefront: [f], operator: [o]}",
			grant: "    request: prices.get\n"},
		"mqtt-devices.yaml": {users: "{device: [alice, bob], backend: [b]}", grant: "    publish: devices.*.down.>\n"},
		"shop.yaml": {users: "{web: [alice, bob], orders: [o], billing: [b]}",
			grant: "    publish: billing.events.*.invoiced\n"},
		"tenants.yaml":    {users: "{acme-app: [alice, bob], catalog: [c]}", grant: ", app.>"},
		"work-queue.yaml": {users: "{worker: [alice, bob], producer: [p]}"},
		"init":            {users: "{web: [alice, bob]}"},
	}
	initial := filepath.Join(t.TempDir(), "policy.yaml")
	rig.Command(t, 0, "init", initial)
	files := map[string]string{"init": initial}
	for _, file := range must.Get(filepath.Glob(rig.Repo("examples/*.yaml"))) {
		files[filepath.Base(file)] = file
	}
	for name, file := range files {
		example, listed := examples[name]
		if !listed {
			t.Errorf("add users for examples/%s to this test", name)
		}
		policy := strings.ReplaceAll(string(must.Get(os.ReadFile(file))), "globex", "plain") // the rig's third account
		if example.users != "" {
			policy += "users: " + example.users + "\n"
		}
		narrower := regexp.MustCompile(`(?m)^tests:.*\n( .*\n)*`).ReplaceAllString(policy, "")
		narrower = strings.Replace(strings.Replace(narrower, ", bob]", "]", 1), example.grant, "", 1)
		for _, kind := range rig.ApplyTargets {
			t.Run(name+"/"+kind, func(t *testing.T) {
				t.Parallel()
				e := examine(t, kind)
				if kind == "conf" {
					e.Flags = append(e.Flags, strings.Fields(example.without)...)
				}
				e.applies(policy)
				e.audit()
				if needed := listeners[name]; needed != "" {
					e.doctor(3, "^NOT FIT: 1 check failed on [^;]*$", "^FAIL D071 .*no listener for "+needed, "^pass D046")
				} else {
					e.doctor(0, "^FIT", "^pass D046")
				}
				before := e.copyFiles()
				wantRun(t, 0, []string{"diff", before, e.copyFiles(), "--no-new-access"}, "^No change in access")
				e.applies(narrower)
				after := e.copyFiles()
				wantRun(t, 0, []string{"diff", before, after, "--no-new-access"}, "^No new access")
				wantRun(t, 3, []string{"diff", after, before, "--no-new-access"})
			})
		}
	}
}

// A final "*" comes with a deny for the deeper subjects. Removing both is no gain.
func TestNarrowingAFinalStarIsNoNewAccess(t *testing.T) {
	t.Parallel()
	const policy = `policy: p
profiles:
  web: {subscribe: [news, "prices.*", "own.{user}.*"], publish: "up.{user}"}
users: {web: [alice]}
`
	for _, kind := range rig.ApplyTargets {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			e := examine(t, kind)
			e.applies(policy)
			for _, narrower := range []string{strings.Replace(policy, `, "prices.*"`, "", 1), strings.Replace(policy,
				`, "prices.*", "own.{user}.*"`, "", 1)} {
				before := e.copyFiles()
				e.applies(narrower)
				after := e.copyFiles()
				wantRun(t, 0, []string{"diff", before, after, "--no-new-access"}, "^No new access")
				wantRun(t, 3, []string{"diff", after, before, "--no-new-access"})
			}
		})
	}
}

const enforcedPolicy = `policy: shop
streams: {ORDERS: {subjects: "orders.>"}}
profiles:
  root: {admin: true}
  web: {publish: ["orders.{user}", "admin.>"]}
users: {root: [r], web: [alice, eve]}
`

func TestDoctorChecksThatThePolicyIsEnforced(t *testing.T) {
	t.Parallel()
	for _, kind := range rig.ApplyTargets {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			e := examine(t, kind)
			e.applies(enforcedPolicy)
			e.doctor(0, "^FIT", `^judged by policy shop in \S*policy.yaml$`, "^pass D046")

			e.write("policy.yaml", strings.NewReplacer(`, "admin.>"`, "", ", eve", "").Replace(enforcedPolicy))
			e.doctor(3, "^NOT FIT", `^FAIL D046 .* profile web: apply would remove: publish admin\.>`,
				"^FAIL D046 .* user web.eve: can still log in",
				"hint: cotalctl apply .* shows the details, and asks")

			e.write("policy.yaml", enforcedPolicy)
			e.doctor(0, "^FIT")
			natstest.Must(e.As("root.r", "request", "$JS.API.STREAM.DELETE.ORDERS"))(t)
			report := e.doctor(3, "^NOT FIT", "^FAIL D046 .* stream ORDERS: .*is missing on the server")
			if kind != "conf" { // its hint has a placeholder for the URL, which has a password
				followApply(t, report)
				e.doctor(0, "^FIT")
			}
		})
	}
}

// The server loads an edit that is then taken out of the file, so a plan finds nothing.
func TestDoctorNoticesAnEditThatOnlyTheServerHas(t *testing.T) {
	t.Parallel()
	e := examine(t, "conf")
	e.applies(enforcedPolicy)
	e.doctor(0, "^FIT")
	applied := e.read("nats.conf")
	e.Halt()
	e.write("nats.conf", strings.Replace(applied, `"admin.>"`, `">"`, 1))
	e.Start()
	e.write("nats.conf", applied)
	e.doctor(1, "^UNKNOWN", "^SKIP D046 .*no server has loaded the configuration as it is now")
}

// The system user that nsc makes may do everything for ever. A policy does not ask for more, as a contract does.
func TestDoctorTakesTheSystemUserOfNsc(t *testing.T) {
	t.Parallel()
	e := examine(t, "nsc")
	e.applies(enforcedPolicy)
	creds := doctorCredsIn(t, e.Dir, func(c *jwt.UserClaims) { *c = *jwt.NewUserClaims(c.Subject) })
	e.doctorFlags = append(slices.Clone(e.Flags), "--creds", creds)
	e.doctor(0, "^FIT", "^note D042 .*never expires")
	wantRun(t, 3, []string{"doctor", "--contract", "cotal-v0.5", "--server", e.URL, "--creds", creds}, "^FAIL D042 .*never expires")
}

func TestDoctorFindsAKeyWidenedInAnNscStore(t *testing.T) {
	t.Parallel()
	s := rig.NewNscSite(t)
	policy := strings.TrimPrefix(enforcedPolicy, "policy: shop\n")
	s.Apply(0, policy, "--yes")
	doctor := []string{"doctor", "--contract", s.Save("policy.yaml", enforcedPolicy), "--server", s.URL(), "--creds",
		doctorCredsIn(t, s.Dir),
		"--timeout", rig.Patience.String(), "--nsc-store", s.Target().Dir}
	keys := []string{"--nsc-keys", s.Target().Keys}
	wantRun(t, 0, slices.Concat(doctor, keys), "^FIT") // apply's record names the account

	widened := s.Edited(func(c *jwt.AccountClaims) {
		for _, scope := range c.SigningKeys {
			if scope, ok := scope.(*jwt.UserScope); ok && scope.Role == "shop/web" {
				scope.Template.Pub.Allow.Add(">")
			}
		}
	})
	s.Store(widened)
	s.Push(widened)
	followApply(t, wantRun(t, 3, slices.Concat(doctor, keys), "^FAIL D046 .* profile web: .*another program added publish >", "--nsc test/APP "))
	wantRun(t, 0, slices.Concat(doctor, keys), "^FIT")
}
