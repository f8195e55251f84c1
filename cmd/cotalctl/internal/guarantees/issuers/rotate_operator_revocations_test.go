//go:build integration

package issuers

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// A colleague revokes eve from a copy of the directory, so only the server knows of it when the operator is replaced.
func TestRotateOperatorKeepsTheServersRevocations(t *testing.T) {
	t.Parallel()
	for _, source := range []string{"store", "server", "neither"} {
		t.Run(source, func(t *testing.T) {
			t.Parallel()
			p := rig.NewPolicyDir(t)
			home := t.TempDir()
			const policy = "profiles: {web: {publish: \"web.{user}\"}}"
			p.Apply(0, policy, "--yes")
			ann := p.Mint("web", "--set", "user=ann")
			eve := p.Mint("web", "--set", "user=eve")
			serve := func() (url string, stop func()) {
				text, _ := rig.Command(t, 0, "broker", "config", "--dir", p.Dir, "--listen", "127.0.0.1:-1", "--store", filepath.Join(home, "store"))
				if source != "store" { // as if the server ran on another machine
					text = strings.ReplaceAll(text, filepath.Join(home, "store"), filepath.Join(home, "elsewhere"))
				}
				p.Check(os.WriteFile(filepath.Join(home, "nats.conf"), []byte(text), 0o600))
				s := natstest.StartConfigured(t, filepath.Join(home, "nats.conf"))
				return s.ClientURL(), func() { s.Shutdown(); s.WaitForShutdown() }
			}
			url, stop := serve()
			colleague := filepath.Join(home, "colleague")
			rig.CopyTree(t, p.Dir, colleague)
			rig.Command(t, 0, "revoke", eve, "--dir", colleague, "--server", url)
			rig.WantRefused(t, url, eve)

			where := map[bool]string{true: "--server=" + url, false: "--offline"}[source == "server"]
			out, _ := rig.Command(t, 0, "rotate", "operator", "--dir", p.Dir, where)
			kept, warned := strings.Contains(out, "keeps 1 revocation that only the servers had"), strings.Contains(out, "knows are dropped")
			if kept == (source == "neither") || warned == kept {
				t.Errorf("got kept %t and warned %t:\n%s", kept, warned, out)
			}
			stop()
			url, _ = serve()
			p.Publishes(rig.ConnectWith(t, url, ann), "web.ann", "web.eve")
			if source != "neither" {
				rig.WantRefused(t, url, eve)
			}
		})
	}
}
