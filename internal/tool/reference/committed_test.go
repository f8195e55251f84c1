package reference

import (
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// The pages under docs/ match those generated from the embedded contract.
func TestCommittedPages(t *testing.T) {
	t.Parallel()
	c := embedded(t, "cotal-v0.5")
	for file, write := range map[string]func(*contract.Contract) (string, error){
		"reference/matrix.md": Matrix, "reference/scoped.md": Scoped, "reference/deputies.md": Deputies, "reference/invariants-cotal-v0.5.md": Invariants,
	} {
		t.Run(file, func(t *testing.T) {
			t.Parallel()
			want, err := os.ReadFile("../../../docs/" + file)
			if err != nil {
				t.Fatal(err)
			}
			got, err := write(c)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(string(want), got); diff != "" {
				t.Errorf("docs/%s is not what the contract gives, run go generate ./cmd/cotalctl/internal/root (-file +contract):\n%.2000s", file, diff)
			}
		})
	}
}
