package input

import (
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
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
			in := s.inputOf(login, p)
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

// inputOf returns the parameters of a credential, without those that a policy has removed since.
func (s *Input) inputOf(login apply.Login, p *contract.Profile) compile.Input {
	in := compile.Input{Values: map[string]any{compile.SpaceParam: s.Contract.SampleSpace}, UserKey: login.Key}
	for name, value := range login.Values {
		switch declared := slices.ContainsFunc(p.Params, func(q *contract.Param) bool { return q.Name == name }); {
		case !declared && s.Contract.Policy:
		case value == nil:
			in.Values[name] = problem.Null{}
		default:
			in.Values[name] = value
		}
	}
	return in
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
