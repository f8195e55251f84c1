package report

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/whocan"
)

// ownName is a text in a user's subjects that may be different for each member of a group: its name, its key or a tag.
type ownName struct{ slot, value string }

// ownNames is sorted by the length of value, longest first.
type ownNames []ownName

// separators end a name inside a subject or a longer name.
const separators = "._- "

func ownNamesOf(p *whocan.Person) (own ownNames) {
	add := func(slot, value string) {
		taken := func(o ownName) bool { return o.value == value || o.slot == slot && p.Samples == nil }
		if value != "" && !strings.ContainsAny(slot+value, "*> {}") && !slices.ContainsFunc(own, taken) {
			own = append(own, ownName{slot, value})
		}
	}
	for _, value := range sorted.Keys(p.Samples) {
		add(strings.ReplaceAll(p.Samples[value], ".", "-"), value)
	}
	if u := p.Logins[0]; p.Samples == nil {
		for _, tag := range sorted.Keys(u.Tags) {
			if tag != "profile" && tag != "space" && (tag != contract.Tag || u.JWT == nil || !contract.EndsInTag(u.JWT.Tags)) && subject.IsToken(tag) {
				add(tag, u.Tags[tag])
			}
		}
		add("name", strings.TrimPrefix(p.Name, u.Profile+"."))
		add("id", p.Name[strings.LastIndexAny(p.Name, separators)+1:])
		if u.JWT != nil {
			add("key", u.JWT.Subject)
		}
	}
	slices.SortStableFunc(own, func(a, b ownName) int { return len(b.value) - len(a.value) })
	return own
}

// mask writes {slot} for each own name in a subject.
func (own ownNames) mask(text string) string {
	return own.replace(text, func(o ownName) string { return "{" + o.slot + "}" })
}

// replace substitutes the own names in a subject. It skips the first token: user billing with billing.> and user orders with orders.> do
// not have the same rights.
func (own ownNames) replace(text string, with func(ownName) string) string {
	border := func(i int) bool { return i == len(text) || strings.IndexByte(separators, text[i]) >= 0 }
	for i := strings.IndexByte(text, '.') + 1; i > 0 && i < len(text); i++ {
		if !border(i - 1) {
			continue
		}
		for _, o := range own {
			if strings.HasPrefix(text[i:], o.value) && border(i+len(o.value)) {
				put := with(o)
				text, i = text[:i]+put+text[i+len(o.value):], i+len(put)
				break
			}
		}
	}
	return text
}

// generalizer returns a function that replaces each token containing one of the user's own names with "*".
func generalizer(users []*user) func(*whocan.Person, subject.Pattern) subject.Pattern {
	own := map[*whocan.Person]ownNames{}
	for _, u := range users {
		own[u.person] = u.own
	}
	return func(person *whocan.Person, p subject.Pattern) subject.Pattern {
		marked := own[person].replace(string(p), func(o ownName) string { return strings.Repeat(" .", strings.Count(o.value, ".")) + " " })
		tokens := strings.Split(marked, ".")
		for i, token := range tokens {
			if strings.Contains(token, " ") {
				tokens[i] = "*"
			}
		}
		return subject.Pattern(strings.Join(tokens, "."))
	}
}

// expand undoes mask for one member.
func (m *Member) expand(text string) string {
	for slot, value := range m.Own { // no value has braces, so the order does not matter
		text = strings.ReplaceAll(text, "{"+slot+"}", value)
	}
	return text
}

// maskInbox hides the name of a private inbox, which may be different each time that a credential is issued.
func maskInbox(entry string) string {
	prefix, ok := strings.CutSuffix(entry, ".>")
	if !ok || !strings.HasPrefix(prefix, subject.Inbox) || prefix == subject.Inbox || !subject.Pattern(prefix).IsLiteral() {
		return entry
	}
	return prefix[:cmp.Or(strings.LastIndexByte(prefix, '.')+1, len(subject.Inbox)+1)] + "….>"
}

func rightsOf(p *whocan.Person) (list []Rights) {
	for _, u := range p.InForce() {
		r := Rights{PubDeny: slice.Map(u.May.Pub.Deny, subject.Entry.String), SubDeny: slice.Map(u.May.Sub.Deny, subject.Entry.String),
			Responses: u.May.Responses}
		for g := range u.May.Allows(subject.Pub) {
			r.Pub = append(r.Pub, g.Entry.String())
		}
		for g := range u.May.Allows(subject.Sub) {
			r.Sub = append(r.Sub, g.Entry.String())
		}
		// Mask the inbox only if there is exactly one. If there are several, some belong to other users.
		if len(slice.Filter(r.Sub, func(entry string) bool { return maskInbox(entry) != entry })) == 1 {
			r.Sub = slice.Map(r.Sub, maskInbox)
		}
		list = append(list, r)
	}
	return list
}

// editRights returns a copy with each entry changed, in an order that does not depend on the input.
func editRights(list []Rights, edit func(string) string) (out []Rights) {
	for _, r := range list {
		for _, entries := range []*[]string{&r.Pub, &r.PubDeny, &r.Sub, &r.SubDeny} {
			*entries = slice.Map(*entries, edit)
			slices.Sort(*entries)
			*entries = slices.Compact(*entries)
		}
		out = append(out, r)
	}
	slices.SortFunc(out, func(a, b Rights) int { return cmp.Compare(keyOf(a), keyOf(b)) })
	return slices.CompactFunc(out, func(a, b Rights) bool { return keyOf(a) == keyOf(b) })
}

func (r Rights) entries() []string { return slices.Concat(r.Pub, r.PubDeny, r.Sub, r.SubDeny) }

func (r Rights) permissions() *subject.Permissions {
	// An entry from which a secret was removed may be invalid. It is left out of both reports.
	p, _ := subject.Read(subject.Texts{Allow: r.Pub, Deny: r.PubDeny}, subject.Texts{Allow: r.Sub, Deny: r.SubDeny})
	p.Pub.AllowNone, p.Sub.AllowNone = len(p.Pub.Allow) == 0, len(p.Sub.Allow) == 0
	return &p
}
