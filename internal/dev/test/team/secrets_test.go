//go:build integration && clients && linux

package team_test

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestSecretsFollowTheUsers(t *testing.T) {
	t.Parallel()
	c, ns := beginWithSecrets(t, "alice", "bob", "carol", "dave", "erin")
	first := userSecrets(t, ns, "web.alice", "web.bob", "web.carol", "web.dave", "web.erin")
	for user, s := range first {
		s.wantKeys(t, "nats.creds")
		s.connect(t)
		if s.Metadata.Name != "nats-shop-"+user || s.Metadata.Labels["cotalctl/policy"] != "shop" {
			t.Errorf("the Secret of %s has %+v", user, s.Metadata)
		}
	}

	c = c.clone() // the namespace is remembered in the state
	c.sh(0, applyPolicy+" --renew web.alice", `^1 Secret written, 0 deleted`)
	now := userSecrets(t, ns, "web.alice", "web.bob", "web.carol", "web.dave", "web.erin")
	now["web.alice"].connect(t)
	first["web.alice"].wantRefused(t)
	now["web.bob"].wantUntouched(t, first["web.bob"])

	c.commit(policy("alice", "carol", "dave", "erin"))
	c.sh(0, applyPolicy, `^0 Secrets written, 1 deleted`)
	userSecrets(t, ns, "web.alice", "web.carol", "web.dave", "web.erin")
	first["web.bob"].wantRefused(t)

	c.shInert(0, "cotalctl revoke web.carol --plan")
	userSecrets(t, ns, "web.alice", "web.carol", "web.dave", "web.erin")
	c.sh(0, "cotalctl revoke web.carol")
	userSecrets(t, ns, "web.alice", "web.dave", "web.erin")
	first["web.carol"].wantRefused(t)

	c.sh(0, `echo '{"command": "revoke", "space": "shop", "user": "web.dave"}' | cotalctl batch -`)
	userSecrets(t, ns, "web.alice", "web.erin")
	first["web.dave"].wantRefused(t)

	c.sh(0, applyPolicy) // both are still listed, but stay revoked
	userSecrets(t, ns, "web.alice", "web.erin")["web.erin"].wantUntouched(t, first["web.erin"])
	c.sh(0, applyPolicy+" --renew web.carol")
	userSecrets(t, ns, "web.alice", "web.carol", "web.erin")["web.carol"].connect(t)
}

func TestSecretsAreRepaired(t *testing.T) {
	t.Parallel()
	c, ns := beginWithSecrets(t, "alice", "bob", "carol")
	api, users := kubernetes(t), []string{"web.alice", "web.bob", "web.carol"}
	first := userSecrets(t, ns, users...)
	const theirs = `"metadata": {"labels": {"team": "blue"}, "annotations": {"example.com/note": "kept"}}`
	api.kubectl(t, "patch", "-n", ns, "secret", "nats-shop-web.alice", "-p", `{`+theirs+`, "stringData": {"nats.creds": "edited"}}`)
	api.kubectl(t, "delete", "-n", ns, "secret", "nats-shop-web.bob")
	api.kubectl(t, "patch", "-n", ns, "secret", "nats-shop-web.carol", "-p", `{`+theirs+`}`)
	damaged := userSecrets(t, ns, "web.alice", "web.carol")

	c.shInert(0, "cotalctl apply policy.yaml --plan", `nats-shop-web\.alice.*out of date`, `^\+ .*nats-shop-web\.bob`)
	userSecrets(t, ns, "web.alice", "web.carol")["web.alice"].wantUntouched(t, damaged["web.alice"])

	c.sh(0, applyPolicy, `^2 Secrets written, 0 deleted`)
	now := userSecrets(t, ns, users...)
	for _, user := range users {
		if !maps.EqualFunc(now[user].Data, first[user].Data, slices.Equal) {
			t.Errorf("%s does not have its first data", user)
		}
	}
	if m := now["web.alice"].Metadata; m.Labels["team"] != "blue" || m.Annotations["example.com/note"] != "kept" {
		t.Errorf("the label or the annotation of somebody else is lost: %+v", m)
	}
	now["web.carol"].wantUntouched(t, damaged["web.carol"])
	c.shInert(0, applyPolicy)
}

