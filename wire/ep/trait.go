package ep

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/wire"
)

// Governance holds the governed traits of one command, such as its guard.
type Governance struct {
	Guard  string `json:"guard,omitzero"`
	Priced bool   `json:"priced,omitzero"`
}

// Governance returns what the command declares.
func (d Declaration) Governance() Governance { return Governance{d.Guard, d.Priced} }

// Keeps reports whether g has every trait of old, with the same value.
func (g Governance) Keeps(old Governance) bool {
	return (old.Guard == "" || g.Guard == old.Guard) && (g.Priced || !old.Priced)
}

// Values returns the canonical value of each trait, by its URN.
func (g Governance) Values() map[string]json.RawMessage {
	values := map[string]json.RawMessage{}
	if g.Guard != "" {
		values[Guarded] = must(MarshalCanonical(map[string]string{"endpoint": g.Guard}))
	}
	if g.Priced {
		values[Priced] = json.RawMessage("true")
	}
	return values
}

var valueSchemas = map[string]string{
	Guarded: `{"type":"object","properties":{"endpoint":{"type":"string"}},"required":["endpoint"],"additionalProperties":false}`,
	Priced:  `{"const":true}`,
}

// TraitDefinition says what a trait is, and which key may attach it (§13.7). It is a contract artifact.
type TraitDefinition struct {
	Seal
	URN             string   `json:"urn"`
	ValueSchema     string   `json:"valueSchema"` // a closure digest
	Selector        string   `json:"selector"`
	BreakingChanges []string `json:"breakingChanges"`
	Authority       Key      `json:"authority"`
}

// Attachment binds a governed trait to a command of one revision of a cluster (§13.7).
type Attachment struct {
	Seal
	Endpoint         string          `json:"endpoint"`
	Command          string          `json:"command"`
	ContractDigest   string          `json:"contractDigest"`
	TraitURN         string          `json:"traitUrn"`
	Value            json.RawMessage `json:"value"`
	DefinitionDigest string          `json:"definitionDigest"` // an artifact digest
	TS               int64           `json:"ts"`
}

// Attach signs an attachment for each governed trait of a contract, and adds the traits' definitions to a. They name s as their authority.
func (s Signer) Attach(a Artifacts, endpoint string, c *Contract, now time.Time) (all []json.RawMessage, err error) {
	for _, name := range c.Names() {
		values := c.Commands[name].Governance().Values()
		for _, urn := range slices.Sorted(maps.Keys(values)) {
			definition, err := s.define(a, urn)
			if err != nil {
				return nil, err
			}
			signed, err := s.Sign(Attachment{s.Seal(), endpoint, name, c.Commands[name].Cluster, urn, values[urn], definition, now.UnixMilli()})
			if err != nil {
				return nil, err
			}
			all = append(all, signed)
		}
	}
	return all, nil
}

func (s Signer) define(a Artifacts, urn string) (digest string, err error) {
	schema, err := a.Close([]byte(valueSchemas[urn]))
	if err != nil {
		return "", err
	}
	signed, err := s.Sign(TraitDefinition{s.Seal(), urn, schema, "command", []string{"remove", "change"}, Key{s.KeyID}})
	if err != nil {
		return "", err
	}
	return a.Add(signed)
}

// Governed checks that the attachments of a command are exactly the traits that it declares, and that each is signed for this
// revision of its cluster by the authority that the trait's definition names. It reads no record for a command without such traits.
func (t *Trust) Governed(endpoint string, c *Command, attachments []json.RawMessage, fetch Fetch) error {
	missing := c.Governance().Values()
	for _, data := range attachments {
		var a Attachment
		if err := readSealed("an attachment", data, &a, &a.Seal); err != nil {
			return err
		} else if a.Command != c.Name {
			continue
		}
		what := "trait " + Cut(a.TraitURN, 64) + " of " + c.Name
		if value, _ := Canonical(a.Value); a.Endpoint != endpoint || a.ContractDigest != c.Cluster || value == nil ||
			!slices.Equal(value, missing[a.TraitURN]) {
			return Refuse(FailedPrecondition, "%s is stale: it was attached to another contract", what)
		} else if _, err := t.attested(what, data, a.Seal, wire.RoleTraits, endpoint, a.TS, t.Now); err != nil {
			return err
		} else if err := t.defined(what, a, fetch); err != nil {
			return err
		}
		delete(missing, a.TraitURN)
	}
	if len(missing) > 0 {
		return Refuse(FailedPrecondition, "trait %s of %s has no attachment", slices.Sorted(maps.Keys(missing))[0], c.Name)
	}
	return nil
}

func (t *Trust) defined(what string, a Attachment, fetch Fetch) error {
	var d TraitDefinition
	data, err := fetch.verified(a.DefinitionDigest)
	if err != nil {
		return Refuse(Unavailable, "the definition of %s: %v", what, err)
	} else if err := readSealed("the definition of "+what, data, &d, &d.Seal); err != nil {
		return err
	} else if d.URN != a.TraitURN || d.Authority != a.Signer {
		return Refuse(PermissionDenied, "%s is signed by %s, which its definition does not name", what, a.Signer.KeyID)
	}
	_, err = t.attested("the definition of "+what, data, d.Seal, wire.RoleTraits, d.URN, a.TS, t.Now)
	return err
}
