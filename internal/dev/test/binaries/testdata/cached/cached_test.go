package cached

import (
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
)

func TestPlain(*testing.T) {}

func TestChild(*testing.T) { binaries.Uncached() }
