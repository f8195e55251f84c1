package plane

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

const (
	agentProfile = "agent"
	issuerName   = "plane"
)

// views are the profiles that a person can be granted in addition to agent (§10).
var views = []string{"observer", "admin", "purger", "channel-writer"}

const loginsHead = `# Written by cotalctl plane serve at each start. Edits are lost.
logins: %[1]q
space: %[2]q
reader: auth-reader
issuers:
  plane: {oidc: %[3]q, audience: %[4]q, algorithms: [EdDSA], jwks_file: jwks.json}
connection: {connId: "{connect.user}"}
rules:
`

// The ledger entries that a login requires, as items of "must".
const (
	credentialRow = `  - resource: auth
    key: "cred.{act.lifecycleUid}.{act.credentialId}"
    where: {state: active, holderPrincipal: "{act.owner}.{act.actor}"}
    until: exp
`
	endpointRow = `  - resource: auth
    key: "epcred.{act.endpoint}.{act.instanceId}.{act.credentialId}"
    where: {state: active, holderPrincipal: "{act.owner}.{act.actor}"}
    until: exp
`
	headRow = `  - resource: records
    key: "lifecycle.{act.owner}.{act.actor}"
    where: {state: active, lifecycleUid: "{act.lifecycleUid}", currentCredentialId: "{act.credentialId}"}
`
	sessionRow = `  - resource: auth
    key: "session.{params.sessionId}"
    where: {state: active}
`
)

// loginRule admits the login tokens of one profile.
type loginRule struct {
	id, profile, when string
	texts, lists      []string // parameters that the claim "params" fills; lists may have wildcards
	must              string
	account           string // set only for the services
}

func loginRules() []loginRule {
	lists, session := []string{"allowSubscribe", "allowPublish", "capabilities"}, []string{"endpoint", "sessionId", "epoch"}
	rules := []loginRule{
		{"AGENT-ROLE", agentProfile, ", params.role: {is: present}", []string{"reads", "role"}, lists, credentialRow + headRow, ""},
		{"AGENT", agentProfile, "", []string{"reads"}, lists, credentialRow + headRow, ""},
		{"REDEEMED", "redeemed", "", nil, []string{"capabilities", "reads"}, credentialRow, ""},
		{"SESSION-CALLER", "session-caller", "", session, nil, credentialRow + sessionRow, ""},
		{"SESSION-SERVE", "session-serve", "", session, nil, endpointRow + sessionRow, ""},
		{"RUN-RECORDS", runRecords, "", []string{"endpoint"}, nil, credentialRow + headRow, ""},
		{"RUN-DRIVER", runDriver, "", []string{"runId", "takeoverId"}, nil, credentialRow + headRow, ""},
	}
	for _, view := range views {
		rules = append(rules, loginRule{id: "VIEW-" + strings.ToUpper(view), profile: view, must: credentialRow + headRow})
	}
	return rules
}

// ServiceProfiles names the profiles that the services may log in with.
func ServiceProfiles() []string {
	return []string{"activator", "admission-mediator", "canonicalizer", "commit", "delivery", "goal-writer", "inspector",
		"mapping-reader", "membership-rw", "read-mediator", "record-writer", "supervisor", "timer-writer"}
}

// dutyProfiles returns the [ServiceProfiles] that the contract defines.
func dutyProfiles(c *contract.Contract) (profiles []*contract.Profile) {
	for _, name := range ServiceProfiles() {
		if c.Profiles[name] != nil {
			profiles = append(profiles, c.Profiles[name])
		}
	}
	return profiles
}

// dutyName is the claim "profile" of a service's login token.
func dutyName(profile, account string) string { return profile + "-in-" + account }

// dutyRules returns the login rules for the services' current incarnation: one for each profile and each account where it has permissions.
func dutyRules(c *contract.Contract, t *contract.Topology) (rules []loginRule) {
	for _, p := range dutyProfiles(c) {
		rule := loginRule{profile: p.Name, when: ", act.owner: local, act.actor: manager", must: credentialRow + headRow}
		if p.Family != nil {
			rule.texts = []string{p.Family.Param}
		}
		for _, param := range p.Params {
			if param.Type.Kind == contract.TypeList {
				rule.lists = append(rule.lists, param.Name)
			} else if !slices.Contains([]string{compile.SpaceParam, "connId", "owner", "actor", "uid", "credential"}, param.Name) {
				rule.texts = append(rule.texts, param.Name)
			}
		}
		for _, account := range compile.Accounts(c, t, p) {
			rule.id, rule.account = strings.ToUpper(dutyName(p.Name, account)), account
			rules = append(rules, rule)
		}
	}
	return rules
}

func audience(space string) string { return "cotal-" + space }

// LoginsFor returns the logins file of a plane for a trial, in which its address does not matter.
func LoginsFor(c *contract.Contract, t *contract.Topology, space string) []byte {
	return loginsFile(c, t, space, "http://127.0.0.1")
}

// loginsFile returns a logins file that admits only the plane's login tokens.
func loginsFile(c *contract.Contract, t *contract.Topology, space, url string) []byte {
	text := fmt.Appendf(nil, loginsHead, c.Name, space, url, audience(space))
	for _, r := range append(loginRules(), dutyRules(c, t)...) {
		claim, account := r.profile, ""
		if r.account != "" {
			claim, account = dutyName(r.profile, r.account), "  account: "+r.account+"\n"
		}
		text = fmt.Appendf(text, "- id: %s\n  issuer: plane\n  when: {profile: %s%s}\n  profile: %s\n%s", r.id, claim, r.when, r.profile, account)
		actor := "{act.actor}"
		if r.account != "" {
			actor = principalOf(r.profile, "{params.kind}").Actor
		}
		text = fmt.Appendf(text, "  params:\n    owner: \"{act.owner}\"\n    actor: %q\n    credential: \"{act.credentialId}\"\n", actor)
		if strings.HasPrefix(r.must, credentialRow) {
			text = append(text, "    uid: \"{act.lifecycleUid}\"\n"...)
		}
		for _, name := range slices.Concat(r.texts, r.lists) {
			text = fmt.Appendf(text, "    %s: \"{params.%[1]s}\"\n", name)
		}
		wild := slices.DeleteFunc(slices.Clone(r.lists), func(name string) bool { return name == "pools" })
		if len(wild) > 0 {
			text = fmt.Appendf(text, "  wildcards: [%s]\n", strings.Join(wild, ", "))
		}
		if r.lists != nil {
			text = append(text, "  max_items: 64\n  max_bytes: 256\n"...)
		}
		text = append(text, "  must:\n"+r.must...)
	}
	return text
}
