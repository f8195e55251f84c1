//go:build integration

package writers

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// plainWorld is a drawnWorld with one server, in which nothing is drawn.
type plainWorld struct{ *drawnWorld }

func newPlainWorld(t *testing.T, target string) plainWorld {
	w := plainWorld{&drawnWorld{T: t, target: target, home: t.TempDir()}}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(w.log.String())
		}
	})
	w.cluster = []*drawnNode{w.newNode("n1")}
	w.writePolicy()
	w.prepareTarget()
	w.startServers()
	w.firstRun()
	return w
}

// line adds the target and the server to a command line.
func (w plainWorld) line(args ...string) []string {
	return slices.Concat(args, w.targetFlags(), w.serverFlags())
}

func (w plainWorld) revocation(u drawnUser) []string { return w.line("revoke", w.credsFile(u.name)) }

func (w plainWorld) restart() {
	w.stopServers()
	w.startServers()
}

// wantRevoked also checks that another user is admitted.
func (w plainWorld) wantRevoked(when string, users ...drawnUser) {
	w.wantAdmitted(when, w.stays, w.cluster)
	for _, u := range users {
		w.wantRefused(when, u, w.cluster)
	}
}

// replaceOperatorKey returns the key that the server no longer trusts.
func (w plainWorld) replaceOperatorKey() nkeys.KeyPair {
	retired := w.owner.signer
	w.owner.pullAll()
	w.owner.replaceSigner()
	w.owner.signAccounts(w.owner.signer)
	w.stopServers()
	w.fillResolvers(w.cluster, w.owner.accounts())
	w.startServers()
	return retired
}

// pulled returns the nsc store's copy of the space's account.
func (w plainWorld) pulled() *jwt.AccountClaims {
	return must.Get(jwt.DecodeAccountClaims(w.read("stores/acme/accounts/shop/shop.jwt")))
}

func (w plainWorld) digests(folders ...string) map[string]string {
	all := map[string]string{}
	for _, folder := range folders {
		must.OK(fs.WalkDir(os.DirFS(w.home), folder, func(name string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() {
				all[name] = fmt.Sprintf("%x", sha256.Sum256([]byte(w.read(name))))
			}
			return err
		}))
	}
	return all
}

func TestGuestReplacesARetiredKey(t *testing.T) {
	t.Parallel()
	w := newPlainWorld(t, "guest")
	ann := w.mint("web", "ann")
	retired := must.Get(w.replaceOperatorKey().PublicKey())
	served := w.servedAccounts()
	rig.WantText(t, 3, w.revocation(ann), "does not trust the key "+retired, "hint: .*--operator")
	if diff := cmp.Diff(served, w.servedAccounts()); diff != "" {
		t.Errorf("the server's accounts (-before +after):\n%s", diff)
	}
	w.wantAdmitted("with the retired key", ann, w.cluster)

	rig.WantText(t, 0, append(w.line("provision", "space", "shop", "--operator", "acme"), w.storeFlags()...))
	if got, want := must.Get(keydir.Open(w.path("dir"))).SignerKey(), must.Get(w.owner.signer.PublicKey()); got != want {
		t.Errorf("the directory's key: got %s, want %s", got, want)
	}
	w.wantRevoked("with the new key", ann)
	w.owner.pushAll()
	w.restart()
	w.wantRevoked("after nsc push and a restart", ann)
}

// The servers have a JWT of the retired key that the directory has never seen, and nobody signs it again.
func TestGuestKeepsWhatARetiredKeyHasSigned(t *testing.T) {
	t.Parallel()
	w := newPlainWorld(t, "guest")
	ann := w.mint("web", "ann")
	w.owner.pullAll()
	account := w.pulled()
	account.Revoke(must.Get(must.Get(nkeys.ParseDecoratedNKey([]byte(w.read("creds/web.ann.creds")))).PublicKey()))
	token := must.Get(account.Encode(w.owner.signer))
	w.replaceOperatorKey()
	w.fillResolvers(w.cluster, []string{token})
	w.restart()
	rig.WantText(t, 0, append(w.line("provision", "space", "shop", "--operator", "acme"), w.storeFlags()...))
	w.wantRevoked("with the new key", ann)
}

