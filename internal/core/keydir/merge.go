package keydir

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// threeWay merges the claims that this directory wants into an account that other writers (programs such as nsc) may have changed.
type threeWay struct {
	last      entries  // the directory's claims when it last wrote the account
	next      entries  // the directory's claims now
	onServers entries  // the claims with all other writers' changes
	enforced  entries  // the claims of the newest JWT on a server
	defaults  entries  // the claims of an empty account, see [defaultEntries]
	removed   []string // positions that the directory removed earlier
}

// merged is the outcome of a three-way merge.
type merged struct {
	entries   entries
	diff      []string // how entries differs from the enforced claims
	others    []string // positions of other writers' entries, sorted
	conflicts []Conflict
}

// merge sets the directory's entries, removes those that it no longer wants, and keeps everything else.
func (m threeWay) merge() merged {
	out := merged{entries: entries{}}
	all := maps.Clone(m.defaults)
	for _, e := range []entries{m.last, m.next, m.onServers} {
		maps.Copy(all, e)
	}
	for _, p := range all.positions() {
		_, hasEnclosing := out.entries[position{claim: p.claim, name: p.name}]
		if p.part != "" && !hasEnclosing { // the enclosing entry was removed
			continue
		}
		v, others := m.decide(p)
		if v != nil {
			out.entries[p] = v
		}
		if others {
			out.others = append(out.others, p.String())
		} else {
			out.conflicts = append(out.conflicts, m.conflicts(p)...)
		}
	}
	slices.Sort(out.others)
	out.diff = m.enforced.diff(out.entries)
	return out
}

// decide returns an entry's next value, or nil to remove it, and reports whether another writer owns it. An entry that the directory sets, has set
// or has removed gets the directory's value, and any other entry keeps the servers' value. The exception is a revocation that another writer has
// added or moved to a later time: it belongs to that writer, even if the directory's time is later still.
func (m threeWay) decide(p position) (v any, others bool) {
	last, wasSet := m.last[p]
	next, isSet := m.next[p]
	onServers, isOnServers := m.onServers[p]
	revokedByOthers := p.claim == revocations && isOnServers && (!wasSet || seconds(onServers) > seconds(last))
	own := wasSet || isSet || alwaysSet(p)
	switch {
	case revokedByOthers: // the later time wins
		if seconds(next) > seconds(onServers) {
			return next, true
		}
		return onServers, true
	case own, slices.Contains(m.removed, p.String()): // another writer may have brought a removed entry back from an older copy
		return m.value(m.next, p), false
	case isOnServers: // not the directory's entry; it counts as another writer's unless it has the default value
		return onServers, !reflect.DeepEqual(onServers, m.defaults[p])
	}
	return nil, len(flat(p, m.defaults[p])) > 0 // another writer set a limit to 0, which JSON omits
}

// value returns the value at p in e, which is m.last or m.next. An unset limit has its default.
func (m threeWay) value(e entries, p position) any {
	if v, there := e[p]; there || alwaysSet(p) {
		return v
	}
	return m.defaults[p]
}

// conflicts returns the values of an entry that both sides changed differently. A value that only other writers changed is reset without a conflict.
// Revocations never conflict, because the later time wins.
func (m threeWay) conflicts(p position) []Conflict {
	last, next := m.value(m.last, p), m.value(m.next, p)
	removesKey := p.claim == signingKeys && next == nil // a key is removed even if another writer changed its scope
	if p.claim == revocations || removesKey {
		return nil
	}
	before := flat(p, last)
	ours := flat(p, next)
	theirs := flat(p, m.onServers[p])
	all := maps.Clone(before)
	maps.Copy(all, ours)
	maps.Copy(all, theirs)
	var out []Conflict
	for _, path := range slices.Sorted(maps.Keys(all)) {
		if strings.HasSuffix(path, tokenPart) { // only we sign activation tokens
			continue
		}
		bothChanged := ours[path] != before[path] && theirs[path] != before[path]
		if bothChanged && ours[path] != theirs[path] {
			out = append(out, Conflict{Path: textfmt.Printable(path), Last: shown(path, before[path]), Held: shown(path, theirs[path]),
				Next: shown(path, ours[path])})
		}
	}
	return out
}

