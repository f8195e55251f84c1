package grantee

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Forms detects compiled sets that differ only in names, as [Grantee.Mask] does for users read from files. Two sets have the same form if a
// one-to-one renaming of words, each to a word of the same length, turns the parameters and entries of one into those of the other. Words
// with a meaning in the contract or in NATS are never renamed, so the invariants give the same result for both. Forms is safe for
// concurrent use.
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

// maxRenamed limits how many words of a set are renamed.
const maxRenamed = 64

// Of returns the form of a set that was compiled from in.
func (f *Forms) Of(in compile.Input, set *compile.PermissionSet) Class {
	text := appendValue(appendText(make([]byte, 0, 6<<10), in.UserKey), in.Values)
	var own []string
	for word := range strings.FieldsFuncSeq(string(text), notLetter) {
		if len(own) < maxRenamed && !f.meaningful(word, set.Space) && !slices.Contains(own, word) {
			own = append(own, word)
		}
	}
	text = appendValue(text, []any{set.Profile, set.Space, set.Topology, set.Account})
	for _, list := range [][]compile.Entry{set.Pub.Allow, set.Pub.Deny, set.Sub.Allow, set.Sub.Deny} {
		for _, e := range list {
			text = appendText(appendText(text, e.Pattern), e.Queue)
			if f.inOtherSpace(e.Pattern, set.Space) { // renaming could change which spaces the set is checked in
				own = nil
			}
		}
		text = append(text, '\n')
	}
	if bytes.IndexByte(text, 0) >= 0 { // a NUL in a value must not be confused with a renamed word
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

// rename overwrites each word that is in own with zeros and its index.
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

// appendText prefixes text with its length, so that concatenated texts are unambiguous.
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
		for _, key := range sorted.Keys(v) {
			b = appendValue(appendText(b, key), v[key])
		}
	default:
		b = fmt.Appendf(b, "(% x", fmt.Sprintf("%#v", v)) // hex pairs are too short to be renamed
	}
	return append(b, ']')
}
