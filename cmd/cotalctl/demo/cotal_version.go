package demo

import (
	"cmp"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/wire"
)

// version holds the details that differ between the contracts that the scenario runs on.
type version struct {
	contract  string
	protocol  string // advertised in presence (§11)
	anySender string // matches the sender tokens of a subject

	// params are the parameters that identify a principal to the contract.
	params func(principal) map[string]any
	// identify sets a principal's names on the wire, given the user key of its credential.
	identify func(p *principal, key string)
	subject  func(wire.CotalMessage) (string, error)
	receive  func(subject string, payload []byte) (delivery, error)
}

// delivery is a message that passed the checks that its protocol version requires before a message is shown.
type delivery struct {
	Kind    wire.DeliveryKind
	Message wire.CotalMessage
}

var versions = []version{
	{
		contract: "cotal-v0.5", protocol: wire.ProtocolVersion, anySender: "*.*",
		params: func(p principal) map[string]any {
			return map[string]any{"owner": p.owner, "actor": p.actor, "uid": p.uid}
		},
		identify: func(p *principal, _ string) {
			id := wire.Principal{Owner: p.owner, Actor: p.actor}
			p.id, p.durableID = id.Dot(), id.Dash()+"-"+p.uid
		},
		subject: func(m wire.CotalMessage) (string, error) {
			s, err := m.Subject()
			return s.String(), cmp.Or(err, m.Validate())
		},
		receive: func(subject string, payload []byte) (delivery, error) {
			d, err := wire.Receive(subject, payload)
			return delivery{d.Kind, d.Message}, err
		},
	},
	{
		contract: "cotal-v0.3", protocol: "0.2", anySender: "*",
		params: func(p principal) map[string]any {
			if p.id == "" { // not minted yet: the id defaults to the new user key
				return map[string]any{}
			}
			return map[string]any{"id": p.id}
		},
		identify: func(p *principal, key string) { p.id, p.durableID, p.uid = key, key, "" },
		subject: func(m wire.CotalMessage) (string, error) {
			s, err := m.SubjectV03()
			return s.String(), cmp.Or(err, m.ValidateV03())
		},
		receive: func(subject string, payload []byte) (delivery, error) {
			d, err := wire.ReceiveV03(subject, payload)
			return delivery{d.Kind, d.Message}, err
		},
	},
}

// Contracts lists the contracts that [Run] has a scenario for. The first is the default.
func Contracts() (names []string) {
	for _, v := range versions {
		names = append(names, v.contract)
	}
	return names
}

// chat matches all messages of a channel.
func (v version) chat(channel string) string { return "cotal.main.chat." + v.anySender + "." + channel }

func (v version) input(p principal) compile.Input {
	values := v.params(p)
	values[compile.SpaceParam], values["allowSubscribe"], values["allowPublish"] = "main", p.read, p.post
	if p.role != "" {
		values["role"] = p.role
	}
	return compile.Input{Values: values}
}
