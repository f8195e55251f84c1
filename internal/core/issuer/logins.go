package issuer

import (
	"cmp"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
)

// MaxFileBytes bounds a logins file. That leaves room for some 25,000 revocations, and the record for twice as much text.
const MaxFileBytes = 6 << 20

// ReadFile returns the text of a logins file.
func ReadFile(path string) ([]byte, error) { return source.ReadTextUpTo(path, MaxFileBytes) }

// Logins identifies what a logins file says. Comments, the order of keys and the paths of a machine do not count.
type Logins struct {
	Rules  string `json:"rules"`            // with the identity providers
	Trust  string `json:"trust"`            // the certificates and key sets that it names; "" if one cannot be read
	Names  string `json:"names,omitempty"`  // those that are revoked; version 1.1 reports only Items
	Needed string `json:"needed,omitempty"` // the revocations of identities that are older than the rules
	Items  string `json:"-"`                // all that is under "revoked"

	File    string            `json:"-"`
	Revoked Revoked           `json:"-"`
	ByRule  map[string]string `json:"-"` // the digest of each rule, by id

	naming map[string][]string // the params of the rules, by profile
	open   []string            // the profiles that some rule grants without an entry
	keys   []string            // the keys under "must" of each rule that grants
}

// ReadLogins digests the text of a logins file. It needs no contract, and checks only the syntax.
func ReadLogins(path string, text []byte) (Logins, error) {
	l := Logins{File: show.Path(path), ByRule: map[string]string{}, naming: map[string][]string{}}
	var report source.Report
	var said, items []string
	for _, f := range source.ParseUpTo(&report, l.File, text, MaxFileBytes).Fields() {
		switch f.Name {
		case "logins", "contract", "space":
		case "revoked":
			items = ItemsOf(f.Value)
		case "issuers":
			said = append(said, l.readProviders(f.Value, filepath.Dir(path))...)
		case "rules":
			said = append(said, canonical(f.Value))
			l.readRules(f.Value)
		default:
			said = append(said, f.Name+canonical(f.Value))
		}
	}
	l.Rules = digest(said...)
	l.Revoked = ParseRevoked(items)
	l.Items = digest(items...)
	l.Names = digest(l.Revoked.Names...)
	l.Needed = digest(slice.Map(l.needed(l.Revoked.Identities), Revocation.key)...)
	return l, report.Err()
}

func (l *Logins) readRules(list source.Node) {
	for _, rule := range list.Elements() {
		var profile, params, must string
		for _, f := range rule.Fields() {
			switch f.Name {
			case "id":
				l.ByRule[f.Value.Text()] = digest(canonical(rule))
			case "profile":
				profile = f.Value.Text()
			case "params":
				params = canonical(f.Value)
			case "must":
				must = keysOf(f.Value)
			}
		}
		l.naming[profile] = append(l.naming[profile], params)
		if profile != "" && must == "" {
			l.open = slice.AppendNew(l.open, profile)
		}
		if profile != "" {
			l.keys = slice.AppendNew(l.keys, must)
		}
	}
}

// keysOf spells which entries a rule requires.
func keysOf(must source.Node) string {
	var keys []string
	for _, entry := range must.Reporting(&source.Report{}).Elements() { // the loader judges them
		for _, f := range entry.Fields() {
			if f.Name == "resource" || f.Name == "key" {
				keys = append(keys, canonical(f.Value))
			}
		}
	}
	return strings.Join(sorted.Set(keys), " ")
}

// openedSince returns the profiles for which an earlier file always required an entry, and this one does not.
func (l *Logins) openedSince(earlier Logins) []string {
	return slice.Filter(l.open, func(profile string) bool {
		return earlier.naming[profile] != nil && !slices.Contains(earlier.open, profile)
	})
}

// movedEntriesSince reports whether the rules require other entries than those of an earlier file.
func (l *Logins) movedEntriesSince(earlier Logins) bool {
	none := []string{""} // see openedSince
	return !slices.Equal(sorted.Set(l.keys, none), sorted.Set(earlier.keys, none))
}

