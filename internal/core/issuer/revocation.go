package issuer

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Identity is an issuer's own name for somebody. No edit of a rule or a profile changes it.
type Identity struct {
	Issuer  string // its name in the logins file
	Subject string // the claim sub, encoded as by "|token"
	Source  string // the results of [Source], joined by "+". They find the issuer under a new name
}

// Source identifies the URL of an issuer, the key of its CA, or the hash of a static bearer.
func Source(data []byte) string { return fmt.Sprintf("%.8x", sha256.Sum256(data)) }

// Sources returns the parts of Source.
func (id Identity) Sources() []string { return partsOf(id.Source) }

func partsOf(text string) []string {
	return strings.FieldsFunc(text, func(c rune) bool { return c == '+' })
}

// Is reports whether two identities are one, although their issuer may have got another name or another source.
func (id Identity) Is(other Identity) bool {
	sameSource := slices.ContainsFunc(id.Sources(), func(source string) bool { return slices.Contains(other.Sources(), source) })
	return id.Subject == other.Subject && (id.Issuer == other.Issuer || sameSource)
}

// encodedMark precedes a subject that is shown in its encoding, because it is long or has a space.
const encodedMark = "="

// String is the name by which login revoke takes an identity.
func (id Identity) String() string {
	text, printable := subject.Decode(id.Subject)
	if !printable || text == "" || strings.Contains(text, " ") || strings.HasPrefix(text, encodedMark) {
		text = encodedMark + id.Subject
	}
	return id.Issuer + "/" + text
}

// EncodeSubject returns [Identity.Subject] for a subject as the issuer sends it, or as [Identity.String] shows it.
func EncodeSubject(text string) string {
	encoded, marked := strings.CutPrefix(text, encodedMark)
	isToken := encoded != "" && strings.Trim(encoded, "abcdefghijklmnopqrstuvwxyz0123456789_") == ""
	if marked && isToken {
		return encoded
	}
	return subject.Encode(text)
}

const identityTag = "login.identity:"

// Tag returns the tag from which login revoke learns whose connection it sees.
func (id Identity) Tag() string { return identityTag + id.Issuer + "/" + id.Subject + "/" + id.Source }

// IdentityIn returns the identity in the tags of a login. One from an earlier release has none.
func IdentityIn(tags []string) Identity {
	parts := strings.Split(slice.After(tags, identityTag), "/")
	if len(parts) != 3 {
		return Identity{}
	}
	return Identity{Issuer: parts[0], Subject: parts[1], Source: parts[2]}
}

// Revocation refuses an identity under every name. It is one text under "revoked", which version 1.1 takes for a name that nobody has.
type Revocation struct {
	Name string // the login's name at that time
	Identity
	Entries []string // the entries that were revoked, each as RESOURCE:KEY. A rule that still requires one leaves the decision to it
	Rules   string   // see [Logins.Bind]
	Others  []string // the names and sources of the other issuers at that time, whose subjects are other people
}

func (r Revocation) String() string {
	text := r.key()
	if len(r.Others) > 0 {
		text += " others=" + strings.Join(r.Others, "+")
	}
	if r.Rules != "" {
		text += " rules=" + r.Rules
	}
	return text
}

// key is the same for a revocation that is repeated under other rules.
func (r Revocation) key() string {
	words := []string{r.Name, "issuer=" + r.Issuer, "subject=" + r.Subject}
	if r.Source != "" {
		words = append(words, "source="+r.Source)
	}
	for _, entry := range r.Entries {
		words = append(words, "entry="+entry)
	}
	return strings.Join(words, " ")
}

// EntryTag begins the tag of each entry that a login has required. RESOURCE:KEY follows.
const EntryTag = "login.row:"

// Yields reports whether a login with some tags requires one of the revoked entries.
func (r Revocation) Yields(tags []string) bool {
	return slices.ContainsFunc(r.Entries, func(entry string) bool { return slices.Contains(tags, EntryTag+entry) })
}

// Revoked is a list such as that under "revoked".
type Revoked struct {
	Names      []string
	Identities []Revocation
}

// ItemsOf reads the list under "revoked". It is empty or null once its last line was removed.
func ItemsOf(list source.Node) []string {
	if list.IsNull() {
		return nil
	}
	return slice.Map(list.Elements(), source.Node.Text)
}

// ParseRevoked sorts the items of such a list by their kind.
func ParseRevoked(items []string) (all Revoked) {
	for _, item := range items {
		if r, is := parseRevocation(item); is {
			all.Identities = append(all.Identities, r)
		} else {
			all.Names = append(all.Names, item)
		}
	}
	return all
}

func parseRevocation(item string) (r Revocation, is bool) {
	name, rest, _ := strings.Cut(item, " ")
	words := strings.Fields(rest)
	r.Name = name
	r.Issuer = slice.After(words, "issuer=")
	r.Subject = slice.After(words, "subject=")
	r.Source = slice.After(words, "source=")
	r.Rules = slice.After(words, "rules=")
	r.Others = partsOf(slice.After(words, "others="))
	for _, word := range words {
		if entry, is := strings.CutPrefix(word, "entry="); is {
			r.Entries = append(r.Entries, entry)
		}
	}
	return r, r.Subject != ""
}

// Items is the inverse of [ParseRevoked].
func (r Revoked) Items() []string {
	return slices.Concat(r.Names, slice.Map(r.Identities, Revocation.String))
}

// Without returns what another list lacks.
func (r Revoked) Without(other Revoked) Revoked {
	names := setOf(other.Names)
	keys := setOf(slice.Map(other.Identities, Revocation.key))
	return Revoked{
		Names:      slice.Filter(r.Names, func(name string) bool { return !names[name] }),
		Identities: slice.Filter(r.Identities, func(id Revocation) bool { return !keys[id.key()] }),
	}
}

// Unbound returns the names whose identity is not known, so that an edit may give the same person another name.
func (r Revoked) Unbound() []string {
	return r.Without(Revoked{Names: namesOf(r.Identities)}).Names
}

func namesOf(all []Revocation) []string {
	return slice.Map(all, func(r Revocation) string { return r.Name })
}

func setOf(texts []string) map[string]bool {
	set := make(map[string]bool, len(texts))
	for _, text := range texts {
		set[text] = true
	}
	return set
}

// Bind returns the revocation of an identity whose name is now listed, or whose entries are now revoked. Those keep it out for as long as
// the rules stay, so the revocation has a digest of them. Until that is outdated, an instance that lacks the revocation does no harm.
func (l *Logins) Bind(name string, id Identity, entries []string) Revocation {
	r := Revocation{Name: name, Identity: id, Entries: entries}
	if name != id.String() || len(entries) > 0 { // otherwise nothing but this refuses it
		r.Rules = l.rulesOf(r)
	}
	return r
}

// rulesOf digests what the name or the entries of a revocation depend on.
func (l *Logins) rulesOf(r Revocation) string {
	if len(r.Entries) > 0 && len(l.keys) == 1 { // all rules require the same entries
		return digest(l.keys...)
	}
	return l.Rules
}

// needed returns the revocations without which these rules may admit their identity.
func (l *Logins) needed(all []Revocation) []Revocation {
	return slice.Filter(all, func(r Revocation) bool { return r.Rules != l.rulesOf(r) })
}