func TestSecretsRefusedByTheCluster(t *testing.T) {
	t.Parallel()
	c, ns := beginWithSecrets(t, "alice")
	api := kubernetes(t)
	c.commit(policy("alice", "bob"))

	c.shInert(1, applyPolicy+" --secrets "+ns+"-missing", ns+`-missing" not found`, "hint: create the namespace")
	c.withClusterAway().shInert(1, applyPolicy, `Kubernetes cluster at \S+ has failed: kubectl says`)
	c.with("KUBECONFIG="+os.DevNull).shInert(1, applyPolicy, "no Kubernetes cluster is configured")

	api.kubectl(t, "create", "-n", ns, "serviceaccount", "job")
	job := c.withKubeconfig(api.config("{token: " + strings.TrimSpace(api.kubectl(t, "create", "-n", ns, "token", "job")) + "}"))
	job.shInert(1, applyPolicy, "403 Forbidden", "hint: it needs a Role")

	api.kubectl(t, "create", "-n", ns, "secret", "generic", "nats-shop-web.bob", "--from-literal=owner=other")
	for _, flags := range []string{"", " --replace"} {
		c.shInert(3, applyPolicy+flags, `nats-shop-web\.bob" already exists`, "leaves the Secrets of others alone")
	}
	c.sh(0, "kubectl get -n "+ns+" secret nats-shop-web.bob -o jsonpath={.data}", `^\{"owner":"b3RoZXI="\}$`)
	userSecrets(t, ns, "web.alice")

	api.kubectl(t, "delete", "-n", ns, "secret", "nats-shop-web.bob")
	c.sh(0, applyPolicy)
	userSecrets(t, ns, "web.alice", "web.bob")["web.bob"].connect(t)
}

func TestSecretsDoNotDelayARevocation(t *testing.T) {
	t.Parallel()
	c, ns := beginWithSecrets(t, "alice", "bob", "carol", "dave")
	users := []string{"web.alice", "web.bob", "web.carol", "web.dave"}
	first, away := userSecrets(t, ns, users...), c.withClusterAway()

	c.commit(policy("alice", "carol", "dave"))
	away.sh(3, applyPolicy, "the policy is applied, but the Secrets are unchanged")
	first["web.bob"].wantRefused(t)
	away.sh(3, "cotalctl revoke web.carol", "the revocation is made, but the Secrets are unchanged")
	first["web.carol"].wantRefused(t)
	userSecrets(t, ns, users...)

	c.clone().sh(0, applyPolicy, `^0 Secrets written, 2 deleted`)
	userSecrets(t, ns, "web.alice", "web.dave")["web.alice"].connect(t)
}

func TestSecretsInTheWrongCluster(t *testing.T) {
	t.Parallel()
	c, ns := beginWithSecrets(t, "alice", "bob")
	kubernetes(t).kubectl(t, "delete", "-n", ns, "secrets", "--all") // as in a cluster that never had them
	c.shInert(3, applyPolicy, "seems to be the wrong one: it has none of the Secrets of policy shop", "--replace")
	c.shInert(3, applyPolicy+" --secrets none", "seems to be the wrong one")
	userSecrets(t, ns)
	c.sh(0, applyPolicy+" --replace")
	ours := userSecrets(t, ns, "web.alice", "web.bob")

	staging := newTeam(t, "git").begin("alice").with("KUBECONFIG=" + kubernetes(t).kubeconfig)
	staging.shInert(3, applyPolicy+" --secrets "+ns, "is from another deployment of policy shop", "--replace")
	userSecrets(t, ns, "web.alice", "web.bob")["web.alice"].wantUntouched(t, ours["web.alice"])
	staging.sh(0, applyPolicy+" --replace --secrets "+ns)
	theirs := userSecrets(t, ns, "web.alice")["web.alice"]
	if got := theirs.connect(t).ConnectedUrl(); got != staging.serverURL {
		t.Errorf("the Secret leads to %s, want %s", got, staging.serverURL)
	}

	// A revocation is made, but does not delete the other deployment's Secret of the same name.
	c.sh(3, "cotalctl revoke web.alice", "the revocation is made.*another deployment")
	ours["web.alice"].wantRefused(t)
	userSecrets(t, ns, "web.alice")["web.alice"].wantUntouched(t, theirs)
}

