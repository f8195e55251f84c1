package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/jwtsize"
)

// judgeAccountClaims (D023) fails if an account allows more than is declared.
func judgeAccountClaims(j *judging) []Result {
	hint := "find out which program added it, such as nsc, and remove it there, because what others add is kept; then " + j.hintPush()
	return j.perAccount(idAccountClaims, "only the declared claims", func(c *accountCase) bool { return c.expect != nil },
		func(c *accountCase, _ *member, a *Accountz) (string, Status, string) {
			if a.Claims == nil {
				return "no JWT", Skip, "see " + idAccountJWT
			}
			beyond := compare(a.Claims, &c.expect.Claims, c.now).granted
			switch {
			case !c.hasExpectedJWT():
				beyond = undeclared(a.Claims, &c.expect.Claims)
			case a.Claims.SHA256 == c.want.SHA256:
				beyond = c.expect.Beyond
			}
			if len(beyond) > 0 {
				return c.verdict(idAccountClaims, a, beyond, hint)
			}
			if live := a.unexplained(); len(live) > 0 {
				return "active on the server, but not in the JWT: " + listed(live), Fail, "restart this server; find out who changed the account there"
			}
			return fmt.Sprintf("%d mappings, imports and exports", len(a.Claims.Grants)), Pass, ""
		})
}

// undeclared lists what got allows beyond the declaration want. It is used when the expected JWT is unknown, so limits and missing settings
// are ignored.
func undeclared(got, want *Claims) []string {
	out := missingFrom(want.Grants, got.Grants, "")
	var d difference
	d.settings(got, want)
	limited := got.Publish == ReachLimited && got.Subscribe == ReachLimited
	return append(out, slices.DeleteFunc(d.granted, func(s string) bool {
		return strings.HasPrefix(s, "no ") || limited && strings.HasPrefix(s, "default permissions ")
	})...)
}

// unexplained lists the mappings, imports and exports that are active on the server but not in its JWT.
func (a *Accountz) unexplained() []string {
	var out []string
	said := func(line string) bool {
		return slices.ContainsFunc(a.Claims.Grants, func(g string) bool {
			rest, ok := strings.CutPrefix(g, line)
			return ok && (rest == "" || rest[0] == ' ' || rest[0] == ',')
		})
	}
	for _, m := range a.Mappings {
		if !said(mapping(m)) {
			out = append(out, mapping(m))
		}
	}
	for _, line := range slices.Concat(a.Imports, a.Exports) {
		if !said(line) {
			out = append(out, line)
		}
	}
	return out
}

// judgeRevocations (D024) checks that each server enforces the revocations, and that no revoked user is connected.
func judgeRevocations(j *judging) []Result {
	return j.perAccount(idRevocations, "all revocations active, and no revoked user connected", anyAccount,
		func(c *accountCase, m *member, a *Accountz) (string, Status, string) {
			if a.Claims == nil {
				return "no JWT", Skip, "see " + idAccountJWT
			}
			inForce := map[string]int64{}
			for key, at := range a.Revoked {
				inForce[key] = at.Unix()
			}
			users, why, hint := c.users(m.ID)
			var faults []string
			for _, r := range unrevoked(inForce, c.want.Revocations) {
				faults = append(faults, "not revoked: "+r)
			}
			for _, u := range users {
				if revokedAt(inForce, u.User, u.IssuedAt) || revokedAt(c.want.Revocations, u.User, u.IssuedAt) {
					faults = append(faults, "connected though revoked: "+u.String())
				}
			}
			switch {
			case len(faults) > 0:
				return c.verdict(idRevocations, a, faults, j.hintPush()+", and close any connections that remain")
			case why != "":
				return why, Skip, hint
			}
			if warning := jwtsize.RevocationsWarning(inForce, a.JWTBytes, m.varz.MaxPayload); warning != "" {
				return "the account " + warning, Pass, jwtsize.RevocationsRemedy
			}
			return fmt.Sprintf("%d active", len(inForce)), Pass, ""
		})
}

// judgeSigners (D025) fails on a signing key that the space directory does not know.
func judgeSigners(j *judging) []Result {
	return j.perAccount(idSigners, "only keys that the directory knows", (*accountCase).hasExpectedJWT,
		func(c *accountCase, _ *member, a *Accountz) (string, Status, string) {
			if a.Claims == nil {
				return "no JWT", Skip, "see " + idAccountJWT
			}
			if differing := compare(a.Claims, c.want, c.now).signers; len(differing) > 0 {
				hint := j.hintPush() // revoking a key of the directory would lock its users out
				if unknown := slice.Filter(differing, func(line string) bool { return !strings.HasPrefix(line, otherScope) }); len(unknown) > 0 {
					hint = "this key can sign any user: find out who added it, and remove it with " + j.revocation(unknown)
				}
				return c.verdict(idSigners, a, differing, hint)
			}
			var lost []string
			seedless := map[string]bool{}
			for _, s := range c.want.Signers {
				seedless[s.Key] = true
			}
			for _, key := range c.expect.Known {
				delete(seedless, key)
			}
			for _, s := range a.Claims.Signers {
				if seedless[s.Key] && !contract.IsFixtureKey(s.Key) {
					lost = append(lost, "signing key "+s.Key+", whose seed is not in the directory")
				}
			}
			if len(lost) > 0 {
				return listed(lost), Fail, "restore its seed from where it is kept, or remove the key with " + j.revocation(lost)
			}
			return textfmt.Count(len(a.Claims.Signers), "signing key"), Pass, ""
		})
}

