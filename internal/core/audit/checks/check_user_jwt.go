package checks

import (
	"cmp"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Codes of the checks of a lifetime.
const (
	NeverExpires = "A008"
	LongLived    = "A032"
)

// Bearer is the code for a JWT that logs in without its seed.
const Bearer = "A058"

var userJWTChecks = []*Check{{
	Code: "A003", Severity: Error, Title: "connection types are missing or too wide", Cite: fact("connection-types"),
	Brief: "may connect as a leaf node", Under: AllowAll, Common: true, User: ofJWT(connectionTypes),
	Why: "A user without connection types may connect as a leaf node, with a whole server behind it. Its permissions still apply, " +
		"except below `_R_.`, where replies of imported services travel. An MQTT login makes the server create streams in the account.",
	Fix:    "list the connection types that it uses; give leaf nodes and MQTT clients users of their own",
	Limits: "The check ignores which listeners the server has. The types of a scoped user are seen only with the account's JWT.",
}, {
	Code: NeverExpires, Severity: Error, Title: "the credential never expires", Cite: "jwt/v2: exp 0 never expires", Brief: "never expires",
	Under: AllowAll, Common: true, User: ofJWT(neverExpires),
	Why: "A JWT without `exp`, and every leaked copy of it, is valid until the user is revoked or the signing key is removed.",
	Fix: "arrange for its renewal, then issue it with an expiry; under a contract only a profile of lifetime none may lack one",
	Limits: "Any expiry passes this check; A032 reports long lifetimes. The deny-all sentinel of a callout is not reported if its account " +
		"JWT is in the input. For a profile with `expires: never` this is a warning.",
}, {
	Code: "A009", Severity: Error, Title: "the credential was issued in the future", Cite: fact("revocation"), User: ofJWT(issuedInFuture),
	Why:    "A revocation covers the JWTs that were issued up to its time. A JWT whose `iat` is in the future survives a revocation made now.",
	Fix:    "set the clock of the machine that issued it, and issue it again",
	Limits: "The clock of the auditing machine is trusted.",
}, {
	Code: "A027", Severity: Error, Title: "the credential is too long for the server", Cite: fact("sizes"), User: ofJWT(tooLong),
	Why: "The server refuses a CONNECT line above its limit, which is 4096 bytes by default, and 64 KiB on newer servers with an " +
		"operator. nats.go sends the JWT, 261 more bytes and the client's name. The JWT of a scoped user does not grow with its permissions.",
	Fix:    "raise max_control_line (from 2.15.4 max_connect_line), list fewer entries, or use a scoped signing key",
	Limits: "It needs `--control-line`, or the server's configuration in the same run. Client names and compiled sets are not measured.",
}, {
	Code: "A031", Severity: Note, Title: "the credential has expired", Cite: fact("refused-logins-look-alike"), Shown: true,
	User:   ofJWT(expired),
	Why:    "The server refuses an expired JWT, so its other findings matter only if it is issued again.",
	Fix:    "delete it, or issue it again if it is still needed",
	Limits: "The clock is that of the auditing machine. A server whose clock is behind still admits the user.",
}, {
	Code: LongLived, Severity: Warning, Title: "the credential is valid for too long", Cite: "jwt/v2: exp", Brief: "lives very long",
	Under: AllowAll, User: ofJWT(longLived),
	Why: "A leaked credential works until it expires or is revoked. An expiry more than a year away is a warning. A lifetime longer " +
		"than the profile allows (`max`, else `default`) is an error, because minting never produces one.",
	Fix: "issue it for days and renew it",
	Limits: "A008 reports a JWT without `exp`. If a JWT of a profile with lifetime class `none` has an expiry, the limit of one year " +
		"applies. A credential that may only read and push its own account's JWT is not reported: a space directory has one that lasts five years.",
}, {
	Code: "A035", Severity: Note, Title: "the server refuses the login now, or from some clients",
	Cite: fact("a-jwt-can-restrict-when-and-how-its-user-logs-in"), Shown: true, User: ofJWT(refusedLogins),
	Why: "A note says that the user can log in only from some addresses, at some times or by some connection types. A warning says that it " +
		"cannot log in: it is not valid yet, `src` lacks a mask, a permission is no subject, it is only for MQTT and no bearer token, " +
		"or its account has expired, is not valid yet or allows 0 connections.",
	Fix:    "nothing, if that is meant; a client that is refused sees only \"Authorization Violation\"",
	Limits: "The addresses of clients and the server's time zone are not known. Expired and revoked users are A031 and A047.",
}, {
	Code: "A047", Severity: Note, Title: "the credential is revoked, or a revocation misses it", Cite: fact("revocation"), Shown: true,
	User: ofJWT(revoked), Account: ofAccountJWT(futureRevocations),
	Why: "The server refuses a user whose `iat` is not later than the revocation of its key or of `*`. It is an error if a user escapes " +
		"a revocation because its `iat` is in the future. A revoked key that was signed again, and a revocation dated in the future, " +
		"are warnings.",
	Fix:    "revoke it with a time that is not before its iat, and not before now",
	Limits: "The clock is that of the auditing machine. A server may hold an older account JWT without the revocation.",
}, {
	Code: Bearer, Severity: Error, Title: "the JWT alone connects", Cite: "nats-server does not verify the nonce of a bearer token",
	User: ofJWT(bearer),
	Why: "With `bearer_token` in the user or its scope, the server asks for no signature, so a JWT copied from a log or the network " +
		"logs in. The finding is a warning if the account disallows bearer tokens. Otherwise it is a note for an MQTT-only user, " +
		"because MQTT needs a bearer token.",
	Fix:    "if its client can sign, issue it without bearer_token; MQTT clients cannot",
	Limits: "The audit does not check how secrets are stored. A seed that is kept beside its JWT leaks with it.",
}}

// ofJWT limits a check to user JWTs.
func ofJWT(check func(*Context, *inventory.User) []Hit) func(*Context, *inventory.User) []Hit {
	return func(ctx *Context, u *inventory.User) []Hit {
		if u.JWT == nil {
			return nil
		}
		return check(ctx, u)
	}
}

var clientTypes = []string{jwt.ConnectionTypeStandard, jwt.ConnectionTypeWebsocket}

// connectionTypes accepts a user that is only for leaf nodes or MQTT. Under a contract, the user's profile must declare that type.
func connectionTypes(ctx *Context, u *inventory.User) []Hit {
	if u.May == nil || u.May.Unknown || u.IsSentinel() || ctx.Contract == nil && !u.Admits(clientTypes...) {
		return nil
	}
	where := ""
	if u.Expansion != nil {
		where = "; it stands in the scope of the signing key " + u.JWT.Issuer
	}
	p := cmp.Or(ctx.Contract.ProfileOf(u), &contract.Profile{})
	want := p.ConnectionTypes()
	for _, t := range u.Types {
		one := contract.Terms{ConnectionTypes: []string{strings.ToUpper(t)}}
		if slices.Contains(contract.Exceeded(one, p), contract.TermTypes) {
			return []Hit{{Says: fmt.Sprintf("allowed_connection_types contains %q, but may contain only %s", t, strings.Join(want, " and ")) + where,
				Was: fmt.Sprintf("allowed_connection_types holds %q, want %s only", t, strings.Join(want, " and ")) + where}}
		}
	}
	return when(len(u.Types) == 0, Hit{Says: "may connect as a leaf node: no connection types are set" + where,
		Was: "allowed_connection_types is not set: a leaf node may connect, and everybody behind it acts with this user's grants" + where})
}

func neverExpires(ctx *Context, u *inventory.User) []Hit {
	if u.IsSentinel() { // if a sentinel expired, every login made through it would end
		return nil
	}
	p, hit := ctx.Contract.ProfileOf(u), Hit{Says: "never expires", Was: "the JWT has no exp"}
	if p != nil && p.Lifetime.Default == contract.Forever {
		hit.Severity, hit.Fix = Warning, "give profile "+p.Name+" a lifetime in place of never, and issue it again"
	}
	return when(u.JWT.Expires == 0 && (p == nil || p.Lifetime.Class != contract.LifetimeNone), hit)
}

func issuedInFuture(ctx *Context, u *inventory.User) []Hit {
	return when(ctx.future(u.JWT.IssuedAt), Hit{Says: "iat is " + clock(u.JWT.IssuedAt) + ", the clock says " + clock(ctx.Now.Unix())})
}

// tooLong finds a JWT whose CONNECT line exceeds the server's limit. It assumes a client that sends no name.
func tooLong(ctx *Context, u *inventory.User) []Hit {
	n := mint.ConnectBytes(u.Size, "")
	if ctx.ControlLine > 0 {
		return when(n > ctx.ControlLine,
			Hit{LocksOut: true, Why: fmt.Sprintf("its CONNECT has %d bytes, and max_control_line is %d", n, ctx.ControlLine),
				Was: fmt.Sprintf("a client's CONNECT of it is %d bytes, max_control_line %d", n, ctx.ControlLine)})
	}
	for _, s := range u.Servers {
		limit := s.ConnectLimit(ctx.Versions...)
		if limit <= 0 || n <= limit {
			continue
		}
		h := Hit{LocksOut: true, Why: fmt.Sprintf("its CONNECT has %d bytes, and %s of %s is %d", n, s.ConnectKey, filepath.Base(s.At.File), limit)}
		if n <= s.ConnectLimit(serverfacts.Newest()) {
			h.Was = "cannot log in: " + h.Why
			h.Why += "; nats-server " + serverfacts.LimitsConnectSeparately.Since() + " admits it"
		}
		return []Hit{h}
	}
	return nil
}

func expired(ctx *Context, u *inventory.User) []Hit {
	at := clock(u.JWT.Expires)
	return when(ctx.past(u.JWT.Expires), Hit{Ended: true, Why: "it expired at " + at,
		Was: "exp is " + at + ": nothing can connect with it"})
}

func longLived(ctx *Context, u *inventory.User) []Hit {
	const year = 366 * 24 * 60 * 60
	c, now := u.JWT, ctx.Now.Unix()
	if c.Expires == 0 || ctx.past(c.Expires) || onlyPushesOwnAccount(u) {
		return nil
	}
	if p := ctx.Contract.ProfileOf(u); p != nil && p.Lifetime.Class != contract.LifetimeNone {
		most := contract.LongestLife(p)
		life := inventory.Lifetime(&c.ClaimsData)
		lenient := contract.Terms{Lifetime: max(life-time.Minute, time.Second)} // another signer may have read its clock twice
		if slices.Contains(contract.Exceeded(lenient, p), contract.TermLifetime) {
			return []Hit{{Severity: Error, Says: fmt.Sprintf("is valid for %s, but the profile %s allows at most %s", life, p.Name, most),
				Was: fmt.Sprintf("it lives %s, and the profile %s at most %s", life, p.Name, most)}}
		}
	}
	if ctx.Now.IsZero() {
		now = c.IssuedAt
	}
	return when(c.Expires-now > year, Hit{Says: "exp is " + clock(c.Expires) + ", more than a year ahead"})
}

// onlyPushesOwnAccount recognizes a space directory's rescue credential by its permissions. It must outlast the credentials that it renews.
func onlyPushesOwnAccount(u *inventory.User) bool {
	allows := func(l subject.List, want ...string) bool {
		return slices.Equal(sorted.Set(slice.Map(l.Allow, subject.Entry.String)), sorted.Set(want))
	}
	claims := "$SYS.REQ.ACCOUNT." + u.JWT.IssuerAccount + ".CLAIMS."
	inbox := "_INBOX_" + u.JWT.Subject + ".>"
	return u.May != nil && !u.May.Responses && allows(u.May.Pub, claims+"LOOKUP", claims+"UPDATE") &&
		(allows(u.May.Sub, inbox) || allows(u.May.Sub, append([]string{inbox}, pushSubjects...)...))
}

// CorrectEntry is the fix for a JWT with a permission that is no subject.
const CorrectEntry = "Correct the entry, and issue the credential again. In a shell, put subjects in single quotes: in double quotes, $JS is replaced by nothing."

// refusedLogins returns a warning if no client can log in, and a note if only some can.
func refusedLogins(ctx *Context, u *inventory.User) []Hit {
	never := func(condition bool, why string) []Hit {
		return when(condition, Hit{Severity: Warning, LocksOut: true, Why: why,
			Fix: "correct that, or delete the credential"})
	}
	hits := slices.Concat(
		never(ctx.future(u.JWT.NotBefore), "it is not valid before "+clock(u.JWT.NotBefore)),
		when(ctx.Contract == nil && !u.Admits(jwt.ConnectionTypeStandard),
			Hit{Says: "can log in only by " + strings.Join(u.Types, ", ") + ": an ordinary client is refused"}),
		when(u.May != nil && u.May.MQTTOnly && !u.Limits.BearerToken, Hit{Severity: Warning, LocksOut: true, NeedsBearer: true,
			Fix: "make it a bearer token; if its signing key has a scope, the flag belongs there, for all its users; the JWT alone then logs in",
			Why: "it may connect only by MQTT, and an MQTT client cannot sign"}),
		loginTimes(ctx, u.Limits))
	if src := u.Limits.Src; slices.ContainsFunc(src, func(s string) bool { _, err := netip.ParsePrefix(s); return err != nil }) {
		hits = append(hits, never(true, "src needs addresses with a mask, such as 10.0.0.1/32, and has "+strings.Join(src, ", "))...)
	} else if p := ctx.Contract.ProfileOf(u); len(src) > 0 && (p == nil || !slices.Equal(src, p.SourceNetworks)) {
		hits = append(hits, Hit{Says: "can log in only from " + strings.Join(src, ", ")})
	}
	if len(u.Invalid) > 0 {
		hits = append(hits, Hit{Severity: Warning, LocksOut: true, Why: "its permissions are not valid: " + u.Invalid[0].Error(), Fix: CorrectEntry})
	}
	if u.Account == nil {
		return hits
	}
	a := u.Account.JWT
	if op := u.Account.Operator; op != nil && serverfacts.EnforcesOperatorExpiry.HoldsOnAll(ctx.Versions) { // elsewhere it may still have access
		hits = append(hits, never(ctx.past(op.JWT.Expires), "its operator expired at "+clock(op.JWT.Expires))...)
	}
	return slices.Concat(hits,
		never(ctx.past(a.Expires), "its account expired at "+clock(a.Expires)),
		never(ctx.future(a.NotBefore), "its account is not valid before "+clock(a.NotBefore)),
		never(a.Limits.Conn == 0 && u.Admits(clientTypes...), "its account allows 0 connections"))
}

func loginTimes(ctx *Context, limits *jwt.UserPermissionLimits) []Hit {
	if len(limits.Times) == 0 {
		return nil
	}
	spans := slice.Map(limits.Times, func(t jwt.TimeRange) string { return t.Start + " to " + t.End })
	says := "can log in only from " + strings.Join(spans, ", ") + " (" + cmp.Or(limits.Locale, "the server's time zone") + ")"
	h := Hit{Says: says, Was: says} // keep the fingerprint independent of the time of day
	if zone, err := time.LoadLocation(limits.Locale); err == nil && limits.Locale != "" && !ctx.Now.IsZero() {
		now := ctx.Now.In(zone).Format(time.TimeOnly)
		if !slices.ContainsFunc(limits.Times, func(t jwt.TimeRange) bool {
			return t.Start <= now && now < t.End || t.Start > t.End && (t.Start <= now || now < t.End)
		}) {
			h.Says, h.LocksOut, h.OffHours = h.Says+": it is refused now", true, true
		}
	}
	return []Hit{h}
}

// revoked finds revoked users. As on the server, a user is revoked if its iat is not later than the revocation.
func revoked(ctx *Context, u *inventory.User) (hits []Hit) {
	if u.Account == nil {
		return nil
	}
	for _, r := range []struct{ key, of string }{{u.JWT.Subject, "its key"}, {jwt.All, "all users"}} {
		switch at, ok := u.Account.JWT.Revocations[r.key]; {
		case !ok:
		case u.JWT.IssuedAt <= at:
			return append(hits, Hit{Ended: true, Revoked: true, Why: "the account revoked " + r.of + " at " + clock(at),
				Fix: "delete the credential", Was: "revoked by " + r.of + " since " + clock(at) + ": the broker refuses it"})
		case ctx.future(u.JWT.IssuedAt):
			hits = append(hits, Hit{Severity: Error, Says: "the revocation of " + r.of + " at " + clock(at) + " misses it: its iat is in the future",
				Was: "its iat is in the future, so that the revocation of " + r.of + " at " + clock(at) + " does not meet it"})
		case r.key != jwt.All:
			hits = append(hits, Hit{Severity: Warning, Says: "its key was revoked at " + clock(at) + ", and it was signed anew since"})
		}
	}
	return hits
}

func futureRevocations(ctx *Context, a *inventory.Account) (hits []Hit) {
	for _, key := range sorted.Keys(a.JWT.Revocations) {
		if at := a.JWT.Revocations[key]; ctx.future(at) {
			hits = append(hits, Hit{Severity: Warning,
				Says: "the revocation of " + key + " is dated " + clock(at) + ": users minted until then are refused too"})
		}
	}
	return hits
}

func bearer(ctx *Context, u *inventory.User) []Hit {
	if u.Account != nil && u.Account.JWT.Limits.DisallowBearer {
		return when(u.Limits.BearerToken, Hit{Severity: Warning, LocksOut: true,
			Says: "bearer_token is set, and its account disallows that: the broker refuses it"})
	}
	h := Hit{Says: "bearer_token is set: whoever has the JWT connects, no key is asked for"}
	if u.May != nil && u.May.MQTTOnly {
		h.Severity, h.Fix = Note, "keep the JWT secret: MQTT clients cannot sign a nonce, so they need bearer_token"
	} else if p := ctx.Contract.ProfileOf(u); p != nil && p.Bearer() {
		h.Severity, h.At = Warning, p.Pos
		h.Says = "connection_types has mqtt, so the JWT alone logs in, also by the other types"
		h.Fix = "give MQTT clients a profile of their own"
	}
	return when(u.Limits.BearerToken, h)
}
