package learn

import (
	"cmp"
	"slices"
	"strings"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/yamledit"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

// accounts returns the accounts that the program logged in to, as a policy would name them. If no server has named one, a program that
// only asks the servers about themselves is taken to be in the system account.
func (p *program) accounts() (names []string) {
	for _, name := range p.login.Accounts {
		if name == record.SystemAccount || name == "SYS" {
			names = append(names, contract.SystemAccount)
		} else if contract.IsName(name) && !yamledit.IsKeyword(name) && !nkeys.IsValidPublicAccountKey(name) && name != contract.SystemAccount {
			names = append(names, name)
		}
	}
	other := func(n *need) bool { return n.Kind != record.Inbox && !strings.HasPrefix(n.Subject, "$SYS.") }
	server := func(n *need) bool {
		return strings.Contains(n.Subject, ".SERVER.") && n.Subject != "$SYS.REQ.SERVER.PING.CONNZ"
	}
	global := slices.Contains(p.login.Accounts, natsconf.GlobalAccount) // it has no name in a policy, and is never the system account
	if names == nil && !global && !slices.ContainsFunc(p.needs, other) && slices.ContainsFunc(p.needs, server) {
		return []string{contract.SystemAccount}
	}
	return sorted.Set(names)
}

// account returns the policy's account of this name, in upper or lower case, or "".
func (p *Policy) account(name string) string {
	all := append([]string{contract.SystemAccount}, p.Contract.Topologies[0].Accounts...)
	if i := slices.IndexFunc(all, func(own string) bool { return strings.EqualFold(own, name) }); i >= 0 {
		return all[i]
	}
	return ""
}

// withAccount returns the change that adds an account: ofList, or else a new key if the accounts are a map.
func (p *Policy) withAccount(name string, ofList yamledit.Change) yamledit.Change {
	if policyfiles.List(policyfiles.Of(p.Contract))[0].Root.Child("accounts").IsMap() {
		return yamledit.Change{Path: []string{"accounts", name}, Value: "{}"}
	}
	ofList.Path = []string{"accounts"}
	return ofList
}

// addAccount puts a new profile into the account of its program. A policy that names no accounts keeps its one.
func (l *learner) addAccount(p *program) {
	names := p.accounts()
	existed := p.ceiling != nil || l.old.profile(p.Profile) != nil
	if len(names) != 1 || existed || slices.ContainsFunc(l.policy.Contract.Statements, states(p.Profile, "account")) {
		return
	}
	named := l.old.Contract == nil || slices.ContainsFunc(l.old.Contract.Statements, states("", "accounts"))
	if named && l.policy.account(names[0]) == "" {
		l.edit(l.policy.withAccount(names[0], yamledit.Change{Value: names[0], Before: "profiles"}))
		if l.old.Contract != nil {
			l.note("account %s is new in the policy; if the server's %[1]s is your first account, remove it and the profile's account", names[0])
		}
	}
	if account := l.policy.account(names[0]); account != "" && account != l.policy.profile(p.Profile).Home {
		l.edit(yamledit.Change{Path: []string{"profiles", p.Profile, "account"}, Value: account})
	}
}

func states(name, key string) func(contract.Statement) bool {
	return func(s contract.Statement) bool { return s.Name == name && s.Key == key }
}

// addConnectionTypes lets the profile log in as its programs did. A new profile gets only the types that were seen.
func (l *learner) addConnectionTypes(p *program) {
	profile := l.policy.profile(p.Profile)
	if !slices.ContainsFunc(p.login.Types, func(via string) bool { return !profile.ConnectsVia(via) }) {
		return
	}
	var types []string
	for _, o := range slice.Filter(l.programs, func(o *program) bool { return o.Profile == p.Profile }) {
		types = append(types, o.login.Types...)
	}
	if old := l.old.profile(p.Profile); old != nil {
		if p.ceiling == nil && !old.Bearer() && (&contract.Profile{ConnTypes: types}).Bearer() { // all its users would get passwords or bearer tokens
			return
		}
		types = append(types, old.ConnectionTypes()...)
	}
	l.edit(yamledit.Change{Path: []string{"profiles", p.Profile, "connection_types"}, Replace: true,
		Value: list(slice.Map(sorted.Set(types), strings.ToLower))})
}

// ownStores returns the stores that the program may create, and that apply would create too. apply adds its mark to the settings, and the
// server refuses to create an existing stream with other settings.
func (p *program) ownStores(policy *Policy) (own []store) {
	for _, n := range p.needs {
		st := n.store()
		if r := p.resource(policy, st); r != nil && !r.Unmanaged && n.isAPI("STREAM.CREATE") && n.admittedBy(p.perms) {
			own = slice.AppendNew(own, st)
		}
	}
	return own
}

func (l *learner) leaveOwnStores(p *program) {
	for _, st := range p.ownStores(l.policy) {
		l.edit(yamledit.Change{Path: []string{st.section, st.name, "manage"}, Value: "false", Replace: true,
			Comment: p.Profile + " creates " + st.name + " itself"})
		if l.old.Contract != nil && l.old.Contract.Resources[st.name] != nil {
			l.note("apply no longer manages %s; if it has created it already, remove its metadata cotalctl.policy, or delete it", st.name)
		}
	}
}

// misfits returns why the program would fail under the policy, although its operations are granted.
func (p *program) misfits(policy *Policy) (out []Refusal) {
	profile := policy.profile(p.Profile)
	if profile == nil {
		return nil
	}
	add := func(operation, why, hint string) {
		out = append(out, Refusal{Profile: p.Profile, Pos: profile.Pos, Operation: operation, Why: why, Hint: hint})
	}
	for _, via := range slice.Filter(p.login.Types, func(via string) bool { return !profile.ConnectsVia(via) }) {
		add("log in over "+strings.ToLower(via), "the profile has other connection types",
			"add it to connection_types; mqtt gives all users of a profile a password, so devices are better in a profile of their own")
	}
	names := p.accounts()
	for _, name := range names {
		known := policy.account(name)
		if known != profile.Home && (known != "" || profile.Home == contract.SystemAccount || len(names) > 1) {
			add("log in to account "+name, "the profile is in account "+profile.Home,
				"write account: "+cmp.Or(known, name)+"; each account needs a profile of its own")
		}
	}
	for _, st := range p.ownStores(policy) {
		add("create "+st.name, "apply creates it with its own mark, so the server refuses the program's settings", "give it manage: false")
	}
	return out
}

// listUser adds Options.User to the users of the programs' profile, or reports in Result.Left why it cannot.
func (l *learner) listUser() {
	if l.User == "" || l.programs == nil {
		return
	}
	p := l.programs[0]
	leave := func(why, hint string) {
		l.result.Left = append(l.result.Left, Refusal{Profile: p.Profile, Operation: "log in as " + l.User, Why: why, Hint: hint})
	}
	if slices.ContainsFunc(l.programs, func(o *program) bool { return o.Profile != p.Profile }) {
		leave("--list-user needs one profile, but the programs have several", "choose one with --user or --profile")
		return
	} else if slices.ContainsFunc(l.policy.Contract.Users, func(u contract.User) bool { return u.Name == p.Profile+"."+l.User }) {
		return
	}
	if policyfiles.SharesUsers(l.policy.Files, p.Profile) {
		leave("the profile has one list of users for all environments", "add the user yourself: to that list, or to a list under the environment")
		return
	}
	var values []string
	for _, name := range sorted.Keys(p.Values) {
		if l.policy.profile(p.Profile).TypeOf(name) != nil {
			values = append(values, name+": "+list(strings.Split(p.Values[name], ",")))
		}
	}
	change := yamledit.Change{Path: []string{"users", p.Profile}, Value: scalar(l.User)}
	if values != nil || l.edit(change) != nil { // the users of the profile are a map
		change.Path, change.Value = append(change.Path, l.User), "{"+strings.Join(values, ", ")+"}"
		if err := l.edit(change); err != nil {
			leave(problem.From(err)[0].What, "add the user under users: yourself")
		}
	}
}
