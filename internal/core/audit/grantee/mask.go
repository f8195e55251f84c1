package grantee

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Mask replaces the words in a user's names by placeholders. Users that differ only in their names then become the same grantee and are
// checked once. Masking never changes the result of a check: it keeps every word that has a meaning in the contract or in NATS, masked names
// still fit their grammars, and it can be undone. A user is checked unmasked if its permissions already contain a placeholder, if its name
// occurs inside a longer word, or if a condition compares it.
type Mask struct{ own, standIns []string }

// Class is a hash that is equal for grantees that are the same after masking.
type Class [sha256.Size]byte

// standInLetters has one letter for each word that a mask can hide. Tests empty it to turn masks off.
var standInLetters = "qxjzvkwpm"

// natsWord matches the tokens that checks and witnesses use. The server's own tokens are short and in upper case, except those for MQTT.
var natsWord = lazy.Regexp(`^([A-Z]{1,16}|(any|rest)\d*|msgs|rmsgs|sess|out|qos2|sub|deliver)$`)

// Mask returns the mask for a user's names and the class of the masked grantee.
func (h *Grantee) Mask(u *inventory.User) (Mask, Class) {
	key := fmt.Appendf(h.AppendKey(make([]byte, 0, 100*h.Len())), "%d %t %q %q %q %v", h.Source, h.Maker != nil, h.ProfileName(), h.Space, h.Account, h.Rows)
	for _, name := range sorted.Keys(h.tags) {
		key = fmt.Appendf(key, " %q %q %q", name, h.tags[name], h.Identity[name])
	}
	m := h.maskNames(u)
	masked := m.hide(key)
	for i := range m.own { // do not mask if a name occurs inside a longer word, or if a placeholder already occurs
		if bytes.Contains(masked, []byte(m.own[i])) || bytes.Contains(key, []byte(m.standIns[i])) {
			return Mask{}, sha256.Sum256(key)
		}
	}
	return m, sha256.Sum256(masked)
}

func (h *Grantee) maskNames(u *inventory.User) (m Mask) {
	if h.Source == SetFile || len(h.Ignored) > 0 || h.NamedSpaces > 1 {
		return m
	}
	if h.Profile == nil {
		names := append([]string{u.Label, h.Nonce()}, sorted.Values(u.Tags)...)
		if u.JWT != nil {
			names = append(names, u.JWT.Subject)
		}
		for _, name := range names {
			m = m.with(h, name, nil)
		}
		return m
	}
	stated := h.stated()
	for _, p := range h.Profile.Params {
		if value := stated[p.Name]; p.Type.Kind == contract.TypeScalar && subject.IsToken(value) {
			m = m.with(h, value, p.Type.Grammar)
		}
	}
	for _, p := range h.Profile.Params { // a word of one parameter may also occur in another
		value := stated[p.Name]
		if hidden := m.hidden(value); hidden != value &&
			(!fits(p.Type.Grammar, value) || !fits(p.Type.Grammar, hidden) || h.Contract.Eval.Compares(h.Profile, p.Name)) {
			return Mask{}
		}
	}
	return m
}

// with adds the words of one name to the mask. It tries three styles of placeholder until the masked name fits the grammar: fixed length,
// the word's length, and the word's length with its first letter.
func (m Mask) with(h *Grantee, name string, g *contract.Grammar) Mask {
	for try := range 3 {
		wider := m
		for word := range strings.FieldsFuncSeq(name, notLetter) {
			if len(wider.own) == len(standInLetters) || h.meaningful(word) || slices.Contains(wider.own, word) {
				continue
			}
			letter := string(standInLetters[len(wider.own)])
			if strings.Trim(word, "0123456789") == "" {
				letter = strconv.Itoa(len(wider.own) + 1)
			} else if try > 0 && strings.ToLower(word) != word {
				letter = strings.ToUpper(letter)
			}
			standIn := [...]string{strings.Repeat(letter, 7), strings.Repeat(letter, len(word)), word[:1] + strings.Repeat(letter, len(word)-1)}[try]
			if !h.meaningful(standIn) {
				wider = Mask{append(wider.own, word), append(wider.standIns, standIn)}
			}
		}
		if fits(g, wider.hidden(name)) {
			return wider
		}
	}
	return m
}

