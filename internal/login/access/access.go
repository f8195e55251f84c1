// Package access implements login list, audit and revoke, each in the file of that name. It compares the live connections with the rows
// (key-value entries) that a logins file requires.
package access

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/broker/evict"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// The kinds of [Identity].
const (
	kindLogin  = "login"  // admitted by the callout, or by a service that holds its key
	kindStatic = "static" // has a credential of its own
)

// Identity is a connection or an issued credential, as its signed tags describe it.
type Identity struct {
	Name    string      `json:"name"`
	Kind    string      `json:"kind"`
	Account string      `json:"account"`
	Profile string      `json:"profile,omitempty"`
	UserKey string      `json:"user_key,omitempty"`
	Rule    string      `json:"rule,omitempty"`
	Rows    []login.Ref `json:"rows,omitempty"` // the user's own row comes first

	// The remaining fields are set only for a connection.
	Server   string    `json:"server,omitempty"`
	ServerID string    `json:"server_id,omitempty"`
	CID      uint64    `json:"cid,omitempty"`
	IP       string    `json:"ip,omitempty"`
	Since    time.Time `json:"since,omitzero"`
	Identity string    `json:"identity,omitempty"` // of a login, as ISSUER/SUBJECT
	OfPlane  bool      `json:"-"`

	former  bool            // no rule gives a login this name any more
	who     issuer.Identity // zero for a static user, and for a login from an earlier release
	version string          // of its rule and profile
}

// Problem is a finding, or something that a command could not check.
type Problem struct {
	Reason string    `json:"reason"`
	Detail string    `json:"detail"`
	Hint   string    `json:"hint"`
	Holder *Identity `json:"holder,omitempty"`
}

// Coverage says whether every server answered and every row could be read.
type Coverage struct {
	Partial bool      `json:"partial"`
	Unknown []Problem `json:"unknown,omitempty"`
}

func (c *Coverage) miss(p Problem) { c.Partial, c.Unknown = true, append(c.Unknown, p) }

// missServers records the error of a scan, if there is one.
func (c *Coverage) missServers(err error) {
	switch {
	case errors.Is(err, evict.ErrIncomplete):
		c.miss(Problem{Reason: "servers", Detail: err.Error(), Hint: "run it again when every server answers"})
	case err != nil:
		c.miss(Problem{Reason: "servers", Detail: err.Error(), Hint: seeDocs})
	}
}

func (c Coverage) exitCode(findings []Problem) int {
	switch {
	case len(findings) > 0:
		return exit.CodeFindings
	case c.Partial:
		return exit.CodeFailed
	}
	return exit.CodeClean
}

const seeDocs = "see cotalctl explain rotation#revoke-a-login"

// connections is [Session.reachable] once all servers are accounted for.
func (s *Session) connections(ctx context.Context, coverage *Coverage) []Identity {
	s.complete(ctx, coverage)
	return s.reachable(ctx, coverage)
}

// reachable lists the live connections, except this command's own, and except any whose tags the server does not report.
func (s *Session) reachable(ctx context.Context, coverage *Coverage) []Identity {
	conns, err := s.sweep(ctx, sorted.Keys(s.accounts)...)
	conns = slices.DeleteFunc(conns, s.owns)
	coverage.missServers(err)
	holders, old := []Identity{}, map[string]bool{}
	for _, c := range conns {
		if !c.TagsUnknown {
			holders = append(holders, s.holderOf(c))
		} else if !old[c.ServerID] {
			old[c.ServerID] = true
			coverage.miss(Problem{Reason: "servers", Detail: "server " + c.ServerName + " does not show the tags of logins",
				Hint: "upgrade it to " + serverfacts.ShowsCalloutTags.Since()})
		}
	}
	slices.SortFunc(holders, func(a, b Identity) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Server, b.Server), cmp.Compare(a.CID, b.CID))
	})
	return holders
}

