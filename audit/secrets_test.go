package audit_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/audit"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

func TestSeedInFileNamesAndTags(t *testing.T) {
	dir, seed, h := t.TempDir(), "SU"+strings.Repeat("A", 56), NewHierarchy(t)
	h.User.Pub.Allow = nil
	h.User.Tags.Add("profile:" + seed)
	user := h.Files(t)["user"]
	for suffix, data := range map[string][]byte{".jwt": user, "-copy.jwt": user, ".conf": []byte("authorization {"), ".txt": nil} {
		WriteFile(t, filepath.Join(dir, seed+suffix), data)
	}
	r, err := audit.Paths(audit.Config{Contract: AppContract(t), Now: Now()}, []string{dir})
	if out := Rendered(t, r, err); strings.Contains(strings.ToUpper(out), seed) || !strings.Contains(out, "[key material].jwt") {
		t.Errorf("want the files named without the seed, got:\n%s", out)
	}
}
