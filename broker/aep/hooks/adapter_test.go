package hooks_test

import (
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/broker/aep/hooks"
)

func TestParseCeilings(t *testing.T) {
	for list, valid := range map[string]bool{"redacted,tool=full": true, "all": false, "tools=full": false, "tool=": false, "=full": false} {
		_, err := hooks.ParseCeilings(strings.Split(list, ","))
		if valid != (err == nil) {
			t.Errorf("%s: got %v, want valid=%t", list, err, valid)
		}
	}
}
