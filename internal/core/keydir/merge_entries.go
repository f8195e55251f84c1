package keydir

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"
)

// JSON names of account claims.
const (
	accountClaims      = "nats" // the object that contains the others
	signingKeys        = "signing_keys"
	revocations        = "revocations"
	exports            = "exports"
	imports            = "imports"
	limits             = "limits"
	tags               = "tags"
	defaultPermissions = "default_permissions"
)

// position identifies an entry in an account's claims.
type position struct {
	claim string // the account claim; "" for a top-level JWT field such as name
	name  string // the entry's name; "" if the claim is a single value
	part  string // a part that is merged separately: the revocations of an export
}

// String is the position as plans write it, such as revocations.UABC or exports[stream orders.>].
func (p position) String() string {
	text := p.claim
	switch {
	case p.claim == "": // a top-level field
		text = p.name
	case p.name == "": // a claim that is one value, so its name is enough
	case p.claim == exports || p.claim == imports: // the name ends in a subject, which has dots
		text += "[" + p.name + "]"
	default:
		text += "." + p.name
	}
	if p.part != "" {
		text += "." + p.part
	}
	return text
}

// entries are an account's claims, split into the smallest values that two writers can change independently. They are read from the JSON
// rather than [jwt.AccountClaims], to preserve unknown claims.
type entries map[position]any

// tokenEntries splits an account JWT into entries, without its revision. The caller must have checked its signature.
func tokenEntries(token string) (entries, error) {
	var doc Document
	if err := Payload(token, &doc); err != nil {
		return nil, fmt.Errorf("account claims: %w", err)
	}
	all := doc.entries()
	delete(all, position{claim: tags, name: revisionOf(token)})
	return all, nil
}

func claimsEntries(c *jwt.AccountClaims) (entries, error) {
	text, err := json.Marshal(c)
	if err != nil {
		return nil, fmt.Errorf("account %s: claims: %w", c.Name, err)
	}
	var doc Document
	dec := json.NewDecoder(bytes.NewReader(text))
	dec.UseNumber()
	if err := dec.Decode(&doc); err != nil {
		return nil, fmt.Errorf("account claims: %w", err)
	}
	return doc.entries(), nil
}

func (d Document) entries() entries {
	out := entries{}
	account, _ := d[accountClaims].(map[string]any)
	for claim, v := range account {
		out.addClaim(claim, v)
	}
	for name, v := range d {
		switch name {
		case accountClaims, "iat", "jti", "iss": // skipped: the first was added above, and every signing sets the others anew
		default:
			out[position{name: name}] = v
		}
	}
	return out
}

// addClaim adds a claim to e. It splits an object by field, and a list by the names of its entries.
func (e entries) addClaim(claim string, v any) {
	if object, _ := v.(map[string]any); len(object) > 0 && claim != defaultPermissions { // the permissions are merged as one value
		for name, field := range object {
			e[position{claim: claim, name: name}] = field
		}
		return
	}
	list, _ := v.([]any)
	if len(list) == 0 || entryName(claim, list[0]) == "" { // the claim is merged as one value
		e[position{claim: claim}] = v
		return
	}
	for _, entry := range list {
		p := position{claim: claim, name: entryName(claim, entry)}
		if export, _ := entry.(map[string]any); claim == exports && export[revocations] != nil { // they become an entry of their own
			e[position{claim: claim, name: p.name, part: revocations}] = export[revocations]
			export = maps.Clone(export)
			delete(export, revocations)
			entry = export
		}
		e[p] = entry
	}
}

// entryName returns the name that identifies a list entry, or "" if the list is merged as a single value. Signing keys are matched by key,
// exports by type and subject, and imports by account, type, subject and local subject.
func entryName(claim string, entry any) string {
	text, _ := entry.(string)
	object, _ := entry.(map[string]any)
	field := func(name string) string {
		s, _ := object[name].(string)
		return s
	}
	switch claim {
	case tags:
		return text
	case signingKeys:
		return cmp.Or(text, field("key"))
	case exports:
		return field("type") + " " + field("subject")
	case imports:
		name := field("type") + " " + field("subject") + " of " + field("account")
		if local := cmp.Or(field("local_subject"), field("to")); local != "" { // a subject may be imported under several local subjects
			name += " as " + local
		}
		return name
	}
	return ""
}

// positions returns the sorted positions. An entry comes before its parts.
func (e entries) positions() []position {
	return slices.SortedFunc(maps.Keys(e), func(a, b position) int {
		return cmp.Or(strings.Compare(a.claim, b.claim), strings.Compare(a.name, b.name), strings.Compare(a.part, b.part))
	})
}

// document reassembles the entries into JSON.
func (e entries) document() map[string]any {
	account := map[string]any{}
	out := map[string]any{accountClaims: account}
	for _, p := range e.positions() {
		list, isList := account[p.claim].([]any)
		switch {
		case p.claim == "": // a top-level field
			out[p.name] = e[p]
		case p.name == "": // a claim that is one value
			account[p.claim] = e[p]
		case p.part != "": // a part of the list entry that was just added
			if last := len(list) - 1; last >= 0 && entryName(p.claim, list[last]) == p.name { // otherwise the entry was removed
				entry := maps.Clone(list[last].(map[string]any))
				entry[p.part], list[last] = e[p], entry
			}
		case isList || entryName(p.claim, e[p]) != "": // an entry of a list
			account[p.claim] = append(list, e[p])
		default: // a field of an object
			object, _ := account[p.claim].(map[string]any)
			if len(object) == 0 { // an existing empty map is shared with e and must not be modified
				object = map[string]any{}
				account[p.claim] = object
			}
			object[p.name] = e[p]
		}
	}
	return out
}
