package audit_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cotalctl/cotalctl/audit"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

// A user is linked to the account that a configuration preloads, and that account to the configuration's operator. The operator may be
// inline or a file, and the order of paths does not matter.
func TestConfVouches(t *testing.T) {
	t.Parallel()
	h := NewHierarchy(t)
	h.Scoped(t, "app.own")
	files := h.Files(t)
	for _, tt := range []struct {
		name, operator, account string
		vouched                 bool
	}{
		{"nothing", "", "", false},
		{"inline", string(files["operator"]), string(files["account"]), true},
		{"file", "op.jwt", string(files["account"]), true},
	} {
		dir := t.TempDir()
		text := "max_control_line: 40000\n"
		if tt.account != "" {
			text += fmt.Sprintf("operator: %q\nresolver: MEMORY\nresolver_preload: { %s: %q }\n", tt.operator, h.Account.Subject, tt.account)
		}
		conf, user := filepath.Join(dir, "server.conf"), filepath.Join(dir, "users", "u.jwt")
		WriteFile(t, conf, []byte(text))
		WriteFile(t, user, files["user"])
		if tt.operator == "op.jwt" {
			WriteFile(t, filepath.Join(dir, "op.jwt"), files["operator"])
		}
		for _, paths := range [][]string{{conf, user}, {user, conf}} {
			r, err := audit.Paths(audit.Config{Now: Now()}, paths)
			Must(t, err)
			got := Codes(r)
			if missing := slices.Contains(got, "A053") || slices.Contains(got, "A013"); missing == tt.vouched {
				t.Errorf("%s: got %v, want it vouched for: %v", tt.name, got, tt.vouched)
			}
		}
	}
}
