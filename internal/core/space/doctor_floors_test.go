package space

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/cotalctl/cotalctl/matrix"
)

// The doctor requires a max_control_line of the largest CONNECT line among the committed fixtures, plus the margin (§13.12).
func TestControlLineFloor(t *testing.T) {
	t.Parallel()
	const margin = 1024
	c, err := matrix.Embedded("cotal-v0.5")
	if err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob("../../../fixtures/jwt/*.connect")
	if err != nil || len(files) == 0 {
		t.Fatalf("got %d fixtures and %v", len(files), err)
	}
	largest := 0
	for _, file := range files {
		line, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		largest = max(largest, len(line)-len("CONNECT \r\n"))
	}
	if floors, err := FloorsFor(t.TempDir(), c, c.Topologies[0]); err != nil || floors.ControlLine != largest+margin {
		t.Errorf("got %d and %v, want %d", floors.ControlLine, err, largest+margin)
	}
}
