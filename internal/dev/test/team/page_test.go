//go:build integration && clients && linux

package team_test

import (
	"debug/elf"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// teamPage is the text of docs/team.md.
type teamPage string

// block returns the first block of code in a language that begins with a text.
func (p teamPage) block(t *testing.T, language, begins string) string {
	t.Helper()
	return p.find(t, "(?s)```"+language+"\n("+regexp.QuoteMeta(begins)+".*?)```")
}

// find returns the first group of a pattern.
func (p teamPage) find(t *testing.T, pattern string) string {
	t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(string(p))
	if match == nil {
		t.Fatalf("the page has nothing like %s", pattern)
	}
	return match[1]
}

// TestTeamPage follows docs/team.md. Each part goes on where the one before has ended.
func TestTeamPage(t *testing.T) {
	t.Parallel()
	page, m := teamPage(must.Get(os.ReadFile("../../../../docs/team.md"))), newTeam(t, "git")
	api := kubernetes(t)
	m.env = append(m.env, "KUBECONFIG="+api.kubeconfig)
	t.Cleanup(func() { api.kubectl(t, "delete", "-n", "default", "secrets,configmaps", "--all") })

	page.firstCommands(t, m)
	pageServicesTalk(t, "orders.main", "web.main")
	page.workflow(t, m)
	users := []string{"orders.main", "web.main", "web.second"}
	before := pageServicesTalk(t, users...)

	m.env = append(m.env, append(s3(t).env(), "COTALCTL_IDENTITY="+filepath.Join(m.root, "home", "ci.key"))...)
	old := m.clone()
	page.move(t, m, "s3://states/"+filepath.Base(old.dir))
	old.sh(0, "git push -q origin :cotalctl-state")
	old.sh(1, applyPolicy, "there is no state at git:origin")
	m.clone().sh(0, applyPolicy)
	page.move(t, m, "k8s://default/cotalctl-state")
	m.clone().sh(0, applyPolicy)
	for user, s := range pageServicesTalk(t, users...) {
		s.wantUntouched(t, before[user])
	}

	page.cronJob(t, m, users)
}

// firstCommands runs the first commands in an empty repository. No pod runs, so the test starts the server that helm has installed.
func (p teamPage) firstCommands(t *testing.T, m *team) {
	charts, port := filepath.Join(m.root, "charts"), natstest.FreePorts(t, 1)[0]
	m.at(m.root).sh(0, "helm package -d charts "+must.Get(filepath.Abs("testdata/chart"))+"; helm repo index charts")
	repository := httptest.NewServer(http.FileServer(http.Dir(charts)))
	defer repository.Close()

	script := p.block(t, "sh", "")
	if n := strings.Count(script, "\n"); n > 8 || strings.ContainsAny(script, ";&|`(") {
		t.Fatalf("want at most eight commands, one on each line:\n%s", script)
	}
	script = strings.NewReplacer(p.find(t, `--repo (\S+)`), repository.URL, "nats.example.com:4222", fmt.Sprint("127.0.0.1:", port)).Replace(script)
	if strings.Count(script, "://") != strings.Count(script, "://127.0.0.1:") {
		t.Fatalf("the commands name another host:\n%s", script)
	}
	lines := strings.SplitAfter(script, "\n")
	helm := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "helm ") }) + 1

	c, variables := m.clone(), filepath.Join(m.root, "variables")
	write(t, c.path("policy.yaml"), p.block(t, "yaml", "policy:"))
	c.sh(0, strings.Join(lines[:helm], "")+"export -p > "+variables)
	config := filepath.Join(m.root, "nats.conf")
	write(t, config, kubernetes(t).kubectl(t, "get", "-n", "default", "configmap", "nats-config", "-o", `jsonpath={.data.nats\.conf}`))
	write(t, filepath.Join(m.root, "pod.conf"), fmt.Sprintf("listen: 127.0.0.1:%d\ninclude nats.conf\n", port))
	m.startServer(filepath.Join(m.root, "pod.conf"), port)
	c.sh(0, ". "+variables+"\n"+strings.Join(lines[helm:], ""))

	c.sh(0, ". "+variables+"; cotalctl doctor --timeout 30s")
	c.shInert(0, ". "+variables+"; "+p.find(t, "from now on `(.*?)` is enough"))
	c.sh(0, `test -z "$(git status --porcelain)"; git push -q origin HEAD`)
	for _, name := range []string{"nats-shop-orders.main", "nats-shop-web.main"} {
		kubernetes(t).kubectl(t, "get", "-n", "default", "secret", p.find(t, "`("+name+")`"))
	}
}

// pageServicesTalk connects the services with their Secrets, and returns those. The first user answers the others.
func pageServicesTalk(t *testing.T, users ...string) map[string]userSecret {
	t.Helper()
	found := userSecrets(t, "default", users...)
	orders := found[users[0]].connect(t)
	defer orders.Close()
	natstest.Must(orders.Subscribe("orders.create", func(m *nats.Msg) { _ = m.Respond([]byte("created")) }))(t)
	natstest.OK(t, orders.Flush())
	for _, user := range users[1:] {
		if answer, err := found[user].connect(t).Request("orders.create", nil, natstest.Patience); err != nil || string(answer.Data) != "created" {
			t.Fatalf("%s got %v, %v", user, answer, err)
		}
	}
	return found
}

