//go:build integration && unix

package issuers

import (
	"strings"

	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// The contract is a policy or Cotal's matrix. In both, a person has a basic grant, and an extra one that checks take away.
const (
	policyFile    = "shop.yaml"
	matrixFolder  = "contract"
	agentRows     = matrixFolder + "/rows-subjects-callers-agents.yaml"
	keeperProfile = matrixFolder + "/profiles/storage.yaml"
	agentProfile  = matrixFolder + "/profiles/untrusted.yaml"

	fixedUID = "aaaaaaaaaaaaaaaaaaaaaaaaaa" // of each agent that no plane has activated
)

// writeContract writes the contract that the setup asks for. users are the lines of a policy's listed users.
func (s *site) writeContract(users ...string) {
	if !s.matrix {
		s.write(policyFile, s.policy(users))
	}
	if s.narrow {
		s.withdrawExtra()
	}
}

func (s *site) policy(users []string) string {
	text := `policy: shop
profiles:
  web: {publish: ["chat.{user}", payout]}
  guest: {publish: note}
`
	if s.topology == withLeaf {
		text += "  uplink: {publish: note, connection_types: leafnode}\n"
	}
	if s.entries {
		text += `  login-reader: {kv: logins}
  login-writer: {kv: {bucket: logins, do: [read, write]}}
buckets: {logins: {}}
`
	}
	if len(users) > 0 {
		text += "users:\n  " + strings.Join(users, "\n  ") + "\n"
	}
	return text
}

// editMatrix exports the matrix before its first edit. Until then the site runs on the built-in one, which loads ten times as fast.
func (s *site) editMatrix(name, pattern, replacement string) {
	if !s.exported {
		s.mustRun("matrix export " + matrixFolder)
		s.exported = true
	}
	s.edit(name, pattern, replacement)
}

func (s *site) withdrawExtra() {
	if s.matrix {
		s.editMatrix(agentRows, `(id: ANYCAST-SEND\s+profile: \[)agent, `, "$1")
		return
	}
	s.edit(policyFile, `, payout`, "")
}

func (s *site) grantExtra() {
	if s.matrix {
		s.editMatrix(agentRows, `id: ANYCAST-SEND\s+profile: \[`, "${0}agent, ")
		return
	}
	s.edit(policyFile, `"chat.\{user\}"`, "$0, payout")
}

// requireWebSocket allows people only a connection type for which no server listens.
func (s *site) requireWebSocket() {
	if s.matrix {
		s.editMatrix(agentProfile, `(?m)^agent:\n`, "$0  connection_types: websocket\n")
		return
	}
	s.edit(policyFile, `web: \{`, "${0}connection_types: websocket, ")
}

// personOf returns a person without logins.
func (s *site) personOf(id string) *person {
	if s.matrix {
		return agentOf(id, "local."+id, fixedUID)
	}
	return &person{id: id, name: "web." + id, basic: "chat." + subject.Encode(id), extra: "payout"}
}

func agentOf(id, principal, uid string) *person {
	return &person{id: id, name: principal, basic: "cotal.shop.inst.local.peer." + principal, extra: "cotal.shop.svc.reviewer." + principal,
		replies: "cotal.shop.ep.reply.*.*.*." + principal + "." + uid + ".*"}
}
