//go:build integration && long

package root_test

import (
	"testing"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

func TestLongBatch(t *testing.T) {
	const spaces, agents = 100, 100
	for name, killAfter := range map[string]int{"whole": 0, "killed": spaces * agents} {
		t.Run(name, func(t *testing.T) {
			fleet{t.TempDir(), spaces, agents}.fill(t, killAfter, func(string, *keydir.Dir, string) {})
		})
	}
}
