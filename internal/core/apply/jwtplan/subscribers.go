package jwtplan

import (
	"cmp"
	"context"
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/assess"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// Rescoped is the scope of a signing key before and after a run.
type Rescoped struct {
	Profile  string
	Had, Has *jwt.UserScope // Had may be nil
}

func (s Rescoped) narrows() bool {
	return s.Had != nil && (assess.MayNarrow(s.Had.Template.Sub, s.Has.Template.Sub) || assess.MayLockOut(s.Had.Template, s.Has.Template))
}

// Subscribers returns the clients of an account whose scope, given by its key, may take subscriptions away or lock them out. It leaves
// out the users in revoked. With an error, it returns those that it has.
func Subscribers(ctx context.Context, links []*accounts.Link, account *jwt.AccountClaims, scopes map[string]Rescoped,
	revoked map[string][]keydir.Issued) (clients []assess.Client, unseen error) {
	if !slices.ContainsFunc(sorted.Values(scopes), Rescoped.narrows) {
		return nil, nil
	}
	for _, l := range slice.Filter(links, func(l *accounts.Link) bool { return l.Local == nil }) {
		users, err := l.Subscribers(ctx, account.Subject)
		unseen = cmp.Or(unseen, err)
		for _, u := range users {
			scope := scopes[u.Issuer]
			if !scope.narrows() || revoked[u.User] != nil {
				continue
			}
			claims := &jwt.UserClaims{ClaimsData: jwt.ClaimsData{Subject: u.User, Name: u.Name}}
			claims.Tags = u.Tags
			under := func(s *jwt.UserScope) jwt.Permission {
				expanded, _ := inventory.Expand(jwt.Permissions{Sub: s.Template.Sub}, claims, account)
				return expanded.Sub
			}
			clients = append(clients, assess.Client{User: cmp.Or(u.Name, u.User), Profile: scope.Profile, Subscriptions: u.Subscriptions,
				Had: under(scope.Had), Has: under(scope.Has), Release: u.Release,
				IP: u.IP, Type: u.Type, Was: scope.Had.Template, Is: scope.Has.Template})
		}
	}
	return clients, unseen
}

// NoteSubscriptions adds to the plan the live subscriptions that end in an account, and who is locked out of it.
func (r *Planner) NoteSubscriptions(links []*accounts.Link, label string, account *jwt.AccountClaims, scopes map[string]Rescoped) {
	clients, unseen := Subscribers(r.Req.Context, links, account, scopes, r.revokeIndex.of(r.Revoke))
	r.Plan.Add(assess.Subscriptions(label, clients, unseen)...)
	for _, c := range slice.Filter(clients, func(c assess.Client) bool { return c.LockedOut() != "" }) {
		r.Plan.Disconnect = sorted.Set(r.Plan.Disconnect, []string{c.User})
	}
}