func TestSecretsInSeveralNamespaces(t *testing.T) {
	t.Parallel()
	c, ns := beginWithSecrets(t, "alice")
	finance, next := kubernetes(t).namespace(t), kubernetes(t).namespace(t)
	c.commit("policy: shop\nprofiles:\n  web: {publish: \"chat.{user}\"}\n  billing: {publish: bills}\nusers:\n  web: [alice]\n  billing: [main]\n")
	c.shInert(2, applyPolicy+" --secrets biling="+finance, `no profile "biling"`)
	c.shInert(2, applyPolicy+" --secrets Finance", "not the name of a namespace")
	c.sh(0, applyPolicy+" --secrets "+ns+" --secrets billing="+finance)
	alice := userSecrets(t, ns, "web.alice")["web.alice"]
	billing := userSecrets(t, finance, "billing.main")["billing.main"]

	c.sh(0, applyPolicy+" --secrets "+next+" --secrets billing="+finance, `^1 Secret written, 1 deleted`)
	userSecrets(t, ns)
	userSecrets(t, next, "web.alice")["web.alice"].connect(t)
	userSecrets(t, finance, "billing.main")["billing.main"].wantUntouched(t, billing)

	c.sh(0, applyPolicy+" --secrets billing="+finance) // the other profiles get none
	userSecrets(t, next)
	c.sh(0, applyPolicy+" --secrets none")
	userSecrets(t, finance)
	alice.connect(t) // nothing was revoked
	c.withClusterAway().shInert(0, applyPolicy)
}

func TestSecretsOfUnusualUsers(t *testing.T) {
	t.Parallel()
	own := must.Get(nkeys.CreateUser())
	c, ns := beginWithSecrets(t, "alice")
	c.commit("policy: shop\nprofiles:\n  web: {publish: \"chat.{user}\"}\nusers:\n  web:\n" +
		"    alice: {}\n    Bob: {}\n    al_ice: {}\n    al-ice: {}\n    alice-: {}\n    dave: {key: " + must.Get(own.PublicKey()) + "}\n")
	c.sh(0, applyPolicy)
	found := userSecrets(t, ns, "web.alice", "web.Bob", "web.al_ice", "web.al-ice", "web.alice-", "web.dave")
	const hash = "-[0-9a-f]{8}"
	for user, name := range map[string]string{"web.alice": `web\.alice`, "web.al-ice": `web\.al-ice`,
		"web.Bob": "web-bob" + hash, "web.alice-": "web-alice" + hash, "web.al_ice": "web-al-ice" + hash} {
		if got := found[user].Metadata.Name; !regexp.MustCompile("^nats-shop-" + name + "$").MatchString(got) {
			t.Errorf("the Secret of %s is named %s", user, got)
		}
		wantOwnInbox(t, found[user].connect(t))
	}

	dave := found["web.dave"]
	dave.wantKeys(t, "nats.jwt")
	wantOwnInbox(t, dave.connect(t, nats.UserJWTAndSeed(string(dave.Data["nats.jwt"]), string(must.Get(own.Seed())))))
	c.shInert(0, applyPolicy)
}

// wantOwnInbox fails unless the server lets a connection listen on the inbox prefix that it has set.
func wantOwnInbox(t *testing.T, nc *nats.Conn) {
	t.Helper()
	natstest.Must(nc.SubscribeSync(nc.NewInbox()))(t)
	natstest.OK(t, errors.Join(nc.Flush(), nc.LastError()))
}

func TestSecretsPublicURLAndOffline(t *testing.T) {
	t.Parallel()
	c, ns := beginWithSecrets(t, "alice")
	const public = "nats://nats.shop.example.com:4222"
	c.shInert(2, applyPolicy+" --public-url nats://user:word@nats.shop.example.com", "has a login")
	c.sh(0, applyPolicy+" --public-url "+public)

	c.commit(policy("alice", "bob"))
	c.withClusterAway().sh(0, applyPolicy+" --offline", "Secrets are not changed with --offline")
	c.sh(0, applyPolicy+" --offline")
	userSecrets(t, ns, "web.alice")
	c.clone().sh(0, applyPolicy)
	for user, s := range userSecrets(t, ns, "web.alice", "web.bob") {
		if string(s.Data["NATS_URL"]) != public || !c.admits(s.Data["nats.creds"]) {
			t.Errorf("the Secret of %s has the URL %s, or its credential is refused", user, s.Data["NATS_URL"])
		}
	}
}

