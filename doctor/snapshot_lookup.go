package doctor

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Lookup is the request to every resolver for its copy of an account's JWT. The replies do not say which server sent them.
type Lookup struct {
	Subject string `json:"subject"`
	Refused string `json:"refused"` // why the broker refused the request, or ""
	Endless string `json:"endless"` // the limit that cut the answers off, or ""
	Copies  []Copy `json:"copies"`  // sorted by content
}

// Copy is an answer that Count resolvers gave. If Claims and Malformed are both nil, they have no JWT for the account.
type Copy struct {
	Count     int        `json:"count"`
	Claims    *Claims    `json:"claims,omitempty"`
	Malformed *Malformed `json:"malformed,omitempty"`
}

// answered is true after the first copy. A memory resolver ignores LOOKUP, so the number of answers is unknown. The other copies arrive before
// the answers to later requests, see [AccountView.rounds].
func (l *Lookup) answered(string) bool { return len(l.Copies) > 0 }

func (l *Lookup) subject() string { return l.Subject }

func (l *Lookup) body() []byte { return nil }

func (l *Lookup) refusal() string { return l.Refused }

func (l *Lookup) refuse(why string) { l.Refused = cmp.Or(l.Refused, why) }

func (l *Lookup) cutOff(why string) { l.Endless = cmp.Or(l.Endless, why) }

func (l *Lookup) take(body []byte, _ time.Duration) {
	c := Copy{Count: 1}
	if i := slices.IndexFunc(l.Copies, func(had Copy) bool { return had.Claims != nil && had.Claims.SHA256 == digest(string(body)) }); i >= 0 {
		l.Copies[i].Count++ // the usual case: a known JWT needs no decoding
		return
	}
	if len(bytes.TrimSpace(body)) > 0 {
		claims, err := claimsOf(string(body))
		if err != nil {
			c.Malformed = malformed(body, "not an account JWT")
		} else {
			c.Claims = &claims
		}
	}
	for i := range l.Copies {
		if l.Copies[i].content() == c.content() {
			l.Copies[i].Count++
			return
		}
	}
	l.Copies = append(l.Copies, c)
}

// content returns a key that is equal only for equal answers.
func (c Copy) content() string {
	switch {
	case c.Claims != nil:
		return "jwt " + c.Claims.SHA256
	case c.Malformed != nil:
		return fmt.Sprintf("malformed %d %s", c.Malformed.Bytes, c.Malformed.Text)
	}
	return ""
}

func (l *Lookup) sort() {
	slices.SortFunc(l.Copies, func(a, b Copy) int { return cmp.Compare(a.content(), b.content()) })
}

func (l *Lookup) check() error {
	for _, c := range l.Copies {
		if c.Count < 1 || c.Claims != nil && c.Malformed != nil {
			return errors.New("copies of " + l.Subject + ": one has no count, or is both a JWT and malformed")
		}
	}
	return nil
}
