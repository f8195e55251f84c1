//go:build integration && clients && linux

package team_test

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

// This file has the less common forms of a kubeconfig. For most of them, kubectl makes the requests.

// loginScript is a plug-in that prints the token in the file beside it. With an argument, it needs the cluster's address.
const loginScript = `#!/bin/sh
[ -z "$1" ] || case $KUBERNETES_EXEC_INFO in *'"server":"https://127.0.0.1:'*) ;; *) exit 1;; esac
[ -z "$COTALCTL_IDENTITY" ] || exit 1
[ -z "$LOGIN_SAYS" ] || echo "$LOGIN_SAYS" >&2
[ -z "$LOGIN_AWAITS" ] || timeout 30 sh -c 'until grep -q "waiting for" "$LOGIN_AWAITS"; do sleep 0.1; done' || exit 1
token=$(cat "${0%/*}/token") || exit 1
printf '{"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential", "status": {"token": "%s"}}' "$token"
`

func loginEntry(fields string) string {
	return "exec: {apiVersion: client.authentication.k8s.io/v1, interactiveMode: Never, " + fields + "}"
}

// withLogin returns the same clone with a kubeconfig, and beside it the files login and token. FOLDER stands for their folder.
func (c *clone) withLogin(config, token string) *clone {
	folder := must.Get(os.MkdirTemp(c.root, "kube"))
	write(c.t, filepath.Join(folder, "config"), strings.ReplaceAll(config, "FOLDER", folder))
	write(c.t, filepath.Join(folder, "token"), token)
	// A child writes it: a file that this process has open for writing while it forks cannot be run.
	c.with("SCRIPT="+loginScript).sh(0, "cd "+folder+`; printf %s "$SCRIPT" > login; chmod +x login`)
	return c.with("KUBECONFIG=" + filepath.Join(folder, "config"))
}

// serviceAccount is one that has a token. It may do what its verbs say with the Secrets of its namespace.
type serviceAccount struct{ name, token string }

func (c *clone) newServiceAccount(namespace, name, verbs string) serviceAccount {
	api := kubernetes(c.t)
	write(c.t, filepath.Join(c.root, name+".yaml"), strings.NewReplacer("NAME", name, "VERBS", verbs).Replace(`---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: NAME}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: NAME}, rules: [{apiGroups: [""], resources: [secrets], verbs: [VERBS]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: NAME}, subjects: [{kind: ServiceAccount, name: NAME}],
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: NAME}}
`))
	api.kubectl(c.t, "create", "--validate=false", "-n", namespace, "-f", filepath.Join(c.root, name+".yaml"))
	a := serviceAccount{"system:serviceaccount:" + namespace + ":" + name, strings.TrimSpace(api.kubectl(c.t, "create", "-n", namespace, "token", name))}
	awaitPart(c.t, os.DevNull, func() error {
		return api.command("get", "--as", a.name, "--raw", "/api/v1/namespaces/"+namespace+"/secrets").Run()
	})
	return a
}

// kubeconfig returns the text of the clone's kubeconfig, which stays out of the team's log.
func (c *clone) kubeconfig() string {
	return string(must.Get(c.command(c.t.Context(), `cat "$KUBECONFIG"`).Output()))
}

// behindPrefix returns the kubeconfig for a proxy that serves the cluster below a path, as Rancher does.
func (c *clone) behindPrefix() string {
	const prefix = "/k8s/clusters/c-1"
	proxied := c.proxied(func(cluster http.Handler, w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/secrets") && !strings.HasPrefix(r.URL.Path, prefix+"/api/v1/") {
			c.t.Errorf("the request for %s does not have the prefix exactly once", r.URL.Path)
		}
		http.StripPrefix(prefix, cluster).ServeHTTP(w, r)
	})
	return regexp.MustCompile(`server: "[^"]*`).ReplaceAllString(proxied.kubeconfig(), "${0}"+prefix+"/")
}

