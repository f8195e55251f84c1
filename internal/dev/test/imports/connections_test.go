//go:build integration

package imports_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

var (
	connects   = regexp.MustCompile(`[ (](nats\.Connect|connect\.To|connect\.Through)\([a-z]`)
	setsPings  = regexp.MustCompile(`nats\.(PingInterval|MaxPingsOutstanding)\(|\.(PingInterval|MaxPingsOut)\b[^=\n]* = `)
	goComments = regexp.MustCompile(`(?m)^\s*//.*$`)
)

const (
	brief     = "it ends with its command, and has a timeout for each step"
	passesOn  = "it passes on the options of its caller"
	forTrying = "its server is in the same process"
)

// notLasting has the files that open a connection without lasting.Options.
var notLasting = map[string]string{
	"cmd/cotalctl/demo/client.go":                   forTrying,
	"cmd/cotalctl/demo/login_setup.go":              forTrying,
	"cmd/cotalctl/demo/plane.go":                    forTrying,
	"internal/cli/doctorcmd/login.go":               brief,
	"internal/cli/explaincmd/explain_border.go":     brief,
	"internal/cli/flags/survey.go":                  brief,
	"internal/cli/learncmd/unused.go":               passesOn,
	"internal/cli/logincmd/callout_explain.go":      brief,
	"internal/cli/logincmd/callout_verify.go":       brief,
	"internal/core/apply/conf/callout.go":           brief,
	"internal/core/apply/conf/callout_instances.go": brief,
	"internal/core/apply/nsc/connect.go":            brief,
	"internal/core/connect/dial.go":                 passesOn,
	"internal/core/provision/conn.go":               brief,
	"internal/core/space/dialer.go":                 brief,
	"internal/core/space/doctorinput/space.go":      brief,
	"internal/core/rotate/probe.go":                 brief,
	"internal/login/access/connect.go":              brief,
	"internal/login/verify/trial_login.go":          brief,
	"internal/proto/aep/aepd/aepd.go":               passesOn,
	"internal/proto/cotal/cotalcmd/client_flags.go": passesOn,
	"internal/tool/explain/evidence/server.go":      brief,
	"internal/tool/learn/sandbox/sandbox.go":        forTrying,
}

// TestOneLongLivedConnection makes the author of a new connection decide. TestOutages then looks at each connection of each process.
func TestOneLongLivedConnection(t *testing.T) {
	var bypassing []string
	for _, p := range own(t, list(t)) {
		if forTests(p.short()) || matchesAny("examples/... internal/nats/lasting", p.short()) {
			continue
		}
		for _, name := range p.GoFiles {
			file := p.short() + "/" + name
			code := goComments.ReplaceAllString(string(natstest.Must(os.ReadFile(filepath.Join(p.Dir, name)))(t)), "")
			if connects.MatchString(code) && !strings.Contains(code, "lasting.Options(") {
				bypassing = append(bypassing, file)
			}
			if setsPings.MatchString(code) {
				t.Errorf("%s has pings of its own: use lasting.Options", file)
			}
		}
	}
	if diff := cmp.Diff(sorted.Keys(notLasting), sorted.Set(bypassing)); diff != "" {
		t.Errorf("files that connect without lasting.Options (-listed +got):\n%s", diff)
	}
}
