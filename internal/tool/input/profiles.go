package input

import (
	"maps"
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// listUsers compiles the users that a policy lists.
func (s *Input) listUsers() error {
	if s.Contract == nil {
		return &problem.Problem{What: "there is nothing to read: name a policy, a contract, credentials or a server configuration"}
	}
	for _, listed := range s.Contract.Users {
		users, err := s.Bind(s.Contract.Profiles[listed.Profile], listed.Values)
		if err != nil {
			return apply.Invalid(listed.Pos, "user "+listed.Name, err)
		}
		for _, u := range users {
			u.Called, u.At = listed.Name, listed.Pos
		}
		s.Users = append(s.Users, users...)
	}
	for _, u := range inventory.AsFound(s.Contract.Contract) {
		s.Users = append(s.Users, s.newUser(u))
	}
	return nil
}

// AddMinted adds a user for each credential. Its permissions are unknown if its parameters do not fit its profile.
func (s *Input) AddMinted(logins []apply.Login) {
	for _, login := range logins {
		var users []*User
		if p := s.Contract.Profiles[login.Profile]; p != nil {
			in := jwtplan.Fixed(keydir.ScopedKey{Params: login.Values}, s.Contract.SampleSpace, nil)
			in.UserKey = login.Key
			if s.Contract.Policy { // a parameter may have been removed since
				maps.DeleteFunc(in.Values, func(name string, _ any) bool {
					return name != compile.SpaceParam && !slices.ContainsFunc(p.Params, func(q *contract.Param) bool { return q.Name == name })
				})
			}
			users, _ = s.Compile(p, in)
		}
		if login.Account != "" {
			users = slice.Filter(users, func(u *User) bool { return len(users) == 1 || u.AccountID == login.Account })
		}
		if len(users) == 0 {
			users = []*User{s.newUser(&inventory.User{})}
		}
		u := users[0]
		u.Called, u.Profile, u.Record = login.Name, login.Profile, &login
		s.Users = append(s.Users, u)
	}
}

// Profiles lists the contract's profiles, except those built into every policy. It returns nil if files were read.
func (s *Input) Profiles() []*contract.Profile {
	if s.Estate != nil {
		return nil
	}
	return slices.DeleteFunc(sorted.Values(s.Contract.Profiles), func(p *contract.Profile) bool { return p.Builtin && s.Contract.Policy })
}

// Bind is like Compile, but takes the parameters as --set strings.
func (s *Input) Bind(p *contract.Profile, values map[string]string) ([]*User, error) {
	in, err := apply.Input(s.Contract.Contract, p, values)
	if err != nil {
		return nil, err
	}
	in.Values[compile.SpaceParam] = s.Contract.SampleSpace
	return s.Compile(p, in)
}

// Compile returns one user of the profile for each account in which the profile has rows.
func (s *Input) Compile(p *contract.Profile, in compile.Input) (users []*User, err error) {
	scope, err := compile.NewScope(s.Contract.Contract, s.Contract.Placed, p, in)
	if err != nil {
		return nil, err
	}
	for _, account := range s.Contract.AccountsOf(p) {
		set, err := compile.Compile(scope, account)
		if err != nil {
			return nil, err
		}
		u := s.newUser(inventory.Compiled(set))
		u.Called, u.At, u.scope = "", p.Pos, scope
		users = append(users, u)
	}
	return users, nil
}