func TestKubeconfigForms(t *testing.T) {
	t.Parallel()
	api := kubernetes(t)
	m := newTeam(t, "k8s")
	c, ns := m.begin("stays", "u0"), strings.Split(m.location, "/")[2]
	c.sh(0, applyPolicy+" --secrets "+ns)
	api.kubectl(t, "create", "clusterrolebinding", ns, "--clusterrole=cluster-admin", "--serviceaccount="+ns+":admin")
	admin := c.newServiceAccount(ns, "admin", "get")
	writer, reader := c.newServiceAccount(ns, "writer", "get, list, create, update, delete"), c.newServiceAccount(ns, "reader", "get, list")
	api.kubectl(t, "create", "-n", ns, "secret", "generic", "nats-shop-web.taken", "--from-literal=owner=value-of-another")
	prefixed := c.behindPrefix()
	entry := func(text string) func(serviceAccount) string {
		return func(a serviceAccount) string {
			return api.config(strings.NewReplacer("TOKEN", a.token, "NAME", a.name).Replace(text))
		}
	}
	values, user := []string{api.token, admin.token, writer.token, reader.token, "value-of-another", "BEGIN NATS USER JWT"}, 0
	for _, form := range []struct {
		name   string
		config func(serviceAccount) string
		all    bool // also without the tag long, it meets every refusal
	}{
		{"a relative plug-in", entry("{" + loginEntry("command: ./login") + "}"), false},
		{"provideClusterInfo", entry("{" + loginEntry("command: FOLDER/login, args: [info], provideClusterInfo: true") + "}"), false},
		{"as", entry("{token: " + api.token + ", as: 'NAME'}"), true},
		{"oidc", entry("{auth-provider: {name: oidc, config: {client-id: x, idp-issuer-url: '" + api.url + "', id-token: TOKEN}}}"), false},
		{"a relative tokenFile", entry("{tokenFile: token}"), false},
		{"a token and a plug-in", entry("{token: TOKEN, " + loginEntry("command: 'false'") + "}"), false},
		{"a prefix", func(a serviceAccount) string { return strings.Replace(prefixed, api.token, a.token, 1) }, false},
		{"a prefix and as", func(a serviceAccount) string {
			return strings.Replace(prefixed, api.token, api.token+", as: '"+a.name+"'", 1)
		}, false},
	} {
		t.Log(form.name)
		may, mayNot := c.withLogin(form.config(writer), writer.token), c.withLogin(form.config(reader), reader.token)
		mayNot.refuses(3, saveNote(1), `Forbidden.*User "`+reader.name+`" cannot update resource "secrets".*; nothing was changed$`, "hint: it needs a Role")
		if form.all || tier.Long {
			c.commit(policy("stays", fmt.Sprint("u", user), "new"))
			mayNot.refuses(1, applyPolicy, `Forbidden.*cannot create resource "secrets"`, "hint: it needs a Role")
			c.withLogin(form.config(admin), admin.token).refuses(1, applyPolicy+" --secrets "+ns+"-missing", ns+`-missing" not found`,
				"hint: create the namespace")
			c.commit(policy("stays", fmt.Sprint("u", user), "taken"))
			may.refuses(3, applyPolicy, `nats-shop-web\.taken" already exists`, "leaves the Secrets of others alone")
			may.sh(0, fmt.Sprintf("cotalctl state init k8s://%s/second%d --dir ../second%[2]d --recipient ../ci.pub", ns, user))
		}

		user++
		c.commit(policy("stays", fmt.Sprint("u", user)))
		if out := may.sh(0, applyPolicy+" --renew web.stays", "^2 Secrets written, 1 deleted"); strings.Contains(out, "Error from server") {
			t.Errorf("%s shows an answer that was expected:\n%s", form.name, out)
		}
		for _, s := range userSecrets(t, ns, "web.stays", fmt.Sprint("web.u", user)) {
			s.connect(t)
			values = append(values, base64.StdEncoding.EncodeToString(s.Data["nats.creds"])[:60])
		}
	}
	for _, value := range values {
		if strings.Contains(m.log.String(), value) {
			t.Errorf("a command has printed %.12s…", value)
		}
	}
}

func TestLoginPluginIsHeard(t *testing.T) {
	t.Parallel()
	api, c := kubernetes(t), newTeam(t, "k8s").beginWithoutServer()
	for _, command := range []string{"FOLDER/login", "./login"} { // kubectl runs the second one
		login := c.withLogin(api.config("{"+loginEntry("command: "+command)+"}"), api.token).with("LOGIN_SAYS=Enter the code ABCD in your browser")
		login.sh(0, listKeys+" 2>&1 > /dev/null", "^Enter the code ABCD in your browser$")
		login.with("LOGIN_AWAITS="+c.path("notes")).sh(0, listKeys+` 2>"$LOGIN_AWAITS"`, "^age1") // a slow login is mentioned
		login.sh(1, `rm "${KUBECONFIG%/*}/token"; `+listKeys, "^cat: .*token", "error: .*login")
	}
}

// podPrefersItsKubeconfig runs a command in a pod that has the files of a service account, and also ~/.kube/config.
func podPrefersItsKubeconfig(c *clone, account, command string) {
	var requests atomic.Int64
	home, address := must.Get(os.MkdirTemp(c.root, "home")), must.Get(url.Parse(kubernetes(c.t).url))
	config := c.proxied(func(cluster http.Handler, w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		cluster.ServeHTTP(w, r)
	}).kubeconfig()
	write(c.t, filepath.Join(home, "pod.sh"), fmt.Sprintf(`mount -t tmpfs run /var/run; mkdir -p /var/run/secrets/kubernetes.io
cp -r %s /var/run/secrets/kubernetes.io; unset KUBECONFIG; PATH=${POD_PATH:-$PATH} %s`, account, command))
	pod := c.with("HOME="+home, "KUBERNETES_SERVICE_HOST="+address.Hostname(), "KUBERNETES_SERVICE_PORT="+address.Port())
	const inPod = "unshare --mount sh -e ~/pod.sh"

	pod.with("POD_PATH="+home).sh(0, inPod, "^age1")
	write(c.t, filepath.Join(home, ".kube", "config"), config)
	pod.with("POD_PATH="+home).sh(1, inPod, "this pod has a kubeconfig, which comes before its service account, but no kubectl to read it")
	if pod.sh(0, inPod, "^age1"); requests.Load() == 0 {
		c.t.Error("the pod has not used the cluster of its kubeconfig")
	}
}
