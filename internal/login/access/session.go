package access

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/evict"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/brokers"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// Plane is a process that is the only writer of the rows. It also keeps rows for static credentials.
type Plane interface {
	StaticRows(userKey string, tags []string) []login.Ref
	// ServiceProfiles returns the profiles of trusted services. The plane itself uses some of them as a static user.
	ServiceProfiles() []string
	// Revoke revokes the given rows and, if name is not "", all rows of that name. It returns once their connections are closed.
	Revoke(ctx context.Context, name string, refs []login.Ref) (fullName string, revoked []Row, err error)
}

// Config names the rules, the servers and the credentials to use. Missing credentials come from the space directory.
type Config struct {
	Rules      *login.Rules
	Keys       *calloutkeys.Keys // source of the account ids; if nil, they come from the space directory
	Dir        string
	Env        *space.Env
	Plane      Plane         // may be nil
	Records    *target.State // those of apply, if they are here; with Later, only those of the directory
	NameOnly   bool          // a revocation leaves the identity behind the name alone
	Remembered census.Memory // what apply knows of the servers of a target that is no directory
	// Later takes a write to the directory, if that is only a copy of a shared state. It may be nil.
	Later func(write func(dir string) error)

	Server                           string // the URL may include a system user and password
	Options                          []nats.Option
	Observer, Kicker, Reader, Writer string // paths of credential files
	Timeout                          time.Duration
	AuthTimeout                      time.Duration // 0 means the server's default
	Now                              func() time.Time
}

// Session is an open session with the broker that a logins file applies to.
type Session struct {
	Config
	dir      *keydir.Dir       // nil if no directory has the accounts
	unread   error             // why it is not known whether the directory has them
	accounts map[string]string // maps the server's account id to the contract's account name
	conns    []*nats.Conn
	brokers  *brokers.Set
	kickers  map[*accounts.Link]*nats.Conn
	began    time.Time

	file    issuer.Logins // as last read
	bearers func() map[string][]issuer.Identity
}

// Open connects to the system account.
func Open(ctx context.Context, c Config) (_ *Session, err error) {
	s := &Session{Config: c, accounts: map[string]string{}, kickers: map[*accounts.Link]*nats.Conn{}, began: time.Now(), file: login.OriginOf(c.Rules).Logins}
	s.bearers = sync.OnceValue(s.nameBearers)
	if err := s.findAccounts(); err != nil {
		return nil, err
	}
	if s.dir != nil && c.Observer == "" && !strings.Contains(c.Server, "@") {
		space.RenewSystem(c.Env, space.Request{Dir: c.Dir, Server: c.Server, Options: c.Options, Timeout: c.Timeout})
	}
	if err := s.openBrokers(ctx); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Session) findAccounts() (err error) {
	if s.Keys != nil && s.Keys.Space != s.Rules.Space {
		return exit.Usage(fmt.Errorf("the keys are for space %s, and the logins for %s", s.Keys.Space, s.Rules.Space), "check --keys")
	}
	if s.dir, err = record.OpenIfMade(s.Dir); err != nil {
		return err
	}
	for _, name := range s.Rules.Accounts() {
		id := ""
		if s.Keys != nil {
			id = s.Keys.Accounts[name].Account
		}
		if s.dir != nil {
			account, err := s.storedAccount(name)
			switch {
			case err == nil && (id == "" || id == account.Public):
				id = account.Public
			case id == "":
				return err
			case err != nil && !errors.Is(err, keydir.ErrNotFound):
				s.unread = err
				fallthrough
			default:
				s.dir = nil
			}
		}
		if id == "" {
			return exit.Failed(fmt.Errorf("account %s has no callout", name), "run cotalctl callout provision")
		}
		s.accounts[id] = name
	}
	return nil
}

func (s *Session) storedAccount(name string) (*keydir.Account, error) {
	return s.dir.Account(s.Rules.Space, keydir.AccountID(s.Rules.Topology.Accounts, name))
}

// Close closes the connections.
func (s *Session) Close() {
	for _, nc := range s.conns {
		nc.Close()
	}
}

func (s *Session) owns(c evict.Conn) bool {
	return slices.ContainsFunc(s.conns, func(nc *nats.Conn) bool {
		cid, _ := nc.GetClientID() // 0 for a closed connection
		return cid == c.CID && nc.ConnectedServerId() == c.ServerID
	})
}
