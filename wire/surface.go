package wire

import (
	"encoding/json"
	"fmt"
	"unicode/utf8"
)

// Reason says why a message is rejected (§5). It is only for logs: every rejected message is terminated and never redelivered (§4).
type Reason string

// The rejection reasons of §5.
const (
	MalformedSubject Reason = "malformed-subject" // the subject does not parse, or its owner is not a principal owner (§3, §12)
	SenderMismatch   Reason = "sender-mismatch"   // "from" is missing, or from.id is not the sender in the subject
	MalformedJSON    Reason = "malformed-json"    // the payload is not a UTF-8 JSON message
)

// Rejection is the error for a message that can never become valid. The message must be terminated, not retried (§4).
type Rejection struct {
	Reason Reason
	Err    error
}

// Error is "<reason>: <detail>".
func (r *Rejection) Error() string { return string(r.Reason) + ": " + r.Err.Error() }

// Unwrap returns the detail.
func (r *Rejection) Unwrap() error { return r.Err }

// Boundary decides which received messages a reader may show, or "surface" (§3, §9, §12). The zero value is for an authenticated
// deployment.
type Boundary struct {
	Open bool // open development mode: also admit the owner [OpenOwner]
}

// Delivery is a message that has passed the checks, and may be shown to a reader.
type Delivery struct {
	Subject Subject
	Kind    DeliveryKind
	Message CotalMessage
}

// Surfaceable is [Boundary.Surfaceable] of an authenticated deployment.
func Surfaceable(subject, fromID string) (Subject, error) {
	return Boundary{}.Surfaceable(subject, fromID)
}

// Receive is [Boundary.Receive] of an authenticated deployment.
func Receive(subject string, payload []byte) (Delivery, error) {
	return Boundary{}.Receive(subject, payload)
}

// Surfaceable decides whether a message may be shown, and returns its parsed subject. fromID is the sender that the payload names.
// Refusals are [*Rejection]: a subject without a sender or with an unsanitized token, an owner that is not a principal owner,
// a fromID that is missing or differs from the subject sender (§5, §12).
func (b Boundary) Surfaceable(subject, fromID string) (Subject, error) {
	s, err := b.parse(subject)
	if err != nil {
		return Subject{}, &Rejection{MalformedSubject, err}
	}
	if err := matchSender(s.Sender.Dot(), fromID); err != nil {
		return Subject{}, err
	}
	return s, nil
}

// Receive is like Surfaceable, but parses the payload. It returns the message with its delivery kind, which comes from the
// subject alone (§4). It checks the subject, then the JSON, then the sender. It does not call [CotalMessage.Validate], because a
// receiver does not rely on the routing fields, and ignores extension parts that it does not know.
func (b Boundary) Receive(subject string, payload []byte) (Delivery, error) {
	s, err := b.parse(subject)
	if err != nil {
		return Delivery{}, &Rejection{MalformedSubject, err}
	}
	m, err := readMessage(s.Sender.Dot(), payload)
	if err != nil {
		return Delivery{}, err
	}
	return Delivery{Subject: s, Kind: s.Kind.Delivery(), Message: m}, nil
}

// parse splits a subject, and checks that its tokens are sanitized and that sender and recipient have principal owners.
func (b Boundary) parse(subject string) (Subject, error) {
	s, err := ParseSubject(subject)
	if err != nil {
		return Subject{}, err
	}
	if err := s.Validate(); err != nil {
		return Subject{}, err
	}
	if err := b.owner("sender", s.Sender.Owner); err != nil {
		return Subject{}, err
	}
	if s.Kind == KindInst {
		return s, b.owner("recipient", s.Recipient.Owner)
	}
	return s, nil
}

func (b Boundary) owner(whose, token string) error {
	if ValidOwner(token) || b.Open && ValidOpenOwner(token) {
		return nil
	}
	return fmt.Errorf("%s owner must be u_ followed by 26 lower-case base32 digits, not %q", whose, token)
}

// readMessage decodes a payload and checks that it names the sender of its subject.
func readMessage(sender string, payload []byte) (m CotalMessage, err error) {
	if !utf8.Valid(payload) {
		return m, &Rejection{MalformedJSON, errUTF8}
	}
	if err := json.Unmarshal(payload, &m); err != nil {
		return m, &Rejection{MalformedJSON, err}
	}
	return m, matchSender(sender, m.From.ID)
}

func matchSender(sender, fromID string) error {
	if fromID == sender {
		return nil
	}
	if fromID == "" {
		return &Rejection{SenderMismatch, fmt.Errorf("from.id is missing; it must be the subject's sender %s", sender)}
	}
	return &Rejection{SenderMismatch, fmt.Errorf("from.id %q differs from the subject's sender %s", fromID, sender)}
}
