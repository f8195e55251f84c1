//go:build integration

package writers

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// userState is what the commands' exit codes have promised about a user.
type userState int

const (
	admitted  userState = iota
	doubtful            // a command that may have ended the user has failed
	onRecord            // revoked in the main directory only
	onServers           // revoked from the spare copy
	revoked
)

type writerUser struct {
	name, profile, file string
	state               userState
}

// changingGrants are the subjects that only the wide policy grants.
var changingGrants = map[string]string{"web": "orders.refund", "ops": "$SYS.REQ.SERVER.PING.VARZ"}

// stock forgets most of the revoked users, and mints enough others for a history.
func (w *writerWorld) stock() {
	w.users = slices.DeleteFunc(w.users, func(u *writerUser) bool {
		// After a failed run, the same credential may have been added again.
		twice := strings.HasPrefix(u.name, "listed") && u != w.listed || strings.HasPrefix(u.name, "service") && u != w.service
		return u.state == admitted && twice || u.state == revoked && w.dice.IntN(3) == 0
	})
	for _, profile := range []string{"web", "ops"} {
		for len(w.revocable(profile)) < 3 {
			w.mint(profile)
		}
	}
}

func (w *writerWorld) revocable(profile string) []*writerUser {
	return slice.Filter(w.users, func(u *writerUser) bool { return u.profile == profile && u.state == admitted && u != w.listed })
}

// pick returns a user to revoke. After the removal of a key there may be only ended ones.
func (w *writerWorld) pick(profile string) *writerUser {
	all := w.revocable(profile)
	if len(all) == 0 {
		all = slice.Filter(w.users, func(u *writerUser) bool { return u.profile == profile })
	}
	u := all[w.dice.IntN(len(all))]
	w.note("  of %s", u.name)
	return u
}

func (w *writerWorld) mint(profile string) {
	w.minted++
	u := &writerUser{name: fmt.Sprint(profile, w.minted), profile: profile}
	u.file = filepath.Join(w.home, u.name+".creds")
	w.must("mint", profile, "--dir", w.dir, "-o", u.file)
	key := must.Get(credential.Credential(u.file)).User
	if !slices.ContainsFunc(must.Get(must.Get(keydir.Open(w.dir)).Issued("shop", time.Now())), func(i keydir.Issued) bool { return i.User == key }) {
		w.fail("3: %s is not on record", u.name)
	}
	w.users = append(w.users, u)
}

// keep adds a user with a copy of its credential, since commands replace and remove their own files.
func (w *writerWorld) keep(name, profile string, text []byte) *writerUser {
	w.minted++
	u := &writerUser{name: fmt.Sprint(name, w.minted), profile: profile}
	u.file = filepath.Join(w.home, u.name+".creds")
	must.OK(os.WriteFile(u.file, text, 0o600))
	w.users = append(w.users, u)
	return u
}

func (w *writerWorld) addListed() {
	w.listed = w.keep("listed", "web", must.Get(os.ReadFile(filepath.Join(w.out(), fmt.Sprintf("web.u%d.creds", w.listedName)))))
}

func (w *writerWorld) addService() {
	keys := must.Get(calloutkeys.Read(filepath.Join(w.home, "callout", calloutkeys.KeysFile)))
	w.service = w.keep("service", "", must.Get(jwt.FormatUserConfig(keys.UserJWT, []byte(keys.UserSeed))))
}

// login reports whether a server admits a user, and whether the user then has the changing grant.
func (w *writerWorld) login(n *writerNode, u *writerUser) (in, wide bool) {
	if strings.HasPrefix(u.name, "service") && u != w.service { // a server refuses it only when its wait for the callout has ended
		c := must.Get(credential.Credential(u.file))
		must.Get(n.LookupAccount(c.Account))
		held := must.Get(n.Accountz(&server.AccountzOptions{Account: c.Account})).Account.Claim
		return held.SigningKeys.Contains(c.Issuer), false
	}
	nc, err := natstest.Dial(n.ClientURL(), nats.UserCredentials(u.file), nats.NoReconnect(), connect.Quiet())
	if errors.Is(err, nats.ErrAuthorization) || errors.Is(err, nats.ErrAuthRevoked) {
		return false, false
	}
	if err != nil {
		w.fail("login of %s on %s: %v", u.name, n.name, err)
	}
	defer nc.Close()
	if u.profile != "" && (nc.Publish(changingGrants[u.profile], nil) != nil || nc.FlushTimeout(rig.Patience) != nil) {
		return !nc.IsClosed(), false // a server that has just caught up closes it
	}
	return true, nc.LastError() == nil
}

// judge tries every user on every server. After an apply, it also settles what was in doubt: all servers must agree on it for good.
func (w *writerWorld) judge(when string, applied bool) {
	for _, u := range w.users {
		if applied && (u.state == doubtful || u.state == onServers && w.faults) {
			u.state = revoked
			if in, _ := w.login(w.nodes[0], u); in {
				u.state, w.spareIsSpent = admitted, true
			}
		} else if applied && u.state != admitted {
			u.state = revoked
		}
		if u.state == doubtful || u.state == onRecord {
			continue
		}
		for _, n := range w.running() {
			switch in, wide := w.login(n, u); {
			case in && u.state != admitted:
				w.fail("1: %s, %s admits the revoked user %s", when, n.name, u.name)
			case !in && u.state == admitted:
				w.fail("3: %s, %s refuses %s", when, n.name, u.name)
			case in && u.profile != "" && wide != w.wide:
				w.fail("2: %s, %s on %s has the changing grant: got %t, want %t", when, u.name, n.name, wide, w.wide)
			}
		}
	}
}

// awaitRefused waits until the servers that have returned refuse a user, with no command's help.
func (w *writerWorld) awaitRefused(u *writerUser) {
	end := time.Now().Add(rig.Patience)
	natstest.Await(w, func() string {
		for _, n := range w.nodes {
			if in, _ := w.login(n, u); in && time.Until(end) < rig.Patience/2 {
				w.fail("1: revoke exited with 0, but after its return %s goes on admitting %s", n.name, u.name)
			} else if in {
				return n.name + " to catch up"
			}
		}
		return ""
	})
}