// workflow lints the workflow, and runs its steps for a pull request that adds a user, for the merge, and for the night.
func (p teamPage) workflow(t *testing.T, m *team) {
	text, c := p.block(t, "yaml", "# .github/workflows/"), m.clone()
	file := p.find(t, `# (\.github/workflows/\S+)`)
	write(t, c.path(file), strings.Replace(text, "github.event_name", "github.event_nam", 1))
	c.sh(1, "actionlint", `"event_nam" is not defined`)
	write(t, c.path(file), text)
	c.sh(0, "actionlint")

	var workflow struct {
		Jobs map[string]struct {
			Steps []struct {
				Run string
				Env map[string]string
			}
		}
	}
	natstest.OK(t, yaml.Unmarshal([]byte(text), &workflow))
	secrets := strings.NewReplacer("${{ secrets.COTALCTL_IDENTITY }}", string(must.Get(os.ReadFile(filepath.Join(m.root, "home", "ci.key")))),
		"${{ secrets.KUBECONFIG }}", string(must.Get(os.ReadFile(kubernetes(t).kubeconfig))))
	run := func(job string, runner *clone) (output string) {
		runner = runner.with("HOME="+t.TempDir(), "RUNNER_TEMP="+t.TempDir(), "KUBECONFIG="+os.DevNull) // git has no user there
		for _, step := range workflow.Jobs[job].Steps {
			if step.Run == "" { // TestActionInTeamWorkflow runs the action that installs cotalctl
				continue
			}
			shell := runner
			for name, value := range step.Env {
				shell = shell.with(name + "=" + secrets.Replace(value))
			}
			output += shell.sh(0, step.Run)
		}
		return output
	}

	c.sh(0, "git add .github; git switch -qc second")
	c.commit(strings.Replace(p.block(t, "yaml", "policy:"), "web: [main]", "web: [main, second]", 1))
	request := m.clone("--branch", "second")
	request.sh(0, "git switch -q --detach; git branch -qrD origin/cotalctl-state; git remote set-url origin "+filepath.Join(m.root, "nowhere"))
	if out := run("check", request); !strings.Contains(out, "second") {
		t.Errorf("the check does not show the new user:\n%s", out)
	}
	request.sh(1, "cotalctl apply policy.yaml --plan", "COTALCTL_IDENTITY")

	c.sh(0, "git push -q origin second:main")
	if out := run("apply", m.clone()); !strings.Contains(out, "1 Secret written") {
		t.Errorf("the merge has not written the new Secret:\n%s", out)
	}
	const version = "git ls-remote origin cotalctl-state"
	before := c.sh(0, version)
	if run("apply", m.clone()); c.sh(0, version) != before {
		t.Error("a run with nothing to do has written the state")
	}
}

// TestOwnWorkflows lints the workflows of this repository.
func TestOwnWorkflows(t *testing.T) {
	t.Parallel()
	files := must.Get(filepath.Glob("../../../../.github/workflows/*"))
	if len(files) == 0 {
		t.Fatal("found no file in .github/workflows")
	}
	if out, err := exec.CommandContext(t.Context(), "actionlint", files...).CombinedOutput(); err != nil {
		t.Errorf("actionlint: %v\n%s", err, out)
	}
}

// move follows "Leave or move".
func (p teamPage) move(t *testing.T, m *team, location string) {
	c := m.clone()
	c.sh(0, p.find(t, "(?s)## Leave or move the state\\s+`(.*?)`"))
	c.sh(0, "cotalctl users plain/out/shop --dir plain/dir", `web\.second`)
	c.sh(1, "git add -n . | grep -E 'creds|nk'")
	c.sh(0, "rm .cotal; mv plain/dir .cotal; cotalctl state init "+location+" --recipient ci.pub --out plain/out/shop")
	c.sh(0, "git commit -qm move .cotal; git push -q origin HEAD")
}

