package canonicalizer

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/admission"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// submission is a message of the journal while it is being decided.
type submission struct {
	msg         *nats.Msg
	began       time.Time
	seq         uint64
	address     ep.Address  // zero if the subject has no sender
	command     *ep.Command // nil if the contract has none of that name
	id          string
	fingerprint string

	caller     ep.Mapping // valid once readCaller has returned nil
	readCaller func() error

	proof    *admission.Proof // nil unless this attempt was admitted
	decision *ep.Decision     // the stored decision
	fresh    bool             // true if this attempt stored the decision
}

// newSubmission reads the sender from the subject. fault is the reason to quarantine a message without a valid sender.
func newSubmission(msg *nats.Msg, contract *ep.Contract) (s *submission, fault *ep.Error) {
	s = &submission{msg: msg, began: time.Now()}
	a, err := ep.ParseAddress(msg.Subject)
	if err != nil || a.Rail != ep.Journal {
		return s, ep.Refuse(ep.BadRequest, "%v", ep.ErrNoSender)
	}
	if msg.Header.Get(nats.JSStream) != "" || msg.Header.Get(nats.JSSubject) != "" {
		// A client made the broker send a stored message here as the reply to a read. The subject does not prove who sent it.
		// A Direct Get with no_hdr passes this check, so no untrusted profile has one.
		return s, ep.Refuse(ep.Unauthenticated, "it is the broker's answer to a read, not a submission")
	}
	s.address, s.command = a, contract.Commands[a.Command]
	return s, nil
}

// parse sets the id and the fingerprint, or returns the reason to quarantine the message.
func (s *submission) parse() *ep.Error {
	if fault := s.measure(); fault != nil {
		return fault
	}
	var head struct {
		ID string `json:"id"`
	}
	if ep.Unmarshal(s.msg.Data, &head) != nil || !ep.ValidID(head.ID) {
		return ep.Refuse(ep.BadRequest, "id must be 1 to 64 characters from A-Z a-z 0-9 _ -")
	}
	fingerprint, err := ep.Fingerprint(s.address, s.msg.Data)
	if err != nil {
		return ep.Refuse(ep.BadRequest, "the body has no canonical form")
	}
	s.id, s.fingerprint = head.ID, fingerprint
	return nil
}

// measure rejects a body that is not I-JSON or exceeds the command's size limit. The error never quotes the body, because it is stored in the
// quarantine fact.
func (s *submission) measure() *ep.Error {
	data, bounded := s.msg.Data, s.command != nil && s.command.Class == wire.ClassJournal
	if bounded && len(data) > s.command.Ceiling.Bytes {
		return ep.Refuse(ep.ResourceExhausted, "the submission has %d bytes; the limit is %d", len(data), s.command.Ceiling.Bytes)
	}
	size, err := ep.Measure(data)
	switch {
	case bounded && !size.Within(s.command.Ceiling):
		return ep.Refuse(ep.ResourceExhausted, "the submission has %v; the limits are %v", size, s.command.Ceiling)
	case err != nil:
		return ep.Refuse(ep.BadRequest, "the body is not I-JSON: bad syntax or UTF-8, a repeated name, or a number out of range")
	case rounds(data):
		return ep.Refuse(ep.BadRequest, "the body is not I-JSON: an integer beyond 2^53 would be rounded; send it as a string")
	}
	return nil
}

var stringOrNumber = lazy.Regexp(`"(?:[^"\\]|\\.)*"|[0-9][0-9.eE+-]*`)

// rounds reports whether valid JSON contains an integer that canonicalization would round. Two different integers could then share a
// fingerprint.
func rounds(data []byte) bool {
	const exactDigits = 15
	for at, digits := 0, 0; digits <= exactDigits; at++ { // fast path: most documents have no long run of digits
		if at == len(data) {
			return false
		} else if digits++; data[at] < '0' || data[at] > '9' {
			digits = 0
		}
	}
	for at := stringOrNumber().FindIndex(data); at != nil; at = stringOrNumber().FindIndex(data) {
		if token := data[at[0]:at[1]]; len(token) > exactDigits && !bytes.ContainsAny(token, `".eE`) {
			if value, _ := strconv.ParseFloat(string(token), 64); strconv.FormatFloat(value, 'f', -1, 64) != string(token) {
				return true
			}
		}
		data = data[at[1]:]
	}
	return false
}

// check reads the envelope, and compares it with the subject and the contract.
func (s *submission) check() (*ep.Request, *ep.Error) {
	r := new(ep.Request)
	if err := ep.Unmarshal(s.msg.Data, r); err != nil {
		var head struct {
			V json.RawMessage `json:"v"`
		}
		if _ = ep.Unmarshal(s.msg.Data, &head); string(head.V) != "1" { // cannot fail: parse has decoded it
			return nil, ep.Refuse(ep.UnsupportedVersion, "v must be 1")
		}
		return nil, ep.Refuse(ep.BadRequest, "a field of the envelope has the wrong type")
	}
	for name := range s.msg.Header {
		if strings.EqualFold(name, nats.MsgIdHdr) {
			return nil, ep.Refuse(ep.BadRequest, "a submission must not have the header %s", nats.MsgIdHdr)
		}
	}
	if s.command == nil {
		if refusal := r.CheckSubject(s.address); refusal != nil {
			return nil, refusal
		}
		return nil, ep.Refuse(ep.NotFound, "%s has no command %s", s.address.Endpoint, s.address.Command)
	}
	if refusal := r.Check(s.address, s.command, ep.Incarnation{}); refusal != nil {
		return nil, withoutArgs(refusal)
	}
	return r, nil
}

// withoutArgs removes the value that a schema's message may quote. A rejection is kept, and must not hold the arguments (§13.4).
func withoutArgs(refusal *ep.Error) *ep.Error {
	if m := schemaMessage().FindStringSubmatch(refusal.Message); m != nil && !strings.HasPrefix(m[2], "missing propert") {
		refusal.Message = m[1] + "the value does not match the schema"
	}
	return refusal
}

var schemaMessage = lazy.Regexp(`^(args: (?:at '[^']*': )?)(.*)`)

func (s *submission) work() ep.Work {
	return ep.Work{Space: s.address.Space, Endpoint: s.address.Endpoint, Caller: s.address.Caller, ID: s.id}
}

// fact returns a decision with the fields that acceptances and rejections share.
func (s *submission) fact(decision string, now time.Time) *ep.Decision {
	return &ep.Decision{V: 1, ID: s.id, Decision: decision, Fingerprint: s.fingerprint, Caller: s.address.Caller, SourceSeq: s.seq,
		TS: now.UnixMilli()}
}

func (s *submission) rejection(why *ep.Error, now time.Time) *ep.Decision {
	d := s.fact(ep.Rejected, now)
	d.Error = why.Reason()
	return d
}

func (s *submission) quarantine(why *ep.Error, now time.Time) *ep.Decision {
	return &ep.Decision{V: 1, Decision: ep.Quarantined, SourceSeq: s.seq, SubmissionDigest: ep.Digest(s.msg.Data), Error: why.Reason(),
		Caller: s.address.Caller, TS: now.UnixMilli()}
}
