package jsonschema

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// Schema is a compiled schema. Several goroutines may use it at once.
type Schema struct {
	keywords object // nil for true and false
	never    bool   // it is false
	weight   int    // the steps for its keywords and their entries
	resource *resource
	named    bool // a reference leads to it, so it may be part of a cycle

	types   []string
	format  func(string) bool
	pattern *pattern

	ref                  *Schema
	references           []reference // the dynamic ones
	allOf, anyOf, oneOf  []*Schema
	not                  *Schema
	condition, then, els *Schema

	prefixItems                       []*Schema
	items, contains, unevaluatedItems *Schema

	required              []string
	dependencies          []dependent // the keyword of earlier drafts
	dependents            []dependent
	properties            map[string]*Schema
	patternProperties     []patternProperty
	additionalProperties  *Schema
	propertyNames         *Schema
	unevaluatedProperties *Schema
}

type reference struct {
	target *Schema
	anchor string // the dynamic anchor that may replace the target, or ""
}

// dependent is what an object must fulfil if it has a member.
type dependent struct {
	member   string
	required []string
	schema   *Schema
}

type patternProperty struct {
	name   *pattern
	schema *Schema
}

// recursiveAnchor is the dynamic anchor that stands for that of draft 2019-09, which has no name.
const recursiveAnchor = "$recursiveAnchor"

type compiler struct {
	documents map[string]any
	formats   map[string]func(string) bool

	opened       map[string]*resource
	resources    map[uintptr]*resource // by the identity of each indexed schema
	compiled     map[uintptr]*Schema
	dialects     map[string]dialect // by the URI of a metaschema; without a draft while it is being read
	patterns     map[string]*pattern
	instructions int
	err          error // the first one
}

// Compile compiles the document that has the URI root. References can name only the other documents. A format that is not among formats
// is an annotation.
func Compile(root string, documents map[string]any, formats map[string]func(string) bool) (*Schema, error) {
	c := &compiler{documents: documents, formats: formats, opened: map[string]*resource{}, resources: map[uintptr]*resource{},
		compiled: map[uintptr]*Schema{}, dialects: map[string]dialect{}, patterns: map[string]*pattern{}}
	r, err := c.open(root)
	if err != nil {
		return nil, err
	}
	s := c.schema(r.root)
	if c.err != nil {
		return nil, c.err
	}
	return s, nil
}

// schema compiles an indexed schema, and all that it uses.
func (c *compiler) schema(value any) *Schema {
	keywords := as[object](value)
	if len(keywords) == 0 || c.err != nil {
		return &Schema{never: value == false}
	}
	if s := c.compiled[identity(keywords)]; s != nil {
		return s
	}
	in := c.resources[identity(keywords)]
	s := &Schema{keywords: in.known(keywords), weight: weightOf(keywords), resource: in}
	c.compiled[identity(keywords)] = s
	c.resource(s.resource)
	c.assertions(s)
	c.applicators(s)
	c.members(s)
	c.references(s)
	return s
}

// optional compiles the schema of a keyword, or returns nil.
func (c *compiler) optional(s *Schema, keyword string) *Schema {
	if value, ok := s.keywords[keyword]; ok {
		return c.schema(value)
	}
	return nil
}

func (c *compiler) list(s *Schema, keyword string) (list []*Schema) {
	for _, item := range as[[]any](s.keywords[keyword]) {
		list = append(list, c.schema(item))
	}
	return list
}

// resource compiles the schemas that a dynamic reference may reach once a validation has entered r.
func (c *compiler) resource(r *resource) {
	if r.dynamic != nil {
		return
	}
	if r.draft != thisDraft {
		c.err = fmt.Errorf("$schema must be draft 2020-12, not draft %d", r.draft)
	}
	r.dynamic = map[string]*Schema{}
	if root := c.schema(r.root); root.keywords[recursiveAnchor] == true {
		r.dynamic[recursiveAnchor] = root
	}
	for _, name := range sorted.Keys(r.anchors) {
		if r.anchors[name]["$dynamicAnchor"] == name {
			r.dynamic[name] = c.schema(r.anchors[name])
		}
	}
	for _, s := range r.dynamic {
		s.named = true
	}
}

