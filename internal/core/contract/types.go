package contract

import (
	"regexp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// StarRule says where in a dotted name a grammar allows a segment to be "*".
type StarRule string

// The star rules.
const (
	StarNone  StarRule = ""
	StarInner StarRule = "inner-only" // anywhere but in the last segment
)

// Grammar says which texts are valid for a parameter: one token, or several tokens joined by dots.
type Grammar struct {
	Name    string // "" for an inline grammar
	Pos     problem.Pos
	Token   *regexp.Regexp // anchored at both ends; matches each segment of a dotted name
	Source  string         // the expression as written, for messages
	Dotted  bool
	Max     int // limit on the total length in bytes; 0 means no limit
	Star    StarRule
	Tail    bool              // a final ">" is admitted
	AsToken map[string]string // replacements that turn a dotted name into one token
	Hint    string            // what to do when a value does not fit
}

// OneToken applies the grammar's as-token replacements to text in a single pass. A nil grammar leaves text unchanged.
func (g *Grammar) OneToken(text string) string {
	if g == nil || len(g.AsToken) == 0 {
		return text
	}
	if len(g.AsToken) == 1 { // the usual case; building a Replacer costs more than the replacement
		for from, to := range g.AsToken {
			return strings.ReplaceAll(text, from, to)
		}
	}
	pairs := make([]string, 0, 2*len(g.AsToken))
	for _, from := range sorted.Keys(g.AsToken) {
		pairs = append(pairs, from, g.AsToken[from])
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// TypeKind is the shape of a parameter or field.
type TypeKind string

// The closed set of shapes.
const (
	TypeScalar  TypeKind = "scalar"
	TypeEnum    TypeKind = "enum"
	TypeBool    TypeKind = "bool"
	TypeList    TypeKind = "list"
	TypeRecord  TypeKind = "record"
	TypePattern TypeKind = "pattern" // a subtree of a resource's keys or subjects
	TypeMember  TypeKind = "member"  // a member of a collection ("kinds")
)

// Type is the type of a parameter or field. Flags, files and capabilities are all checked against it.
type Type struct {
	Kind    TypeKind
	Grammar *Grammar // set for a scalar
	Enum    []string
	Elem    *Type    // set for a list
	Unique  string   // a field that must differ between the records of a list, or ""
	Record  *Record  // set for a record
	Of      string   // a member's collection, or a pattern's resource id
	Within  *Filter  // a pattern may name only subtrees of these kinds
	Never   *Filter  // a pattern may name no subtree of these kinds
	Own     []string // placeholders of the kind's key that a pattern must fill with the holder's own parameters
}

// Filter selects members of a collection by a flag.
type Filter struct {
	Of    string // always "kinds"
	Where map[string]bool
}

// Param is a parameter of a profile or a field of a record.
type Param struct {
	Name     string
	Pos      problem.Pos
	Type     *Type
	Optional bool
	Default  any    // nil, a string, a bool, or DefaultUserKey
	From     string // the sibling parameter that supplies the default, or ""
	Within   string // the sibling list or "list.field" that must cover every string of this list, or ""
	Also     string // an alias for this parameter in a parameter file, or ""
	Needs    []Cond // conditions on sibling fields that must hold when this boolean is true
	Hint     string // advice for the user if Needs does not hold

	IsUserKey bool // Default is DefaultUserKey, and a credential may have no other value
}

// DefaultUserKey, as a parameter's default, means the credential's own public user key.
const DefaultUserKey = "user-key"

// Record is a typed shape of several fields, or one of several cases.
type Record struct {
	Name   string
	Pos    problem.Pos
	Fields []*Param
	Cases  map[string][]*Param // the fields of each case of a one-of record; nil for a plain record
}

// Variant lists, for each case of a one-of record, the subject tokens that replace a placeholder such as "{t...}".
type Variant struct {
	Name  string // the record's name
	Pos   problem.Pos
	Cases map[string][]Template
}

// TypeOf returns the type at a dotted path in a parameter file, such as "capabilities.0.commands.2.action". It returns nil for an unknown
// path.
func (p *Profile) TypeOf(path string) *Type {
	fields := p.Params
	var t *Type
	for key := range strings.SplitSeq(path, ".") {
		switch {
		case t != nil && t.Kind == TypeList: // key is an index
			t = t.Elem
		case fields != nil:
			i := slices.IndexFunc(fields, func(f *Param) bool { return f.Name == key || f.Also == key })
			if i < 0 {
				return nil
			}
			t = fields[i].Type
		case t != nil && t.Kind == TypeRecord: // key is a case
			if fields = t.Record.Cases[key]; fields == nil {
				return nil
			}
			continue
		default:
			return nil
		}
		if fields = nil; t.Kind == TypeRecord && t.Record.Cases == nil {
			fields = t.Record.Fields
		}
	}
	return t
}

// WantsBool reports whether the parameter at a dotted path is a boolean.
func (p *Profile) WantsBool(path string) bool {
	t := p.TypeOf(path)
	return t != nil && t.Kind == TypeBool
}
