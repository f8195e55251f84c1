package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// accountCase pairs the servers' answers about one account with the expectations for that account.
type accountCase struct {
	*AccountView
	expect *ExpectAccount // nil if nothing is expected
	want   *Claims        // the space directory's JWT, else the newest one seen; nil if there is neither
	now    time.Time
	all    []AccountView // every account in the snapshot
	absent bool          // the snapshot does not include this account
}

func (c *accountCase) object() string { return "account " + c.Name }

// hasExpectedJWT reports whether the account's JWT in the space directory is known.
func (c *accountCase) hasExpectedJWT() bool { return c.expect != nil && c.expect.Claims.SHA256 != "" }

// accounts returns the accounts in the snapshot, followed by the expected accounts that it lacks.
func (j *judging) accounts() []*accountCase {
	if j.cases != nil {
		return j.cases
	}
	var out []*accountCase
	expected := map[string]*ExpectAccount{}
	for i := range j.expect.Accounts {
		expected[j.expect.Accounts[i].Key] = &j.expect.Accounts[i]
	}
	j.caseOf = map[string]*accountCase{}
	for i := range j.snap.Accounts {
		c := &accountCase{AccountView: &j.snap.Accounts[i], now: j.snap.Taken, all: j.snap.Accounts}
		c.expect, j.caseOf[c.Key] = expected[c.Key], cmp.Or(j.caseOf[c.Key], c)
		if c.hasExpectedJWT() {
			c.want = &c.expect.Claims
		} else {
			c.want = c.newest(j.view)
		}
		out = append(out, c)
	}
	for i := range j.expect.Accounts {
		if e := &j.expect.Accounts[i]; j.caseOf[e.Key] == nil {
			j.caseOf[e.Key] = &accountCase{AccountView: &AccountView{Name: e.Name, Key: e.Key}, expect: e, want: &e.Claims, absent: true}
			out = append(out, j.caseOf[e.Key])
		}
	}
	j.cases = out
	return out
}

// account returns the one of accounts that the topology calls name, or nil.
func (j *judging) account(name string) *accountCase {
	j.accounts()
	return j.caseOf[j.expect.Keys[name]]
}

// newest is the newest JWT that a server or a resolver holds.
func (c *accountCase) newest(v *view) *Claims {
	var all []*Claims
	for _, m := range v.members {
		if a, _ := c.Accountz.good(m.ID); a != nil && a.Claims != nil && !m.unlinked {
			all = append(all, a.Claims)
		}
	}
	for _, copied := range c.copies() {
		if copied.Claims != nil && copied.Claims.Key == c.Key && v.trusts(c, copied.Claims.Issuer) {
			all = append(all, copied.Claims)
		}
	}
	if len(all) == 0 {
		return nil
	}
	return slices.MaxFunc(all, func(a, b *Claims) int {
		return cmp.Or(cmp.Compare(a.IssuedAt, b.IssuedAt), cmp.Compare(a.SHA256, b.SHA256))
	})
}

func (c *accountCase) copies() []Copy {
	if c.Lookup == nil {
		return nil
	}
	return c.Lookup.Copies
}

// trusts reports whether issuer is an operator key: it signed the expected JWT or any account that a server accepted, or a server lists it
// as an operator.
func (v *view) trusts(c *accountCase, issuer string) bool {
	if c.hasExpectedJWT() && c.expect.Claims.Issuer == issuer {
		return true
	}
	for _, m := range v.members {
		if m.unlinked {
			continue
		}
		if m.varz != nil && slices.Contains(m.varz.Operators, issuer) {
			return true
		}
		for i := range c.all {
			if a, _ := c.all[i].Accountz.good(m.ID); a != nil && a.Claims != nil && a.Claims.Issuer == issuer {
				return true
			}
		}
	}
	return false
}

// accountJudge checks one server's view of one account.
type accountJudge func(c *accountCase, m *member, a *Accountz) (got string, status Status, hint string)

// perAccount returns a check's results, one for each account and server. D021 or D026 reports a server that lacks the account.
func (j *judging) perAccount(id, want string, asked func(*accountCase) bool, judge accountJudge) []Result {
	var out []Result
	for _, c := range j.accounts() {
		if !asked(c) {
			continue
		}
		if c.absent {
			out = append(out, Result{Object: c.object(), Status: Skip, Got: notInSnapshot.why, Want: want, Hint: notInSnapshot.hint})
			continue
		}
		for _, m := range j.view.members {
			r := Result{Server: &m.Name, Object: c.object(), Want: want, Status: Skip}
			a, err := (*Accountz)(nil), (*APIError)(nil)
			if r.Got, r.Hint = m.unreadable(); r.Got == "" {
				a, err, r.Got, r.Hint = c.answerOf(m.ID)
			}
			switch {
			case r.Got != "":
			case unloaded(err) && m.leafNode(j.view):
				continue // a leaf node has its own accounts
			case unloaded(err) && id != idAccountJWT && id != idUsable:
				r.Got, r.Hint = "the server does not have the account", "see "+c.absence()
			case err != nil && !unloaded(err):
				r.Got, r.Hint = fmt.Sprintf("error %d: %s", err.Code, err.Description), "the server answered with an error; its log says why"
			default:
				r.Got, r.Status, r.Hint = judge(c, m, a)
			}
			out = append(out, r)
		}
	}
	return out
}

