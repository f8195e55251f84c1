package space

import (
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/nats/snapshot"
)

// A shut account (see [Space.Shut]) accepts no connection, not even cotalctl's. cotalctl connects instead to a temporary account that
// imports these subjects (ADR 102).
var passage = keydir.Passage{Services: []string{snapshot.API, snapshot.Acks}, Out: snapshot.Delivery, In: snapshot.Chunks}

const passagePrefix = "shut."

// takeOver merges in the changes that other programs made to an account on the servers. It returns the account and the servers' JWTs.
func (s *Space) takeOver(a *keydir.Account) (*keydir.Account, []string, error) {
	s.writer().Forget()
	held, err := s.servers.held(a.Public)
	if err != nil {
		return nil, nil, err
	}
	err = s.update(func(r accounts.Record) (err error) {
		if a, err = s.dir.Account(s.name, a.Account); err == nil && a.HasNews(held) { // a revocation may have changed it
			a, _, err = r.Ensure(accounts.DenialSpec(a, keydir.Denial{}, held, s.env.Now()))
		}
		return err
	})
	return a, held, err
}

// Shut closes every connection of the space's accounts and admits no new ones, so clients keep retrying. It is idempotent. Open the space
// ToMove, and set the Away mark first.
func (s *Space) Shut() error {
	own, err := s.writer().InOrder()
	if err != nil {
		return err
	}
	for _, a := range slices.Backward(own) { // the callout first: without its service, logins would fail as unauthorized
		a, held, err := s.takeOver(a)
		if err == nil {
			err = s.shut(a.JWT, held, passage, nil)
		}
		if err != nil {
			return err
		}
	}
	for _, l := range s.servers.set.Links() {
		if err := s.servers.awaitEmpty(l, own); err != nil {
			return err
		}
	}
	return nil
}

func (s *Space) shut(accountJWT string, held []string, p keydir.Passage, visitor nkeys.KeyPair) error {
	return s.servers.withRemedy(s.writer().Close(s.env.Context, accountJWT, held, p, visitor))
}

// awaitEmpty waits until the accounts have no connections. Servers close them shortly after they accept the JWT.
func (v *servers) awaitEmpty(l *accounts.Link, own []*keydir.Account) error {
	return retry.For(v.env.Context, v.req.Timeout, 20*time.Millisecond, func() (again bool, err error) {
		for ; len(own) > 0; own = own[1:] {
			left, err := l.Connections(v.env.Context, own[0].Public, false)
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

// Reopen admits clients again, ends a verified import and clears the Away mark. It is idempotent, and fails if an import is not verified
// yet.
func (s *Space) Reopen() error {
	note, err := s.dir.Restoring(s.name)
	if err == nil && note != nil {
		err = s.beginOpening(note)
	}
	if err == nil {
		err = s.reopenAccounts()
	}
	if err == nil {
		err = SetAway(s.env, s.dir, s.name, "")
	}
	if err != nil {
		return err
	}
	s.info.Away = ""
	if note != nil {
		return s.dir.NoteRestored(s.name, note.Backup)
	}
	return s.dir.NoteRestoring(s.name, nil)
}

func (s *Space) reopenAccounts() error {
	own, err := s.writer().InOrder()
	if err != nil {
		return err
	}
	for _, a := range own {
		a, held, err := s.takeOver(a)
		if err != nil {
			return err
		}
		var token string
		err = s.update(func(r accounts.Record) (err error) {
			token, err = r.Supersede(a.Account, held)
			return err
		})
		if err == nil {
			err = s.servers.withRemedy(s.writer().Push(s.env.Context, token))
		}
		if err != nil {
			return err
		}
		s.writer().Pushed(a.Name)
	}
	return s.writeConfig()
}

// A credential for copying streams is valid for streamsTime, and slowLink times the transfer time that the server alone would need. That
// allows for a store that takes 20 kB a second. The credential's key exists only in memory.
const (
	streamsTime = 10 * time.Minute
	slowLink    = 50
)

// streamsOf connects to an account's JetStream, whether the account is open or shut. The credential may publish only to subjects. The
// caller closes the connection.
func (s *Space) streamsOf(a *keydir.Account, subjects []string, streams []snapshot.Stream) (*snapshot.Client, error) {
	var work time.Duration
	for _, stream := range streams {
		work += stream.Work()
	}
	held, err := s.servers.held(a.Public)
	if err != nil {
		return nil, err
	}
	user, err := nkeys.CreatePairWithRand(nkeys.PrefixByteUser, s.env.Rand)
	if err != nil {
		return nil, err
	}
	defer user.Wipe()
	public, _ := user.PublicKey()
	now, c := s.env.Now(), jwt.NewUserClaims(public)
	c.Name, c.Expires = clientName, now.Add(streamsTime+slowLink*work).Unix()
	c.Sub.Allow.Add(connect.OwnInbox(public)+".>", snapshot.Delivery)
	client := &snapshot.Client{Timeout: retry.Limit(s.env.Context, s.req.Timeout)}
	var key nkeys.KeyPair
	if slices.ContainsFunc(held, keydir.IsShut) {
		client.Prefix = passagePrefix
		key, err = s.visit(a, held, streams, subjects, time.Unix(c.Expires, 0))
	} else {
		c.IssuerAccount, now = a.Public, time.Unix(max(now.Unix(), a.Claims.Revocations[jwt.All]+1), 0)
		key, _, err = s.dir.SigningKey(s.name, a.Account)
	}
	if err != nil {
		return nil, err
	}
	defer key.Wipe()
	for _, subject := range subjects {
		if subject != snapshot.Chunks {
			subject = client.Prefix + subject
		}
		c.Pub.Allow.Add(subject)
	}
	token, err := keydir.SignUser(c, key, now)
	if err != nil {
		return nil, err
	}
	client.Conn, err = s.servers.dial(len(token), nats.UserJWT(func() (string, error) { return token, nil }, user.Sign),
		nats.CustomInboxPrefix(connect.OwnInbox(public)))
	return client, err
}

// visit pushes a temporary account that imports from a, which accepts no connections itself. It returns the temporary account's key.
// If subjects has [snapshot.Chunks], a gets room for the streams. If it has [snapshot.Entries], a also exports its key-value subjects.
func (s *Space) visit(a *keydir.Account, held []string, streams []snapshot.Stream, subjects []string, until time.Time) (nkeys.KeyPair, error) {
	p := passage
	if slices.Contains(subjects, snapshot.Entries) {
		p.Services = append(slices.Clip(p.Services), snapshot.Entries)
		if err := s.shut(a.JWT, held, p, nil); err != nil {
			return nil, err
		}
	}
	key, err := s.writer().Visit(s.env.Context, a, p, passagePrefix, until, s.env.Rand)
	if err != nil || !slices.Contains(subjects, snapshot.Chunks) {
		return key, s.servers.withRemedy(err)
	}
	p.Disk, p.Memory = s.roomFor(a, streams, contract.LimitDisk), s.roomFor(a, streams, contract.LimitMemory)
	if err := s.shut(a.JWT, held, p, key); err != nil {
		key.Wipe()
		return nil, err
	}
	return key, nil
}
