package aep

import (
	"errors"
	"slices"
	"strconv"
	"strings"
)

// Capture says how much content an event carries (AEP-0001 §8.2). The zero value is the protocol's default.
type Capture int8

// The capture levels, in rising order.
const (
	None     Capture = iota - 1 // the envelope alone
	Metadata                    // names, counts and states, and no free text
	Redacted                    // free text that has passed a Redactor
	Full                        // the unchanged content
)

// Severity says how much an event matters (AEP-0001 §8.1). The zero value is the protocol's default.
type Severity int8

// The severities, in rising order.
const (
	Debug Severity = iota - 1
	Info
	Notice
	Warning
	Error
	Critical
)

// scale lists the names of ordered levels. The second name is the default, and has the value 0.
type scale []string

var (
	captures   = scale{"none", "metadata", "redacted", "full"}
	severities = scale{"debug", "info", "notice", "warning", "error", "critical"}
)

func (s scale) name(level int8) string {
	if i := int(level) + 1; i >= 0 && i < len(s) {
		return s[i]
	}
	return strconv.Itoa(int(level))
}

func (s scale) level(name string) (int8, error) {
	if i := slices.Index(s, name); i >= 0 {
		return int8(i - 1), nil
	}
	return 0, errors.New("must be one of " + strings.Join(s, ", "))
}

// ParseCapture returns the level with this name.
func ParseCapture(name string) (Capture, error) {
	level, err := captures.level(name)
	return Capture(level), err
}

// String returns the name on the wire.
func (c Capture) String() string { return captures.name(int8(c)) }

// MarshalText writes the name on the wire.
func (c Capture) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// UnmarshalText reads a name as ParseCapture does.
func (c *Capture) UnmarshalText(text []byte) (err error) {
	*c, err = ParseCapture(string(text))
	return err
}

// ParseSeverity returns the severity with this name.
func ParseSeverity(name string) (Severity, error) {
	level, err := severities.level(name)
	return Severity(level), err
}

// String returns the name on the wire.
func (s Severity) String() string { return severities.name(int8(s)) }

// MarshalText writes the name on the wire.
func (s Severity) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText reads a name as ParseSeverity does.
func (s *Severity) UnmarshalText(text []byte) (err error) {
	*s, err = ParseSeverity(string(text))
	return err
}
