// Package expiry lists what a login depends on and what expires: operators, accounts, activations, certificates and credentials. It also
// says when each is due, so that the doctor, the audit, the list of users and apply agree.
package expiry

import (
	"cmp"
	"crypto/x509"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// The values of [Item.Kind].
const (
	Operator    = "operator"
	Account     = "account"
	Activation  = "activation"
	Certificate = "certificate"
	Credential  = "credential"
)

// Item is one thing that expires.
type Item struct {
	Kind  string
	Name  string    // for an activation, the imported subject
	From  time.Time // when it was issued; zero if that is not known
	Until time.Time
}

// List has no item for a thing that never expires.
type List []Item

// OfOperator returns the expiry of an operator, which may be nil.
func OfOperator(c *jwt.OperatorClaims) List {
	if c == nil {
		return nil
	}
	return Of(Operator, cmp.Or(c.Name, c.Subject), c.IssuedAt, c.Expires)
}

// OfAccount returns the expiries of an account, which may be nil, and of the activation tokens of its imports.
func OfAccount(c *jwt.AccountClaims) List {
	if c == nil {
		return nil
	}
	list := Of(Account, cmp.Or(c.Name, c.Subject), c.IssuedAt, c.Expires)
	for _, in := range c.Imports {
		if in == nil || in.Token == "" {
			continue
		}
		token, err := jwt.DecodeActivationClaims(in.Token)
		if err == nil { // a damaged token has never worked
			list = append(list, Of(Activation, string(in.Subject), token.IssuedAt, token.Expires)...)
		}
	}
	return list
}

// OfCertificates returns the expiry of each certificate.
func OfCertificates(chain ...*x509.Certificate) List {
	return slice.Map(chain, func(c *x509.Certificate) Item {
		name := cmp.Or(c.Subject.CommonName, strings.Join(c.DNSNames, ","), c.SerialNumber.String())
		return Item{Kind: Certificate, Name: name, From: c.NotBefore.UTC(), Until: c.NotAfter.UTC()}
	})
}

// Of returns the expiry of a JWT with these times, in Unix seconds.
func Of(kind, name string, issued, expires int64) List {
	if expires == 0 {
		return nil
	}
	return List{{Kind: kind, Name: name, From: timeOf(issued), Until: timeOf(expires)}}
}

func timeOf(unix int64) time.Time {
	const lastSecond = 253402300799 // end of the year 9999, the latest time that JSON can encode
	return time.Unix(min(max(unix, 0), lastSecond), 0).UTC()
}

// Sorted returns the items, the earliest first.
func (l List) Sorted() List {
	return slices.SortedStableFunc(slices.Values(l), func(a, b Item) int { return a.Until.Compare(b.Until) })
}

// EndOfLogins returns the first item that may end logins on servers of these versions. Without a version it assumes any supported server.
func (l List) EndOfLogins(versions ...string) (first Item, found bool) {
	for _, i := range l.Sorted() {
		if i.Kind != Activation && i.Enforced(versions...) {
			return i, true
		}
	}
	return Item{}, false
}

// Enforced reports whether one of the servers may act on the expiry. Without a version it assumes any supported server.
func (i Item) Enforced(versions ...string) bool {
	return i.Kind != Operator || serverfacts.EnforcesOperatorExpiry.MayHoldOnAny(versions)
}

// State says how urgent the renewal of an item is.
type State int

// The states, in the order in which an item has them.
const (
	Valid   State = iota
	Due           // it is time to renew it
	Overdue       // whatever should renew it evidently does not, and there is just time to find out why
	Expired
)

// A long life makes an item due and overdue no earlier than this before its expiry.
const (
	Month = 30 * 24 * time.Hour
	week  = 7 * 24 * time.Hour
)

// State returns the state of the item at a time.
func (i Item) State(now time.Time) State {
	due, overdue := i.notice()
	switch left := i.Until.Sub(now); {
	case left <= 0:
		return Expired
	case left < overdue:
		return Overdue
	case left < due:
		return Due
	}
	return Valid
}

// notice returns the time left at which the item becomes due, and overdue.
func (i Item) notice() (due, overdue time.Duration) {
	life := i.Until.Sub(i.From)
	switch i.Kind {
	case Credential: // apply renews it when a third of its life is left
		return life / 4, life / 4
	case Certificate: // so do the usual issuers
		return min(Month, life/3), min(week, life/12)
	}
	// Each edit signs such a JWT again and keeps its expiry, so a short life does not show that something renews it.
	return Month, max(time.Hour, min(week, life/12))
}

// String names the item.
func (i Item) String() string {
	if i.Kind == Activation {
		return "activation of import " + i.Name
	}
	return i.Kind + " " + i.Name
}

// Says is a sentence about the item's expiry, as seen at a time.
func (i Item) Says(now time.Time) string {
	if i.State(now) == Expired {
		return i.String() + " expired at " + textfmt.Stamp(i.Until)
	}
	return i.String() + " expires at " + textfmt.Stamp(i.Until)
}

// Warning is [Item.Says], with what servers do once the item has expired.
func (i Item) Warning(now time.Time) string { return i.Says(now) + ", after which " + i.consequence() }

func (i Item) consequence() string {
	switch i.Kind {
	case Operator:
		return "nats-server " + serverfacts.EnforcesOperatorExpiry.Since() + " refuses every login, and does not start"
	case Account:
		return "its users are disconnected and refused"
	case Activation:
		return "the import carries no messages"
	}
	return "connections that depend on it are refused"
}

// Remedy says how to renew the item.
func (i Item) Remedy() string {
	switch i.Kind {
	case Operator:
		return "sign the operator again with a later expiry or none, as nsc edit operator --expiry 0 does, and reload the servers with that JWT; older ones need a restart"
	case Account:
		return "sign the account again with a later expiry or none, as nsc edit account --expiry 0 does, and push it"
	case Activation:
		return "get a new activation token from the exporting account, put it into the import, and push the account"
	case Certificate:
		return "renew the certificate, and reload what uses it"
	}
	return "issue the credential again"
}
