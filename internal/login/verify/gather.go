package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

const (
	hintSystem = "use a user of the system account that may request $SYS.REQ.SERVER.PING.*; for slow servers, raise --timeout"
	hintConf   = "name each server's file with --conf FILE, with its environment variables set; " +
		"if the file has changed, reload the server, or restart it if auth_callout has"
	hintSetup = "run cotalctl callout provision, or name the keys of these servers with --keys FILE"
)

// facts holds the data gathered from the servers.
type facts struct {
	Request
	link      *accounts.Link
	url       string   // URL of the connected server, without the system user
	servers   []server // sorted by name
	connected server   // the server that trial logins go to
	absent    []Problem
	issuers   map[string]bool // public keys that the service signs users with

	configs     seen[*natsconf.Config]              // the files that some server is running on
	accounts    map[string]seen[*jwt.AccountClaims] // operator mode: each server's copy of an account, by public key
	connections map[string]seen[census.Connection]  // keyed by Signer.Account
}

type server struct {
	id, name string
	*doctor.Varz
}

// seen is a list with the reasons why it may be incomplete.
type seen[T any] struct {
	items []T
	gaps  []Problem
}

// read returns the items and records in r why some may be missing, so that no check passes on an incomplete list.
func (s seen[T]) read(r *Result) []T {
	r.add(s.gaps...)
	return s.items
}

func (s *seen[T]) gap(status Status, hint, message string) {
	s.gaps = append(slices.Clip(s.gaps), Problem{status, message, hint})
}

func gather(ctx context.Context, nc *nats.Conn, req Request) (*facts, error) {
	s := &facts{Request: req, accounts: map[string]seen[*jwt.AccountClaims]{}, connections: map[string]seen[census.Connection]{}}
	s.url, s.issuers = connect.Redacted(nc.ConnectedUrl()), map[string]bool{}
	for _, signer := range s.Keys.Accounts {
		s.issuers[calloutkeys.Public(signer.Seed)] = true
	}
	if err := s.findServers(ctx, nc); err != nil {
		return nil, exit.Failed(fmt.Errorf("query the servers: %w", err), hintSystem)
	}
	operator := len(s.connected.Operators) > 0
	if operator != s.Keys.OperatorMode() {
		return nil, exit.Refused(fmt.Errorf("the server runs in %s mode, but the keys are for %s mode", mode(operator), mode(!operator)),
			hintSetup)
	}
	examined := append(s.targets(), s.Keys.Callout.Account)
	for _, account := range examined {
		list, err := s.link.Connections(ctx, account, account == s.Keys.Callout.Account)
		found := seen[census.Connection]{list, s.absent}
		if err != nil {
			found.gap(Unknown, hintSystem, err.Error())
		}
		s.connections[account] = found
	}
	if operator {
		for _, account := range append(examined, s.connected.SystemAccount) {
			s.accounts[account] = s.findAccount(ctx, account)
		}
	}
	return s, s.matchConfigs()
}

func (s *facts) findServers(ctx context.Context, nc *nats.Conn) error {
	s.link = &accounts.Link{Doctor: nc}
	err := s.link.Count(ctx, nc.Opts.Timeout, time.Now)
	if errors.Is(err, accounts.ErrNoResolver) {
		return errors.New("the user is not in the system account")
	} else if err != nil {
		return err
	}
	counted := s.link.Census
	counted.Expect(0, nil)
	snapshot, err := doctor.Gather(ctx, nc, doctor.Options{Servers: len(counted.Home().Members), Timeout: nc.Opts.Timeout, Now: s.Now})
	if err != nil {
		return err
	}
	for _, a := range snapshot.Varz.Answers {
		if a.Data != nil && s.link.Servers[a.Server.ID] != "" {
			s.servers = append(s.servers, server{a.Server.ID, a.Server.Name, a.Data})
		}
	}
	slices.SortFunc(s.servers, func(a, b server) int { return cmp.Compare(a.name, b.name) })
	i := slices.IndexFunc(s.servers, func(v server) bool { return v.id == nc.ConnectedServerId() })
	if i < 0 {
		return errors.New("the connected server did not answer VARZ")
	}
	s.connected = s.servers[i]
	if expected := len(s.link.Servers) + len(counted.Absent()); len(s.servers) < expected {
		s.absent = []Problem{{Unknown, fmt.Sprintf("only %d of %d servers answered", len(s.servers), expected),
			"cotalctl doctor says which are missing"}}
	}
	return nil
}

func (s *facts) findAccount(ctx context.Context, account string) seen[*jwt.AccountClaims] {
	found := seen[*jwt.AccountClaims]{gaps: s.absent}
	held, err := s.link.Enforced(ctx, account)
	if err != nil {
		found.gap(Unknown, hintSystem, fmt.Sprintf("account %s: %v", s.label(account), err))
		return found
	}
	for _, v := range s.servers {
		token, answered := held[v.id]
		switch claims, err := jwt.DecodeAccountClaims(token); {
		case !answered:
			found.gap(Unknown, hintSystem, fmt.Sprintf("server %s did not answer for account %s", v.name, s.label(account)))
		case err != nil:
			found.gap(Fail, hintSetup, fmt.Sprintf("server %s does not know account %s", v.name, s.label(account)))
		default:
			found.items = append(found.items, claims)
		}
	}
	return found
}

// matchConfigs keeps the configuration files whose digest matches a running server, and ignores the others.
func (s *facts) matchConfigs() error {
	s.configs.gaps = s.absent
	if len(s.Configs) == 0 {
		s.configs.gap(Unknown, "name it with --conf FILE", "this needs the server's configuration file")
		return nil
	}
	byDigest := map[string]*natsconf.Config{}
	for _, c := range s.Configs {
		digest, err := c.Digest()
		if err != nil {
			return err
		}
		byDigest[digest] = c
	}
	for _, v := range s.servers {
		if c := byDigest[v.Digest]; c != nil {
			s.configs.items = append(s.configs.items, c)
		} else {
			s.configs.gap(Unknown, hintConf, fmt.Sprintf("server %s runs on a configuration that differs from --conf", v.name))
		}
	}
	return nil
}

func (s *facts) checkServers(_ context.Context, r *Result) string {
	r.add(s.absent...)
	return fmt.Sprintf("%d answered, in %s mode", len(s.servers), mode(s.Keys.OperatorMode()))
}

// targets are the accounts that the service places logins in, sorted.
func (s *facts) targets() (accounts []string) {
	for _, signer := range s.Keys.Accounts {
		accounts = append(accounts, signer.Account)
	}
	slices.Sort(accounts)
	return slices.Compact(accounts)
}

// label returns an account's name for messages.
func (s *facts) label(account string) string {
	for _, name := range sorted.Keys(s.Keys.Accounts) {
		if s.Keys.OperatorMode() && s.Keys.Accounts[name].Account == account {
			return name
		}
	}
	if account == s.connected.SystemAccount {
		return account + " (the system account)"
	}
	return account
}
