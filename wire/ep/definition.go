package ep

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/wire"
)

// Definition is an endpoint as its author writes it. Only the endpoint and the commands' names are required.
type Definition struct {
	Endpoint string              `json:"endpoint"`
	URN      string              `json:"urn,omitzero"`      // the cluster's URN; defaults to the endpoint's name
	Revision uint64              `json:"revision,omitzero"` // defaults to 1
	Commands []CommandDefinition `json:"commands"`
	Events   []EventDefinition   `json:"events,omitempty"`
	Schemas  []json.RawMessage   `json:"schemas,omitempty"` // shared schemas, which others refer to by digest
	Policy   Policy              `json:"policy,omitzero"`
	Private  bool                `json:"private,omitzero"` // describe shows a caller only what it may call
}

// CommandDefinition is a command with its schemas. A schema that is left out admits any JSON. The class is ephemeral unless
// the command is an action, has a pool or is priced. The default effect is write.
type CommandDefinition struct {
	Declaration
	Input  json.RawMessage `json:"input,omitzero"`
	Output json.RawMessage `json:"output,omitzero"`
}

// EventDefinition is an event with the schema of its payload.
type EventDefinition struct {
	Name    string          `json:"name"`
	Payload json.RawMessage `json:"payload,omitzero"`
}

// defaultCeiling is the size limit for submissions to a journal command that declares no limit.
var defaultCeiling = Size{Bytes: 128 << 10, Depth: 32, Items: 10_000}

// Build makes the endpoint's single [Cluster] document and its schemas, and resolves them to a contract. Its error is [ContractInvalid].
func (d Definition) Build() (*Contract, Artifacts, error) {
	artifacts := Artifacts{}
	digest, err := d.store(artifacts)
	if err != nil {
		return nil, nil, Refuse(ContractInvalid, "%v", err)
	}
	c, err := Resolve([]string{digest}, artifacts.Fetch)
	return c, artifacts, err
}

func (d Definition) store(a Artifacts) (digest string, err error) {
	if !wire.ValidEndpoint(d.Endpoint) || len(d.Commands) == 0 {
		return "", fmt.Errorf("endpoint %.80q needs a name such as com.acme.dice, and at least one command", d.Endpoint)
	}
	for i, schema := range d.Schemas {
		if _, err := a.Add(schema); err != nil {
			return "", fmt.Errorf("schema %d: %w", i+1, err)
		}
	}
	cluster := Cluster{URN: cmp.Or(d.URN, d.Endpoint), Revision: cmp.Or(d.Revision, 1)}
	for _, defined := range d.Commands {
		c, err := defined.store(a)
		if err != nil {
			return "", fmt.Errorf("command %.40q: %w", defined.Name, err)
		}
		cluster.Commands = append(cluster.Commands, c)
	}
	for _, defined := range d.Events {
		event := &EventType{Name: defined.Name}
		if event.PayloadDigest, err = a.Close(orAny(defined.Payload)); err != nil {
			return "", fmt.Errorf("event %.80q: %w", defined.Name, err)
		}
		cluster.Events = append(cluster.Events, event)
	}
	slices.SortFunc(cluster.Commands, func(x, y *Command) int { return strings.Compare(x.Name, y.Name) })
	slices.SortFunc(cluster.Events, func(x, y *EventType) int { return strings.Compare(x.Name, y.Name) })
	document, err := Marshal(cluster)
	if err != nil {
		return "", err
	}
	return a.Close(document)
}

func (d CommandDefinition) store(a Artifacts) (c *Command, err error) {
	if len(d.Modes) == 0 {
		d.Modes = d.ModesAlias // released programs read only authz
	}
	c = &Command{Declaration: d.Declaration, Targeted: len(d.Modes) > 0, Capability: d.Name}
	if c.Action || c.Pool != "" || c.Priced {
		c.Class = cmp.Or(c.Class, wire.ClassJournal)
	}
	c.Class, c.Effect = cmp.Or(c.Class, wire.ClassEphemeral), cmp.Or(c.Effect, Write)
	if c.Class == wire.ClassJournal {
		c.Ceiling = Size{cmp.Or(c.Ceiling.Bytes, defaultCeiling.Bytes), cmp.Or(c.Ceiling.Depth, defaultCeiling.Depth),
			cmp.Or(c.Ceiling.Items, defaultCeiling.Items)}
	}
	if c.InputDigest, err = a.Close(orAny(d.Input)); err != nil {
		return nil, fmt.Errorf("input: %w", err)
	}
	if c.OutputDigest, err = a.Close(orAny(d.Output)); err != nil {
		return nil, fmt.Errorf("output: %w", err)
	}
	return c, nil
}

func orAny(schema []byte) []byte {
	if len(schema) == 0 {
		return []byte("{}")
	}
	return schema
}
