package wire

import (
	"fmt"
	"slices"
	"strings"
)

// maxSpace bounds a space name in bytes; resource names and every subject repeat it.
const maxSpace = 32

// ValidateSpace checks a space name: one sanitized token of 1 to 32 bytes (§3).
func ValidateSpace(space string) error {
	if len(space) > maxSpace || !isRouting(space) {
		return fmt.Errorf("space %q must be 1 to %d letters, digits, _ or -", space, maxSpace)
	}
	return nil
}

// ValidateRole checks a role, the route of an anycast: one sanitized token of 1 to 64 bytes (§3).
func ValidateRole(role string) error {
	if len(role) > maxToken || !isRouting(role) {
		return fmt.Errorf("role %q must be 1 to %d letters, digits, _ or -", role, maxToken)
	}
	return nil
}

// ValidateChannel checks a concrete channel name: sanitized segments joined by dots, without wildcards. A publish target must have this
// form (§3).
func ValidateChannel(channel string) error {
	for seg := range strings.SplitSeq(channel, ".") {
		if !isRouting(seg) {
			return fmt.Errorf("channel %q: segment %q must consist of letters, digits, _ and - (you cannot publish to a wildcard)", channel, seg)
		}
	}
	return nil
}

// ValidateChannelPattern checks a subscription or allow-list pattern: a channel whose whole segments may be "*", and whose
// last may be ">" (§3).
func ValidateChannelPattern(pattern string) error {
	segs := strings.Split(pattern, ".")
	for i, seg := range segs {
		switch {
		case seg == "*" || isRouting(seg):
		case seg == ">" && i == len(segs)-1:
		case seg == ">":
			return fmt.Errorf("channel pattern %q: > must be the last segment, but is segment %d of %d", pattern, i+1, len(segs))
		default:
			return fmt.Errorf("channel pattern %q: segment %q must be * or >, or consist of letters, digits, _ and -", pattern, seg)
		}
	}
	return nil
}

// DeliveryClass is the delivery guarantee of a channel (§4): at most once, or at least once for current members.
type DeliveryClass string

// The delivery classes.
const (
	ClassLive    DeliveryClass = "live"
	ClassDurable DeliveryClass = "durable"
)

// Valid reports whether c is one of the two classes.
func (c DeliveryClass) Valid() bool { return c == ClassLive || c == ClassDurable }

// DefaultsKey is the reserved key of the space-wide [ChannelDefaults] in the channel registry (§7).
const DefaultsKey = "=defaults"

// Limits of the texts in a channel's configuration, in characters (§7).
const (
	maxDescription  = 200
	maxInstructions = 2000
)

// ChannelConfig is a channel's entry in the registry (§7). An absent field takes the space's default.
type ChannelConfig struct {
	Replay        *bool         `json:"replay,omitempty"`
	ReplayWindow  string        `json:"replayWindow,omitempty"` // digits and one of s, m, h, d
	DeliveryClass DeliveryClass `json:"deliveryClass,omitempty"`
	Description   string        `json:"description,omitempty"`
	Instructions  string        `json:"instructions,omitempty"`
}

// ChannelDefaults is the space-wide record under [DefaultsKey] (§7).
type ChannelDefaults struct {
	Replay        *bool         `json:"replay,omitempty"`
	ReplayWindow  string        `json:"replayWindow,omitempty"`
	DeliveryClass DeliveryClass `json:"deliveryClass,omitempty"`
}

// Effective is a channel's configuration with the defaults applied. Live joins, durable fan-out, history reads and membership must all use
// it (§7).
type Effective struct {
	Replay        bool
	ReplayWindow  string // "" means unbounded
	DeliveryClass DeliveryClass
}

// Resolve returns the effective configuration (§7): the channel's values, else the space's, else replay on and class durable. Either
// argument may be nil. An invalid class or window is an error.
func Resolve(c *ChannelConfig, d *ChannelDefaults) (Effective, error) {
	if c == nil {
		c = &ChannelConfig{}
	}
	if d == nil {
		d = &ChannelDefaults{}
	}
	if err := c.Validate(); err != nil {
		return Effective{}, err
	}
	if err := d.Validate(); err != nil {
		return Effective{}, fmt.Errorf("%s: %w", DefaultsKey, err)
	}
	e := Effective{Replay: true, DeliveryClass: ClassDurable, ReplayWindow: d.ReplayWindow}
	for _, replay := range []*bool{d.Replay, c.Replay} {
		if replay != nil {
			e.Replay = *replay
		}
	}
	for _, class := range []DeliveryClass{d.DeliveryClass, c.DeliveryClass} {
		if class != "" {
			e.DeliveryClass = class
		}
	}
	if c.ReplayWindow != "" {
		e.ReplayWindow = c.ReplayWindow
	}
	return e, nil
}

// Validate checks the enumerated values and the text limits of §7.
func (c ChannelConfig) Validate() error {
	if n := len([]rune(c.Description)); n > maxDescription {
		return fmt.Errorf("description has %d characters; the limit is %d", n, maxDescription)
	}
	if n := len([]rune(c.Instructions)); n > maxInstructions {
		return fmt.Errorf("instructions have %d characters; the limit is %d", n, maxInstructions)
	}
	return ChannelDefaults{ReplayWindow: c.ReplayWindow, DeliveryClass: c.DeliveryClass}.Validate()
}

// Validate checks the enumerated values of §7.
func (d ChannelDefaults) Validate() error {
	if d.DeliveryClass != "" && !d.DeliveryClass.Valid() {
		return fmt.Errorf("deliveryClass must be live or durable, not %q", d.DeliveryClass)
	}
	if d.ReplayWindow != "" && !isWindow(d.ReplayWindow) {
		return fmt.Errorf("replayWindow must be a number followed by s, m, h or d, not %q", d.ReplayWindow)
	}
	return nil
}

// isWindow matches ^\d+(s|m|h|d)$ (§7).
func isWindow(s string) bool {
	digits, unit := s[:len(s)-1], s[len(s)-1]
	return digits != "" && strings.Trim(digits, "0123456789") == "" && strings.IndexByte("smhd", unit) >= 0
}

// oneOf returns an error unless got is one of want.
func oneOf[T ~string](field string, got T, want ...T) error {
	if slices.Contains(want, got) {
		return nil
	}
	return fmt.Errorf("%s must be one of %q, not %q", field, want, got)
}