// meaningful reports whether a word may have a meaning in NATS or the contract, and so must not be masked. That includes every word of
// under three letters.
func (h *Grantee) meaningful(word string) bool {
	if ofNATS(word) {
		return true
	}
	c := h.Contract
	if c != nil && c.words == nil {
		c.words = wordsOf(c.Contract)
	}
	return c != nil && (c.words[anyWord] || c.words[word] || strings.Contains(h.Space, word) || strings.Contains(h.Spaces[0], word))
}

// ofNATS reports whether a word may have a meaning in any contract.
func ofNATS(word string) bool {
	return len(word) < 3 || strings.Contains(word, freshWord) || natsWord().MatchString(word)
}

func notLetter(c rune) bool {
	return c < 0x80 && !('a' <= c|0x20 && c|0x20 <= 'z' || '0' <= c && c <= '9')
}

func (m Mask) hide(text []byte) []byte {
	out, start, done := make([]byte, 0, len(text)), 0, 0
	for end := range len(text) + 1 {
		if end < len(text) && !notLetter(rune(text[end])) {
			continue
		}
		for i, word := range m.own {
			if word == string(text[start:end]) {
				out, done = append(append(out, text[done:start]...), m.standIns[i]...), end
			}
		}
		start = end + 1
	}
	return append(out, text[done:]...)
}

func (m Mask) hidden(text string) string { return string(m.hide([]byte(text))) }

// Apply returns the masked grantee.
func (m Mask) Apply(h *Grantee) *Grantee {
	masked := *h
	masked.Domain = m.hidden(h.Domain)
	for _, list := range []*[]subject.Entry{&masked.Pub.Allow, &masked.Pub.Deny, &masked.Sub.Allow, &masked.Sub.Deny} {
		*list = slices.Clone(*list)
		for i, e := range *list {
			(*list)[i] = subject.Entry{Pattern: subject.Pattern(m.hidden(string(e.Pattern))), Queue: m.hidden(e.Queue)}
		}
	}
	masked.tags, masked.Identity, masked.open, masked.powers = map[string]string{}, map[string]string{}, nil, nil
	for name, value := range h.tags {
		masked.tags[name], masked.Identity[name] = m.hidden(value), m.hidden(h.Identity[name])
	}
	return &masked
}

// Undo puts the user's own names back into a text about the masked grantee.
func (m Mask) Undo(text string) string {
	for i, standIn := range m.standIns {
		text = strings.ReplaceAll(text, standIn, m.own[i])
	}
	return text
}

// glued matches a template parameter next to a letter, a digit or another parameter. Such a template builds words that appear nowhere in
// the contract.
var glued = lazy.Regexp(`[\pL\d}]\{|\}[\pL\d]`)

// anyWord is put into the word set of a contract whose templates match glued. The users of such a contract are not masked.
const anyWord = "*"

type contractWords struct {
	of    *contract.Contract
	words map[string]bool
}

// lastWords caches the word set of the most recent contract, so that all spaces of a process share it.
var lastWords atomic.Pointer[contractWords]

// wordsOf returns the set of all words in a contract. The caller must not change it.
func wordsOf(c *contract.Contract) map[string]bool {
	last := lastWords.Load()
	if last == nil || last.of != c {
		last = &contractWords{c, map[string]bool{}}
		collectWords(last.words, reflect.ValueOf(c), map[uintptr]bool{})
		lastWords.Store(last)
	}
	return last.words
}

// collectWords adds the words of every string inside v.
func collectWords(words map[string]bool, v reflect.Value, seen map[uintptr]bool) {
	switch v.Kind() {
	case reflect.String:
		for word := range strings.FieldsFuncSeq(v.String(), notLetter) {
			words[word] = true
		}
	case reflect.Pointer:
		if !seen[v.Pointer()] {
			seen[v.Pointer()] = true
			collectWords(words, v.Elem(), seen)
		}
	case reflect.Interface:
		collectWords(words, v.Elem(), seen)
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[contract.Template]() && glued().MatchString(v.FieldByName("Source").String()) {
			words[anyWord] = true
		}
		for i := range v.NumField() {
			collectWords(words, v.Field(i), seen)
		}
	case reflect.Slice, reflect.Array, reflect.Map:
		for key, element := range v.Seq2() {
			collectWords(words, key, seen)
			collectWords(words, element, seen)
		}
	}
}