// weightOf counts unknown keywords too.
func weightOf(keywords object) (weight int) {
	for keyword, value := range keywords {
		weight += 1 + entries(value)
		if keyword == "enum" || keyword == "const" || keyword == "dependentRequired" {
			weight += total(value, entries)
		}
	}
	return weight
}

func (c *compiler) assertions(s *Schema) {
	s.types = slices.DeleteFunc(Strings(s.keywords["type"]), unknownType)
	s.types = slices.Compact(slices.Sorted(slices.Values(s.types)))
	s.format = c.formats[as[string](s.keywords["format"])]
	if text, ok := s.keywords["pattern"].(string); ok {
		s.pattern = c.expression(text)
	}
}

func (c *compiler) expression(text string) *pattern {
	p, err := c.pattern(text)
	c.err = cmp.Or(c.err, err)
	return p
}

func (c *compiler) applicators(s *Schema) {
	s.allOf = c.list(s, "allOf")
	s.anyOf = c.list(s, "anyOf")
	s.oneOf = c.list(s, "oneOf")
	s.not = c.optional(s, "not")
	s.condition = c.optional(s, "if")
	if s.condition != nil && s.keywords["if"] != false {
		s.then = c.optional(s, "then")
	}
	if s.condition != nil && s.keywords["if"] != true {
		s.els = c.optional(s, "else")
	}
	s.prefixItems = c.list(s, "prefixItems")
	s.items = c.optional(s, "items")
	s.contains = c.optional(s, "contains")
	s.unevaluatedItems = c.optional(s, "unevaluatedItems")
}

func (c *compiler) members(s *Schema) {
	s.required = Strings(as[[]any](s.keywords["required"]))
	s.additionalProperties = c.optional(s, "additionalProperties")
	s.propertyNames = c.optional(s, "propertyNames")
	s.unevaluatedProperties = c.optional(s, "unevaluatedProperties")
	s.properties = map[string]*Schema{}
	for _, keyword := range []string{"properties", "patternProperties", "dependentRequired", "dependentSchemas", "dependencies"} {
		members := as[object](s.keywords[keyword])
		for _, name := range sorted.Keys(members) {
			switch value := members[name]; {
			case keyword == "properties":
				s.properties[name] = c.schema(value)
			case keyword == "patternProperties":
				s.patternProperties = append(s.patternProperties, patternProperty{c.expression(name), c.schema(value)})
			case keyword == "dependencies" && is[[]any](value):
				required := slices.Compact(slices.Sorted(slices.Values(Strings(value)))) // a repeated name costs no step
				s.dependencies = append(s.dependencies, dependent{member: name, required: required})
			case keyword == "dependencies":
				s.dependencies = append(s.dependencies, dependent{member: name, schema: c.schema(value)})
			case keyword == "dependentRequired" && is[[]any](value):
				s.dependents = append(s.dependents, dependent{member: name, required: Strings(value)})
			case keyword == "dependentSchemas":
				s.dependents = append(s.dependents, dependent{member: name, schema: c.schema(value)})
			}
		}
	}
}

func (c *compiler) references(s *Schema) {
	for _, keyword := range []string{"$ref", "$recursiveRef", "$dynamicRef"} {
		uri, ok := s.keywords[keyword].(string)
		if !ok || c.err != nil {
			continue
		}
		target, fragment, err := c.resolve(uri, s.resource)
		c.err = cmp.Or(c.err, err)
		r := reference{target: c.schema(target)}
		r.target.named = true
		switch {
		case keyword == "$ref":
			s.ref = r.target
			continue
		case keyword == "$dynamicRef" && r.target.keywords["$dynamicAnchor"] == fragment:
			r.anchor = fragment
		case keyword == "$recursiveRef" && r.target.keywords[recursiveAnchor] == true:
			r.anchor = recursiveAnchor
		}
		s.references = append(s.references, r)
	}
}
