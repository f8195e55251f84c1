package space

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// ConnectedUsers returns the users that are connected to an account. An embedded broker has none.
func ConnectedUsers(s *Space, acc *keydir.Account) ([]keydir.Issued, error) {
	if s.Servers.Broker != nil {
		return nil, nil
	}
	if err := s.Servers.LinkAll(); err != nil {
		return nil, err
	}
	users, err := s.Servers.Set.LiveUsers(s.Env.Context, acc.Public)
	if _, ok := errors.AsType[*provision.DeniedError](err); ok {
		fmt.Fprintf(s.Env.Notes, "cotalctl: note: profile %s may not ask who is connected to account %s: only recorded credentials are checked\n",
			s.Contract.Roles[contract.RoleDoctor], acc.Name)
		return nil, nil
	}
	if err != nil {
		return nil, connect.Explained("list the connected users", err)
	}
	out := make([]keydir.Issued, len(users))
	for i, u := range users {
		// Fetched marks a client that gets a new credential by itself.
		out[i] = keydir.Issued{User: u.User, Account: acc.Public, Issuer: u.Issuer, Profile: u.Name, Tags: u.Tags, IssuedAt: u.IssuedAt,
			Expires: cmp.Or(u.Expires, credential.Never), Fetched: strings.HasSuffix(u.Client, SelfRenewing)}
	}
	return out, nil
}
