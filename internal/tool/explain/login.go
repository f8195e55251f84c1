package explain

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
	"github.com/cotalctl/cotalctl/internal/tool/explain/decision"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

const issueAgain = "Issue the credential again."

// loginMends replaces the advice of the audit checks, which is written for auditors, with advice for a user who wants to log in.
var loginMends = map[string]string{
	"A031": "Issue the credential again with a later expiry.",
	"A035": "Wait until it is valid, or change that limit and sign the user or account again.",
	"A047": "To restore the user's access, issue a credential with a new key.",
	"A052": "Sign it again with a key that its account or operator lists. With a signing key, issuer_account must be the account's public key.",
}

// Unusable explains a .creds file that has only a seed, or whose seed cannot sign for its JWT. It reports false for any other content.
func Unusable(name string, data []byte) (decision.Decision, bool) {
	var bad *mint.CredsError
	_, err := mint.ReadCreds(data)
	if _, noSeed := nkeys.ParseDecoratedUserNKey(data); err != nil && noSeed == nil && !bytes.Contains(data, []byte("eyJ")) { // every JWT begins so
		return decision.Decision{Op: "connect", Subject: name, Verdict: decision.LoginRefused,
			Cause: "the file has only an nkey's seed, so as a credential file it makes the client send neither a JWT nor the nkey",
			Mend:  "If the server lists that nkey, give the file with the client's nkey option (--nkey). Under an operator, use the user's .creds file."}, true
	}
	if !errors.As(err, &bad) || bad.Fault != mint.FaultMismatch {
		return decision.Decision{}, false
	}
	token, _ := jwt.ParseDecoratedJWT(data)
	claims, err := jwt.DecodeUserClaims(token)
	return decision.Decision{Op: "connect", Subject: name, Verdict: decision.LoginRefused,
		Cause: "the seed in the file does not match its JWT", Mend: issueAgain}, err == nil && !claims.BearerToken
}

// waysIn returns the limits on how the user connects. The one on connection types counts only for an ordinary client.
func (u *User) waysIn(ordinary bool) (limits []decision.Other) {
	if ordinary && !u.Admits(jwt.ConnectionTypeStandard) {
		limits = append(limits, decision.Other{Cause: "can log in only by " + strings.Join(u.Types, ", ") + ": an ordinary client is refused",
			Mend: "Connect that way, or add STANDARD to its allowed_connection_types."})
	}
	if u.needsProxy() {
		limits = append(limits, decision.Other{Cause: "can log in only through a trusted proxy",
			Mend: "Connect through it, or remove proxy_required, which lets the user bypass the proxy."})
	}
	return limits
}

// obstacles returns why a server refuses the login now, and the limits that refuse only some clients.
func (u *User) obstacles() (refusals []decision.Other, limits []string) {
	limits = slice.Map(u.waysIn(true), func(o decision.Other) string { return o.Cause })
	if u.JWT == nil {
		return u.closedAccount(), limits
	}
	ctx := checks.Context{Estate: u.Input.Estate, Now: u.Input.Now}
	hits := ctx.Run(u.User.User)
	if u.Account != nil {
		hits = append(hits, slices.DeleteFunc(ctx.Run(u.Account), func(h checks.Hit) bool { return !h.LocksOut })...)
	}
	for _, h := range hits {
		says := cmp.Or(h.Why, h.Says)
		if h.Ended || h.LocksOut {
			mend := loginMends[h.Code]
			if mend == "" || h.NeedsBearer || h.Fix == checks.CorrectEntry {
				mend = u.Input.Mend(u.User.User, h)
			}
			if h.Code == "A031" || h.Code == "A052" {
				mend = cmp.Or(u.renewal(), mend)
			}
			refusals = append(refusals, decision.Other{Cause: says + " [" + h.Code + "]", Mend: mend})
		} else if h.Code == "A035" || h.Code == "A058" {
			limits = slice.AppendNew(limits, says)
		}
	}
	if len(u.Servers) == 0 && len(u.Input.Estate.Servers) > 0 {
		stale := OfServers(u.Input, func(h checks.Hit) bool { return h.Code == checks.StaleJWT && h.LocksOut && u.Account.Operator != nil })
		refusals = append(refusals, append(stale, decision.Other{Cause: "none of the given server configurations trusts the operator of its account",
			Mend: "If the operator has gained a signing key, write its new JWT into the configuration and restart the server. " +
				"Otherwise use a credential that was issued for this server."})[0])
	}
	return refusals, limits
}

// OfServers returns the findings of the audit about the given server configurations that wanted selects.
func OfServers(in *input.Input, wanted func(checks.Hit) bool) (causes []decision.Other) {
	if in.Estate == nil {
		return nil
	}
	for _, s := range in.Estate.Servers {
		for _, h := range slice.Filter(in.HitsOf(s), wanted) {
			causes = append(causes, decision.Other{Cause: s.Hide(fmt.Sprintf("%s:%d %s [%s]", h.At.File, h.At.Line, h.Says, h.Code)), Mend: in.Mend(s, h)})
		}
	}
	return causes
}

