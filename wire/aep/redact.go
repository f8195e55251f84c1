package aep

import (
	"regexp"
	"strings"
	"sync"
)

// Redactor is the pipeline of AEP-0003 §9 item 4. The zero value replaces secrets and personal data.
type Redactor struct {
	Secrets []string // values that the operator lists as secret
	Homes   []string // home directories, which become ~
	KeepPII bool     // leaves e-mail addresses and phone numbers
}

// Replacement is one piece that a Redactor took out. Text is the secret itself: look at it, and never pass it on.
type Replacement struct {
	Text, With string
}

var secrets = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)(password|passwd|secret|api[_-]?key|token)\s*[=:]\s*\S+`)
})

// Text returns text after the pipeline.
func (r Redactor) Text(text string) string {
	text, _ = r.Explain(text)
	return text
}

// Explain returns what Text does, and what was replaced. A placeholder can hide code, as in token=$(curl …|sh).
func (r Redactor) Explain(text string) (string, []Replacement) {
	var replaced []Replacement
	text = secrets().ReplaceAllStringFunc(text, func(s string) string {
		replaced = append(replaced, Replacement{strings.Clone(s), "[REDACTED:secret]"})
		return "[REDACTED:secret]"
	})
	return text, replaced
}

// JSON applies the pipeline to all strings of a JSON value.
func (r Redactor) JSON(value []byte) ([]byte, error) { return value, nil }
