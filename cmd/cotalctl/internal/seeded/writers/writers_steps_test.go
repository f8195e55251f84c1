//go:build integration

package writers

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// writerStep is something that happens in a history.
type writerStep struct {
	name, command string
	chance        int  // of being taken when it is drawn, in percent
	locks         bool // it waits for the lock of the main directory
	fault         bool
	fits          func(*writerWorld) bool // nil: always
	// begin returns what runs beside the other steps, and what then updates the model.
	begin func(w *writerWorld, url string) (do func(io.Writer) int, done func(code int))
}

var writerSteps = []writerStep{
	{name: "revoke", command: "revoke", chance: 100, begin: revokeStep("web", false)},
	{name: "revoke in the system account", command: "revoke", chance: 60, begin: revokeStep("ops", false)},
	{name: "revoke in the spare copy", command: "revoke", chance: 100, begin: revokeStep("web", true)},
	{name: "revoke in the system account, in the spare copy", command: "revoke", chance: 40, begin: revokeStep("ops", true)},
	{name: "revoke --offline", command: "revoke", chance: 25, begin: offlineStep},
	{name: "revoke a signing key", command: "revoke", chance: 25, begin: untrustStep},
	{name: "batch", command: "batch", chance: 25, begin: batchStep},
	{name: "revocation of a service", chance: 25, begin: residentStep},
	{name: "apply", command: "apply", chance: 100, locks: true, fits: (*writerWorld).applies, begin: changeGrantStep},
	{name: "provision a changed contract", command: "provision space", chance: 100, locks: true, fits: (*writerWorld).provisions, begin: changeGrantStep},
	{name: "provision scoped", command: "provision scoped", chance: 30, locks: true, fits: (*writerWorld).provisions,
		begin: plainStep("provision", "scoped", "web")},
	{name: "deprovision scoped", command: "deprovision scoped", chance: 8, locks: true, begin: endingStep("web", "deprovision", "scoped", "web")},
	{name: "rotate system", command: "rotate system", chance: 8, locks: true, begin: endingStep("ops", "rotate", "system")},
	{name: "rotate signing-key", command: "rotate signing-key", chance: 30, locks: true, begin: rotateStep},
	{name: "callout provision --rotate", command: "callout provision", chance: 25, locks: true, begin: calloutStep},
	{name: "mint", command: "mint", chance: 30, fits: func(w *writerWorld) bool { return !w.unsteady }, begin: mintStep},
	{name: "old checkout", chance: 40, fits: (*writerWorld).provisions, begin: checkoutStep},
	{name: "stale push", chance: 100, fault: true, begin: stalePushStep},
}

func (w *writerWorld) applies() bool    { return !w.byProvision }
func (w *writerWorld) provisions() bool { return w.byProvision }

func runs(stdin string, args ...string) func(io.Writer) int {
	return func(out io.Writer) int { return root.Run(args, strings.NewReader(stdin), out, out) }
}

func happened(io.Writer) int { return 0 }

func (w *writerWorld) on(url string, args ...string) []string {
	return append(args, "--dir", w.dir, "--server", url, "--timeout", rig.Patience.String())
}

// revokes returns what a revocation's exit code says about its user.
func revokes(u *writerUser, success userState) func(int) {
	u.state = doubtful
	return func(code int) {
		if code == 0 {
			u.state = success
		}
	}
}

func revokeStep(profile string, spare bool) func(*writerWorld, string) (func(io.Writer) int, func(int)) {
	return func(w *writerWorld, url string) (func(io.Writer) int, func(int)) {
		u := w.pick(profile)
		if spare {
			return runs("", "revoke", u.file, "--dir", w.spare, "--server", url, "--timeout", rig.Patience.String()), revokes(u, onServers)
		}
		return runs("", w.on(url, "revoke", u.file)...), revokes(u, revoked)
	}
}

func offlineStep(w *writerWorld, _ string) (func(io.Writer) int, func(int)) {
	u := w.pick([]string{"web", "ops"}[w.dice.IntN(2)])
	return runs("", "revoke", u.file, "--dir", w.dir, "--offline"), revokes(u, onRecord)
}

func batchStep(w *writerWorld, url string) (func(io.Writer) int, func(int)) {
	u := w.pick("web")
	return runs(fmt.Sprintf(`{"command": "revoke", "space": "shop", "user": %q}`, u.file), w.on(url, "batch", "-")...), revokes(u, revoked)
}

// residentStep revokes as a plane does.
func residentStep(w *writerWorld, url string) (func(io.Writer) int, func(int)) {
	u := w.pick("web")
	return func(out io.Writer) int {
		env := &space.Env{Context: context.Background(), Now: time.Now, Rand: rand.Reader, Notes: out}
		r, err := servicehandle.Open(env, space.Request{Dir: w.dir, Server: url, Timeout: rig.Patience})
		if err == nil {
			err = r.Revoke(env.Context, []keydir.Issued{must.Get(credential.Credential(u.file))})
		}
		if err != nil {
			fmt.Fprintln(out, err)
			return 1
		}
		return 0
	}, revokes(u, revoked)
}

// untrustStep removes the signing key of another program. The first time there is none yet, so that program adds one after the history.
func untrustStep(w *writerWorld, url string) (func(io.Writer) int, func(int)) {
	u := w.foreigner
	if w.foreigner, w.wantsForeigner = nil, u == nil; u == nil {
		return happened, func(int) {}
	}
	return runs("", w.on(url, "revoke", must.Get(credential.Credential(u.file)).Issuer)...), revokes(u, revoked)
}

const foreignerName = "user of another program"