// judgeUsable (D026) checks that clients can use each account on each server.
func judgeUsable(j *judging) []Result {
	out := j.perAccount(idUsable, "a valid, complete account, with JetStream if its JWT allows it", anyAccount,
		func(c *accountCase, m *member, a *Accountz) (string, Status, string) {
			const renew = "sign the account again and push it: until then its users cannot connect"
			switch {
			case a == nil && c.absence() == idUsable && c.notFound(m.ID):
				return "the server does not have the account: its JWT expired at " + stamp(c.want.Expires), Fail, renew
			case a == nil:
				return "the server does not have the account", Skip, "see " + idAccountJWT
			case a.Claims != nil && (a.Expired || a.Claims.expired(c.now)):
				return c.verdict(idUsable, a, []string{"expired at " + stamp(a.Claims.Expires)}, renew)
			case !a.Complete:
				return "incomplete", Fail, "this server does not know an account that it imports from: push or preload that account too; " +
					"or the account's storage limits exceed the server's: lower them"
			case a.Claims != nil && a.Claims.JetStream && !a.JetStream && m.varz.JetStream != nil:
				return "JetStream is off for the account", Fail, "its JWT allows JetStream: see the server's log for why it is off"
			}
			return "valid, " + textfmt.Count(a.Connections, "connection"), Pass, ""
		})
	for _, c := range j.accounts() {
		out = append(out, j.connectionLimit(c)...)
		out = append(out, j.storageLimits(c)...)
	}
	return out
}

// storageLimits reports an account that uses 90 % of its disk or memory. A server refuses the message that would exceed the limit, so a
// full account stays just below it. It therefore fails from 98 %, if a message of max_payload no longer fits.
func (j *judging) storageLimits(c *accountCase) (out []Result) {
	if c.absent || c.want == nil {
		return nil
	}
	used, largest := map[string]int64{}, int64(0)
	for _, m := range j.usable() {
		if z, _ := c.Streams.good(m.ID); z != nil && z.Account == c.Key {
			used["disk"], used["memory"] = max(used["disk"], clamp(z.Store)), max(used["memory"], clamp(z.Memory))
			largest += int64(m.varz.MaxPayload) // each replica counts
		}
	}
	for _, kind := range []string{"disk", "memory"} {
		most := c.want.Limits[kind]
		if left := most - used[kind]; most > 0 && left <= most/10 {
			r := Result{Object: c.object(), Status: Pass, Got: fmt.Sprintf("%s: %s of %s in use", kind, textfmt.Size(used[kind]), textfmt.Size(most)),
				Want: "room for a message of max_payload", Hint: hintAccountFull}
			if left < largest && left <= most/50 {
				r.Status = Fail
			}
			out = append(out, r)
		}
	}
	return out
}

// connectionLimit sums the connections of all servers, because the account's limit applies to the sum.
func (j *judging) connectionLimit(c *accountCase) []Result {
	if c.absent || c.want == nil || c.want.Limits["connections"] <= 0 {
		return nil
	}
	most, n := int(c.want.Limits["connections"]), 0
	all := len(j.gone()) == 0
	for _, m := range j.view.members {
		why, _ := m.unreadable()
		a, err, _, _ := c.answerOf(m.ID)
		switch {
		case why == "" && a != nil:
			n += a.Connections
		case why != "" || !unloaded(err): // a server that has not loaded the account has no connections to it
			all = false
		}
	}
	r := Result{Object: c.object(), Status: Pass, Got: textfmt.Count(n, "connection"), Want: fmt.Sprintf("fewer than %d", most)}
	const hint = "raise the account's connection limit, or close some connections"
	switch {
	case n >= most:
		r.Status, r.Hint = Fail, hint
	case !all:
		return nil // other results, or D001, already name the silent servers
	case n*10 >= most*9:
		r.Hint = hint
	}
	return []Result{r}
}

// judgeFixtureKeys (D027) fails if an account trusts one of the public fixture keys.
func judgeFixtureKeys(j *judging) []Result {
	return j.perAccount(idFixtureKeys, "no fixture key is trusted", anyAccount,
		func(c *accountCase, m *member, a *Accountz) (string, Status, string) {
			users, why, hint := c.users(m.ID)
			var faults []string
			if contract.IsFixtureKey(c.Key) {
				faults = append(faults, "the account is "+c.Key)
			}
			if a.Claims != nil {
				for _, s := range a.Claims.Signers {
					if contract.IsFixtureKey(s.Key) {
						faults = append(faults, "signing key "+s.Key)
					}
				}
			}
			for _, u := range users {
				if contract.IsFixtureKey(u.Issuer) {
					faults = append(faults, u.String()+" signed by "+u.Issuer)
				}
			}
			const remedy = "this key is public, so anyone can sign with it: remove it from the account, and mint its users again"
			switch {
			case len(faults) > 0 && a.Claims != nil:
				return c.verdict(idFixtureKeys, a, faults, remedy)
			case len(faults) > 0:
				return listed(faults), Fail, remedy
			case why != "":
				return why, Skip, hint
			}
			return "none", Pass, ""
		})
}
