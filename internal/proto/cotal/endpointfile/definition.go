// Package endpointfile reads the files that describe endpoints: the definition of one, and a registry of commands.
package endpointfile

import (
	"encoding/json"
	"errors"
	"math"

	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// ReadDefinition reads the YAML form of an [ep.Definition], whose keys are those of its JSON.
func ReadDefinition(from *source.Files, path string) (ep.Definition, error) {
	data, err := from.Read(path, source.MaxBytes)
	if err != nil {
		return ep.Definition{}, err
	}
	report := &source.Report{}
	root := source.Parse(report, path, data)
	m := root.Map("endpoint", "urn", "revision", "private", "commands", "events", "schemas", "policy")
	def := ep.Definition{Endpoint: m.Need("endpoint").Text(), URN: m.Get("urn").Text(), Revision: positive(m.Get("revision")),
		Private: m.Get("private").Bool(), Policy: endpointPolicy(m.Get("policy"))}
	for _, n := range m.Get("schemas").Items() {
		def.Schemas = append(def.Schemas, schemaOf(n))
	}
	for _, n := range m.Need("commands").Items() {
		def.Commands = append(def.Commands, endpointCommand(n))
	}
	for _, n := range m.Get("events").Items() {
		def.Events = append(def.Events, endpointEvent(n))
	}
	if report.Err() == nil {
		locateFaults(def, root, m)
	}
	return def, report.Err()
}

// locateFaults builds each command and event separately, to report each error at its own position.
func locateFaults(def ep.Definition, root source.Node, m source.Map) {
	builds := func(d ep.Definition, at source.Node) bool {
		_, _, err := d.Build()
		if refusal, ok := errors.AsType[*ep.Error](err); ok {
			at.Reject(refusal.Message, "see cotalctl explain cotal/endpoints")
		}
		return err == nil
	}
	part := ep.Definition{Endpoint: def.Endpoint, Commands: []ep.CommandDefinition{{Declaration: ep.Declaration{Name: "any"}}}}
	if builds(def, root.Reporting(&source.Report{})) || def.URN == "" && !builds(part, m.Get("endpoint")) {
		return
	}
	if part.URN, part.Schemas = def.URN, def.Schemas; !builds(part, root) {
		return
	}
	sound := true
	for i, n := range m.Get("events").Items() {
		part.Events = def.Events[i : i+1]
		sound = builds(part, n) && sound
	}
	for i, n := range m.Get("commands").Items() {
		part.Events, part.Commands = nil, def.Commands[i:i+1]
		sound = builds(part, n) && sound
	}
	if sound {
		builds(def, root)
	}
}

func positive(n source.Node) uint64 { return uint64(n.Int(1, ep.MaxInteger)) }

func schemaOf(n source.Node) json.RawMessage {
	if !n.Given() {
		return nil
	}
	checkKeywords(n)
	text, _ := json.Marshal(n.Value()) // the value has only JSON types
	return text
}

func endpointCommand(n source.Node) ep.CommandDefinition {
	if !n.IsMap() {
		return ep.CommandDefinition{Declaration: ep.Declaration{Name: n.Text()}}
	}
	m := n.Map("name", "input", "output", "effect", "authz", "modes", "class", "action", "pool", "guard", "priced", "reauthorize",
		"signedResume", "admissionCeiling", "readinessDeadlineMs")
	ceiling := m.Get("admissionCeiling").Map("maxBytes", "maxDepth", "maxItems")
	bound := func(key string) int { return int(ceiling.Get(key).Int(1, math.MaxInt32)) }
	d := ep.Declaration{Name: m.Need("name").Text(), Class: m.Get("class").OneOf(wire.ClassEphemeral, wire.ClassJournal),
		Effect: m.Get("effect").OneOf(ep.Read, ep.Write), Action: m.Get("action").Bool(), Pool: m.Get("pool").Text(),
		Guard: m.Get("guard").Text(), Priced: m.Get("priced").Bool(), Reauthorize: m.Get("reauthorize").Bool(),
		SignedResume:        m.Get("signedResume").Bool(),
		ReadinessDeadlineMs: positive(m.Get("readinessDeadlineMs")),
		Ceiling:             ep.Size{Bytes: bound("maxBytes"), Depth: bound("maxDepth"), Items: bound("maxItems")}}
	d.Modes, d.ModesAlias = endpointModes(m.Get("authz")), endpointModes(m.Get("modes"))
	return ep.CommandDefinition{Declaration: d, Input: schemaOf(m.Get("input")), Output: schemaOf(m.Get("output"))}
}

func endpointModes(n source.Node) (modes []ep.Mode) {
	for _, mode := range n.Items() {
		modes = append(modes, ep.Mode(mode.OneOf("self", "owner", "any", "child", "ledger", "handle")))
	}
	return modes
}

func endpointEvent(n source.Node) ep.EventDefinition {
	if !n.IsMap() {
		return ep.EventDefinition{Name: n.Text()}
	}
	m := n.Map("name", "payload")
	return ep.EventDefinition{Name: m.Need("name").Text(), Payload: schemaOf(m.Get("payload"))}
}

func endpointPolicy(n source.Node) ep.Policy {
	m := n.Map("mode", "capacity", "workExpiryMs", "maxRestarts", "restartWindowMs")
	return ep.Policy{Mode: m.Get("mode").OneOf(ep.OnDemand), Capacity: positive(m.Get("capacity")), WorkExpiryMs: positive(m.Get("workExpiryMs")),
		MaxRestarts: positive(m.Get("maxRestarts")), RestartWindowMs: positive(m.Get("restartWindowMs"))}
}
