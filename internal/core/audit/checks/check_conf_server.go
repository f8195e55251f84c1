package checks

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

var confServerChecks = []*Check{{
	Code: "A063", Severity: Error, Title: "a leaf node or MQTT listener serves an account with limited users", Cite: fact("connection-types"),
	Brief: "may connect as a leaf node or by MQTT", User: leafOrMQTTLogins, Server: leafLogins,
	Why: "A user of the `leafnodes` block has an account and no permissions, so it can publish and subscribe to everything there. That " +
		"is an error. Two other cases are warnings. A limited user that connects as a leaf node can publish below `_R_`, which carries " +
		"the replies of services between accounts; its other permissions still apply. And an MQTT session makes the server create and " +
		"fill streams in the account.",
	Fix: "set allowed_connection_types of the user to STANDARD and WEBSOCKET, and bind leaf nodes to an account without limited users; " +
		"its leaf nodes and MQTT clients need users of their own first",
	Limits: "A user that may connect only as a leaf node, or only by MQTT, is assumed to be meant for that and is not reported. A092 " +
		"checks remotes. Certificates are not read.",
}, {
	Code: "A067", Severity: Error, Title: "the system account is used for application data", Cite: "nats-server events.go",
	User: systemData, Server: systemJetStream,
	Why: "The system account receives events from every account and controls the server. Data published there reaches no other account, " +
		"and a program that handles such data has an operator's powers. Without `system_account`, an account named `$SYS` is the " +
		"system account. `no_system_account` does not change which account that is.",
	Fix: "keep the system account for operations: grant its users $SYS subjects and an inbox, and put programs into another account",
	Limits: "A system user without permissions is reported as A001. The audit cannot tell whether one credential is used for both " +
		"operations and data.",
}, {
	Code: "A069", Severity: Error, Title: "max_control_line is too small for the credentials", Cite: fact("sizes"), Server: shortControlLine,
	Why: "The server refuses a CONNECT line above the limit, which is 4096 bytes by default. The line holds the JWT, about 261 more " +
		"bytes, and the client's name.",
	Fix:    "raise max_control_line above the size of the largest CONNECT",
	Limits: "The check runs only if a size is given. A proxy in front of the server may have a limit of its own.",
}, {
	Code: "A092", Severity: Warning, Title: "a leaf node remote joins an account with limited users to another server",
	Cite: confFact("access-without-a-login"), Shown: true, Server: leafRemotes,
	Why: "A remote connects a local account, by default `$G`, with an account of another server. Every user of the remote account can " +
		"publish and subscribe in the local one, and the permissions of the local users do not apply to them.",
	Fix:    "limit the remote with deny_imports and deny_exports, or bind it to an account of its own and export what it needs",
	Limits: "The other server may limit the connection; its configuration is not compared. With both deny lists set, the finding is a note.",
}, {
	Code: "A096", Severity: Note, Title: "variables or files of a configuration are not available here", Cite: confFact("variables-and-files"),
	Brief: "variables or files are not available here", Shown: true, Common: true, Server: unknownValues,
	Why: "The server takes variables from its environment, and certificates and operator JWTs from its disk. The audit lists the ones " +
		"that it cannot find and checks the rest. The finding is an error if a missing variable supplies users, permissions or a whole " +
		"listener, because they could be anything.",
	Fix: "provide them here, or audit the file where the server runs",
	Limits: "The audit cannot tell whether the server has them. While a name or limit is unknown, A068 reports only invalid values, not " +
		"conflicts between settings.",
}, {
	Code: "A097", Severity: Warning, Title: "the accounts of an operator were not given", Cite: confFact("access-without-a-login"),
	Server: accountsElsewhere,
	Why: "Under an operator, accounts and users are JWTs that a resolver or the clients hold. The configuration alone says nothing about " +
		"their permissions, so an audit of it without findings would mean little.",
	Fix: "audit the nsc store, or the resolver's directory and the credentials, together with this file",
	Limits: "The check passes once the input has one account other than the system account. It cannot tell whether all accounts and users " +
		"were given.",
}, {
	Code: "A098", Severity: Warning, Title: "no listener serves the connection types of a user", Cite: confFact("ignored-settings"),
	User: unserved,
	Why: "The user's `allowed_connection_types` name only ports that the server does not open, so it cannot log in. `MQTT_WS` and " +
		"`LEAFNODE_WS` need the `websocket` port too, and a `leafnodes` block with users of its own admits no others.",
	Fix:    "open the listener, correct allowed_connection_types, or remove the user",
	Limits: "Another server that includes the same users may have the listener.",
}}

