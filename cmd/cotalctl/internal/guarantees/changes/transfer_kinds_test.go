//go:build integration && unix

package changes

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// topLevelRules has what lies beside spaces/, with its rule in a restore. The tests of keydir.Join check the rules.
var topLevelRules = map[string]string{
	"keys":   keydir.Joined,
	"issued": keydir.Joined,

	".gitignore":          keydir.Stays,
	"operator.jwt":        keydir.Stays,
	"operator.jwt.making": keydir.Stays,
	"system.jwt":          keydir.Stays,
	"system.jwt.rotating": keydir.Stays,
	"system.jwt.renewing": keydir.Stays,
	"connection.json":     keydir.Stays,
	"connection-ca.pem":   keydir.Stays,
	"creds":               keydir.Stays,
	"rescue.creds":        keydir.Stays,
	"rescue.former":       keydir.Stays,
	"agent.json":          keydir.Stays,
	"guest.json":          keydir.Stays,
	"servers.json":        keydir.Stays,
	"server.conf":         keydir.Stays,
	"broker.json":         keydir.Stays,
	"jetstream":           keydir.Stays,
	"resolver":            keydir.Stays,
	"nats-server.pid":     keydir.Stays,
	"*.ports":             keydir.Stays,
	"lock":                keydir.Stays,
	"*.lock":              keydir.Stays,
}

// patternOf returns the pattern of a file's kind, or "" if it has none.
func patternOf(file string) string {
	parts := strings.SplitN(file, "/", 3)
	if parts[0] == "spaces" && len(parts) == 3 {
		return keydir.KindOf(parts[2]).Pattern
	}
	for pattern := range topLevelRules {
		if is, _ := path.Match(pattern, parts[0]); is { // the patterns are valid
			return pattern
		}
	}
	return ""
}

// A new kind of file needs a rule for a restore: add it to the kinds of keydir, or to topLevelRules.
func TestCommandsLeaveOnlyListedKinds(t *testing.T) {
	t.Parallel()
	b := transferStart(t, "shop", transferSetup{})
	work := t.TempDir()
	found := map[string]bool{}
	unlisted := map[string]bool{}
	survey := func(dir string) {
		natstest.OK(t, fs.WalkDir(os.DirFS(dir), ".", func(file string, entry fs.DirEntry, err error) error {
			if err != nil || !entry.Type().IsRegular() || strings.HasSuffix(file, ".tmp") { // the plane may be writing
				return err
			}
			found[patternOf(file)] = true
			if patternOf(file) == "" {
				unlisted[file] = true
			}
			return nil
		}))
	}
	run := func(dir string, args ...string) {
		t.Helper()
		transferRun(append(args, "--dir", dir)...).must(t)
		survey(dir)
	}

	logins, _ := b.addPeople()
	b.apply("shop", peoplePolicy+"users: {web: [ann, bob]}\n", "--out", filepath.Join(work, "creds"), "--remember")
	run(b.dir, "mint", "web", "-o", filepath.Join(work, "web.creds"))
	run(b.dir, "revoke", "web.bob")
	run(b.dir, "login", "revoke", "person.alice", "--logins", logins, "--auth-timeout", "1ms")
	run(b.dir, "rotate", "signing-key")
	key := filepath.Join(work, "backup.key")
	backups := filepath.Join(work, "backups")
	run(b.dir, "space", "backup", "shop", "--to", backups, "--recipient", strings.TrimSpace(transferRun("space", "key", key).must(t).stdout))

	other := filepath.Join(work, "other")
	run(other, "space", "restore", "shop", "--from", backups, "--identity", key, "--yes")
	run(other, "revoke", "*")
	run(other, "rotate", "operator")
	team := newSite(t, contractPath{})
	team.commit()
	run(other, "provision", "space", "own", "--contract", team.file("contract"))

	run(b.dir, "provision", "space", "main")
	run(b.dir, "plane", "enable", "main")
	run(b.dir, "rotate", "system", "--space", "main")
	b.serve("plane", "serve", "--space", "main", "--exchange", "127.0.0.1:0", "--timeout", natstest.Patience.String())
	survey(b.dir)

	natstest.OK(t, os.WriteFile(filepath.Join(other, "control"), nil, 0o600))
	natstest.OK(t, os.WriteFile(filepath.Join(other, "spaces/shop/control"), nil, 0o600))
	survey(other)
	if diff := cmp.Diff(map[string]bool{"control": true, "spaces/shop/control": true}, unlisted); diff != "" {
		t.Errorf("files without a kind (-want +got):\n%s", diff)
	}
	for _, pattern := range []string{"issued", "users.json", "revoked.json", "lockouts.jsonl", "callout.json", "gap.json", "contracts", "plane"} {
		if !found[pattern] {
			t.Errorf("no command has left %s", pattern)
		}
	}
}
