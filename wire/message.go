package wire

import (
	"errors"
	"fmt"
	"strings"
)

// EndpointRef names the sender inside a message (§5).
type EndpointRef struct {
	ID   string `json:"id"` // the principal's dot-form (§2)
	Name string `json:"name"`
	Role string `json:"role,omitempty"`
}

// CotalMessage is the envelope of a delivery message (§5). Exactly one of Channel, To and ToService is set by the sender; a
// receiver takes the delivery kind from the subject and does not trust these three fields (§4).
type CotalMessage struct {
	ID        string      `json:"id"` // also the JetStream message id (§8)
	TS        float64     `json:"ts"` // epoch milliseconds
	Space     string      `json:"space"`
	From      EndpointRef `json:"from"`
	Channel   string      `json:"channel,omitempty"`
	To        string      `json:"to,omitempty"` // the recipient's dot-form
	ToService string      `json:"toService,omitempty"`
	Mentions  []string    `json:"mentions,omitempty"` // lower-case peer names
	Parts     []Part      `json:"parts"`
	ReplyTo   string      `json:"replyTo,omitempty"`
	ContextID string      `json:"contextId,omitempty"`
}

// Validate checks the rules for senders (§5), and reports every fault. It checks the required fields, that exactly one routing field is set
// and valid, that mentions are lower-case, and that parts are well formed.
func (m CotalMessage) Validate() error {
	_, err := m.Subject()
	return errors.Join(append(m.fieldErrors(), err)...)
}

// fieldErrors checks the fields that do not go into the subject.
func (m CotalMessage) fieldErrors() (errs []error) {
	if m.ID == "" {
		errs = append(errs, errors.New("id is missing"))
	}
	if !(m.TS > 0) {
		errs = append(errs, fmt.Errorf("ts must be a time in epoch milliseconds, not %v", m.TS))
	}
	if m.From.Name == "" {
		errs = append(errs, errors.New("from.name is missing"))
	}
	for _, name := range m.Mentions {
		if name == "" || name != strings.ToLower(name) {
			errs = append(errs, fmt.Errorf("a mention must be a lower-case name, not %q", name))
		}
	}
	if m.Parts == nil {
		errs = append(errs, errors.New("parts is missing"))
	}
	for i, p := range m.Parts {
		if err := p.Validate(); err != nil {
			errs = append(errs, fmt.Errorf("parts[%d]: %w", i, err))
		}
	}
	return errs
}

// Subject returns the subject for the message (§3), built from From.ID and from Channel, To or ToService. It refuses a message
// that sets none or several of those three, and any token that sanitizing would change.
func (m CotalMessage) Subject() (Subject, error) {
	sender, err := ParsePrincipal(m.From.ID)
	if err != nil {
		return Subject{}, fmt.Errorf("from.id: %w", err)
	}
	s := Subject{Space: m.Space, Sender: sender}
	set := 0
	if m.Channel != "" {
		set, s.Kind, s.Channel = set+1, KindChat, m.Channel
	}
	if m.To != "" {
		set, s.Kind = set+1, KindInst
		if s.Recipient, err = ParsePrincipal(m.To); err != nil {
			return Subject{}, fmt.Errorf("to: %w", err)
		}
	}
	if m.ToService != "" {
		set, s.Kind, s.Role = set+1, KindSvc, m.ToService
	}
	if set != 1 {
		return Subject{}, routingFields(set)
	}
	if err := s.Validate(); err != nil {
		return Subject{}, err
	}
	return s, nil
}

func routingFields(set int) error {
	return fmt.Errorf("a message must have exactly one of channel, to and toService, but this one has %d", set)
}