// changesOwn reports whether the directory changes its own claims, apart from revocations and untrusted keys. It is false if the directory only
// repairs the servers' JWT.
func (m threeWay) changesOwn() bool {
	rest := func(e entries) entries {
		e = maps.Clone(e)
		maps.DeleteFunc(e, func(p position, _ any) bool { return p.claim == revocations || untrustedKey(p) != "" })
		return e
	}
	return !reflect.DeepEqual(rest(m.last), rest(m.next))
}

// drop removes the directory's revocations of users, and reports whether there were any.
func (m threeWay) drop(users []string) bool {
	before := len(m.next)
	for _, user := range users {
		delete(m.next, position{claim: revocations, name: user})
	}
	return len(m.next) < before
}

// removedPositions returns the positions that the directory has removed, now or earlier. It omits revocations, because a revocation that comes back
// does no harm, and may belong to another writer.
func (m threeWay) removedPositions() []string {
	stays := map[string]bool{}
	for p := range m.next {
		stays[p.String()] = true
	}
	out := slices.Clone(m.removed)
	for p := range m.last {
		if p.claim != revocations && !alwaysSet(p) {
			out = append(out, p.String())
		}
	}
	out = slices.DeleteFunc(out, func(path string) bool { return stays[path] })
	slices.Sort(out)
	return slices.Compact(out)
}

// seconds is the time of a revocation, 0 for none.
func seconds(v any) int64 {
	text, _ := v.(json.Number)
	at, err := strconv.ParseInt(text.String(), 10, 64)
	if err != nil {
		return 0
	}
	return at
}

// ownLimits are the limits that the directory sets in every account, even if to zero.
var ownLimits = []string{"mem_storage", "disk_storage", "streams", "consumer", "max_ack_pending", "mem_max_stream_bytes", "disk_max_stream_bytes",
	"max_bytes_required", "tiered_limits", "leaf", "disallow_bearer"}

// overlay returns a copy of base in which the named claims have their values from e.
func (e entries) overlay(base entries, claims ...string) entries {
	out := maps.Clone(base)
	maps.DeleteFunc(out, func(p position, _ any) bool { return slices.Contains(claims, p.claim) })
	for p, v := range e {
		if slices.Contains(claims, p.claim) {
			out[p] = v
		}
	}
	return out
}

// alwaysSet reports whether the directory sets an entry in every account, even if to its default.
func alwaysSet(p position) bool {
	switch p.claim {
	case "": // a top-level field of the JWT
		return p.name == "name"
	case limits:
		return slices.Contains(ownLimits, p.name)
	}
	return p.claim == defaultPermissions
}

// defaultEntries returns the claims of an empty account. Most of its limits are -1 rather than absent.
func defaultEntries(account string) (entries, error) {
	c := jwt.NewAccountClaims(account)
	c.Type, c.Version = jwt.AccountClaim, claimsVersion
	return claimsEntries(c)
}

// explicit returns the entries that this directory set to a non-default value. A limit that e lacks is 0, which JSON omits, and becomes nil.
// others has the positions of other writers' entries, which are left out.
func (e entries) explicit(defaults entries, others map[string]bool) entries {
	out := entries{}
	for p, v := range e {
		if others[p.String()] {
			continue
		}
		byDefault, hasDefault := defaults[p]
		isDefault := hasDefault && reflect.DeepEqual(byDefault, v)
		if alwaysSet(p) || !isDefault {
			out[p] = v
		}
	}
	for p, byDefault := range defaults {
		_, isSet := e[p]
		setToZero := !isSet && len(flat(p, byDefault)) > 0 // flat omits zero values
		if setToZero && !others[p.String()] {
			out[p] = nil
		}
	}
	return out
}

// Conflict is an account claim that this directory and another writer changed to different values.
type Conflict struct {
	Path string // the claim's path, as plans print it
	Last string // the value that the directory last wrote
	Held string // the value on the servers
	Next string // the value that the directory would write now
}

// ConflictError reports that nothing was written because of conflicts with another writer.
type ConflictError struct {
	Account   string
	Conflicts []Conflict
}

// Error returns one line for each claim in conflict.
func (e *ConflictError) Error() string {
	lines := make([]string, len(e.Conflicts))
	for i, c := range e.Conflicts {
		lines[i] = fmt.Sprintf("account %s: %s is %s on the servers, but should be %s; this directory last wrote %s", e.Account, c.Path, c.Held, c.Next, c.Last)
	}
	return strings.Join(lines, "\n")
}

// Hint says what to do next.
func (e *ConflictError) Hint() string {
	return "another program changed the same claims: use it to set them to the new or the last written values, then run this again"
}
