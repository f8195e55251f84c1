//go:build bench && unix

package bench

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
)

const (
	mainFile = `policy: big
include: teams/*.yaml
sets:
  service: {publish: telemetry.>}
environments: [staging, prod]
`
	// teamFile takes the number of a service, and that of the service that it uses.
	teamFile = `streams:
  S%[1]d: {subjects: svc%[1]d.events.>, max_age: 1d}
sets:
  use%[1]d: {request: svc%[1]d.api.get, consume: S%[1]d}
profiles:
  svc%[1]d: {sets: [service, use%[2]d], serve: svc%[1]d.api.get, publish: svc%[1]d.events.>}
environments:
  prod:
    streams: {S%[1]d: {max_age: 30d}}
`
)

// BenchmarkFiles runs commands on a policy that has a file for each service.
func BenchmarkFiles(b *testing.B) {
	ways := timing.Ways{}
	for size, n := range map[string]int{"40": timing.Size(40, 2), "400": timing.Size(400, 2)} {
		s := shell(b.TempDir())
		write(filepath.Join(string(s), "policy.yaml"), mainFile)
		for i := range n {
			write(filepath.Join(string(s), "teams", fmt.Sprint(i, ".yaml")), fmt.Sprintf(teamFile, i, (i+1)%n))
		}
		ways["check/"+size] = s.running("matrix check policy.yaml")
		ways["audit/"+size] = s.running("audit policy.yaml")
		ways["diff/"+size] = s.running("diff policy.yaml --env staging --env prod")
		ways["apply/"+size] = func(b *testing.B) {
			cpuTime(func() *exec.Cmd {
				return s.command("apply policy.yaml --env prod --yes --dir", filepath.Join(b.TempDir(), "new"))
			})(b)
		}
	}
	timing.Turns(b, 5, ways)
}
