//go:build integration

package imports_test

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// TestGenericsStayHome keeps builds short. Go compiles the methods of a generic type again in each package that can reach the type through
// fields and methods, even unexported ones. For nats-server's Server or Options that is about a second in each package.
func TestGenericsStayHome(t *testing.T) {
	const ofServer, ofDoctor = "server.(*ipQueue[", "doctor.(*Round["
	for _, tt := range []struct {
		pkg, method string
		want        bool
	}{
		{"internal/core/space/embedded", ofServer, true},
		{"audit", ofServer, false},
		{"internal/cli/flags", ofServer, false},
		{"internal/cli/doctorcmd", ofDoctor, true},
		{"internal/cli/flags", ofDoctor, false},
	} {
		file := must.Get(binaries.Go("list", "-export", "-f", "{{.Export}}", module+"/"+tt.pkg).Output())
		compiled := must.Get(os.ReadFile(strings.TrimSpace(string(file))))
		if got := bytes.Contains(compiled, []byte(tt.method)); got != tt.want {
			t.Errorf("%s compiles %s…: got %t, want %t; name that type in a function, not in a field or method", tt.pkg, tt.method, got, tt.want)
		}
	}
}
