package doctorinput

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	shapes "github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// inspectTTL is the lifetime of the credential with which the doctor reads an account's streams. It is enough for one run.
const inspectTTL = 5 * time.Minute

// Space connects to a space for the doctor, with credentials that exist only in memory.
type Space struct {
	env        *space.Env
	dir        *keydir.Dir
	contract   *contract.Contract
	topology   *contract.Topology
	name       string
	replicas   int
	doctorConn *nats.Conn // the doctor's connection; further connections copy its settings
	addresses  []string   // the addresses or URLs of --address
	url        string     // URL of doctorConn

	minting sync.Mutex // accounts are inspected concurrently
}

// addSpace adds the space's streams and inspectors to o, and the contract's declarations to e.
func (s *Space) addSpace(o *doctor.Options, e *doctor.Expect) (err error) {
	if e.Shape, err = shapes.Declare(s.contract, s.topology, s.name, s.replicas); err != nil {
		return fmt.Errorf("space %s: %w", s.name, err)
	}
	e.Keys, o.Streams = map[string]string{}, map[string][]string{}
	for _, name := range s.topology.Accounts {
		acc, err := s.dir.Account(s.name, keydir.AccountID(s.topology.Accounts, name))
		if err != nil {
			return fmt.Errorf("account %s of space %s: %w", name, s.name, err)
		}
		e.Keys[name] = acc.Public
		for _, st := range e.Shape.StreamsIn(name) {
			if e.Shape.Remote(st) { // reached over a leaf node connection
				e.LeafDeclared = append(e.LeafDeclared, acc.Public)
			} else {
				o.Streams[acc.Public] = append(o.Streams[acc.Public], st.Name)
			}
		}
	}
	o.Health = &doctor.HealthOptions{Accounts: sorted.Values(e.Keys)}
	if p := s.contract.Profiles[s.contract.Roles[contract.RoleInspect]]; p != nil {
		o.Inspect = s.inspector(p)
	}
	return nil
}

// inspector returns a function that connects to an account with the profile that may read the metadata of its streams and consumers.
func (s *Space) inspector(p *contract.Profile) func(context.Context, doctor.Account) (*nats.Conn, error) {
	accounts := compile.Accounts(s.contract, s.topology, p)
	rows := map[string][]*contract.Row{} // by the account that a row names, or ""; a credential leaves out the rows of other accounts
	for row := range s.contract.RowsOf(p.Name) {
		rowAccount := ""
		if row.Account != "" {
			rowAccount = s.topology.Account(row.ID, row.Account)
		}
		if row.In(s.topology.Name) && row.Op.Kind != contract.OpShare {
			rows[rowAccount] = append(rows[rowAccount], row)
		}
	}
	return func(ctx context.Context, account doctor.Account) (*nats.Conn, error) {
		if !slices.Contains(accounts, account.Name) {
			return nil, fmt.Errorf("profile %s has no row in account %s", p.Name, account.Name)
		}
		user, err := s.mint(p, account.Name, inspectTTL, slices.Concat(rows[""], rows[account.Name])...)
		if err != nil {
			return nil, err
		}
		return s.dial(ctx, s.url, user)
	}
}

// dial connects, and gives up when ctx ends.
func (s *Space) dial(ctx context.Context, url string, user []nats.Option) (*nats.Conn, error) {
	opts := slices.Concat(user, []nats.Option{connect.Like(s.doctorConn), nats.NoReconnect(), nats.Name(ClientName), connect.Quiet()})
	if deadline, ok := ctx.Deadline(); ok {
		opts = append(opts, nats.Timeout(time.Until(deadline)))
	}
	return connect.To(ctx, url, opts...)
}

func (s *Space) mint(p *contract.Profile, account string, ttl time.Duration, rows ...*contract.Row) ([]nats.Option, error) {
	s.minting.Lock()
	defer s.minting.Unlock()
	in := compile.Input{Values: map[string]any{compile.SpaceParam: s.name}, Rows: rows}
	cred, _, err := s.env.IssueIn(s.dir, s.name, account, credential.Order{Contract: s.contract, Topology: s.topology, Profile: p, Input: in, TTL: ttl})
	if err != nil {
		return nil, err
	}
	return connect.User(cred)
}
