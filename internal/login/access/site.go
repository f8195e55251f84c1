package access

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/evict"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/keys"
	"github.com/cotalctl/cotalctl/internal/space"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// Plane is a process that alone writes the rows, and keeps rows for static credentials too.
type Plane interface {
	StaticRows(userKey string, tags []string) []login.Ref
	// ServiceProfiles are given to logins of trusted services. The plane itself uses some of them as a static user.
	ServiceProfiles() []string
	// Revoke revokes the rows and, if name is not "", all that the name holds. It returns when their connections are gone.
	Revoke(ctx context.Context, name string, refs []login.Ref) (fullName string, revoked []Row, err error)
}

// Config says where the logins are. A credential that is not given comes from the space directory.
type Config struct {
	Rules *login.Rules
	Keys  *keys.Keys // names the accounts; nil: the directory does
	Dir   string
	Env   *space.Env
	Plane Plane // or nil

	Server                           string // may hold a system user
	Options                          []nats.Option
	Observer, Kicker, Reader, Writer string // files
	Timeout                          time.Duration
	AuthTimeout                      time.Duration // 0 is the default of a server
	Now                              func() time.Time
}

// Site is the servers of one logins file.
type Site struct {
	Config
	dir      *trust.Dir        // nil if no directory has the accounts
	accounts map[string]string // the contract's names, by the server's
	conns    []*nats.Conn
	scan     evict.Config
	evictor  *evict.Evictor
}

// Open connects to the system account.
func Open(ctx context.Context, c Config) (_ *Site, err error) {
	s := &Site{Config: c, accounts: map[string]string{}}
	if err := s.findAccounts(); err != nil {
		return nil, err
	}
	s.scan = evict.Config{Accounts: contract.SortedKeys(s.accounts), Timeout: c.Timeout, Wait: evict.DefaultWait}
	subjects := []string{"$SYS.REQ.SERVER.PING.JSZ", "$SYS.REQ.SERVER.PING.STATSZ"}
	for _, account := range s.scan.Accounts {
		subjects = append(subjects, "$SYS.REQ.ACCOUNT."+account+".CONNZ")
	}
	if s.scan.Observer, err = s.connect(ctx, duty{"list connections", "--creds", c.Observer, contract.SystemAccount, subjects}); err != nil {
		return nil, err
	}
	if c.AuthTimeout != 0 {
		s.scan.Wait = c.AuthTimeout + time.Second
	} else if s.scan.Observer.TLSRequired() {
		s.scan.Wait += time.Second
	}
	if s.evictor, err = evict.New(s.scan); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Site) findAccounts() (err error) {
	if s.Keys != nil && s.Keys.Space != s.Rules.Space {
		return exit.Usage(fmt.Errorf("the keys are for space %s, and the logins for %s", s.Keys.Space, s.Rules.Space), "check --keys")
	}
	if s.dir, err = space.OpenIfMade(s.Dir); err != nil {
		return err
	}
	for _, name := range s.Rules.Accounts() {
		id := ""
		if s.Keys != nil {
			id = s.Keys.Accounts[name].Account
		}
		if s.dir != nil {
			if account, err := s.storedAccount(name); err == nil && (id == "" || id == account.Public) {
				id = account.Public
			} else if s.dir = nil; id == "" {
				return err
			}
		}
		if id == "" {
			return exit.Failed(fmt.Errorf("account %s has no callout", name), "run cotalctl callout provision")
		}
		s.accounts[id] = name
	}
	return nil
}

func (s *Site) storedAccount(name string) (*trust.Account, error) {
	return s.dir.Account(s.Rules.Space, trust.AccountID(s.Rules.Topology.Accounts, name))
}

// Close closes the connections.
func (s *Site) Close() {
	for _, nc := range s.conns {
		nc.Close()
	}
}

func (s *Site) owns(c evict.Conn) bool {
	return slices.ContainsFunc(s.conns, func(nc *nats.Conn) bool {
		cid, _ := nc.GetClientID() // 0 if it has closed
		return cid == c.CID && nc.ConnectedServerId() == c.ServerID
	})
}