func TestSecretsOfAPlainDirectoryWithTLS(t *testing.T) {
	t.Parallel()
	m := newTeam(t, "git")
	c, ns := m.at(m.root), m.useKubernetes()
	natstest.OK(t, natstest.WriteCertificate(m.root, "127.0.0.1"))
	write(t, c.path("policy.yaml"), policy("alice", "bob"))
	port := natstest.FreePorts(t, 1)[0]
	c.sh(0, fmt.Sprintf("%s --offline; cotalctl broker config --listen 127.0.0.1:%d --store server --broker-cert cert.pem --broker-key key.pem > nats.conf",
		applyPolicy, port))
	server := c.command(t.Context(), "exec nats-server -c nats.conf")
	log := new(natstest.Log)
	server.Stderr = log
	natstest.OK(t, server.Start())
	t.Cleanup(func() { _ = server.Wait() })
	log.Await(t, "Server is ready")

	connection := fmt.Sprintf(" --server tls://127.0.0.1:%d --tlsca cert.pem", port)
	c.sh(0, applyPolicy+connection+" --secrets "+ns)
	first := userSecrets(t, ns, "web.alice", "web.bob")
	first["web.bob"].wantKeys(t, "nats.creds", "ca.crt")
	if _, err := first["web.bob"].connect(t).TLSConnectionState(); err != nil {
		t.Error(err)
	}
	if string(first["web.bob"].Data["nats.creds"]) != c.sh(0, "cat creds/web.bob.creds") {
		t.Error("the Secret differs from the file")
	}

	c.sh(0, applyPolicy+connection+" --renew web.alice; cotalctl revoke web.bob"+connection)
	userSecrets(t, ns, "web.alice")["web.alice"].connect(t)
	first["web.alice"].wantRefused(t)
	first["web.bob"].wantRefused(t)
}

func TestSecretsAsManifests(t *testing.T) {
	t.Parallel()
	m := newTeam(t, "git")
	admin, ns := m.begin("alice", "bob", "Carol").with("KUBECONFIG="+kubernetes(t).kubeconfig), kubernetes(t).namespace(t)
	c, command := admin.withClusterAway(), applyPolicy+" --manifests sealed --secrets "+ns
	c.sh(0, "cotalctl apply policy.yaml --plan --manifests sealed; test ! -e sealed")
	c.shInert(0, command)
	c.sh(0, `test -z "$(git status --porcelain)"`) // git ignores the private keys
	admin.sh(0, "kubectl apply -f sealed")
	first := userSecrets(t, ns, "web.alice", "web.bob", "web.Carol")
	first["web.Carol"].connect(t)

	stat := func(name string) fs.FileInfo { return natstest.Must(os.Stat(c.path("sealed/" + name)))(t) }
	carol := first["web.Carol"].Metadata.Name + ".yaml"
	before := stat(carol)
	if before.Mode().Perm() != 0o600 {
		t.Errorf("a manifest has the mode %s", before.Mode())
	}
	write(t, c.path("sealed/nats-shop-web.other.yaml"), "# not from cotalctl\n")
	c.commit(policy("alice", "Carol"))
	c.sh(0, command+" --renew web.alice --force")
	c.sh(0, "LC_ALL=C ls -m -w0 sealed", "^"+carol+", nats-shop-web.alice.yaml, nats-shop-web.other.yaml$")
	if after := stat(carol); !os.SameFile(before, after) || !before.ModTime().Equal(after.ModTime()) {
		t.Error("an unchanged manifest was written again")
	}
	admin.sh(0, "kubectl apply -f sealed")
	now := userSecrets(t, ns, "web.alice", "web.bob", "web.Carol") // the cluster is left alone
	now["web.alice"].connect(t)
	for user, want := range map[string]bool{"web.alice": true, "web.Carol": false} {
		const digest = "cotalctl/digest"
		if changed := now[user].Metadata.Annotations[digest] != first[user].Metadata.Annotations[digest]; changed != want {
			t.Errorf("the digest of %s has changed: %t, want %t", user, changed, want)
		}
	}

	c.commit(policy("alice", "Carol", "other"))
	c.sh(3, command, `nats-shop-web\.other\.yaml is in the way`)
	c.sh(0, "cat sealed/nats-shop-web.other.yaml", "^# not from cotalctl$")
	c.sh(0, "rm sealed/nats-shop-web.other.yaml; "+command+"; grep 'cotalctl/user: web.other' sealed/nats-shop-web.other.yaml")
}