func (s *Session) holderOf(c evict.Conn) Identity {
	h := Identity{Kind: kindStatic, Account: s.accounts[c.Account], Profile: c.Tag("profile"), UserKey: c.UserKey,
		Server: c.ServerName, ServerID: c.ServerID, CID: c.CID, IP: c.IP, Since: c.Start.UTC().Truncate(time.Second)}
	h.OfPlane = slices.Contains(c.Tags, servicehandle.PlaneMark)
	if p := s.Rules.Contract.Profiles[h.Profile]; p != nil {
		h.Name = login.UserName(p, c.Tags)
	} else if !nkeys.IsValidPublicAccountKey(c.Account) {
		h.Name = c.User // in configuration mode the server has verified the user name
	}
	h.Name = cmp.Or(h.Name, c.UserKey, "(unnamed)")
	byCallout := c.UserKey == "" && !nkeys.IsValidPublicUserKey(c.User) // a bearer JWT shows its key as the user
	if h.Profile != "" && (byCallout || slices.Contains(c.Tags, login.HeldTag)) {
		h.Kind = kindLogin
		h.Rule, h.Rows = login.ParseTags(c.Tags)
		h.who = issuer.IdentityIn(c.Tags)
		if h.who.Subject != "" && s.Plane == nil { // a plane revokes principals
			h.Identity = h.who.String()
		}
		h.version = issuer.VersionIn(c.Tags)
		if rule := s.ruleOf(h.version); rule != nil && h.Rule == "" {
			h.Rule = rule.ID
		}
		if byCallout && s.Rules.Contract.Profiles[h.Profile] == nil {
			h.Name = cmp.Or(c.User, h.Name) // the callout has chosen it
		}
		h.former = !slices.ContainsFunc(s.Rules.List, func(r *login.Rule) bool { return !r.Refuses && r.Produces(h.Name) })
	} else if s.Plane != nil && c.UserKey != "" && !s.isService(h) {
		h.Rows = s.Plane.StaticRows(c.UserKey, c.Tags)
	}
	return h
}

// ruleOf returns the rule that a login's version names, or nil if that has been edited since.
func (s *Session) ruleOf(version string) *login.Rule {
	_, digest, _ := strings.Cut(version, ".")
	return slice.Find(s.Rules.List, func(rule *login.Rule) bool { return digest != "" && s.file.ByRule[rule.ID] == digest })
}

// isService reports whether h is a service with its own credential, and so needs no row. That is so if no login rule grants its profile, or
// if the profile is one of the plane's service profiles, or the connection is the plane's own.
func (s *Session) isService(h Identity) bool {
	if h.Kind != kindStatic || s.Rules.Contract.Profiles[h.Profile] == nil {
		return false
	}
	return h.OfPlane || s.Plane != nil && slices.Contains(s.Plane.ServiceProfiles(), h.Profile) ||
		!slices.ContainsFunc(s.Rules.List, func(r *login.Rule) bool { return !r.Refuses && r.Profile.Name == h.Profile })
}

// issued returns the recorded static credentials that can still connect to an account used by logins.
func (s *Session) issued() (holders []Identity, err error) {
	if s.dir == nil {
		return nil, s.unread
	}
	claims := map[string]*jwt.AccountClaims{} // read afresh, because the plane may have revoked keys since Open
	for id, name := range s.accounts {
		account, err := s.storedAccount(name)
		if err != nil {
			return nil, err
		}
		claims[id] = account.Claims
	}
	records, err := s.dir.Issued(s.Rules.Space, s.Now())
	for _, i := range records {
		account := claims[i.Account]
		if account == nil || account.Revocations.IsRevoked(i.User, time.Unix(i.IssuedAt, 0)) ||
			i.Issuer != i.Account && !account.SigningKeys.Contains(i.Issuer) {
			continue
		}
		holders = append(holders, s.holderOf(evict.Conn{Account: i.Account, UserKey: i.User, Tags: append(i.Tags, "profile:"+i.Profile)}))
	}
	return holders, err
}