func anyAccount(*accountCase) bool { return true }

// answerOf returns a server's answer about the account, or a reason and a hint if there is none.
func (c *accountCase) answerOf(id string) (*Accountz, *APIError, string, string) {
	for _, a := range c.Accountz.Answers {
		if a.Server.ID == id && a.Malformed == nil {
			return a.Data, a.Error, "", ""
		}
	}
	why, hint := c.Accountz.noAnswer("ACCOUNTZ", id)
	return nil, nil, why, hint
}

// noAnswer explains why the round has no usable answer from a server that did answer VARZ.
func (r *Round[T]) noAnswer(what, id string) (why, hint string) {
	for _, a := range r.Answers {
		if a.Server.ID == id && a.Malformed != nil {
			return "a malformed answer to " + what + ": " + a.Malformed.Reason, "see " + idFanOut
		}
	}
	switch {
	case r.Refused != "":
		return r.Refused, hintRefused
	case r.Endless != "":
		return r.Endless, "run it again: the answers were cut off, so they prove nothing"
	}
	return "no answer to " + what, "raise --timeout; see whether the server is overloaded"
}

// notFound reports whether a server looked for the account and did not find it.
func (c *accountCase) notFound(id string) bool {
	if len(c.Connz) == 0 {
		return false
	}
	page, _ := c.Connz[0].good(id)
	return page != nil && page.Unknown
}

// leafNode reports whether m is outside the connected cluster and is configured as a leaf node.
func (m *member) leafNode(v *view) bool {
	return m.varz != nil && len(m.varz.LeafAccounts) > 0 && m.Cluster != v.home
}

// absence returns the ID of the check that explains why a server lacks the account.
func (c *accountCase) absence() string {
	if c.want != nil && c.want.expired(c.now) {
		return idUsable
	}
	return idAccountJWT
}

// maxListed limits the number of items that one result lists.
const maxListed = 6

func listed(lines []string) string {
	if n := len(lines) - maxListed; n > 0 {
		lines = append(slices.Clone(lines[:maxListed]), fmt.Sprintf("and %d more", n))
	}
	return strings.Join(lines, "; ")
}

// verdict turns faults in a server's account JWT into a result of check id. It fails if that JWT is the expected one, or differs only in what
// this check covers. Otherwise the result is a skip that names the check which reports the difference.
func (c *accountCase) verdict(id string, a *Accountz, faults []string, hint string) (string, Status, string) {
	if a.Claims.SHA256 != c.want.SHA256 {
		soleCheck := idAccountJWT // without the directory's JWT, it is not known which of two JWTs is right
		if c.hasExpectedJWT() {
			soleCheck = compare(a.Claims, c.want, c.now).soleCheck()
		}
		if soleCheck != id {
			return "the server has a different JWT", Skip, "see " + soleCheck
		}
	}
	return listed(faults), Fail, hint
}

// users returns the account's connections on one server. If the list may be incomplete, why and hint explain that.
func (c *accountCase) users(id string) (out []Connection, why, hint string) {
	total := 0
	listed := map[uint64]bool{} // pages overlap
	for _, p := range c.Connz {
		page, _ := p.good(id)
		if page == nil {
			for _, a := range p.Answers {
				if a.Server.ID == id && a.Error != nil {
					why = fmt.Sprintf("error %d: %s", a.Error.Code, a.Error.Description)
					return out, why, "the server answered CONNZ with an error; its log says why"
				}
			}
			why, hint = p.noAnswer("CONNZ", id)
			return out, why, hint
		}
		total = max(total, page.Total)
		for _, one := range page.Connections {
			if !listed[one.ID] {
				out = append(out, one)
			}
			listed[one.ID] = true
		}
	}
	if !c.listsAll(id, total) { // too many connections, or too many have closed meanwhile
		why = fmt.Sprintf("only %d of %d connections were checked", len(out), total)
		if len(out) >= total {
			why = census.ErrChurn.Error()
		}
		return out, why, "run again, or list them with nats server report connections"
	}
	return out, "", ""
}

// shortKey abbreviates a public key to a prefix that is long enough to search for.
func shortKey(key string) string { return textfmt.Cut(key, 12) }

func (u *Connection) String() string {
	text := "user " + shortKey(u.User)
	if p := u.profile(); p != "" {
		text += " (" + p + ")"
	}
	return text
}

func (u *Connection) profile() string {
	for _, tag := range u.Tags {
		if p, ok := strings.CutPrefix(tag, "profile:"); ok {
			return p
		}
	}
	return ""
}
