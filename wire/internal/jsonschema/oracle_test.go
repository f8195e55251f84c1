package jsonschema

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"

	library "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// budget is the number of steps that package ep allows.
const budget = 500_000

func decode(text string) (value any) {
	must.OK(json.Unmarshal([]byte(text), &value))
	return value
}

// digest names the documents of a bundle. The first is the root.
func digest(i int) string { return fmt.Sprint("sha256:", i) }

func compileTexts(texts ...string) (*Schema, error) {
	documents := map[string]any{}
	for i, text := range texts {
		documents[digest(i)] = decode(text)
	}
	return Compile(digest(0), documents, nil)
}

// oracle is the library, configured and metered as it was when it made the verdicts of package ep. It shares no code with this package.
type oracle struct {
	schema  *library.Schema
	weights map[*library.Schema]int
	steps   int
}

func newOracle(texts ...string) (*oracle, error) {
	o := &oracle{weights: map[*library.Schema]int{}}
	c := library.NewCompiler()
	c.DefaultDraft(library.Draft2020)
	c.UseLoader(library.SchemeURLLoader{})
	c.UseRegexpEngine(o.pattern)
	c.AssertVocabs()
	c.RegisterVocabulary(&library.Vocabulary{URL: "urn:cotalctl:meter", Compile: o.weigh})
	for i, text := range texts {
		document, err := library.UnmarshalJSON(strings.NewReader(text))
		must.OK(err)
		must.OK(c.AddResource(digest(i), document))
	}
	var err error
	if o.schema, err = c.Compile(digest(0)); err != nil {
		return nil, err
	}
	if o.schema.DraftVersion != 2020 {
		return nil, errors.New("the root has another draft")
	}
	for s, weight := range o.weights {
		o.meter(s, weight)
	}
	return o, nil
}

func (o *oracle) weigh(ctx *library.CompilerContext, keywords map[string]any) (library.SchemaExt, error) {
	s := ctx.Enqueue(nil)
	if !strings.HasPrefix(s.Location, "sha256:") || s.DraftVersion != 2020 {
		return nil, fmt.Errorf("%s is outside the bundle, or has another draft", s.Location)
	}
	for name, value := range keywords {
		o.weights[s] += 1 + shallowCost(value)
		if name == "enum" || name == "const" || name == "dependentRequired" {
			o.weights[s] += deepCost(value)
		}
	}
	return nil, nil
}

// meter counts steps in the "format" check, which the library makes after enum and const, and before it descends.
func (o *oracle) meter(s *library.Schema, weight int) {
	if s.Enum != nil || s.Const != nil {
		s.AllOf = append(s.AllOf, &library.Schema{DraftVersion: s.DraftVersion, Location: s.Location, Enum: s.Enum, Const: s.Const})
		s.Enum, s.Const = nil, nil
	}
	s.Format = &library.Format{Validate: func(value any) error {
		o.spend(weight + shallowCost(value))
		if s.UniqueItems {
			o.spend(deepCost(value))
		}
		return nil
	}}
}

func (o *oracle) spend(steps int) {
	o.steps += steps
	if o.steps > budget {
		panic(ErrBudget)
	}
}

// validate leaves the steps that it took in o.steps.
func (o *oracle) validate(value any) (err error) {
	defer func() {
		if o.steps > budget {
			err = recover().(error)
		}
	}()
	o.steps = 0
	return o.schema.Validate(value)
}

type meteredPattern struct {
	*regexp.Regexp
	oracle       *oracle
	instructions int
}

func (p *meteredPattern) MatchString(text string) bool {
	p.oracle.spend(1 + len(text)*p.instructions/128)
	return p.Regexp.MatchString(text)
}

func (o *oracle) pattern(text string) (library.Regexp, error) {
	tree, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return nil, err
	}
	program, err := syntax.Compile(tree.Simplify())
	if err != nil {
		return nil, err
	}
	return &meteredPattern{regexp.MustCompile(text), o, len(program.Inst)}, nil
}

func shallowCost(value any) int {
	switch v := value.(type) {
	case map[string]any:
		return len(v)
	case []any:
		return len(v)
	case string:
		return len(v) / 128
	}
	return 0
}

func deepCost(value any) int {
	sum := shallowCost(value)
	switch v := value.(type) {
	case map[string]any:
		for _, member := range v {
			sum += deepCost(member)
		}
	case []any:
		for _, item := range v {
			sum += deepCost(item)
		}
	}
	return sum
}

// The verdicts for a bundle and a payload.
const (
	badSchema = "the schema is refused"
	accepted  = "the payload is accepted"
	refused   = "the payload is refused"
	dearer    = "the payload takes more steps than with the library"
)

// comparison is one bundle, compiled by both. Each is nil if it has refused the bundle.
type comparison struct {
	texts  []string
	ours   *Schema
	oracle *oracle
}

func compare(texts ...string) comparison {
	c := comparison{texts: texts}
	c.ours, _ = compileTexts(texts...)
	c.oracle, _ = newOracle(texts...)
	return c
}

func verdictOf(err error) string {
	if err != nil {
		return refused
	}
	return accepted
}

func (c comparison) verdicts(payload string) (ours, theirs string) {
	ours, theirs = badSchema, badSchema
	value := decode(payload)
	if c.ours != nil {
		ours = verdictOf(c.ours.Validate(value, budget))
	}
	if c.oracle != nil {
		theirs = verdictOf(c.oracle.validate(value))
	}
	if ours == accepted && theirs == accepted && !c.withinSteps(value) {
		ours = dearer
	}
	return ours, theirs
}

// withinSteps reports whether the library's steps suffice. They vary with the order of its maps, so its longest run counts.
func (c comparison) withinSteps(value any) bool {
	o := c.oracle
	for range 1000 {
		if c.ours.Validate(value, o.steps) == nil {
			return true
		}
		o, _ = newOracle(c.texts...)
		_ = o.validate(value)
	}
	return false
}
