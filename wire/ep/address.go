package ep

import (
	"errors"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/wire"
)

// Rail says where a request goes (§13.2).
type Rail string

// The rails.
const (
	One     Rail = "one"  // one instance of the endpoint
	All     Rail = "all"  // every instance
	Inst    Rail = "inst" // the named instance
	Journal Rail = "epj"  // the stream of submissions
)

// Mode is the authorization mode of a targeted command (§13.2).
type Mode string

// The modes.
const (
	Untargeted Mode = ""
	Self       Mode = "self"
	Owner      Mode = "owner"
	Any        Mode = "any"
	Child      Mode = "child"
	Ledger     Mode = "ledger"
	Handle     Mode = "handle"
)

// pinned returns how many target tokens follow the mode in a subject. It returns false for an unknown mode.
func (m Mode) pinned() (int, bool) {
	switch m {
	case Self:
		return 0, true
	case Owner, Any, Child, Ledger:
		return 1, true
	case Handle:
		return 3, true
	}
	return 0, false
}

// Target is the lifecycle that a command acts on.
type Target struct {
	Owner           string `json:"owner"`
	Actor           string `json:"actor"`
	UID             string `json:"lifecycleUid"`
	MappingRevision uint64 `json:"mappingRevision,omitzero"`
}

// Caller converts the target to a [Caller].
func (t Target) Caller() Caller { return Caller{t.Owner + "." + t.Actor, t.UID} }

// Target converts the caller to a [Target].
func (c Caller) Target() Target {
	p := c.Principal()
	return Target{Owner: p.Owner, Actor: p.Actor, UID: c.UID}
}

// Address is the subject of a request or a submission. The broker has authenticated all of it.
type Address struct {
	Space    Space
	Rail     Rail
	Endpoint string // the dotted name
	Instance string // set on the rail Inst
	Command  string
	Mode     Mode
	Target   Target // the fields that the mode pins: the owner, or for Handle all three
	Caller   Caller
	Nonce    string // empty on the rail Journal
}

// ErrNoSender is the error for a malformed subject. The message must not be handled.
var ErrNoSender = errors.New("the subject has no sender")

// Subject writes the address.
func (a Address) Subject() string {
	tokens := make([]string, 0, 12)
	if a.Rail != Journal {
		tokens = append(tokens, "ep")
	}
	tokens = append(tokens, string(a.Rail), Token(a.Endpoint))
	if a.Rail == Inst {
		tokens = append(tokens, a.Instance)
	}
	tokens = append(tokens, a.Command)
	if n, ok := a.Mode.pinned(); ok {
		tokens = append(append(tokens, string(a.Mode)), []string{a.Target.Owner, a.Target.Actor, a.Target.UID}[:n]...)
	}
	tokens = append(tokens, a.Caller.ID, a.Caller.UID)
	if a.Rail != Journal {
		tokens = append(tokens, a.Nonce)
	}
	return a.Space.Subject(tokens...)
}

// Valid reports whether every token fits its grammar. That also keeps the subject below 1,024 bytes.
func (a Address) Valid() bool {
	n, isMode := a.Mode.pinned()
	return a.Space.Valid() && wire.ValidEndpoint(a.Endpoint) && wire.ValidCommand(a.Command) && a.Caller.Valid() &&
		(a.Rail == One || a.Rail == All || a.Rail == Journal || a.Rail == Inst && ValidUID(a.Instance)) &&
		(a.Rail == Journal || fits(a.Nonce, idChars, 22, 64)) &&
		(isMode || a.Mode == Untargeted) && (n == 0 || wire.ValidOpenOwner(a.Target.Owner)) && (n < 3 || a.Target.Caller().Valid())
}

// ParseAddress reads the subject of a request or a submission.
func ParseAddress(subject string) (Address, error) {
	rest := subject
	next := func() (token string) { token, rest, _ = strings.Cut(rest, "."); return token }
	root, a := next(), Address{Space: Space(next())}
	switch next() {
	case "ep":
		if a.Rail = Rail(next()); a.Rail == Journal {
			return Address{}, ErrNoSender
		}
	case string(Journal):
		a.Rail = Journal
	}
	a.Endpoint = Name(next())
	if a.Rail == Inst {
		a.Instance = next()
	}
	a.Command = next()
	owner := next()
	if n, ok := Mode(owner).pinned(); ok { // no owner token is the name of a mode
		a.Mode = Mode(owner)
		for _, field := range []*string{&a.Target.Owner, &a.Target.Actor, &a.Target.UID}[:n] {
			*field = next()
		}
		owner = next()
	}
	a.Caller.ID = owner + "." + next()
	if a.Rail == Journal {
		a.Caller.UID = rest
	} else {
		a.Caller.UID = next()
		a.Nonce = rest
	}
	if root != "cotal" || !a.Valid() {
		return Address{}, ErrNoSender
	}
	return a, nil
}

// Reply is the subject on which an incarnation answers the request.
func (a Address) Reply(by Incarnation) string {
	return a.reply(by.Instance, strconv.FormatUint(by.Epoch, 10))
}

// Replies matches the answers of every incarnation to the request.
func (a Address) Replies() string { return a.reply("*", "*") }

func (a Address) reply(instance, epoch string) string {
	return a.Space.Subject("ep.reply", Token(a.Endpoint), instance, epoch, a.Caller.ID, a.Caller.UID, a.Nonce)
}

// Responder returns the incarnation that a reply's subject names. It rejects a message replayed from a stream, whose subject differs.
func (a Address) Responder(subject string) (Incarnation, bool) {
	tokens := strings.SplitN(subject, ".", 8)
	if len(tokens) < 8 {
		return Incarnation{}, false
	}
	epoch, _ := strconv.ParseUint(tokens[6], 10, 53) // a bad number fails the comparison
	by := Incarnation{tokens[5], epoch}
	return by, ValidUID(by.Instance) && a.Reply(by) == subject
}