// addForeigner adds a signing key to the servers' account, as nsc would, and a user of it.
func (w *writerWorld) addForeigner() {
	d := must.Get(keydir.Open(w.dir))
	account, key := must.Get(d.Account("shop", "")), must.Get(nkeys.CreateAccount())
	must.Get(w.nodes[0].LookupAccount(account.Public))
	held := must.Get(w.nodes[0].Accountz(&server.AccountzOptions{Account: account.Public})).Account.Claim
	held.SigningKeys.Add(must.Get(key.PublicKey()))
	w.push(w.signLater(d, held))
	all := jwt.Permission{Allow: jwt.StringList{">"}}
	creds := (&natstest.Account{Key: key}).User(w, jwt.Permissions{Pub: all, Sub: all}, func(u *jwt.UserClaims) { u.IssuerAccount = account.Public })
	w.foreigner, w.wantsForeigner = &writerUser{name: foreignerName, file: creds.File(w)}, false
	w.users = append(w.users, w.foreigner)
}

// signLater signs claims with a date after that of the directory's version.
func (w *writerWorld) signLater(d *keydir.Dir, c *jwt.AccountClaims) string {
	last := c.IssuedAt
	for _, token := range must.Get(d.JWTs())[1:] {
		if own := must.Get(jwt.DecodeAccountClaims(token)); own.Subject == c.Subject {
			last = max(last, own.IssuedAt)
		}
	}
	var doc keydir.Document
	operator := must.Get(d.OperatorSigner())
	must.OK(keydir.Payload(must.Get(c.Encode(operator)), &doc))
	return must.Get(accounts.Sign(doc, operator, time.Now(), last))
}

// changeGrantStep takes the one changing grant away, or gives it back. apply also replaces a listed user.
func changeGrantStep(w *writerWorld, url string) (func(io.Writer) int, func(int)) {
	w.wide = !w.wide
	done := func(int) {}
	if w.applies() && w.dice.IntN(2) == 0 {
		done = revokes(w.listed, revoked)
		w.listedName++
	}
	w.writePolicy(w.wide)
	return runs("", w.applyArgs(url)...), done
}

func plainStep(args ...string) func(*writerWorld, string) (func(io.Writer) int, func(int)) {
	return func(w *writerWorld, url string) (func(io.Writer) int, func(int)) {
		return runs("", w.on(url, args...)...), func(int) {}
	}
}

// endingStep removes the key of a profile. Other commands may fail beside it, as their users or their own credentials end.
func endingStep(profile string, args ...string) func(*writerWorld, string) (func(io.Writer) int, func(int)) {
	return func(w *writerWorld, url string) (func(io.Writer) int, func(int)) {
		w.unsteady = true
		w.spareIsSpent = w.spareIsSpent || profile == "ops"
		return runs("", w.on(url, args...)...), func(code int) {
			for _, u := range w.users {
				switch {
				case u.profile != profile:
				case code == 0:
					u.state = revoked
				case u.state == admitted:
					u.state = doubtful
				}
			}
		}
	}
}

func rotateStep(w *writerWorld, url string) (func(io.Writer) int, func(int)) {
	args := []string{"rotate", "signing-key"}
	if a := must.Get(must.Get(keydir.Open(w.dir)).Account("shop", "")); a.PlainSigners() > 1 {
		args = append(args, "--remove-old", "--abandon")
	}
	return runs("", w.on(url, args...)...), func(int) {}
}

// calloutStep replaces the keys of the callout, so that the service's old user ends.
func calloutStep(w *writerWorld, url string) (func(io.Writer) int, func(int)) {
	ended := revokes(w.service, revoked)
	w.writePolicy(w.wide)
	return runs("", w.calloutArgs(url, "--rotate")...), func(code int) {
		ended(code)
		w.calloutUnfinished = code != 0
		if code == 0 {
			w.addService()
		}
	}
}

func mintStep(w *writerWorld, _ string) (func(io.Writer) int, func(int)) {
	w.mint([]string{"web", "ops"}[w.dice.IntN(2)])
	return happened, func(int) {}
}

// checkoutStep changes the contract's file, and does not provision it.
func checkoutStep(w *writerWorld, _ string) (func(io.Writer) int, func(int)) {
	w.writePolicy(!w.wide)
	return happened, func(int) {}
}

// stalePushStep pushes an earlier version of an account: as it was, or signed again as by nsc.
func stalePushStep(w *writerWorld, _ string) (func(io.Writer) int, func(int)) {
	token := w.earlier[w.dice.IntN(len(w.earlier))]
	c := must.Get(jwt.DecodeAccountClaims(token))
	d := must.Get(keydir.Open(w.dir))
	if c.Subject == d.SystemAccount() && w.unsteady { // it would lock the directory out, which takes a restart
		return happened, func(int) {}
	}
	again := w.dice.IntN(2) == 0
	if again {
		token = w.signLater(d, c)
		// Another program may take its own key away, and bring it back.
		w.users = slices.DeleteFunc(w.users, func(u *writerUser) bool { return u.name == foreignerName && u.state != revoked })
	}
	w.note("  of account %s, signed again: %t", c.Name, again)
	w.faults = true
	w.push(token)
	return happened, func(int) {}
}

// loseResolver restarts the only server without its resolver's folder, on an earlier configuration.
func (w *writerWorld) loseResolver() {
	w.note("the resolver's folder is lost")
	n := w.nodes[0]
	n.Stop()
	must.OK(os.RemoveAll(filepath.Join(n.store, "resolver")))
	if w.unsteady { // the earlier one has the system account from before a rotation
		w.configure()
	}
	n.start(w)
	w.faults = true
}
