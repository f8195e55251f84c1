package space

import (
	"regexp"

	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/matrix"
)

var policyKey = regexp.MustCompile(`(?m)(^\x{FEFF}?|\r|\A\s*\{?\s*)["']?policy["']?\s*:`)

// IsPolicyFile distinguishes a policy from other YAML, such as a ConfigMap. An invalid policy still counts, so that its errors are
// reported.
func IsPolicyFile(path string) bool {
	if !matrix.IsPolicyName(path) {
		return false
	}
	data, err := source.ReadFile(path)
	if err == nil && !policyKey.Match(data) {
		_, err = matrix.ParsePolicy(path, data)
	}
	return err == nil
}
