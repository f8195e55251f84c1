package transfer

import (
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/snapshot"
)

// exportImport lists the subjects that a blocked account (see [Block]) exports and imports. A blocked account accepts no connection, not even
// cotalctl's, so cotalctl reaches its streams from a temporary restore account.
var exportImport = keydir.Passage{Services: []string{snapshot.API, snapshot.Acks}, Out: snapshot.Delivery, In: snapshot.Chunks}

const importPrefix = "shut." // the restore account imports the services under this prefix

// mergeServerChanges stores in the directory what other programs changed in an account on the servers. It returns the account and the servers' JWTs.
func mergeServerChanges(s *space.Space, a *keydir.Account) (*keydir.Account, []string, error) {
	s.Writer().DropReadings() // ask the servers again, not the cache
	serverJWTs, err := s.Servers.JWTsOf(a.Public)
	if err != nil {
		return nil, nil, err
	}
	err = s.Update(func(locked accounts.Locked) (err error) {
		if a, err = s.Dir.Account(s.Name, a.Account); err == nil && a.HasNews(serverJWTs) { // read again: a revocation may have changed a
			a, _, err = locked.Ensure(accounts.RevocationSpec(a, keydir.RevocationSet{}, serverJWTs, s.Env.Now()))
		}
		return err
	})
	return a, serverJWTs, err
}

// Block closes every connection of the space's accounts and admits no new ones, so clients keep retrying. It is idempotent. The caller opens the
// space with [space.ToMove], and first marks it as migrating (see [SetMigrating]).
func Block(s *space.Space) error {
	all, err := s.Writer().InOrder()
	if err != nil {
		return err
	}
	for _, a := range slices.Backward(all) { // the callout first: without its service, logins would fail as unauthorized
		a, serverJWTs, err := mergeServerChanges(s, a)
		if err == nil {
			err = pushBlocked(s, a.JWT, serverJWTs, exportImport, nil)
		}
		if err != nil {
			return err
		}
	}
	for _, link := range s.Servers.Set.Links() {
		if err := awaitEmpty(&s.Servers, link, all); err != nil {
			return err
		}
	}
	return nil
}

// pushBlocked pushes a version of an account that admits no connection, and that exports and imports subjects. restoreAccount may be nil.
func pushBlocked(s *space.Space, accountJWT string, serverJWTs []string, subjects keydir.Passage, restoreAccount nkeys.KeyPair) error {
	return s.Servers.WithRemedy(s.Writer().Block(s.Env.Context, accountJWT, serverJWTs, subjects, restoreAccount))
}

// awaitEmpty waits until the accounts have no connections. A server closes them shortly after it accepts the blocking JWT.
func awaitEmpty(servers *space.Servers, link *accounts.Link, pending []*keydir.Account) error {
	const withSubscriptions = false
	return retry.For(servers.Env.Context, servers.Req.Timeout, 20*time.Millisecond, func() (again bool, err error) {
		for ; len(pending) > 0; pending = pending[1:] {
			open, err := link.Connections(servers.Env.Context, pending[0].Public, withSubscriptions)
			if err != nil {
				return false, connect.Explained("connections of account "+pending[0].Name, err)
			}
			if len(open) > 0 {
				return true, exit.Failed(fmt.Errorf("account %s is closed to clients, but still has %d connections", pending[0].Name, len(open)),
					"run it again")
			}
		}
		return false, nil
	})
}

// Unblock admits clients again, finishes a restore and clears the migrating mark. It is idempotent, and refuses an unverified restore.
func Unblock(s *space.Space) error {
	progress, err := s.Dir.Restoring(s.Name)
	if err == nil && progress != nil {
		err = beginOpening(s, progress)
	}
	if err == nil {
		err = unblockAccounts(s)
	}
	if err == nil {
		err = SetMigrating(s.Env, s.Dir, s.Name, "")
	}
	if err != nil {
		return err
	}
	s.Info.Away = "" // the migrating mark, as SetMigrating has stored it
	if progress != nil {
		return s.Dir.NoteRestored(s.Name, progress.Backup)
	}
	return s.Dir.NoteRestoring(s.Name, nil) // removes a leftover restoring.json
}

// unblockAccounts pushes each account's normal JWT again, with the changes that other programs made meanwhile.
func unblockAccounts(s *space.Space) error {
	all, err := s.Writer().InOrder()
	if err != nil {
		return err
	}
	for _, a := range all {
		a, serverJWTs, err := mergeServerChanges(s, a)
		if err != nil {
			return err
		}
		var token string
		err = s.Update(func(locked accounts.Locked) (err error) {
			token, err = locked.Unblock(a.Account, serverJWTs)
			return err
		})
		if err == nil {
			err = s.Servers.WithRemedy(s.Writer().Push(s.Env.Context, token))
		}
		if err != nil {
			return err
		}
		s.Writer().Pushed(a.Name)
	}
	s.Servers.NotePushed()
	return s.WriteConfig()
}
