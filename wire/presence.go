package wire

import (
	"errors"
	"fmt"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// The presence timing of §6.
const (
	HeartbeatInterval = 2000 * time.Millisecond
	LivenessWindow    = 6000 * time.Millisecond
)

// PresenceStatus is what an instance says that it is doing (§6).
type PresenceStatus string

// The statuses.
const (
	StatusIdle    PresenceStatus = "idle"
	StatusWaiting PresenceStatus = "waiting"
	StatusWorking PresenceStatus = "working"
	StatusOffline PresenceStatus = "offline" // a running client never sends this in a heartbeat
)

// AttentionMode says which messages an instance prefers to receive. It is only advisory (§6).
type AttentionMode string

// The attention modes. An absent mode means open.
const (
	AttentionOpen  AttentionMode = "open"
	AttentionDND   AttentionMode = "dnd"
	AttentionFocus AttentionMode = "focus"
)

// ChannelMode is an advisory override for one channel (§6).
type ChannelMode string

// The channel modes.
const (
	ChannelQuiet ChannelMode = "quiet"
	ChannelMuted ChannelMode = "muted"
)

// CardKind is the participation class of an instance (§6).
type CardKind string

// The participation classes.
const (
	CardAgent    CardKind = "agent"
	CardEndpoint CardKind = "endpoint"
)

// AgentSkill is one advertised skill (§6).
type AgentSkill struct {
	ID          string `json:"id"`
	Name        string `json:"name"`
	Description string `json:"description,omitempty"`
}

// AgentCard is the identity record of an instance (§6).
type AgentCard struct {
	ID              string         `json:"id"` // the principal's dot-form (§2)
	Name            string         `json:"name"`
	Kind            CardKind       `json:"kind"`
	Role            string         `json:"role,omitempty"`
	Description     string         `json:"description,omitempty"`
	Tags            []string       `json:"tags,omitempty"`
	Skills          []AgentSkill   `json:"skills,omitempty"`
	Meta            map[string]any `json:"meta,omitempty"`
	ProtocolVersion string         `json:"protocolVersion,omitempty"` // absent before version 0.4
}

// Presence is one entry of the presence directory, under the key card.id (§6).
type Presence struct {
	Card         AgentCard              `json:"card"`
	Status       PresenceStatus         `json:"status"`
	Activity     string                 `json:"activity,omitempty"`
	Attention    AttentionMode          `json:"attention,omitempty"`
	LifecycleUID string                 `json:"lifecycleUid,omitempty"` // required in authenticated mode from v0.4; for display only
	ChannelModes map[string]ChannelMode `json:"channelModes,omitempty"` // keyed by concrete channel
	TS           float64                `json:"ts"`                     // epoch milliseconds of the last heartbeat
}

// Validate checks a presence entry as a v0.4 participant must write it (§6). The key must be the card's id and a principal in dot-form,
// required fields must be set, and enumerated values must be known. All faults are reported.
func (p Presence) Validate(key string) error {
	var errs []error
	if p.Card.ID != key {
		errs = append(errs, fmt.Errorf("card.id %q differs from the entry's key %q", p.Card.ID, key))
	}
	errs = append(errs, p.Card.Validate(), oneOf("status", p.Status, StatusIdle, StatusWaiting, StatusWorking, StatusOffline))
	if p.Attention != "" {
		errs = append(errs, oneOf("attention", p.Attention, AttentionOpen, AttentionDND, AttentionFocus))
	}
	if !validUID(p.LifecycleUID) {
		errs = append(errs, fmt.Errorf("lifecycleUid must be 26 to 32 characters from a-z and 0-9, not %q", p.LifecycleUID))
	}
	for _, channel := range sorted.Keys(p.ChannelModes) {
		errs = append(errs, ValidateChannel(channel), oneOf("channelModes."+channel, p.ChannelModes[channel], ChannelQuiet, ChannelMuted))
	}
	if !(p.TS > 0) {
		errs = append(errs, fmt.Errorf("ts must be a time in epoch milliseconds, not %v", p.TS))
	}
	return errors.Join(errs...)
}

// Validate checks the required fields of §6; all faults are reported.
func (c AgentCard) Validate() error {
	var errs []error
	if _, err := ParsePrincipal(c.ID); err != nil {
		errs = append(errs, fmt.Errorf("card.id: %w", err))
	}
	if c.Name == "" {
		errs = append(errs, errors.New("card.name is missing"))
	}
	errs = append(errs, oneOf("card.kind", c.Kind, CardAgent, CardEndpoint))
	if c.ProtocolVersion == "" {
		errs = append(errs, errors.New("card.protocolVersion is missing (it is required from v0.4)"))
	}
	return errors.Join(errs...)
}

// At returns the status to show at the time now. That is offline if the last heartbeat is older than window (§6).
func (p Presence) At(now time.Time, window time.Duration) PresenceStatus {
	if float64(now.UnixMilli())-p.TS > float64(window.Milliseconds()) {
		return StatusOffline
	}
	return p.Status
}

// validUID matches [a-z0-9]{26,32} (§13.1).
func validUID(s string) bool {
	if len(s) < 26 || len(s) > 32 {
		return false
	}
	for i := range len(s) {
		if c := s[i]; (c < 'a' || c > 'z') && (c < '0' || c > '9') {
			return false
		}
	}
	return true
}