// publishLimited reports whether the user's permissions forbid some publish.
func publishLimited(u *inventory.User) bool {
	return u.May != nil && (!u.May.Pub.Open() || len(u.May.Pub.Deny) > 0)
}

func leafOrMQTTLogins(_ *Context, u *inventory.User) (hits []Hit) {
	if u.Login.ID == nil || !publishLimited(u) {
		return nil
	}
	client := u.Admits(jwt.ConnectionTypeStandard, jwt.ConnectionTypeWebsocket)
	for _, l := range u.Listeners() {
		h := Hit{Severity: Warning, Fix: "set its allowed_connection_types to the one kind of connection that it uses"}
		switch {
		case l.Kind == "leafnodes" && (client || u.Admits(jwt.ConnectionTypeMqtt, jwt.ConnectionTypeMqttWS)):
			h.Says = "may connect as a leaf node, which publishes below _R_, where replies of services travel, whatever its permissions say"
		case l.Kind == "mqtt" && !u.May.MQTTOnly:
			h.Says = "may connect by MQTT, for which the server makes streams in the account and stores sessions there, whatever the permissions say"
		}
		hits = append(hits, when(h.Says != "", h)...)
	}
	return hits
}

func leafLogins(_ *Context, s *inventory.Server) (hits []Hit) {
	l := s.Listener("leafnodes")
	if l == nil {
		return nil
	}
	var accounts []string
	for _, u := range s.Users {
		if name := u.Login.Account; publishLimited(u) && !slices.Contains(accounts, name) &&
			slices.ContainsFunc(l.Logins, func(leaf inventory.Login) bool { return leaf.Account == name }) {
			accounts = append(accounts, name)
		}
	}
	if len(accounts) == 0 {
		return nil
	}
	const says = "leaf nodes are bound to account %s without any permissions, beside users that have some"
	return []Hit{{At: l.Block.At, Says: fmt.Sprintf(says, textfmt.Some(accounts, 5)), Was: fmt.Sprintf(says, accounts[0]),
		Fix: "let the leaf node log in as a user of the account, with permissions and allowed_connection_types: [LEAFNODE]"}}
}

func leafRemotes(_ *Context, s *inventory.Server) (hits []Hit) {
	limited := map[string]bool{}
	for _, u := range s.Users {
		if publishLimited(u) || u.May != nil && (!u.May.Sub.Open() || len(u.May.Sub.Deny) > 0) {
			limited[u.Login.Account] = true
		}
	}
	for _, remote := range s.Conf.Root.Get("leafnodes", "remotes").Items() {
		account, in, out := cmp.Or(remote.Get("account").Text(), natsconf.GlobalAccount), remote.Get("deny_imports"), remote.Get("deny_exports")
		h := Hit{At: remote.At, Says: "everybody behind the remote server acts in account " + account + ", past the limits of its users"}
		if len(in.Items()) > 0 && len(out.Items()) > 0 {
			h.Severity, h.Fix = Note, "check that deny_imports and deny_exports cover all that must stay here"
		}
		hits = append(hits, when(remote.IsBlock() && limited[account] && !remote.Get("disabled").True() &&
			!(in.Contains(">") && out.Contains(">")), h)...)
	}
	return hits
}

