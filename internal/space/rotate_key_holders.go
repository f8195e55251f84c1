package space

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/connect"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/issue"
	"github.com/cotalctl/cotalctl/internal/provision"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// keyHolders classifies an account's credentials before its old signing key is removed.
type keyHolders struct {
	replaced []trust.Issued // signed by the old key; the holder also has one from the new key
	left     []trust.Issued // signed by the old key; the holder has no other
	fresh    int            // number signed by the new key
}

// generations are the prefixes of tags that differ between two credentials of one holder.
var generations = []string{"uid:", "instance:", "credential:"}

// holderOf identifies the holder of a credential by its account and its tags, ignoring the generations.
func holderOf(i trust.Issued) string {
	tags := tagsWithout(i, generations...)
	slices.Sort(tags)
	return i.Account + "\n" + strings.Join(tags, "\n")
}

// tagsWithout returns a credential's tags without the contract's tag and those with the given prefixes.
func tagsWithout(i trust.Issued, prefixes ...string) []string {
	if contract.EndsInTag(i.Tags) {
		i.Tags = i.Tags[:len(i.Tags)-1]
	}
	return slices.DeleteFunc(slices.Clone(i.Tags), func(tag string) bool {
		return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(tag, p) })
	})
}

// holders classifies unexpired credentials for a rotation. It ignores revoked ones.
func holders(records []trust.Issued, revoked jwt.RevocationList, r *trust.Rotation) keyHolders {
	var h keyHolders
	fresh := map[string]bool{}
	var old []trust.Issued
	for _, i := range records {
		switch {
		case jwtplan.IsRevoked(revoked, i):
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
func (s *Space) issued(acc *trust.Account, connected bool) ([]trust.Issued, error) {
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
	var live []trust.Issued
	if connected {
		if live, err = s.live(acc); err != nil {
			return nil, err
		}
	}
	for _, i := range live {
		if !slices.ContainsFunc(records, func(r trust.Issued) bool { return r.User == i.User && r.Issuer == i.Issuer }) {
			records = append(records, i)
		}
	}
	return slices.DeleteFunc(records, func(i trust.Issued) bool { return i.Account != acc.Public }), nil
}

// live returns the users that are connected to an account. An embedded broker has none.
func (s *Space) live(acc *trust.Account) ([]trust.Issued, error) {
	if s.broker != nil {
		return nil, nil
	}
	nc, err := s.dialer.system(contract.RoleDoctor)
	if err != nil {
		return nil, err
	}
	defer nc.Close()
	users, err := provision.LiveUsers(s.env.Context, nc, acc.Public, len(s.servers))
	var denied *provision.DeniedError
	if errors.As(err, &denied) {
		fmt.Fprintf(s.env.Notes, "cotalctl: note: profile %s may not ask who is connected to account %s: only what is on record counts\n",
			s.contract.Roles[contract.RoleDoctor], acc.Name)
		return nil, nil
	}
	if err != nil {
		return nil, connect.Explained("who is connected", err)
	}
	out := make([]trust.Issued, len(users))
	for i, u := range users {
		out[i] = trust.Issued{User: u.User, Account: acc.Public, Issuer: u.Issuer, Profile: u.Name, Tags: u.Tags, IssuedAt: u.IssuedAt,
			Expires: cmp.Or(u.Expires, issue.Never)}
	}
	return out, nil
}

func (s *Space) keptCreds(name string) (trust.Issued, error) {
	path, err := s.dir.Creds(s.name, name)
	if err != nil {
		return trust.Issued{}, err
	}
	return issue.Credential(path)
}
