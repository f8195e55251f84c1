package aep

import (
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"strings"
)

// MaxType is the maximum length of an event type that can be put in a subject.
const MaxType = 255

// Space is the name of a space of the contract aep-0.1. Its events have the subjects
//
//	aep.<space>.ev.<level>.<owner>.<by>.<session>.<type…>
type Space string

// Address has the tokens of an event's subject.
type Address struct {
	Level   string // meta, redacted, full, redacted-cut or full-cut
	Owner   string // the party that has the session
	By      string // the party that published
	Session string // the result of SessionToken
	Type    string
}

const cutSuffix = "-cut"

// Copy reports whether the subject is for an event's copy that a relay has reduced to the level metadata.
func (a Address) Copy() bool { return strings.HasSuffix(a.Level, cutSuffix) }

// Level returns the token that events of this level have in their subjects. None and Metadata share one.
func (c Capture) Level() string {
	if c <= Metadata {
		return "meta"
	}
	return c.String()
}

// Stream returns the name of the stream that stores the events.
func (s Space) Stream() string { return "AEP_" + string(s) }

// Events returns the pattern of all subjects of events.
func (s Space) Events() string { return "aep." + string(s) + ".ev.>" }

// Claim returns the subject on which a party publishes a link's claims. With "*" for both arguments it matches all claims.
func (s Space) Claim(party, link string) string {
	return "aep." + string(s) + ".claim." + party + "." + link
}

// Who returns the subject that asks all links to publish their claims again.
func (s Space) Who() string { return "aep." + string(s) + ".who" }

// Format returns the subject with the tokens of a. It checks nothing, so tokens may be wildcards.
func (s Space) Format(a Address) string {
	return "aep." + string(s) + ".ev." + a.Level + "." + a.Owner + "." + a.By + "." + a.Session + "." + a.Type
}

// Subject returns the subject for e. by is the party that publishes it, and owner is the party that owns its session.
func (s Space) Subject(e *Event, owner, by string) (string, error) {
	switch {
	case len(e.Type) > MaxType || !isType(e.Type):
		return "", invalid("type", fmt.Sprintf("must be a type of at most %d bytes to fit a subject", MaxType))
	case !isToken(string(s)) || !isToken(owner) || !isToken(by):
		return "", errors.New("a space and a party must each be one token of a subject")
	case owner != by && !e.IsForeign():
		return "", errNotOwner
	}
	return s.Format(Address{e.Capture.Level(), owner, by, SessionToken(e.Session), e.Type}), nil
}

var errNotOwner = errors.New("only commands and attention.routed may be sent to the session of another party")

// Address splits the subject of an event of this space. It reports false for any other subject, and for a pattern.
func (s Space) Address(subject string) (Address, bool) {
	rest, ok := strings.CutPrefix(subject, "aep."+string(s)+".ev.")
	var a Address
	for _, token := range [...]*string{&a.Level, &a.Owner, &a.By, &a.Session} {
		*token, rest, _ = strings.Cut(rest, ".")
		ok = ok && isToken(*token)
	}
	a.Type = rest
	level := strings.TrimSuffix(a.Level, cutSuffix)
	if !ok || a.Level != "meta" && level != "redacted" && level != "full" || len(a.Type) > MaxType || !isType(a.Type) {
		return Address{}, false
	}
	return a, true
}

// CutSubject returns the subject for the event's copy at the level metadata, or "" if events on this subject get no such copy.
func (s Space) CutSubject(subject string) string {
	a, ok := s.Address(subject)
	if !ok || a.Level == "meta" || a.Copy() {
		return ""
	}
	a.Level += cutSuffix
	return s.Format(a)
}

// Read parses a message and checks that it matches its subject. The broker checks only subjects, so every reader has to do this.
func (s Space) Read(subject string, body []byte) (*Event, Address, error) {
	a, ok := s.Address(subject)
	if !ok {
		return nil, Address{}, errors.New("not the subject of an event of this space")
	}
	e, err := Parse(body)
	switch {
	case err != nil:
	case a.Type != e.Type:
		err = invalid("type", "does not match the subject")
	case a.Session != SessionToken(e.Session):
		err = invalid("session", "does not match the subject")
	case a.Copy() && e.Capture != Metadata, !a.Copy() && a.Level != e.Capture.Level():
		err = invalid("capture", "does not match the subject")
	case a.Owner != a.By && !e.IsForeign():
		err = errNotOwner
	default:
		return e, a, nil
	}
	return nil, Address{}, err
}

// SessionToken returns the token of a session in subjects: the id itself if it is a plain word of up to 64 bytes,
// else '=' and 26 letters of its SHA-256 in base32. For no session, as in agent.* events, it is '='.
func SessionToken(session string) string {
	switch {
	case session == "":
		return "="
	case len(session) <= 64 && wordBytes.spells(session) && session[0] != '_' && session[0] != '-':
		return session
	}
	sum := sha256.Sum256([]byte(session))
	return "=" + strings.ToLower(base32.StdEncoding.EncodeToString(sum[:])[:26])
}

var tokenBytes = newAlphabet(letters + digits + "_-=")

func isToken(text string) bool { return tokenBytes.spells(text) }
