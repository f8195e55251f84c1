package endpointfile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/source"
)

// The keywords of JSON Schema 2020-12, grouped by their value: a schema or list of schemas, a map of schemas, or anything else.
var (
	schemaKeywords = strings.Fields(`additionalProperties allOf anyOf contains contentSchema else if items not oneOf prefixItems
		propertyNames then unevaluatedItems unevaluatedProperties`)
	namingKeywords = strings.Fields(`$defs definitions dependentSchemas patternProperties properties`)
	valueKeywords  = strings.Fields(`$anchor $comment $dynamicAnchor $dynamicRef $id $ref $schema $vocabulary const contentEncoding
		contentMediaType default dependentRequired deprecated description enum examples exclusiveMaximum exclusiveMinimum format
		maxContains maxItems maxLength maxProperties maximum minContains minItems minLength minProperties minimum multipleOf pattern
		readOnly required title type uniqueItems writeOnly`)
)

// checkKeywords rejects unknown keywords. A validator ignores them, so a typo would let invalid input pass.
func checkKeywords(schema source.Node) {
	if schema.IsList() {
		for _, n := range schema.Elements() {
			checkKeywords(n)
		}
	}
	if !schema.IsMap() {
		return
	}
	for _, f := range schema.Entries() {
		switch {
		case slices.Contains(schemaKeywords, f.Name):
			checkKeywords(f.Value)
		case slices.Contains(namingKeywords, f.Name):
			for _, named := range f.Value.Entries() {
				checkKeywords(named.Value)
			}
		case !slices.Contains(valueKeywords, f.Name) && !strings.HasPrefix(f.Name, "x-"):
			f.Key.Reject(fmt.Sprintf("%.80q is not a keyword of JSON Schema 2020-12, and would check nothing", f.Name),
				cmp.Or(source.Suggest(f.Name, slices.Concat(valueKeywords, namingKeywords, schemaKeywords)),
					"the fields of an object belong under properties; a note of your own begins with x-"))
		}
	}
}