func TestRevocationUnderAnAddedKeyStays(t *testing.T) {
	t.Parallel()
	w := newPlainWorld(t, "guest")
	ann, bob := w.mint("web", "ann"), w.mint("web", "bob")
	added := w.owner.newKey(nkeys.PrefixByteOperator)
	operator := must.Get(jwt.DecodeOperatorClaims(w.read(nscOperatorFile)))
	operator.SigningKeys.Add(must.Get(added.PublicKey()))
	w.write(nscOperatorFile, must.Get(operator.Encode(w.owner.root)))
	w.restart()

	w.owner.pullAll()
	account := w.pulled()
	account.Revoke(must.Get(must.Get(nkeys.ParseDecoratedNKey([]byte(w.read("creds/web.ann.creds")))).PublicKey()))
	w.owner.store(must.Get(account.Encode(added)))
	w.owner.pushAll()
	w.wantRevoked("after the owner's revocation", ann)
	rig.WantText(t, 0, w.revocation(bob), "!never pushed")
	w.wantRevoked("after both revocations", ann, bob)
}

func TestApplyNscWithAnUntrustedKey(t *testing.T) {
	t.Parallel()
	w := newPlainWorld(t, "nsc")
	w.owner.replaceSigner() // the server reads the operator only at its start
	w.owner.signAccounts(w.owner.signer)
	root := must.Get(w.owner.root.PublicKey()) // apply would sign with this trusted key instead
	must.OK(os.Remove(w.path("keys/keys/O/" + root[1:3] + "/" + root + ".nk")))
	w.serial++
	w.writePolicy()
	folders := []string{"stores", "keys", "creds", "n1/resolver"}
	before := w.digests(folders...)
	apply := w.applyArgs(w.serverFlags()...)
	rig.WantText(t, 3, apply, "does not trust the key "+must.Get(w.owner.signer.PublicKey()))
	if diff := cmp.Diff(before, w.digests(folders...)); diff != "" {
		t.Errorf("files (-before +after):\n%s", diff)
	}

	w.stopServers()
	w.fillResolvers(w.cluster, w.owner.accounts())
	w.startServers()
	rig.WantText(t, 0, apply)
	w.wantRevoked("once the key is trusted", w.listed)
}

func TestGuestBesidePinnedAccounts(t *testing.T) {
	t.Parallel()
	w := newPlainWorld(t, "guest")
	config := w.read("n1.conf")
	pin := func(keys ...string) {
		w.write("n1.conf", config+"resolver_pinned_accounts: ["+strings.Join(keys, ", ")+"]\n")
		natstest.OK(t, w.cluster[0].Server.Server.Reload())
	}
	own := must.Get(must.Get(keydir.Open(w.path("dir"))).Account("shop", "")).Public
	other := must.Get(jwt.DecodeAccountClaims(w.read("stores/acme/accounts/APP/APP.jwt"))).Subject
	commands := [][]string{w.line("provision", "space", "shop"), w.line("doctor"), w.line("mint", "web", "--no-context", "-o", w.credsFile("late"))}

	pin(other)
	for _, args := range commands {
		rig.WantText(t, 3, args, `resolver_pinned_accounts\s+lacks\s+`+own)
	}
	if len(w.readAll("creds/late*")) > 0 {
		t.Error("the refused mint has written a credential")
	}
	pin(other, own)
	for _, args := range commands {
		rig.WantText(t, 0, args, "!resolver_pinned_accounts")
	}
	w.wantAdmitted("once the account is pinned", w.user("late"), w.cluster)

	w.write("mall.yaml", strings.Replace(w.read("shop.yaml"), "shop", "mall", 1))
	rig.WantText(t, 3, w.line("provision", "space", "mall", "--contract", w.path("mall.yaml")), "space mall, because its resolver_pinned_accounts lacks")
}

func TestEditedNscCopyKeepsItsEdit(t *testing.T) {
	t.Parallel()
	w := newPlainWorld(t, "guest")
	ann, bob, eve := w.mint("web", "ann"), w.mint("web", "bob"), w.mint("web", "eve")
	w.owner.pullAll()
	rig.WantText(t, 0, w.revocation(ann), "!warning")

	account := w.pulled()
	natstest.Until(t, "the clock to pass the copy's time", func() bool { return time.Now().Unix() > account.IssuedAt })
	account.Description = "edited with nsc"
	w.owner.store(must.Get(account.Encode(w.owner.signer)))
	for _, u := range []drawnUser{bob, eve} {
		rig.WantText(t, 0, w.revocation(u), "warning: the copy of account shop .* has edits that were never pushed")
		if got := w.pulled().Description; got != account.Description {
			t.Errorf("the description after revoking %s: got %q, want %q", u.name, got, account.Description)
		}
	}
	w.owner.pushAll()
	w.wantRevoked("after nsc push", ann, bob, eve)
}
