//go:build integration && unix

package conditions

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/condition"
)

// neededToRevoke matches the files without which no revocation can be signed or pushed: keys, accounts, system credentials, the list of
// servers, and the space's record and contract.
var neededToRevoke = regexp.MustCompile(`\.(nk|jwt|jwt\.merged|jwt\.rotating|creds|yaml)$|/servers\.json$`)

// TestRevokeBesideDamage cuts each file of a directory short in turn, and revokes a credential file. The servers must refuse that user
// afterwards. Only a file that the revocation needs may stop it, and an error must name the file and a remedy.
func TestRevokeBesideDamage(t *testing.T) {
	t.Parallel()
	for _, c := range []condition.Condition{condition.RecordsLost, condition.RevocationWaits, condition.Rotating, condition.NotPushed} {
		t.Run(c.String(), func(t *testing.T) {
			t.Parallel()
			first := newSite(t)
			states[c].enter(first)
			fresh := first.freeze()
			var names []string
			first.eachFile(func(name string, text []byte) {
				if strings.HasPrefix(name, first.dir+"/") && len(text) > 0 {
					names = append(names, name)
				}
			})
			for _, name := range names {
				t.Run(name, func(t *testing.T) { fresh(t).revokeBesideDamage(name) })
			}
		})
	}
}

func (s *site) revokeBesideDamage(name string) {
	whole := rig.ReadText(s.T, s.path(name))
	s.write(name, whole[:len(whole)/2])
	r := s.run("revoke @" + leaver + " DIR SERVER")
	stopped := s.admits(s.url(), leaver)
	switch {
	case stopped && (r.code == 0 || !neededToRevoke.MatchString(name)):
		s.Errorf("the user is still admitted after %s", r)
	case r.code != 0 && !strings.Contains(r.stderr, filepath.Base(name)):
		s.Errorf("want the damaged file in the error of %s", r)
	case r.code != 0 && !strings.Contains(r.stderr, "hint:"):
		s.Errorf("want a hint from %s", r)
	}
	s.wantLogin(bystander, true)
	if stopped || r.code == 0 {
		return
	}
	// Only the servers have the revocation so far. After the repair, a server with a new store must have it too.
	s.write(name, whole)
	s.restart(s.must("broker config DIR --name main --listen 127.0.0.1:-1 --store @new-store").stdout)
	s.wantLogin(leaver, false)
	s.wantLogin(bystander, true)
}
