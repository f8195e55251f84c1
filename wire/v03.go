package wire

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
)

// Section numbers in this file are those of v0.3.

// KindCtl is the control rail of v0.3, cotal.<space>.ctl.<service>.<id>. It carries requests, not deliveries. v0.5 retired it.
const KindCtl Kind = "ctl"

var userKeyGrammar = tokenGrammar{"id", lazy.Regexp(`^U[A-Z2-7]{55}$`), 0, "a user's public key: U and 55 characters from A-Z 2-7"}

// SubjectV03 is a subject of v0.3, split. Its sender is one token, the user key of the connection (§2).
type SubjectV03 struct {
	Space  string
	Kind   Kind
	Sender string
	Rest   string // depends on Kind: the dotted channel, the recipient's id, the role, or the control service
}

// DeliveryV03 is a v0.3 message that has passed the checks, and may be shown to a reader.
type DeliveryV03 struct {
	Subject SubjectV03
	Kind    DeliveryKind
	Message CotalMessage
}

// ParseSubjectV03 is [ParseSubject] for v0.3 (§3). It splits only, and every error wraps [ErrNoSender].
func ParseSubjectV03(subject string) (SubjectV03, error) {
	tokens, err := splitSubject(subject)
	if err != nil {
		return SubjectV03{}, err
	}
	space, kind, tail := tokens[1], Kind(tokens[2]), tokens[3:]
	switch kind {
	case KindChat:
		if len(tail) < 2 {
			return SubjectV03{}, noSender(subject, "must have the form cotal.<space>.chat.<id>.<channel…>")
		}
		return SubjectV03{space, kind, tail[0], strings.Join(tail[1:], ".")}, nil
	case KindInst, KindSvc, KindCtl:
		if len(tail) != 2 {
			return SubjectV03{}, noSender(subject, "must have the form cotal.<space>."+string(kind)+".<target>.<id>")
		}
		return SubjectV03{space, kind, tail[1], tail[0]}, nil
	}
	return SubjectV03{}, noSender(subject, "must have the kind chat, inst, svc or ctl")
}

// String is the inverse of [ParseSubjectV03]. It is "" for an unknown kind.
func (s SubjectV03) String() string {
	head := root + "." + s.Space + "." + string(s.Kind) + "."
	switch s.Kind {
	case KindChat:
		return head + s.Sender + "." + s.Rest
	case KindInst, KindSvc, KindCtl:
		return head + s.Rest + "." + s.Sender
	}
	return ""
}

// Validate checks that ids have the form of a user key, and that all other tokens are sanitized and concrete (§2, §3). It refuses the
// opaque ids of open mode, because they would let a v0.5 chat subject pass with its owner token as the sender.
func (s SubjectV03) Validate() error {
	var rest error
	switch s.Kind {
	case KindChat:
		rest = ValidateChannel(s.Rest)
	case KindInst:
		rest = checkUserKey("recipient", s.Rest)
	case KindSvc, KindCtl:
		rest = ValidateRole(s.Rest)
	default:
		rest = fmt.Errorf("kind must be chat, inst, svc or ctl, not %q", s.Kind)
	}
	return errors.Join(ValidateSpace(s.Space), checkUserKey("sender", s.Sender), rest)
}

func checkUserKey(whose, id string) error {
	if !userKeyGrammar.fits(id) {
		return fmt.Errorf("%s %q must be %s", whose, id, userKeyGrammar.want)
	}
	return nil
}

// ReceiveV03 is [Receive] for an authenticated deployment of v0.3 (§4, §5). Refusals are [*Rejection]. A control request is refused
// too, because it is not a delivery.
func ReceiveV03(subject string, payload []byte) (DeliveryV03, error) {
	s, err := ParseSubjectV03(subject)
	if err == nil {
		err = s.Validate()
	}
	if err == nil && s.Kind == KindCtl {
		err = errors.New("the message is a control request, not a delivery")
	}
	if err != nil {
		return DeliveryV03{}, &Rejection{MalformedSubject, err}
	}
	m, err := readMessage(s.Sender, payload)
	if err != nil {
		return DeliveryV03{}, err
	}
	return DeliveryV03{Subject: s, Kind: s.Kind.Delivery(), Message: m}, nil
}

// SubjectV03 is [CotalMessage.Subject] for v0.3, where From.ID and To are user keys.
func (m CotalMessage) SubjectV03() (SubjectV03, error) {
	routes := []SubjectV03{{Kind: KindChat, Rest: m.Channel}, {Kind: KindInst, Rest: m.To}, {Kind: KindSvc, Rest: m.ToService}}
	routes = slices.DeleteFunc(routes, func(s SubjectV03) bool { return s.Rest == "" })
	if len(routes) != 1 {
		return SubjectV03{}, routingFields(len(routes))
	}
	s := routes[0]
	s.Space, s.Sender = m.Space, m.From.ID
	if err := s.Validate(); err != nil {
		return SubjectV03{}, err
	}
	return s, nil
}

// ValidateV03 is [CotalMessage.Validate] for v0.3.
func (m CotalMessage) ValidateV03() error {
	_, err := m.SubjectV03()
	return errors.Join(append(m.fieldErrors(), err)...)
}
