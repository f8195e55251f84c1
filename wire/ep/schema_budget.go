package ep

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
	"sync"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// The budgets of §13.7 count work, not time, so that a permanent decision does not depend on the machine's load.
const (
	maxClusters     = 64
	maxSchemaParts  = 4096    // objects and booleans in a schema and all that it refers to
	maxPatternBytes = 1024    // limit for one pattern
	maxInstructions = 100_000 // limit for all patterns in those schemas
	maxSteps        = 500_000 // limit for one validation
	bytesPerStep    = 128     // string bytes per step; a pattern multiplies the steps by its instructions
)

var (
	errBudget   = errors.New("checking it against the schema takes too many steps")
	errPatterns = fmt.Errorf("a pattern may have at most %d bytes, and all patterns together at most %d instructions", maxPatternBytes, maxInstructions)
)

// meter stops a validation that does too much work, for example through references that double at each level. The library has no
// per-validation state, so the validations of one schema run one at a time.
type meter struct {
	mu   sync.Mutex
	left int

	weights      map[*jsonschema.Schema]int // counts the keywords of each subschema and their entries
	patterns     map[string]*pattern
	instructions int
	exceeded     bool // the patterns have exceeded their budget
	attached     bool
}

// newMeter makes the compiler report each subschema and each pattern.
func newMeter(c *jsonschema.Compiler) *meter {
	m := &meter{weights: map[*jsonschema.Schema]int{}, patterns: map[string]*pattern{}}
	c.UseRegexpEngine(m.compilePattern)
	c.AssertVocabs()
	c.RegisterVocabulary(&jsonschema.Vocabulary{URL: "urn:cotalctl:meter", Compile: m.note})
	return m
}

func (m *meter) note(ctx *jsonschema.CompilerContext, keywords map[string]any) (jsonschema.SchemaExt, error) {
	s := ctx.Enqueue(nil)
	if !strings.HasPrefix(s.Location, "sha256:") { // the library has the metaschemas built in
		return nil, fmt.Errorf("%.100s is outside the bundle", s.Location)
	} else if s.DraftVersion != 2020 {
		return nil, fmt.Errorf("$schema must be draft 2020-12, not draft %d", s.DraftVersion)
	}
	for name, value := range keywords {
		if m.weights[s] += 1 + entries(value); name == "enum" || name == "const" || name == "dependentRequired" {
			m.weights[s] += values(value)
		}
	}
	return nil, nil
}

// attach installs the meter as each subschema's "format" check. That keyword is only an annotation, and the library checks it before it
// descends.
func (m *meter) attach() {
	for s, weight := range m.weights {
		if s.Enum != nil || s.Const != nil { // the library checks these before "format"
			s.AllOf = append(s.AllOf, &jsonschema.Schema{DraftVersion: s.DraftVersion, Location: s.Location, Enum: s.Enum, Const: s.Const})
			s.Enum, s.Const = nil, nil
		}
		s.Format = &jsonschema.Format{Validate: func(value any) error {
			if m.spend(weight + entries(value)); s.UniqueItems {
				m.spend(values(value))
			}
			return nil
		}}
	}
	m.weights, m.patterns, m.attached = nil, nil, true
}

func (m *meter) spend(steps int) {
	if m.left -= steps; m.left < 0 && m.attached {
		panic(errBudget) // after an ordinary error the library would try the next branch
	}
}

func (m *meter) validate(s *jsonschema.Schema, value any) (err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	defer func() {
		if cause := recover(); cause == errBudget {
			err = errBudget
		} else if cause != nil {
			panic(cause)
		}
	}()
	m.left = maxSteps
	return s.Validate(value)
}

// pattern is an RE2 expression. A match costs at most one step for each pair of an instruction and a byte of the text.
type pattern struct {
	*regexp.Regexp
	meter        *meter
	instructions int
}

// MatchString works like [regexp.Regexp.MatchString].
func (p *pattern) MatchString(text string) bool {
	p.meter.spend(1 + len(text)*p.instructions/bytesPerStep)
	return p.Regexp.MatchString(text)
}

func (m *meter) compilePattern(text string) (jsonschema.Regexp, error) {
	if p := m.patterns[text]; p != nil {
		return p, nil
	} else if len(text) > maxPatternBytes || m.instructions > maxInstructions {
		m.exceeded = true
		return nil, errPatterns
	}
	tree, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return nil, err
	}
	program, err := syntax.Compile(tree.Simplify())
	if err != nil {
		return nil, err
	} else if m.instructions += len(program.Inst); m.instructions > maxInstructions {
		m.exceeded = true
		return nil, errPatterns
	}
	p := &pattern{meter: m, instructions: len(program.Inst)}
	if p.Regexp, err = regexp.Compile(text); err != nil {
		return nil, err
	}
	m.patterns[text] = p
	return p, nil
}

// entries is the cost of looking at a value without descending.
func entries(value any) int {
	switch v := value.(type) {
	case map[string]any:
		return len(v)
	case []any:
		return len(v)
	case string:
		return len(v) / bytesPerStep
	}
	return 0
}

// values is the cost of looking at all of a value.
func values(value any) int { return total(value, entries) }

func countParts(value any) int {
	return total(value, func(v any) int {
		switch v.(type) {
		case map[string]any, bool:
			return 1
		}
		return 0
	})
}

// total sums a cost over a value and all that it contains.
func total(value any, cost func(any) int) int {
	sum := cost(value)
	switch v := value.(type) {
	case map[string]any:
		for _, member := range v {
			sum += total(member, cost)
		}
	case []any:
		for _, item := range v {
			sum += total(item, cost)
		}
	}
	return sum
}
