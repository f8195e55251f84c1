package contract

import (
	"path"
	"slices"
	"strings"
)

// Names in the folder of a contract.
const (
	RulesDir     = "rules"
	AcceptedFile = "accepted.yaml"
	SchemaFile   = "contract.schema.json"
)

// IsRuleFile reports whether a file in a folder of rules has Rego or its data.
func IsRuleFile(name string) bool {
	return strings.EqualFold(path.Ext(name), ".rego") || slices.Contains([]string{"data.json", "data.yaml", "data.yml"}, path.Base(name))
}

// IsRuleTest reports whether a file has tests of rules.
func IsRuleTest(name string) bool { return strings.HasSuffix(strings.ToLower(name), "_test.rego") }