func systemData(_ *Context, u *inventory.User) (hits []Hit) {
	if u.Login.ID == nil || !u.May.System {
		return nil
	}
	for g := range u.May.Allows(subject.Pub, subject.Sub) {
		first, _, _ := strings.Cut(string(g.Pattern), ".")
		proof := g.Dir == subject.Sub && first+"." == inventory.ProofPrefix // nothing is published there
		hits = append(hits, when(!proof && first != "$SYS" && first != ">" && !strings.HasPrefix(first, "_INBOX"),
			Hit{At: u.Places[g], Says: fmt.Sprintf("is of the system account %s and is granted %s", u.Login.Account, g.Entry)})...)
	}
	return hits
}

// systemJetStream skips a server that has JetStream on. Such a server does not start, which A068 reports.
func systemJetStream(_ *Context, s *inventory.Server) (hits []Hit) {
	system := s.Conf.SystemAccount()
	for _, n := range s.Conf.Accounts() {
		if n.Key == system && n.Get("jetstream").Enabled() &&
			!slices.ContainsFunc(s.Refusals, func(r natsconf.Refusal) bool { return r.Node == n }) {
			hits = append(hits, Hit{Subject: "account " + system, At: n.At, Fix: "remove jetstream from the system account",
				Says: "the system account has JetStream enabled: a server with JetStream does not start like this",
				Was:  "the system account has JetStream enabled: data is kept where the server reports about itself"})
		}
	}
	return hits
}

func shortControlLine(ctx *Context, s *inventory.Server) []Hit {
	limit := s.ConnectLimit(ctx.Versions...)
	return when(limit > 0 && ctx.ControlLine > limit,
		Hit{At: s.ConnectAt, Says: fmt.Sprintf("a CONNECT line may have %d bytes, the credentials need %d", limit, ctx.ControlLine)})
}

func unknownValues(_ *Context, s *inventory.Server) []Hit {
	if len(s.Unknowns) == 0 {
		return nil
	}
	var all, decisive []string
	for _, u := range s.Unknowns {
		if all = append(all, u.What); u.Matters {
			decisive = append(decisive, u.What)
		}
	}
	join := func(names []string) string {
		return strings.Join(sorted.Set(names), ", ")
	}
	h := Hit{At: s.Unknowns[0].At, Says: "not set or not found here: " + join(all)}
	if len(decisive) > 0 {
		h.Headline = "The permissions depend on variables that are not set here."
		h.Was = h.Says + "; who may do what depends on " + join(decisive) + " and was not judged"
		h.Severity, h.Says = Error, h.Says+"; the permissions that depend on "+join(decisive)+" were not checked"
	}
	return []Hit{h}
}

func accountsElsewhere(ctx *Context, s *inventory.Server) []Hit {
	if !s.OperatorMode || slices.ContainsFunc(staleOperators(ctx, s), func(h Hit) bool { return h.LocksOut }) {
		return nil
	}
	for _, a := range ctx.Estate.AccountByKey {
		if !a.System && s.Trusts(a) {
			return nil
		}
	}
	return []Hit{{At: cmp.Or(s.Conf.Root.Get("operator"), s.Conf.Root.Get("trusted")).At,
		Says: "its accounts are JWTs that are not among the given files, so their permissions were not checked",
		Was:  "its accounts are JWTs that are not among the given files: what they allow was not judged"}}
}

func unserved(_ *Context, u *inventory.User) []Hit {
	if u.Login.ID != nil && u.Login.ID.Name == "nkey" && u.May.MQTTOnly {
		return []Hit{{Why: "it may connect only by MQTT, and an MQTT client cannot sign with an nkey", Fix: "give it a name and a password"}}
	}
	if u.Login.ID == nil || u.Admits(jwt.ConnectionTypeInProcess) || len(u.Server.Refusals) > 0 || len(u.Listeners()) > 0 {
		return nil
	}
	return []Hit{{Why: "it may connect only by " + strings.Join(u.Types, ", ") + ", and no such listener admits it"}}
}
