package connect

import (
	"cmp"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/subject"
)

// SharedInbox is the prefix of inboxes of every client that names no other.
const SharedInbox = "_INBOX"

// OwnInbox is the prefix of inboxes that only the user with a public key hears.
func OwnInbox(key string) string { return "_INBOX_" + key }

// Inbox is the prefix below which a user hears answers: the first such of the given prefixes, else one that its permissions name. An entry
// names an inbox if it has _INBOX in it, or id, which is the user's key or the value given in its place. It is "" where the user hears no answers.
func Inbox(sub jwt.Permission, id string, prefixes ...string) string {
	named := slices.Clone(prefixes)
	for _, entry := range sub.Allow {
		prefix := strings.TrimRight(entry, ".*>")
		if !strings.ContainsAny(prefix, "*> ") && (strings.Contains("."+prefix, "."+SharedInbox) || strings.Contains(prefix, id)) {
			named = append(named, prefix)
		}
	}
	for _, tail := range []string{".>", requestTail, singleTail} { // the widest grant wins
		if at := slices.IndexFunc(named, func(prefix string) bool { return subscribes(sub, prefix+tail) }); at >= 0 {
			return named[at]
		}
	}
	return ""
}

// What a client subscribes to below its inbox prefix: once for all its requests, or for the answers to a single one.
const (
	requestTail = ".nuid.*"
	singleTail  = ".nuid"
)

// InboxHint says how a profile gets an inbox.
const InboxHint = `grant it "subscribe" of an inbox of its own, such as _INBOX_{connId}.>`

// Hears reports which answers a connection of [User] or [File] receives: those to Conn.Request, and those to a subject of Conn.NewInbox.
func Hears(sub jwt.Permission, key string) (requests, single bool) {
	prefix := Inbox(sub, key, OwnInbox(key), SharedInbox)
	if prefix == "" {
		return false, false
	}
	return subscribes(sub, prefix+requestTail), subscribes(sub, prefix+singleTail)
}

func subscribes(sub jwt.Permission, pattern string) bool {
	held, _ := subject.Read(subject.Texts{}, subject.Texts{Allow: sub.Allow, Deny: sub.Deny})
	return held.CanSubscribe(pattern, "").Allowed
}

// inboxOf is where the holder of a JWT waits for answers: below its own prefix, unless it hears another one alone. One that hears none gets the
// broker's refusal there.
func inboxOf(claims *jwt.UserClaims) nats.Option {
	own := OwnInbox(claims.Subject)
	return nats.CustomInboxPrefix(cmp.Or(Inbox(claims.Sub, claims.Subject, own, SharedInbox), own))
}

// AllowedInbox gives a connection without an inbox prefix the one that its user's JWT lets it hear. Where the JWT does not say, it is that of
// every client, as for the nats command.
func AllowedInbox(o *nats.Options) error {
	if o.InboxPrefix != "" || o.UserJWT == nil {
		return nil
	}
	token, err := o.UserJWT()
	if err != nil {
		return err
	}
	if claims, err := jwt.DecodeUserClaims(token); err == nil { // else the server says what is wrong with it
		o.InboxPrefix = cmp.Or(Inbox(claims.Sub, claims.Subject, SharedInbox, OwnInbox(claims.Subject)), SharedInbox)
	}
	return nil
}
