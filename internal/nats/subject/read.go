package subject

import (
	"fmt"
	"slices"
)

// Texts is one direction of a permission set as a JWT or a configuration writes it. Nil and empty differ for Allow.
type Texts struct {
	Allow, Deny []string
}

// Read parses permissions as nats-server does (accounts.go buildPermissionsFromJwt, client.go setPermissions). The result is always valid.
// The errors name the entries that the server ignores, in the order pub.allow, pub.deny, sub.allow, sub.deny. An allow list with only
// ignored entries allows nothing, and so does an empty but present pub.allow next to a pub.deny.
func Read(pub, sub Texts) (Permissions, []error) {
	var p Permissions
	var r reader
	p.Pub.Allow = r.entries(PubAllow, pub.Allow, parsePlain)
	p.Pub.Deny = r.entries(PubDeny, pub.Deny, parsePubDeny)
	p.Sub.Allow = r.entries(SubAllow, sub.Allow, ParseEntry)
	p.Sub.Deny = r.entries(SubDeny, sub.Deny, ParseEntry)
	pubGiven := len(pub.Allow) > 0 || (pub.Allow != nil && len(pub.Deny) > 0)
	p.Pub.AllowNone = pubGiven && len(p.Pub.Allow) == 0
	p.Sub.AllowNone = len(sub.Allow) > 0 && len(p.Sub.Allow) == 0
	return p, r.ignored
}

type reader struct{ ignored []error }

func (r *reader) entries(list string, texts []string, parse func(string) (Entry, error)) []Entry {
	var out []Entry
	for _, s := range texts {
		e, err := parse(s)
		if err != nil {
			r.ignored = append(r.ignored, fmt.Errorf("%s: the broker ignores this: %w", list, err))
			continue
		}
		out = append(slices.Grow(out, len(texts)-len(out)), e)
	}
	return out
}

// parsePlain parses a pub.allow entry, in which the server recognizes no queue.
func parsePlain(s string) (Entry, error) {
	p, err := Parse(s)
	return Entry{Pattern: p}, err
}

// parsePubDeny parses a pub.deny entry as a subject or, failing that, as a subject and a queue.
func parsePubDeny(s string) (Entry, error) {
	if e, err := parsePlain(s); err == nil {
		return e, nil
	}
	return ParseEntry(s)
}
