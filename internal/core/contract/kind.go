package contract

import (
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
)

// Kind is a kind of KV entry that the contract declares: the grammar of its keys, and its rules.
type Kind struct {
	Name         string
	Grammar      *Grammar // turns a third party's name into one token; nil if the name already is one
	ThirdParty   bool     // registered by an overlay
	Pos          problem.Pos
	Key          Template
	Split        bool // stored under two keys, spec and status
	NeverDeleted bool
	Readable     bool // callers may read it through the read mediator
	Cite         string
}

// Tokens splits the kind's key into tokens. Placeholders keep their braces.
func (k *Kind) Tokens() []string {
	var b strings.Builder
	for _, p := range k.Key.Parts {
		if p.Path == nil {
			b.WriteString(p.Lit)
		} else {
			b.WriteString("{" + strings.Join(p.Path, "/") + "}")
		}
	}
	return strings.Split(b.String(), ".")
}

// KindFlags returns the flags by which a filter can select record kinds.
func KindFlags() []string { return []string{"split", "never-deleted", "readable", "third-party"} }

// Has reports whether each flag in where has the wanted value.
func (k *Kind) Has(where map[string]bool) bool {
	flags := map[string]bool{"split": k.Split, "never-deleted": k.NeverDeleted, "readable": k.Readable, "third-party": k.ThirdParty}
	for name, want := range where {
		if flags[name] != want {
			return false
		}
	}
	return true
}

// Token returns the kind's name as one token, for use in subjects and names.
func (k *Kind) Token() string { return k.Grammar.OneToken(k.Name) }

// Holds reports whether the filter selects the kind. A nil filter selects all.
func (f *Filter) Holds(k *Kind) bool { return f == nil || k.Has(f.Where) }

// Admitted reports whether the kind passes the Within and Never filters of the type.
func (k *Kind) Admitted(t *Type) bool {
	return t.Within.Holds(k) && (t.Never == nil || !t.Never.Holds(k))
}
