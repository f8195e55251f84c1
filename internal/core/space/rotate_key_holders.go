package space

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// keyHolders classifies an account's credentials before its old signing key is removed.
type keyHolders struct {
	replaced []keydir.Issued // signed by the old key; the user also has one from the new key
	left     []keydir.Issued // signed by the old key; the user has no other
	fresh    int             // number signed by the new key
}

// generations are the prefixes of the tags that may differ between two credentials of the same user.
var generations = []string{"uid:", "instance:", "credential:"}

// holderOf identifies the user behind a credential by its account and its tags, ignoring the tags in generations.
func holderOf(i keydir.Issued) string {
	tags := tagsWithout(i, generations...)
	slices.Sort(tags)
	return i.Account + "\n" + strings.Join(tags, "\n")
}

// tagsWithout returns a credential's tags without the contract's tag and those with the given prefixes.
func tagsWithout(i keydir.Issued, prefixes ...string) []string {
	if contract.EndsInTag(i.Tags) {
		i.Tags = i.Tags[:len(i.Tags)-1]
	}
	return slices.DeleteFunc(slices.Clone(i.Tags), func(tag string) bool {
		return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(tag, p) })
	})
}

// holders sorts unexpired credentials by whether a key rotation would leave their user without one. It ignores revoked and
// fetched ones.
func holders(records []keydir.Issued, revoked jwt.RevocationList, r *keydir.Rotation) keyHolders {
	var h keyHolders
	fresh := map[string]bool{}
	var old []keydir.Issued
	for _, i := range records {
		switch {
		case i.Fetched || jwtplan.IsRevoked(revoked, i):
		case i.Issuer == r.New:
			fresh[holderOf(i)] = true
			h.fresh++
		case i.Issuer == r.Old:
			old = append(old, i)
		}
	}
	for _, i := range old {
		if fresh[holderOf(i)] {
			h.replaced = append(h.replaced, i)
		} else {
			h.left = append(h.left, i)
		}
	}
	return h
}

// issued returns an account's unexpired credentials: those on record, those stored with the space and, if connected is set, those in use
// right now.
func (s *Space) issued(acc *keydir.Account, connected bool) ([]keydir.Issued, error) {
	now := s.env.Now()
	records, err := s.dir.Issued(s.name, now)
	if err != nil {
		return nil, err
	}
	names, err := s.dir.ListCreds(s.name)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		i, err := s.keptCreds(name)
		if err != nil {
			return nil, err
		}
		if i.Expires >= now.Unix() {
			records = append(records, i)
		}
	}
	var live []keydir.Issued
	if connected {
		if live, err = s.live(acc); err != nil {
			return nil, err
		}
	}
	for _, i := range live {
		if !slices.ContainsFunc(records, func(r keydir.Issued) bool { return r.User == i.User && r.Issuer == i.Issuer }) {
			records = append(records, i)
		}
	}
	return slices.DeleteFunc(records, func(i keydir.Issued) bool { return i.Account != acc.Public }), nil
}

// live returns the users that are connected to an account. An embedded broker has none.
func (s *Space) live(acc *keydir.Account) ([]keydir.Issued, error) {
	if s.servers.broker != nil {
		return nil, nil
	}
	if err := s.servers.linkAll(); err != nil {
		return nil, err
	}
	users, err := s.servers.set.LiveUsers(s.env.Context, acc.Public)
	if _, ok := errors.AsType[*provision.DeniedError](err); ok {
		fmt.Fprintf(s.env.Notes, "cotalctl: note: profile %s may not ask who is connected to account %s: only recorded credentials are checked\n",
			s.contract.Roles[contract.RoleDoctor], acc.Name)
		return nil, nil
	}
	if err != nil {
		return nil, connect.Explained("list the connected users", err)
	}
	out := make([]keydir.Issued, len(users))
	for i, u := range users {
		out[i] = keydir.Issued{User: u.User, Account: acc.Public, Issuer: u.Issuer, Profile: u.Name, Tags: u.Tags, IssuedAt: u.IssuedAt,
			Expires: cmp.Or(u.Expires, credential.Never), Fetched: strings.HasSuffix(u.Client, SelfRenewing)}
	}
	return out, nil
}

func (s *Space) keptCreds(name string) (keydir.Issued, error) {
	path, err := s.dir.Creds(s.name, name)
	if err != nil {
		return keydir.Issued{}, err
	}
	return credential.Credential(path)
}
