package plane

import (
	"fmt"
	"slices"
	"strings"
)

const (
	agentProfile = "agent"
	issuerName   = "plane"
)

// views are the profiles that a person can be granted beside agent (§10).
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

// The rows that must hold at a login.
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

// loginRule admits the bearers of one profile.
type loginRule struct {
	id, profile, when string
	texts, lists      []string // parameters that the claim "params" fills; lists may have wildcards
	must              string
}

func loginRules() []loginRule {
	lists, session := []string{"allowSubscribe", "allowPublish", "capabilities"}, []string{"endpoint", "sessionId", "epoch"}
	rules := []loginRule{
		{"AGENT-ROLE", agentProfile, ", params.role: {is: present}", []string{"reads", "role"}, lists, credentialRow + headRow},
		{"AGENT", agentProfile, "", []string{"reads"}, lists, credentialRow + headRow},
		{"REDEEMED", "redeemed", "", nil, []string{"capabilities", "reads"}, credentialRow},
		{"SESSION-CALLER", "session-caller", "", session, nil, credentialRow + sessionRow},
		{"SESSION-SERVE", "session-serve", "", session, nil, endpointRow + sessionRow},
	}
	for _, view := range views {
		rules = append(rules, loginRule{id: "VIEW-" + strings.ToUpper(view), profile: view, must: credentialRow + headRow})
	}
	return rules
}

func audience(space string) string { return "cotal-" + space }

// loginsFile is the logins file that admits the plane's bearers and nothing else.
func loginsFile(contract, space, url string) []byte {
	text := fmt.Appendf(nil, loginsHead, contract, space, url, audience(space))
	for _, r := range loginRules() {
		text = fmt.Appendf(text, "- id: %s\n  issuer: plane\n  when: {profile: %s%s}\n  profile: %[2]s\n", r.id, r.profile, r.when)
		text = append(text, "  params:\n    owner: \"{act.owner}\"\n    actor: \"{act.actor}\"\n    credential: \"{act.credentialId}\"\n"...)
		if strings.HasPrefix(r.must, credentialRow) {
			text = append(text, "    uid: \"{act.lifecycleUid}\"\n"...)
		}
		for _, name := range slices.Concat(r.texts, r.lists) {
			text = fmt.Appendf(text, "    %s: \"{params.%[1]s}\"\n", name)
		}
		if r.lists != nil {
			text = fmt.Appendf(text, "  wildcards: [%s]\n  max_items: 64\n  max_bytes: 256\n", strings.Join(r.lists, ", "))
		}
		text = append(text, "  must:\n"+r.must...)
	}
	return text
}
