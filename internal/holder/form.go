package holder

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/contract"
)

// Forms does for sets that are compiled here what [Holder.Mask] does for users that are read. Two sets have the same
// form if renaming words one to one, at equal length, turns the parameters and entries of one into those of the other.
// No word that the contract or NATS gives a meaning is renamed, so the invariants decide the same for both.
// It is safe for concurrent use.
type Forms struct {
	words         map[string]bool
	spacePrefixes []string
}

// NewForms collects the words of a contract.
func NewForms(c *contract.Contract) *Forms {
	known := &Contract{Contract: c}
	known.findPrefixes()
	return &Forms{wordsOf(c), known.spacePrefixes}
}

// mostNames bounds the renamed words of a set. The others stay as they are.
const mostNames = 64

// Of returns the form of a set that was compiled from in.
func (f *Forms) Of(in compile.Input, set *compile.PermissionSet) Class {
	text := appendValue(appendText(make([]byte, 0, 6<<10), in.UserKey), in.Values)
	var own []string
	for word := range strings.FieldsFuncSeq(string(text), notLetter) {
		if len(own) < mostNames && !f.meaningful(word, set.Space) && !slices.Contains(own, word) {
			own = append(own, word)
		}
	}
	text = appendValue(text, []any{set.Profile, set.Space, set.Topology, set.Account})
	for _, list := range [][]compile.Entry{set.Pub.Allow, set.Pub.Deny, set.Sub.Allow, set.Sub.Deny} {
		for _, e := range list {
			text = appendText(appendText(text, e.Pattern), e.Queue)
			if f.inOtherSpace(e.Pattern, set.Space) { // whether it is judged there depends on the spelling of the name
				own = nil
			}
		}
		text = append(text, '\n')
	}
	if bytes.IndexByte(text, 0) >= 0 { // such a value must not pass for a renamed word
		return sha256.Sum256(append(text, '!'))
	}
	rename(text, own)
	return sha256.Sum256(text)
}

func (f *Forms) meaningful(word, space string) bool {
	return f.words[word] || f.words[anyWord] || strings.Trim(word, "0123456789") == "" || strings.Contains(space, word) || ofNATS(word)
}

func (f *Forms) inOtherSpace(pattern, own string) bool {
	return slices.ContainsFunc(f.spacePrefixes, func(prefix string) bool {
		rest, ok := strings.CutPrefix(pattern, prefix)
		space, _, _ := strings.Cut(rest, ".")
		return ok && space != own
	})
}

// rename overwrites each own word with zeros and its number.
func rename(text []byte, own []string) {
	start := 0
	for end, c := range text {
		if !notLetter(rune(c)) {
			continue
		}
		for i, name := range own {
			if word := text[start:end]; name == string(word) {
				clear(word)
				word[1] = byte(i)
			}
		}
		start = end + 1
	}
}

// appendText writes the length first, so that no text can be taken for two.
func appendText(b []byte, text string) []byte {
	return append(append(append(strconv.AppendInt(b, int64(len(text)), 10), ':'), text...), ' ')
}

func appendValue(b []byte, v any) []byte {
	switch v := v.(type) {
	case string:
		return appendText(b, v)
	case []any:
		b = append(b, '[')
		for _, item := range v {
			b = appendValue(b, item)
		}
	case map[string]any:
		b = append(b, '{')
		for _, key := range contract.SortedKeys(v) {
			b = appendValue(appendText(b, key), v[key])
		}
	default:
		b = fmt.Appendf(b, "(% x", fmt.Sprintf("%#v", v)) // pairs of digits are too short to be renamed
	}
	return append(b, ']')
}
