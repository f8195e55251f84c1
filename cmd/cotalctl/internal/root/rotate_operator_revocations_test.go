//go:build integration

package root

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// A colleague revokes eve from a copy of the directory, so only the server knows of it when the operator is replaced.
func TestRotateOperatorKeepsTheServersRevocations(t *testing.T) {
	t.Parallel()
	for _, source := range []string{"store", "server", "neither"} {
		t.Run(source, func(t *testing.T) {
			t.Parallel()
			p, home := newPolicyDir(t), t.TempDir()
			const policy = "profiles: {web: {publish: \"web.{user}\"}}"
			p.apply(0, policy, "--yes")
			ann, eve := p.mint("web", "--set", "user=ann"), p.mint("web", "--set", "user=eve")
			serve := func() (url string, stop func()) {
				text, _ := command(t, 0, "broker", "config", "--dir", p.dir, "--listen", "127.0.0.1:-1", "--store", filepath.Join(home, "store"))
				if source != "store" { // as if the server ran on another machine
					text = strings.ReplaceAll(text, filepath.Join(home, "store"), filepath.Join(home, "elsewhere"))
				}
				p.check(os.WriteFile(filepath.Join(home, "nats.conf"), []byte(text), 0o600))
				s := natstest.StartConfigured(t, filepath.Join(home, "nats.conf"))
				return s.ClientURL(), func() { s.Shutdown(); s.WaitForShutdown() }
			}
			url, stop := serve()
			colleague := filepath.Join(home, "colleague")
			copyTree(t, p.dir, colleague)
			command(t, 0, "revoke", eve, "--dir", colleague, "--server", url)
			wantRefused(t, url, eve)

			where := map[bool]string{true: "--server=" + url, false: "--offline"}[source == "server"]
			out, _ := command(t, 0, "rotate", "operator", "--dir", p.dir, where)
			kept, warned := strings.Contains(out, "keeps 1 revocation that only the servers had"), strings.Contains(out, "knows are dropped")
			if kept == (source == "neither") || warned == kept {
				t.Errorf("got kept %t and warned %t:\n%s", kept, warned, out)
			}
			stop()
			url, _ = serve()
			if p.publishes(connectWith(t, url, ann), "web.ann", "web.eve"); source != "neither" {
				wantRefused(t, url, eve)
			}
		})
	}
}
