package space

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// nscStores returns the external operator's folders in the nsc stores that exist on this machine.
func nscStores(d *keydir.Dir, given *Operator) []string {
	known, _ := keydir.KnownTo(d) // Servers.link has already reported any error
	if given != nil && given.Store != "" {
		known.Stores = slice.AppendNew(known.Stores, given.Store)
	}
	return slice.Filter(known.Stores, func(store string) bool {
		_, err := os.Stat(store)
		return !errors.Is(err, fs.ErrNotExist)
	})
}

// refreshCopies updates the copies of the accounts that "nsc pull" has made, if the directory is under an external operator.
func refreshCopies(v *Servers) error {
	if external := v.Dir.Guest(); !external {
		return nil
	}
	stores := nscStores(v.Dir, v.Req.operator)
	for _, store := range stores {
		edited, err := v.writer.RefreshCopies(v.Env.Context, store)
		if err != nil {
			return exit.Refused(fmt.Errorf("the servers have the change, but a push from the nsc store %s may undo it: %w", show.Path(store), err),
				"run nsc pull --all there before the next nsc push")
		}
		for _, name := range edited {
			v.Say("warning: the copy of account " + name + " in the nsc store has edits that were never pushed, so it gets only the revocations; " +
				"nsc push would undo any other change, until you run nsc pull --account " + show.Arg(name) + " --overwrite-newer")
		}
	}
	if v.needsAllServers && len(stores) == 0 {
		v.Say("note: if nsc pull has copied the space's accounts into a store, pull again: a push of an older copy undoes this change; " +
			"provision space with --operator names a store that is kept current")
	}
	return nil
}

// ErrPinned means that a server accepts an account's JWT but refuses its users, because resolver_pinned_accounts lacks the account.
var ErrPinned = errors.New("its resolver_pinned_accounts lacks")

// checkPinned fails with [ErrPinned] if an external operator's servers refuse the users of one of the space's accounts. A server reveals
// resolver_pinned_accounts only by its count of the logins that this setting has refused. So checkPinned tries a login to each account, and
// reads that count if one is refused. nc is a connection of the doctor role; if it is nil, nothing is checked.
func (d *Dialer) checkPinned(nc *nats.Conn) error {
	if nc == nil || !d.Dir.Guest() {
		return nil
	}
	var refused []string
	for _, name := range d.topology.Accounts {
		key, err := d.Env.signingKey(d.Dir, d.space, keydir.AccountID(d.topology.Accounts, name))
		if err != nil {
			continue // the step that needs the key reports the error
		}
		if refusesUser(d, key) {
			refused = append(refused, key.account.Public)
		}
	}
	if refused == nil {
		return nil
	}
	c, err := census.Take(d.Env.Context, nc, time.Second, d.Env.Now)
	hasRefusedLogins := func(s *census.Server) bool { return s.Unpinned > 0 }
	if err != nil || !slices.ContainsFunc(c.Servers, hasRefusedLogins) {
		return err
	}
	return exit.Refused(fmt.Errorf("a server refuses the users of space %s, because %w %s", d.space, ErrPinned,
		strings.Join(refused, ", ")), "add those keys on every server, reload it, and run this again")
}

// CheckAdmitted fails with [ErrPinned] if an external operator's servers refuse the users of one of the space's accounts.
func (v *Servers) CheckAdmitted() error { return v.checkPinned(v.Primary.Doctor) }

// connectAccount calls [Dialer.Connect]. It retries a login that a revocation of all users has hit, and names resolver_pinned_accounts.
func (v *Servers) connectAccount(ctx context.Context, account, profile string, in compile.Input) (*provision.Conn, error) {
	conn, err := v.Connect(ctx, account, profile, in)
	if err == nil || !errors.Is(connect.Cause(err), nats.ErrAuthorization) {
		return conn, err
	}
	if v.writer.OutlastRevokeAll(ctx) {
		return v.Connect(ctx, account, profile, in)
	}
	if pinned := v.CheckAdmitted(); errors.Is(pinned, ErrPinned) {
		return nil, pinned
	}
	return nil, err
}

// refusesUser reports whether any server at the dialer's URLs refuses a new user of an account.
func refusesUser(d *Dialer, key signingKey) bool {
	cred, err := MintProbe(d.Env, key.issuer, key.account)
	if err != nil {
		return false
	}
	login, err := connect.User(cred)
	return err == nil && slices.ContainsFunc(strings.Split(d.url, ","), func(url string) bool {
		nc, err := d.at(url).Dial(unknownSize, login...)
		if err == nil {
			nc.Close()
		}
		return errors.Is(connect.Cause(err), nats.ErrAuthorization)
	})
}

// ExplainRefusedLogin explains why the servers refuse a directory's system credential: they belong to another deployment, they have an earlier
// system account, or a push under an external operator has removed the directory's key. It returns other errors as they are.
func ExplainRefusedLogin(d *keydir.Dir, urls string, err error) error {
	if d == nil || !errors.Is(connect.Cause(err), nats.ErrAuthorization) {
		return err
	}
	ownOperator := !d.Guest()
	recorded, foreignServer := ownServers(d, urls)
	canTell := recorded != "" || ownOperator // an external operator's servers may just not be on record yet
	if foreignServer && canTell {
		return exit.Failed(cmp.Or(errors.Unwrap(err), err), "it seems to belong to another deployment, so check --server and --dir; the servers of "+
			show.Path(d.Path())+" are "+cmp.Or(recorded, "not on record"))
	}
	if ownOperator {
		return exit.Failed(cmp.Or(errors.Unwrap(err), err), "check that this address does not lead to another deployment; a server of this one may "+
			"have an earlier system account, as after a start with an empty disk and a configuration from before rotate system; "+
			"only then restart it on the output of cotalctl broker config --dir "+show.Arg(d.Path()))
	}
	spaces, _ := d.Spaces() // only for the hint, so an error does not matter
	return exit.Failed(fmt.Errorf("the server refuses the system credentials of %s; a push of the system account from elsewhere, as by nsc push, "+
		"removes their signing key %s", show.Path(d.Path()), d.GuestKey()),
		"the space's users are not affected; add a new key with cotalctl provision space "+cmp.Or(append(spaces, "NAME")...)+
			" and --operator NAME, or --creds FILE of a system user")
}