// unsettledSince returns the unbound names of the profiles whose parameters an earlier file filled in another way.
func (l *Logins) unsettledSince(earlier Logins) []string {
	exceeds := func(some, others []string) bool {
		return slices.ContainsFunc(some, func(params string) bool { return !slices.Contains(others, params) })
	}
	changed := slice.Filter(sorted.Keys(l.naming), func(profile string) bool {
		return exceeds(earlier.naming[profile], l.naming[profile]) && exceeds(l.naming[profile], earlier.naming[profile])
	})
	return slice.Filter(l.Revoked.Unbound(), func(name string) bool {
		profile, _, _ := strings.Cut(name, ".")
		ofAnyRule := l.naming[profile] == nil // only a policy starts a name with its profile
		return slices.Contains(changed, profile) || ofAnyRule && len(changed) > 0
	})
}

// readProviders sets Trust, and returns the other settings.
func (l *Logins) readProviders(all source.Node, folder string) (settings []string) {
	var trusted []string
	var unread error
	for _, provider := range all.Fields() {
		for _, f := range provider.Value.Fields() {
			setting := provider.Name + " " + f.Name
			switch f.Name {
			case "token_file", "ca_file": // they only lead to the provider
			case "certificate", "jwks_file":
				path := f.Value.Text()
				if !filepath.IsAbs(path) {
					path = filepath.Join(folder, path)
				}
				text, err := source.ReadFile(path)
				unread = cmp.Or(unread, err)
				trusted = append(trusted, setting+strings.Join(strings.Fields(string(text)), ""))
				settings = append(settings, setting)
			default:
				settings = append(settings, setting+canonical(f.Value))
			}
		}
	}
	if unread == nil {
		l.Trust = digest(trusted...)
	}
	return settings
}

// canonical spells a value in one way.
func canonical(n source.Node) string {
	n = n.Reporting(&source.Report{}) // the loader judges the values
	switch {
	case n.IsMap():
		fields := slice.Map(n.Fields(), func(f source.Field) string { return strconv.Quote(f.Name) + canonical(f.Value) })
		return "{" + strings.Join(sorted.Set(fields), ",") + "}"
	case n.IsList():
		return "[" + strings.Join(slice.Map(n.Elements(), canonical), ",") + "]"
	case n.IsBool():
		return strconv.FormatBool(n.Bool())
	case n.IsInt():
		return strconv.FormatInt(n.Int(math.MinInt64, math.MaxInt64), 10)
	}
	return strconv.Quote(n.Text())
}

// unlisted returns those of some names that are not revoked. If no rule has a name's profile any more, the same values in another
// profile count.
func (l *Logins) unlisted(names []string) []string {
	listed := setOf(l.Revoked.Names)
	return slice.Filter(names, func(name string) bool {
		profile, values, _ := strings.Cut(name, ".")
		hasValues := func(other string) bool { return listed[other+"."+values] }
		moved := l.naming[profile] == nil && slices.ContainsFunc(sorted.Keys(l.naming), hasValues)
		return !listed[name] && !moved
	})
}

// hadItems reports whether the list under "revoked" had a digest before its last few identities were added. An instance of version 1.1
// reports no other digest, so only this shows that it has all the names.
func (l *Logins) hadItems(items string) bool {
	const few = 32
	earlier := l.Revoked
	for range min(few, len(earlier.Identities)) {
		earlier.Identities = earlier.Identities[:len(earlier.Identities)-1]
		if digest(earlier.Items()...) == items {
			return true
		}
	}
	return false
}

// Leftovers returns the revocations of identities whose name was taken off the list.
func (l *Logins) Leftovers() []Revocation {
	unlisted := setOf(l.unlisted(namesOf(l.Revoked.Identities)))
	return slice.Filter(l.Revoked.Identities, func(r Revocation) bool { return len(r.Entries) == 0 && unlisted[r.Name] })
}
