package root_test

import (
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

func TestMain(m *testing.M) {
	rig.Main(m)
}