// cronJob installs renew.yaml, and runs the container that the API server then has.
func (p teamPage) cronJob(t *testing.T, m *team, users []string) {
	api, c := kubernetes(t), m.clone()
	write(t, c.path("renew.yaml"), p.block(t, "yaml", "# renew.yaml"))
	c.sh(0, "kubectl apply --warnings-as-errors -f renew.yaml")
	var pod struct {
		Account    string `yaml:"serviceAccountName"`
		Containers []struct{ Args []string }
	}
	spec := api.kubectl(t, "get", "cronjob", "cotalctl", "-o", "jsonpath={.spec.jobTemplate.spec.template.spec}")
	natstest.OK(t, yaml.Unmarshal([]byte(spec), &pod))
	args, token := strings.Join(pod.Containers[0].Args, " "), strings.TrimSpace(api.kubectl(t, "create", "token", pod.Account))

	// image has the files of the container. The files of a ConfigMap are links.
	image := filepath.Join(m.root, "image")
	account := filepath.Join(image, "var/run/secrets/kubernetes.io/serviceaccount")
	write(t, filepath.Join(account, "token"), token)
	c.sh(0, fmt.Sprintf("cp %s %s/ca.crt; cd %s; mkdir -p data state/..data; cp %s state/..data; ln -s ..data/.cotal state; cp %s .",
		api.ca, account, image, c.path(".cotal"), scratch("bin/cotalctl")))
	job := m.at(image).with("COTALCTL_IDENTITY=" + string(must.Get(os.ReadFile(filepath.Join(m.root, "home", "ci.key")))))

	repairs := func(job *clone, script string) {
		t.Helper()
		const files = "find state data -type f -exec cksum {} +"
		before := job.sh(0, files)
		api.kubectl(t, "delete", "secret", "nats-shop-web.main")
		job.sh(0, script, "^1 Secret written")
		pageServicesTalk(t, users...)
		if after := job.sh(0, files); after != before {
			t.Errorf("the job has left files:\n%s", after)
		}
	}
	natstest.OK(t, os.Symlink(must.Get(exec.LookPath("kubectl")), filepath.Join(job.tmp, "kubectl")))
	repairs(job.withKubeconfig(api.config("{token: "+token+"}")),
		"PATH="+job.tmp+" TMPDIR=$PWD/data ./cotalctl "+strings.ReplaceAll(args, " /state/", " state/"))

	if reason := whyNoContainer(job); reason != "" {
		t.Run("in a pod", func(t *testing.T) { t.Skip(reason) })
		return
	}
	address := must.Get(url.Parse(api.url))
	write(t, filepath.Join(m.root, "pod.sh"), fmt.Sprintf(`mount --bind "$1" "$1"; mount -o remount,bind,ro "$1"; mount -t tmpfs work "$1/data"
exec env -i COTALCTL_IDENTITY="$COTALCTL_IDENTITY" TMPDIR=/data KUBERNETES_SERVICE_HOST=%s KUBERNETES_SERVICE_PORT=%s \
	"$(command -v unshare)" --root "$1" --wd /data /cotalctl %s`, address.Hostname(), address.Port(), args))
	inPod := "unshare --mount sh -e ../pod.sh " + image
	repairs(job, inPod)
	podPrefersItsKubeconfig(job, account, "./cotalctl state keys --dir state/.cotal")

	api.kubectl(t, "delete", "rolebinding", "cotalctl")
	natstest.Await(t, func() string { // the API server learns of it a moment later
		if code, out := job.try(t.Context(), inPod); code != 1 || !strings.Contains(out, "403 Forbidden") {
			return fmt.Sprintf("without its role the job exits with %d:\n%s", code, out)
		}
		return ""
	})
}

// whyNoContainer returns "" if the command can run alone in a read-only root.
func whyNoContainer(c *clone) string {
	binary := must.Get(elf.Open(scratch("bin/cotalctl")))
	defer binary.Close()
	if binary.Section(".interp") != nil {
		return "the command needs shared libraries; set CGO_ENABLED=0"
	}
	if code, out := c.try(c.t.Context(), "unshare --mount mount -t tmpfs work "+c.tmp); code != 0 {
		return "this system allows no mount namespace: " + out
	}
	return ""
}

// After a new operator, only the values can replace the accounts in a server's resolver.
func TestHelmValuesAfterANewOperator(t *testing.T) {
	t.Parallel()
	m, port := newTeam(t, "git"), natstest.FreePorts(t, 1)[0]
	recipient, c, config := m.newKey(), m.clone(), filepath.Join(m.root, "pod.conf")
	install := func() *exec.Cmd {
		var rendered struct{ Data map[string]string }
		text := c.sh(0, "cotalctl broker config -o helm > values.yaml; helm template nats "+must.Get(filepath.Abs("testdata/chart"))+" -f values.yaml")
		natstest.OK(t, yaml.Unmarshal([]byte(text), &rendered))
		write(t, filepath.Join(m.root, "nats.conf"), rendered.Data["nats.conf"])
		write(t, config, fmt.Sprintf("listen: 127.0.0.1:%d\ninclude nats.conf\n", port))
		return m.startServer(config, port)
	}
	c.sh(0, "cotalctl state init git:origin --recipient "+recipient)
	server := install()
	c.commit(policy("alice", "bob"))
	c.sh(0, applyPolicy+" --out creds --server "+m.serverURL+"; cp creds/web.bob.creds .; cotalctl revoke web.bob; cotalctl rotate operator")
	natstest.OK(t, server.Process.Signal(os.Interrupt))
	_ = server.Wait()
	install()
	if alice, bob := m.admits([]byte(c.textOf("creds/web.alice.creds"))), m.admits([]byte(c.textOf("web.bob.creds"))); !alice || bob {
		t.Errorf("the server admits alice: %t, and the revoked bob: %t", alice, bob)
	}
	c.sh(0, applyPolicy, "nothing to do")
}
