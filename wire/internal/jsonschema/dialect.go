package jsonschema

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

const thisDraft = 2020

// drafts has the values of $schema, without their scheme.
var drafts = map[string]int{
	"json-schema.org/schema":               thisDraft,
	"json-schema.org/draft/2020-12/schema": thisDraft,
	"json-schema.org/draft/2019-09/schema": 2019,
	"json-schema.org/draft-07/schema":      7,
	"json-schema.org/draft-06/schema":      6,
	"json-schema.org/draft-04/schema":      4,
}

const (
	vocabularyPrefix = "https://json-schema.org/draft/2020-12/vocab/"
	metaschemaPrefix = "json-schema.org/draft/2020-12/meta/" // each vocabulary has a metaschema of its name
)

// vocabularies has the keywords that count only if a metaschema requires their vocabulary. Those of core always count, and the other
// vocabularies have only annotations.
var vocabularies = map[string][]string{
	"applicator": {"allOf", "anyOf", "oneOf", "not", "if", "then", "else", "prefixItems", "items", "contains", "properties",
		"patternProperties", "additionalProperties", "propertyNames", "dependentSchemas", "dependencies"},
	"unevaluated": {"unevaluatedItems", "unevaluatedProperties"},
	"validation": {"type", "enum", "const", "multipleOf", "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "minLength",
		"maxLength", "pattern", "minItems", "maxItems", "uniqueItems", "minContains", "maxContains", "minProperties", "maxProperties",
		"required", "dependentRequired"},
	"core":              nil,
	"content":           nil,
	"format-annotation": nil,
	"format-assertion":  nil,
	"meta-data":         nil,
}

// dialect is what $schema chooses.
type dialect struct {
	draft       int
	ignored     []string // the keywords of the vocabularies that it lacks
	unsupported string   // a vocabulary that it requires and that we do not know
}

// known returns the keywords of a schema that count in the dialect.
func (d dialect) known(keywords object) object {
	if len(d.ignored) == 0 {
		return keywords
	}
	keywords = maps.Clone(keywords)
	for _, keyword := range d.ignored {
		delete(keywords, keyword)
	}
	return keywords
}

// supported fails if no schema may be written in the dialect.
func (d dialect) supported() error {
	if d.unsupported != "" {
		return fmt.Errorf("its metaschema requires the unknown vocabulary %.100q", d.unsupported)
	}
	return nil
}

// NamesDraft reports whether a $schema names a draft, and not another metaschema.
func NamesDraft(uri string) bool { return drafts[nameOf(uri)] != 0 }

// nameOf returns a URI without its scheme and without an empty fragment.
func nameOf(uri string) string {
	name := strings.TrimPrefix(strings.TrimPrefix(uri, "http://"), "https://")
	return strings.TrimSuffix(name, "#")
}

// dialectOf reads $schema. It may name a draft, the metaschema of one vocabulary, or a document of the bundle. Of such a document only
// $schema and $vocabulary count.
func (c *compiler) dialectOf(keywords object, inherited dialect) (dialect, error) {
	stated, ok := keywords["$schema"].(string)
	if !ok {
		return inherited, nil
	}
	if NamesDraft(stated) {
		return dialect{draft: drafts[nameOf(stated)]}, nil
	}
	uri, _, _ := strings.Cut(stated, "#")
	if vocabulary, ok := vocabularyOf(nameOf(uri), metaschemaPrefix); ok {
		return requiring(object{vocabularyPrefix + vocabulary: true}), nil
	}
	if _, ok := c.documents[uri]; !ok {
		return dialect{}, fmt.Errorf("$schema must be draft 2020-12, not %.100q", stated)
	}
	return c.definedBy(uri)
}

// definedBy returns the dialect of a metaschema in the bundle. It reads each one once.
func (c *compiler) definedBy(uri string) (dialect, error) {
	d, begun := c.dialects[uri]
	if begun && d.draft == 0 {
		return d, fmt.Errorf("the $schema of %.100s leads back to it", uri)
	}
	if begun {
		return d, nil
	}
	c.dialects[uri] = dialect{}
	metaschema := as[object](c.documents[uri])
	own, err := c.dialectOf(metaschema, dialect{draft: thisDraft})
	if err != nil {
		return d, err
	}
	d = dialect{draft: own.draft}
	if listed, ok := metaschema["$vocabulary"].(object); ok && d.draft == thisDraft {
		d = requiring(listed)
	}
	c.dialects[uri] = d
	return d, nil
}

// requiring returns the dialect of a $vocabulary. An optional vocabulary is left out, as it was for the verdicts of registered contracts.
func requiring(listed object) dialect {
	d := dialect{draft: thisDraft}
	for _, name := range sorted.Keys(vocabularies) {
		if listed[vocabularyPrefix+name] != true {
			d.ignored = slices.Concat(d.ignored, vocabularies[name])
		}
	}
	for _, uri := range sorted.Keys(listed) {
		if _, known := vocabularyOf(uri, vocabularyPrefix); !known && listed[uri] == true {
			d.unsupported = uri
		}
	}
	return d
}

// vocabularyOf returns the name that follows a prefix, and whether it is that of a vocabulary.
func vocabularyOf(uri, prefix string) (string, bool) {
	name, found := strings.CutPrefix(uri, prefix)
	_, known := vocabularies[name]
	return name, found && known
}
