package ep

import (
	"encoding/json"
	"strings"
)

// Mapping records which lifecycle currently has a principal's name (§13.1). The authority plane writes it.
type Mapping struct {
	Owner string `json:"owner"`
	Actor string `json:"actor"`
	UID   string `json:"lifecycleUid"`
	Epoch uint64 `json:"processEpoch"`
	State string `json:"state"` // only an "active" lifecycle is current

	Revision uint64 `json:"mappingRevision,omitzero"` // the key's revision; not part of the stored value
}

// MappingKey is the key of a principal's [Mapping].
func MappingKey(principal string) string { return "lifecycle." + principal }

// Current returns nil if t is the principal's active lifecycle, and m has the revision that t names. m may be the zero value.
func (m Mapping) Current(t Target) *Error {
	if m.State != "active" || m.UID != t.UID || t.MappingRevision != 0 && t.MappingRevision != m.Revision {
		return Refuse(Expired, "lifecycle %s is not the current one of %s.%s", t.UID, t.Owner, t.Actor)
	}
	return nil
}

// Protocol is the version of discovery. From 2 on, every command declares its effect.
type Protocol struct {
	V int `json:"v"`
}

// ServiceSpec is the registration of an instance (§13.7).
type ServiceSpec struct {
	Endpoint       string            `json:"endpoint"`
	Name           string            `json:"name,omitzero"` // the instance's name, as given to endpoint add
	Owner          string            `json:"owner"`
	Principal      string            `json:"principal"` // the instance connects as this principal, whose mapping has the instance's epoch
	EndpointType   string            `json:"endpointType,omitzero"`
	ClusterDigests []string          `json:"clusterDigests"`
	Protocol       Protocol          `json:"protocol"`
	Activation     *Policy           `json:"activation,omitzero"` // set for an endpoint that is started on demand
	Private        bool              `json:"private,omitzero"`    // describe shows a caller only what it may call
	Removed        bool              `json:"removed,omitzero"`    // the instance is retired and will not answer
	Attachments    []json.RawMessage `json:"attachments,omitempty"`
}

// States of an instance. Only the manager writes Escalated, and that state is final.
const (
	Ready     = "ready"
	Stopped   = "stopped"
	Escalated = "escalated"
)

// ServiceStatus is what an instance is doing.
type ServiceStatus struct {
	Epoch                uint64 `json:"epoch"`
	State                string `json:"state"`
	ObservedSpecRevision uint64 `json:"observedSpecRevision"`
	SourceSeq            uint64 `json:"sourceSeq,omitzero"` // sequence of the last request that the record writer applied

	// Fields that only the manager sets. The record writer keeps their stored values, and ignores values that an instance sends.
	Restarts  []Restart `json:"restarts,omitempty"`
	RetiredAt int64     `json:"retiredAt,omitzero"`
}

// Restart notes that the process of an epoch has died.
type Restart struct {
	Epoch uint64 `json:"epoch"`
	At    int64  `json:"at"`
}

// ServiceKey is the key of an instance's record. half is "spec" or "status".
func ServiceKey(endpoint, instance, half string) string {
	return Join("svc", Token(endpoint), instance, half)
}

// Policy governs the admission to an endpoint's pools, and its restarts (§13.6). A stored version never changes.
type Policy struct {
	Mode            string `json:"mode,omitzero"` // OnDemand for a virtual endpoint
	Capacity        uint64 `json:"capacity"`      // the capacity of each pool
	WorkExpiryMs    uint64 `json:"workExpiryMs,omitzero"`
	MaxRestarts     uint64 `json:"maxRestarts,omitzero"`
	RestartWindowMs uint64 `json:"restartWindowMs,omitzero"`
}

// OnDemand is the mode of a virtual endpoint: the manager starts an instance when work waits.
const OnDemand = "on-demand"

// PolicyKey is the key of the policy with that stored value.
func PolicyKey(endpoint string, value []byte) string {
	return Join("policy", Token(endpoint), strings.TrimPrefix(Digest(value), "sha256:"))
}

// Govern is an endpoint's governance record (§13.7). Every registration updates it with compare-and-set.
type Govern struct {
	Endpoint       string              `json:"endpoint"`
	Owner          string              `json:"owner"`
	ClusterDigests []string            `json:"clusterDigests"`     // the clusters that all instances serve; empty until a registration has finished
	Bindings       map[string][]string `json:"bindings,omitempty"` // the governed traits of each command; none is ever removed

	Traits map[string]Governance `json:"traits,omitempty"` // the enforced traits, with their values; only an operator's revision can weaken them

	EnforcedPolicyKey      string `json:"enforcedPolicyKey,omitzero"` // an endpoint has a policy if it has a pool
	EnforcedPolicyRevision uint64 `json:"enforcedPolicyRevision,omitzero"`
	PendingPolicyKey       string `json:"pendingPolicyKey,omitzero"`
	PendingPolicyRevision  uint64 `json:"pendingPolicyRevision,omitzero"`

	Private   bool              `json:"private,omitzero"`    // matches Private in the specs
	Instances map[string]string `json:"instances,omitempty"` // instance ids by name, without the removed instances
	Slot      json.RawMessage   `json:"slot,omitzero"`       // the registration in progress
}

// GovernKey is the key of an endpoint's [Govern].
func GovernKey(endpoint string) string { return "govern." + Token(endpoint) }
