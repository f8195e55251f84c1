package doctorinput

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/mint/fixtures"
	"github.com/cotalctl/cotalctl/internal/nats/greeting"
)

// activeTTL is the lifetime of the credentials that --active mints.
const activeTTL = time.Minute

// active sets up the probes of --active. The connect probe uses the contract's largest fixture, signed with the space's keys. The schedule
// probe uses the contract's profile for that role. With --active-creds, both use that credential instead.
func (c *Case) active() (_ *doctor.Active, err error) {
	s := c.space
	out := &doctor.Active{Timeout: max(c.req.Timeout, doctor.DefaultActiveTimeout)}
	var given []nats.Option // the options for --active-creds
	connectBytes := 0
	if c.req.ActiveCreds != "" {
		if given, connectBytes, err = connect.File(c.req.ActiveCreds); err != nil {
			return nil, err
		}
	}
	user := given
	if user == nil {
		if user, connectBytes, err = s.largest(); err != nil {
			return nil, fmt.Errorf("the largest fixture: %w", err)
		}
	}
	if user != nil {
		out.Line = connectBytes + len(ClientName)
		out.Connect = s.connectTo(user)
	}
	scratch, err := s.scratch()
	if err != nil || scratch == nil {
		return out, err
	}
	out.Schedule = s.schedule(scratch, func() ([]nats.Option, error) {
		if given != nil {
			return given, nil
		}
		return s.mint(scratch.profile, scratch.account, activeTTL)
	})
	return out, nil
}

// urlOf returns the URL, with scheme and path, that the doctor was given for an address. It takes any other address as a plain client port.
func (s *Space) urlOf(address string) string {
	if address == s.doctorConn.ConnectedAddr() {
		return s.url
	}
	for _, url := range slices.Concat(s.doctorConn.Opts.Servers, s.addresses) {
		if strings.Contains(url, "://") && greeting.Address(url) == address {
			return connect.Redacted(url)
		}
	}
	return "nats://" + address
}

// connectTo returns a probe that connects to one address, in one attempt.
func (s *Space) connectTo(user []nats.Option) func(context.Context, string) (string, error) {
	return func(ctx context.Context, address string) (string, error) {
		nc, err := s.dial(ctx, s.urlOf(address), append(user, nats.IgnoreDiscoveredServers()))
		if err != nil {
			return "", err
		}
		defer nc.Close()
		return nc.ConnectedServerId(), nil
	}
}

// largest mints the fixture with the longest CONNECT line, and also returns that line's size. It returns nil if no fixture fits this topology.
func (s *Space) largest() ([]nats.Option, int, error) {
	if s.contract.Fixtures == nil {
		return nil, 0, nil
	}
	orders, err := fixtures.Orders(s.contract)
	if err != nil {
		return nil, 0, err
	}
	var longest *mint.Credential
	for _, order := range orders {
		// Skip a fixture that is meant to be too large, has a sealed profile (see hasSealedProfile), or is for another topology or account.
		if order.Refused || order.Sealed() || order.Topology != s.topology.Name || !slices.Contains(s.topology.Accounts, order.Account) {
			continue
		}
		cred, err := s.mintFixture(order)
		if err != nil {
			return nil, 0, err
		}
		if longest == nil || len(cred.JWT) > len(longest.JWT) {
			longest = cred
		}
	}
	if longest == nil {
		return nil, 0, nil
	}
	user, err := connect.User(longest)
	return user, longest.ConnectBytes(""), err
}

// mintFixture signs a fixture's permissions with this space's keys. The permissions name the subjects of a fictitious space.
func (s *Space) mintFixture(order *fixtures.Order) (*mint.Credential, error) {
	kp, acc, err := s.dir.SigningKey(s.name, keydir.AccountID(s.topology.Accounts, order.Account))
	if err != nil {
		return nil, err
	}
	defer kp.Wipe()
	issuer, err := credential.IssuerFrom(kp, acc.Public)
	if err != nil {
		return nil, err
	}
	req := order.Request
	req.UserSeed = make([]byte, 32)
	if _, err := io.ReadFull(s.env.Rand, req.UserSeed); err != nil {
		return nil, fmt.Errorf("user key: %w", err)
	}
	if req.Now, err = s.env.Minter().IssueTime(acc.Claims.Revocations[jwt.All]); err != nil {
		return nil, err
	}
	req.TTL, req.Gate = activeTTL, 0 // Gate limits the JWT's size; 0 is the profile's own limit
	return issuer.Mint(req)
}

// scratch is the stream and subjects for the schedule probe, taken from the rows of its profile.
type scratch struct {
	doctor.Scratch
	profile *contract.Profile
	account string
}

// scratch returns the schedule probe's stream and subjects, or nil if no space is named or the contract has no profile for the probe.
func (s *Space) scratch() (*scratch, error) {
	p := s.contract.Profiles[s.contract.Roles[contract.RoleSchedules]]
	if p == nil || s.name == "" {
		return nil, nil
	}
	input := compile.Input{Values: map[string]any{compile.SpaceParam: s.name}, UserKey: compile.PlaceholderKey}
	scope, err := credential.NewScope(s.contract, s.topology, p, input)
	if err != nil {
		return nil, err
	}
	out := &scratch{profile: p, account: s.topology.Account(p.Name, p.Home)}
	set, err := compile.Compile(scope, out.account)
	if err != nil {
		return nil, err
	}
	const create, api = "$JS.API.STREAM.CREATE.", "$JS.API."
	for _, e := range set.Pub.Allow {
		if name, ok := strings.CutPrefix(e.Pattern, create); ok {
			out.Stream = name
		} else if !strings.HasPrefix(e.Pattern, api) {
			out.Armed = e.Pattern
		}
	}
	if out.Stream == "" || out.Armed == "" {
		return nil, fmt.Errorf("profile %s must be allowed to create a stream and to publish, because it has the role %s",
			p.Name, contract.RoleSchedules)
	}
	out.Fire = out.Armed[:strings.LastIndexByte(out.Armed, '.')+1] + "fire"
	out.Replicas = s.replicas
	return out, nil
}

// schedule returns the schedule probe, which opens its own connection.
func (s *Space) schedule(scratch *scratch, user func() ([]nats.Option, error)) func(context.Context) (time.Duration, error) {
	return func(ctx context.Context) (time.Duration, error) {
		opts, err := user()
		if err != nil {
			return 0, err
		}
		nc, err := s.dial(ctx, s.url, opts)
		if err != nil {
			return 0, err
		}
		defer nc.Close()
		return scratch.Prove(ctx, nc)
	}
}
