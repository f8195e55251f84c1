package checks

import (
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

var accountChecks = []*Check{{
	Code: "A043", Severity: Warning, Title: "default permissions are missing or too wide", Cite: fact("default-permissions"),
	Account: ofAccountJWT(defaults),
	Why: "A user without permissions gets the account's defaults, or everything if there are none. Without a contract, missing defaults " +
		"are only a note. Under a contract, defaults that grant something are an error.",
	Fix:    `give each user permissions of its own, then set default_permissions to deny [">"] in both directions`,
	Limits: "Only account JWTs are checked. Defaults do not protect a user that has any permission of its own, even `resp` alone.",
}, {
	Code: "A044", Severity: Note, Title: "an account limit is off", Cite: "jwt/v2 OperatorLimits", Account: ofAccountJWT(limits),
	Why: "Without a storage limit, one account can fill the server's disk. `leaf: 0` keeps out leaf nodes, and `disallow_bearer` keeps " +
		"out users that have no private key. An expired account is reported too. JetStream in the system account is an error.",
	Fix:    "limit storage to more than is in use, and turn off leaf nodes and bearer tokens if no client uses them; push the account again if it has expired",
	Limits: "The audit cannot tell which limits are right for your broker. The server's own limits and listeners are not in the JWT.",
}, {
	Code: "A045", Severity: Warning, Title: "an auth callout decides who gets in", Cite: fact("auth-callout"), Account: ofAccountJWT(callout),
	Why: "The callout service decides who connects, and with which permissions. It is an error if the service may put users into every " +
		"account (`*`). With `xkey`, older servers do not check who signed an encrypted response; the user JWT inside still needs a key " +
		"of its account.",
	Fix:    "name the accounts that the callout may put users into, and protect its users and its curve key like signing keys",
	Limits: "The audit does not see the service's answers. The users in `auth_users` bypass it, and are checked by their own JWTs.",
}, {
	Code: "A057", Severity: Warning, Title: "message traces are published on a subject of the account", Cite: "nats-server: message tracing",
	Account: ofAccountJWT(traces),
	Why: "A `traceparent` header makes the server publish an event on this subject, with its own rights and with content that the " +
		"sender partly chooses. A stream may store the event. The finding is an error under a contract, or if the subject belongs to " +
		"the server, a bucket or an inbox.",
	Fix:    "send traces to a subject that no stream captures and no other user reads",
	Limits: "Traces requested by the header `Nats-Trace-Dest` are not reported: the server checks that the sender may publish there.",
}}

// ofAccountJWT limits a check to account JWTs.
func ofAccountJWT(check func(*Context, *inventory.Account) []Hit) func(*Context, *inventory.Account) []Hit {
	return func(ctx *Context, a *inventory.Account) []Hit {
		if a.JWT == nil {
			return nil
		}
		return check(ctx, a)
	}
}

// governs reports whether a contract applies to an account.
func (ctx *Context) governs(a *inventory.Account) bool { return ctx.Contract != nil && !a.System }

func errorIf(condition bool, otherwise string) string {
	if condition {
		return Error
	}
	return otherwise
}

func asProvisioned(provisioned bool) string {
	if provisioned {
		return " (as provisioning makes it)"
	}
	return ""
}

func defaults(ctx *Context, a *inventory.Account) (hits []Hit) {
	if a.Defaults == nil {
		h := Hit{Says: "has no default permissions: a user without its own may do everything",
			Was: "there are none: a user without permissions of its own may publish and subscribe everything"}
		if !ctx.governs(a) {
			h.Severity = Note
		}
		return []Hit{h}
	}
	for _, dir := range subject.Dirs {
		for g := range a.Defaults.Allows(dir) {
			if witness, ok := a.Defaults.Reaches(g, ">"); ok && ctx.governs(a) {
				hits = append(hits, Hit{Severity: Error, Grant: g, Witness: witness,
					Says: "default_permissions let a user " + dir.Verb() + " this; under a contract they must deny everything"})
				break
			}
		}
	}
	return hits
}

func limits(ctx *Context, a *inventory.Account) []Hit {
	var off []string
	l := &a.JWT.Limits
	if !a.System && l.IsJSEnabled() && len(l.JetStreamTieredLimits) == 0 && (l.DiskStorage < 0 || l.MemoryStorage < 0) {
		off = append(off, "JetStream storage is not limited: the account can fill the broker's disk"+asProvisioned(a.Provisioned))
	}
	if l.LeafNodeConn != 0 {
		off = append(off, "leaf nodes may connect; a user without allowed_connection_types can come as one")
	}
	if !l.DisallowBearer {
		off = append(off, "bearer tokens are not disallowed: a user JWT with bearer_token connects without its key")
	}
	if ctx.past(a.JWT.Expires) {
		off = append(off, "the account JWT expired at "+clock(a.JWT.Expires))
	}
	return append(when(off != nil, Hit{Says: strings.Join(off, "; ")}),
		when(a.System && l.IsJSEnabled(), Hit{Severity: Error, Says: "JetStream is enabled in the system account"})...)
}

func callout(_ *Context, a *inventory.Account) []Hit {
	x := &a.JWT.Authorization
	if !x.IsEnabled() {
		return nil
	}
	return slices.Concat(
		[]Hit{{Says: "the users " + strings.Join(x.AuthUsers, ", ") + " decide who else connects to this account, and with which permissions"}},
		when(x.AllowedAccounts.Contains(jwt.AnyAccount), Hit{Severity: Error, Says: "the callout may bind a user to every account of the operator"}),
		when(x.XKey != "", Hit{Where: serverfacts.TrustsAnyCalloutSigner, Says: "the server does not check who signed a response that is encrypted " +
			"with the curve key " + x.XKey + "; the user JWT inside still needs a key of its account",
			Was: "an answer encrypted by the curve key " + x.XKey + " skips the checks of its issuer: the key is a trust root"}))
}

func traces(ctx *Context, a *inventory.Account) []Hit {
	if a.JWT.Trace == nil || a.JWT.Trace.Destination == "" {
		return nil
	}
	to := inventory.Pattern(a.JWT.Trace.Destination)
	return []Hit{about(to, errorIf(ctx.governs(a) || serverFamily(to) != "", Warning),
		"any client that sends a traceparent header makes the server publish on this subject")}
}
