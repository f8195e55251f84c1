// Package input loads the input of a question: the users of some files, or the users and profiles of a contract, with their accounts,
// streams and buckets. It joins the inventory and the contract and adds no rules of its own. Start at Open in input.go.
package input

import (
	"cmp"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/expiry"
	"github.com/cotalctl/cotalctl/matrix"
)

// Input is the users, accounts and stores that a question is about. It is not safe for concurrent use.
type Input struct {
	Estate   *inventory.Estate // nil if only a contract was given
	Contract *grantee.Contract // nil if no contract describes the files
	Now      time.Time
	// Users has one entry for each different JWT and each user of a configuration. For a contract alone it has the users that a policy
	// lists; see [Input.Profiles] for the rest.
	Users   []*User
	Stores  *deputy.Stores // the streams and buckets of the contract; never nil
	Partial []string       // the parts that could not be read
	// AnySpace is set if only a contract was given, without a space name. A sample name is used until [Input.UseSpace].
	AnySpace bool

	Home *Home // the space of the directory; nil unless a command has looked for one

	// Operator has the expiry of the directory's operator, for the users that the directory has on record.
	Operator expiry.List

	NscThrough string // precedes nsc in suggested commands

	domains []string             // see [User.Domains]
	hits    map[any][]checks.Hit // see [Input.HitsOf]
	mends   map[mendKey]string   // see [Input.Mend]

	expiries map[*inventory.Account]expiry.List // see [Input.expiriesAbove]
}

// HitsOf returns what the audit's checks find in a server. They run once, however many lines of a log ask.
func (s *Input) HitsOf(server *inventory.Server) []checks.Hit {
	return s.remembered(server, func() []checks.Hit { return (&checks.Context{Estate: s.Estate, Now: s.Now}).Run(server) })
}

// HitsOfGrants is [Input.HitsOf] for the permissions of a user.
func (s *Input) HitsOfGrants(u *User) []checks.Hit {
	return s.remembered(u, func() []checks.Hit { return checks.RunSet(u.Holder()) })
}

func (s *Input) remembered(key any, run func() []checks.Hit) []checks.Hit {
	hits, known := s.hits[key]
	if !known {
		if s.hits == nil {
			s.hits = map[any][]checks.Hit{}
		}
		hits = run()
		s.hits[key] = hits
	}
	return hits
}

// Open reads the paths, or takes the contract of cfg if there are none. It fails if nothing could be read.
func Open(cfg audit.Config, paths ...string) (s *Input, err error) {
	s = &Input{Now: cfg.Now, Stores: &deputy.Stores{}}
	if c := cfg.Contract; c != nil {
		if c.Policy {
			cfg.Space = cmp.Or(cfg.Space, c.Name)
		}
		if s.Contract, err = grantee.NewContract(c, cfg.Topology, cfg.Space); err != nil {
			return nil, err
		}
	}
	if len(paths) > 0 || cfg.Seen != nil {
		err = s.read(cfg, paths)
	} else {
		s.AnySpace, err = cfg.Space == "", s.listUsers()
	}
	if err != nil {
		return nil, err
	}
	if c := s.Contract; c != nil {
		s.UseSpace(c.SampleSpace)
		return s, c.Problems.Err()
	}
	return s, nil
}

// UseSpace chooses the space in which profiles are compiled and stores are named.
func (s *Input) UseSpace(name string) {
	s.Contract.SampleSpace, s.Stores = name, cmp.Or(s.Contract.Space(name).Stores, s.Stores)
}

func (s *Input) read(cfg audit.Config, paths []string) (err error) {
	options := inventory.Options{Stdin: cfg.Stdin, Stream: cfg.Stream, Provisioned: cfg.Provisioned, Streams: true,
		Cache: cfg.Cache, Others: cfg.Others, Seen: inventory.SeenIn(cfg.Seen)}
	s.Estate, err = inventory.Read(options, paths...)
	if err != nil {
		return err
	}
	if s.Estate.Documents == 0 && len(s.Estate.Unread) > 0 {
		return s.Estate.Unread.Err()
	}
	if s.Contract != nil && cfg.Unnamed {
		if err := s.chooseContract(); err != nil {
			return err
		}
	}
	for _, p := range slices.Concat(s.Estate.Unread, s.Estate.Unfollowed) {
		s.Partial = append(s.Partial, problem.Redact(p.Error()))
	}
	for _, u := range s.Estate.Users {
		if u.JWT != nil || u.Server == nil {
			s.Users = append(s.Users, s.newUser(u))
		}
	}
	for _, server := range s.Estate.Servers {
		s.domains = slice.AppendNew(s.domains, server.Domain)
		for _, u := range server.Users { // includes users whose permissions are an unset variable
			s.Users = append(s.Users, s.configured(u))
		}
	}
	if s.Contract != nil && cfg.Space == "" {
		s.adoptSpace()
	}
	return nil
}

// chooseContract replaces the default contract with the embedded one that the credentials name. It drops the default if nothing in the
// files matches it.
func (s *Input) chooseContract() error {
	if name := grantee.StatedContract(s.Estate); name != s.Contract.Name && slices.Contains(matrix.EmbeddedNames(), name) {
		c, err := matrix.Embedded(name)
		if err == nil {
			s.Contract, err = grantee.NewContract(c, "", "")
		}
		return err
	}
	if s.Contract.Evidence(s.Estate) == "" {
		s.Contract = nil
	}
	return nil
}

// adoptSpace replaces the sample space name with the first space name found in a credential.
func (s *Input) adoptSpace() {
	for _, u := range s.Users {
		if space := u.Space(); u.Profile != "" && s.Contract.IsSpace(space) {
			s.Contract.SampleSpace = space
			return
		}
	}
}

// Store finds a stream by its name, else a bucket or object store. It returns nil where no file declares one.
func (s *Input) Store(name string) *deputy.Store {
	for _, prefix := range []string{"", "KV_", "OBJ_"} {
		for _, store := range s.Stores.All {
			if store.Stream == prefix+name {
				return store
			}
		}
	}
	return nil
}