// Suspects returns what in the files can refuse a login of the user, the certain causes first. by is the connection type, or "" if it is
// not known.
func (u *User) Suspects(by string) (causes []decision.Other) {
	add := func(condition bool, cause, mend string) {
		if condition {
			causes = append(causes, decision.Other{Cause: u.Called + " " + cause, Mend: mend})
		}
	}
	types, mqtt := strings.Join(u.Types, ", "), strings.HasPrefix(by, jwt.ConnectionTypeMqtt)
	add(u.CalloutDecides(), checks.CalloutDecides, checks.BypassCallout)
	add(by != "" && !u.Admits(by), "can log in only by "+types+", and this connection is "+by, "Connect that way, or add "+by+" to its allowed_connection_types.")
	if mqtt && u.JWT != nil && !u.Limits.BearerToken && u.Known() {
		tried, _ := u.Input.Trial(u.User.User, u.Called).AsBearer()
		add(true, "is no bearer token, and an MQTT client cannot sign", input.MendOf(tried))
	}
	add(mqtt && u.Login.ID != nil && u.Login.ID.Name == "nkey", "has an nkey, and an MQTT client cannot sign", "Give the client a user with a password.")
	for _, limit := range u.waysIn(by == "") {
		add(true, limit.Cause, limit.Mend)
	}
	if u.JWT != nil {
		add(len(u.Limits.Src) > 0, "can log in only from "+strings.Join(u.Limits.Src, ", "),
			"Connect from there, or issue the credential with the client's address. Behind a proxy, the proxy's address counts.")
		add(len(u.Limits.Times) > 0, "can log in only at certain hours", "Connect in those hours, or issue the credential without times.")
	}
	return causes
}

// login decides whether a server would accept the user now. For Allow, Cause contains only remarks.
func (u *User) login() decision.Decision {
	refusals, limits := u.obstacles()
	d := decision.Decision{Verdict: decision.Allow, Cause: lines(limits...), Partial: slices.Concat(u.Input.Partial, u.notLookedAt())}
	if u.live != nil {
		refusals, d.Cause = u.live.correct(refusals, d.Cause)
	}
	switch {
	case len(refusals) > 0:
		var causes, mends []string
		for _, r := range refusals {
			causes, mends = append(causes, r.Cause), slice.AppendNew(mends, r.Mend)
		}
		d.Verdict, d.Cause, d.Mend = decision.LoginRefused, lines(append(causes, d.Cause)...), lines(mends...)
		d.Basis = refusals[0].Basis
	case u.CalloutDecides():
		d.Verdict, d.Cause, d.Mend = decision.NotKnown, u.Called+" "+checks.CalloutDecides, checks.BypassCallout
	case u.powers() == nil && u.JWT == nil && u.Server == nil:
		d.Verdict, d.Cause = decision.NotKnown, "neither the server nor a file says what "+u.Called+" may do"
		d.Mend = "Add --in with the server's configuration."
	case u.powers() == nil && u.JWT == nil:
		d.Verdict, d.Cause = decision.NotKnown, "the permissions of "+u.Called+" depend on a variable that is not set"
		d.Mend = "Set the variables that the server is started with."
	case u.powers() == nil:
		d.Verdict, d.Cause = decision.NotKnown, lines("the permissions are not in this credential: its account's JWT holds them", d.Cause)
		d.Mend = "Add --in with the account's JWT or its nsc store, --dir with its space directory, or --server URL."
	}
	return d
}

func (u *User) notLookedAt() (notes []string) {
	if u.live != nil && u.live.unreported != "" {
		return []string{u.live.unreported}
	}
	if u.JWT == nil || u.live != nil && u.live.refusal == "" {
		return nil
	}
	if u.Account == nil {
		notes = []string{"not checked: the account's JWT (revocations, signing keys, default permissions, limits); give it with --in"}
	}
	if n := mint.ConnectBytes(u.Size, ""); n > inventory.DefaultControlLine && len(u.Servers) == 0 && !u.InSpace() {
		notes = append(notes, fmt.Sprintf("not checked: the server's max_control_line; the default of %d refuses this CONNECT of %d bytes, "+
			"except on nats-server %s",
			inventory.DefaultControlLine, n, serverfacts.LimitsConnectSeparately.Since()))
	}
	return notes
}

// Incomplete reports whether a file or a server that was named could not be read.
func (u *User) Incomplete() bool {
	return u.Unread() || u.live != nil && u.live.unreported != ""
}

func (u *User) needsProxy() bool { return inventory.TermsOf(u.User.User, u.Input.Now).ProxyRequired }

// closedAccount returns a refusal if the user's account in a server configuration has max_connections: 0.
func (u *User) closedAccount() []decision.Other {
	for n := u.Login.ID; n != nil; n = n.Parent {
		if limit := n.Get("limits", "max_connections"); limit != nil && limit.Value == int64(0) {
			return []decision.Other{{Cause: "its account allows 0 connections", Mend: "Raise or remove the limit at " + limit.At.String() + "."}}
		}
	}
	return nil
}

// nothingToMend returns the advice for an allowed call. That is "Nothing." only if no condition or doubt remains.
func (u *User) nothingToMend(d decision.Decision) string {
	switch {
	case u.needsProxy():
		return "Connect through a trusted proxy: a direct login is refused."
	case !u.Admits(jwt.ConnectionTypeStandard):
		return "Connect by " + strings.Join(u.Types, " or ") + "."
	case len(d.Partial) > 0:
		return "Check what is listed as partial: it may change the answer."
	}
	return "Nothing."
}
