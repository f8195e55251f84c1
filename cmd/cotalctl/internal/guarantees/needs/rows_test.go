//go:build integration

package needs

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/needs"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// need is a row that a process uses with a profile. The row "" stands for the login itself.
type need struct{ process, profile, row string }

func (n need) String() string { return strings.TrimSpace(n.process + " " + n.profile + " " + n.row) }

// noRow is the row of a use that nothing in the profile grants.
const noRow = "(no row)"

// holder is a login with its grants.
type holder struct {
	profile string
	grants  []compile.Grant
}

// reader finds the rows behind the traffic of a site.
type reader struct {
	*site
	evaluator *compile.Evaluator
	holders   map[*login]holder
	done      int             // the number of uses that it has read
	used      map[need]string // with an example
}

func newReader(s *site) *reader {
	return &reader{site: s, evaluator: compile.NewEvaluator(s.space.Contract, s.space.Topology), holders: map[*login]holder{}, used: map[need]string{}}
}

// read returns all that was used so far. A use counts for each row that grants it.
func (r *reader) read() map[need]string {
	seen := r.tap.traffic()
	for _, l := range seen.logins[len(r.holders):] {
		if l.Pass != "" {
			r.holders[l] = r.ofToken(l)
		} else {
			r.holders[l] = r.ofJWT(l)
		}
		r.used[need{l.process, r.holders[l].profile, ""}] = "login " + l.Name
	}
	for _, u := range seen.uses[r.done:] {
		h := r.holders[u.by]
		for _, row := range h.rowsOf(u) {
			r.used[need{u.by.process, h.profile, row}] = string(u.dir) + " " + u.entry.String()
		}
	}
	r.done = len(seen.uses)
	return r.used
}

func (h holder) rowsOf(u use) (rows []string) {
	for _, g := range h.grants {
		inQueue := g.Entry.Queue == "" || g.Entry.Queue == u.entry.Queue
		if !g.Deny && g.Dir == u.dir && inQueue && subject.Covers(g.Entry.Pattern, u.entry.Pattern) {
			rows = append(rows, g.Row.ID)
		}
	}
	if rows == nil {
		return []string{noRow}
	}
	return rows
}

// ofJWT traces each permission of a credential back to its rows.
func (r *reader) ofJWT(l *login) holder {
	c := r.space.Contract
	claims := must(jwt.DecodeUserClaims(l.JWT))(r.t)
	h := holder{profile: tagOf(claims, "profile", claims.Name)}
	if c.Profiles[h.profile] == nil {
		return h
	}
	set := must(r.evaluator.Open(c.Profiles[h.profile], tagOf(claims, "space", string(name)), nil))(r.t)
	rows := slices.DeleteFunc(slices.Collect(c.RowsOf(h.profile)), func(row *contract.Row) bool { return r.elsewhere(row, claims) })
	for dir, allowed := range map[compile.Dir][]string{compile.Pub: claims.Pub.Allow, compile.Sub: claims.Sub.Allow} {
		for _, text := range allowed {
			entry := must(subject.ParseEntry(text))(r.t)
			ids := set.Rows(dir, false, entry)
			for _, row := range rows {
				if slices.Contains(ids, row.ID) {
					h.grants = append(h.grants, compile.Grant{Row: row, Dir: dir, Entry: entry})
				}
			}
		}
	}
	return h
}

func tagOf(user *jwt.UserClaims, key, otherwise string) string {
	for _, tag := range user.Tags {
		if value, is := strings.CutPrefix(tag, key+":"); is {
			return value
		}
	}
	return otherwise
}

// elsewhere reports whether a row names another account than the user's.
func (r *reader) elsewhere(row *contract.Row, user *jwt.UserClaims) bool {
	accounts := r.space.Topology.Accounts
	if !slices.Contains(accounts, row.Account) {
		return false
	}
	account := must(r.space.Dir.Account(string(name), keydir.AccountID(accounts, row.Account)))(r.t)
	return account.Public != cmp.Or(user.IssuerAccount, user.Issuer)
}

// ofToken compiles the grants that the callout gives for the login token of a service.
func (r *reader) ofToken(l *login) holder {
	var token struct {
		Profile string
		Params  params
		Act     struct{ Owner, Actor, LifecycleUID, InstanceID string }
	}
	payload := must(base64.RawURLEncoding.DecodeString(strings.Split(l.Pass, ".")[1]))(r.t)
	natstest.OK(r.t, json.Unmarshal(payload, &token))
	values := params{compile.SpaceParam: string(name), "connId": l.User, "owner": token.Act.Owner, "actor": token.Act.Actor,
		"uid": cmp.Or(token.Act.LifecycleUID, token.Act.InstanceID)}
	maps.Copy(values, token.Params)
	profile, _, _ := strings.Cut(token.Profile, "-in-")
	grants := must(needs.Grants(r.space.Contract, r.space.Topology, profile, compile.Input{Values: values}))(r.t)
	return holder{profile, slices.Concat(sorted.Values(grants)...)}
}
