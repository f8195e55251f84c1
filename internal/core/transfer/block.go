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

// A shut account (see [Block]) accepts no connection, not even cotalctl's. cotalctl connects instead to a temporary account that
// imports these subjects (ADR 102).
var exportImport = keydir.Passage{Services: []string{snapshot.API, snapshot.Acks}, Out: snapshot.Delivery, In: snapshot.Chunks}

const importPrefix = "shut."

// mergeServerChanges merges in the changes that other programs made to an account on the servers. It returns the account and the servers' JWTs.
func mergeServerChanges(s *space.Space, a *keydir.Account) (*keydir.Account, []string, error) {
	s.Writer().DropReadings()
	held, err := s.Servers.JWTsOf(a.Public)
	if err != nil {
		return nil, nil, err
	}
	err = s.Update(func(r accounts.Locked) (err error) {
		if a, err = s.Dir.Account(s.Name, a.Account); err == nil && a.HasNews(held) { // a revocation may have changed it
			a, _, err = r.Ensure(accounts.RevocationSpec(a, keydir.RevocationSet{}, held, s.Env.Now()))
		}
		return err
	})
	return a, held, err
}

// Block closes every connection of the space's accounts and admits no new ones, so clients keep retrying. It is idempotent. Open the space
// ToMove, and set the Away mark first.
func Block(s *space.Space) error {
	own, err := s.Writer().InOrder()
	if err != nil {
		return err
	}
	for _, a := range slices.Backward(own) { // the callout first: without its service, logins would fail as unauthorized
		a, held, err := mergeServerChanges(s, a)
		if err == nil {
			err = pushBlocked(s, a.JWT, held, exportImport, nil)
		}
		if err != nil {
			return err
		}
	}
	for _, l := range s.Servers.Set.Links() {
		if err := awaitEmpty(&s.Servers, l, own); err != nil {
			return err
		}
	}
	return nil
}

func pushBlocked(s *space.Space, accountJWT string, held []string, p keydir.Passage, visitor nkeys.KeyPair) error {
	return s.Servers.WithRemedy(s.Writer().Block(s.Env.Context, accountJWT, held, p, visitor))
}

// awaitEmpty waits until the accounts have no connections. Servers close them shortly after they accept the JWT.
func awaitEmpty(v *space.Servers, l *accounts.Link, own []*keydir.Account) error {
	return retry.For(v.Env.Context, v.Req.Timeout, 20*time.Millisecond, func() (again bool, err error) {
		for ; len(own) > 0; own = own[1:] {
			left, err := l.Connections(v.Env.Context, own[0].Public, false)
			if err != nil {
				return false, connect.Explained("connections of account "+own[0].Name, err)
			}
			if len(left) > 0 {
				return true, exit.Failed(fmt.Errorf("account %s is closed to clients, but still has %d connections", own[0].Name, len(left)), "run it again")
			}
		}
		return false, nil
	})
}

// Unblock admits clients again, ends a verified import and clears the Away mark. It is idempotent, and fails if an import is not verified
// yet.
func Unblock(s *space.Space) error {
	note, err := s.Dir.Restoring(s.Name)
	if err == nil && note != nil {
		err = beginOpening(s, note)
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
	s.Info.Away = ""
	if note != nil {
		return s.Dir.NoteRestored(s.Name, note.Backup)
	}
	return s.Dir.NoteRestoring(s.Name, nil)
}

func unblockAccounts(s *space.Space) error {
	own, err := s.Writer().InOrder()
	if err != nil {
		return err
	}
	for _, a := range own {
		a, held, err := mergeServerChanges(s, a)
		if err != nil {
			return err
		}
		var token string
		err = s.Update(func(r accounts.Locked) (err error) {
			token, err = r.Unblock(a.Account, held)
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
