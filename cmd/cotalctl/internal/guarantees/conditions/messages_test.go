//go:build integration && unix

package conditions

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestMessagesFitTheConditions checks messages whose truth depends on a second fact. In each case a run must print one text and not another.
func TestMessagesFitTheConditions(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name       string
		run        func(*site) result
		want, gone string
	}{
		{"a superseded copy cannot push", func(s *site) result {
			supersede(s)
			s.must("revoke @" + earlier + " --offline DIR")
			return s.must("revoke @" + leaver + " DIR SERVER")
		}, "make them again from the copy", "push them with"},
		{"a restore has no --offline", func(s *site) result {
			s.deploy()
			s.must("space backup shop --to @backups --recipient @backup.pub DIR SERVER")
			return s.exits(3, "space restore shop --from @backups --identity @backup.key --yes DIR")
		}, "name them with --server", "with --offline"},
		{"an undo cannot reach the target", func(s *site) result {
			states[condition.Migrating].enter(s)
			s.stop("first")
			return s.must("space move shop --undo DIR SERVER")
		}, "the target keeps a closed copy", "drop what was copied"},
		{"an undo reaches the target", func(s *site) result {
			states[condition.Migrating].enter(s)
			return s.must("space move shop --undo DIR SERVER " + s.target("first"))
		}, "drop what was copied", "the target keeps a closed copy"},
		{"an undo lacks the target's servers", func(s *site) result {
			states[condition.Migrating].enter(s)
			s.must("space move shop --undo DIR SERVER")
			return s.exits(3, "space move shop --undo --to @first DIR SERVER")
		}, "name them with --to-server", "name them with --server"},
		{"a second undo clears the target", func(s *site) result {
			states[condition.Migrating].enter(s)
			s.must("space move shop --undo DIR SERVER")
			return s.must("space move shop --undo DIR SERVER " + s.target("first"))
		}, "applied on first", "No running server"},
		{"a copy from before a move revokes at the source", func(s *site) result {
			s.deploy()
			s.copyFolder(s.path("D"), s.path("old"))
			s.must("space move shop DIR SERVER " + s.newTarget("T") + " --url " + s.servers["T"].ClientURL())
			return s.exits(3, "revoke @"+leaver+" --dir @old SERVER")
		}, "its new servers still admit the user", "the next run from the current copy records it"},
		{"another copy has just revoked all users", func(s *site) result {
			supersede(s)
			revokeAll(s)
			s.write("newer.yaml", policy)
			return s.must("apply @newer.yaml --yes --out @creds --dir @newer SERVER")
		}, "applied on", "refuses the credential"},
		{"an unfinished apply has not made a stream", func(s *site) result {
			states[condition.ApplyUnfinished].enter(s)
			return s.exits(3, "doctor DIR SERVER")
		}, "the unfinished apply has not made it yet", "hint: its messages are lost"},
		{"the doctor agrees with other commands after a restart with an offline change", func(s *site) result {
			states[condition.NotPushed].enter(s)
			s.restart(s.must("broker config DIR --name main --listen 127.0.0.1:-1 --store @main-store").stdout)
			earlierIsOut(s)
			return s.must("doctor DIR SERVER")
		}, "condition not-pushed", "make them again"},
		{"a waiting revocation is damaged", func(s *site) result {
			states[condition.RevocationWaits].enter(s)
			waiting := natstest.Must(filepath.Glob(s.path("D/spaces/shop/denials/*.json")))(s)
			natstest.OK(s, os.Truncate(waiting[0], 20))
			return s.must("users DIR")
		}, "remove the file, and repeat the last revocations", "the next change writes it"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r := c.run(newSite(t))
			said := strings.Join(strings.Fields(r.stdout+r.stderr), " ")
			if !strings.Contains(said, c.want) || strings.Contains(said, c.gone) {
				t.Errorf("want %q, and not %q, from %s", c.want, c.gone, r)
			}
		})
	}
}
