//go:build integration

package changes

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

var nscWithoutBob = strings.Replace(nscWeb, "bob, ", "", 1)

func TestNscRestoredBackup(t *testing.T) {
	t.Parallel()
	for _, folder := range []string{"cotalctl", "."} {
		s := rig.NewNscSite(t)
		backup := t.TempDir()
		s.Apply(0, nscWithoutBob, "--yes")
		own := s.User(t, jwt.Permissions{}) // edited below to look like a user from nsc add user -K
		c := s.UserClaims("web.alice")
		other, err := jwt.DecodeUserClaims(own.JWT)
		s.Check(err)
		c.Subject = other.Subject
		c.Tags.Remove("apply:shop")
		own.JWT, err = c.Encode(s.Key(s.SeedFile(c.Issuer)))
		s.Put(s.File("users/own.jwt"), own.JWT)
		dir := filepath.Join(s.Target().Dir, folder)
		s.Check(errors.Join(err, os.CopyFS(backup, os.DirFS(dir))))
		s.Apply(0, nscWeb, "--yes")
		bob := s.HandedOut("web.bob")
		unlisted := s.Connect(t, own)
		if folder == "." {
			s.Login("web.bob")
		}
		s.Check(errors.Join(os.RemoveAll(dir), os.CopyFS(dir, os.DirFS(backup))))
		s.Apply(3, nscWithoutBob, "--yes", "this store is out of date")
		s.Apply(3, nscWithoutBob, "--plan --replace", "web.bob: .*record.json lacks")
		s.Apply(3, nscWeb, "--plan", `^ +\+ user web.bob$`)
		s.Apply(0, nscWithoutBob, "--yes --replace")
		s.Apply(0, nscWithoutBob, "--plan", "nothing to do")
		rig.WantRefused(t, s.URL(), bob)
		s.Publishes(unlisted, "a.alice", "a.bob")
	}
}

func TestNscPreviousUndoesAStoppedRun(t *testing.T) {
	t.Parallel()
	s := rig.NewNscSite(t)
	s.Apply(0, strings.Replace(nscWeb, "a.{", "older.{", 1), "--yes")
	s.Apply(0, nscWeb, "--yes")
	for steps, stopped := 1, true; stopped; steps++ {
		bob := s.HandedOut("web.bob")
		claims := s.UserClaims("web.bob")
		stopped = stopIn(s.PolicyDir, s.Target(), s.Request(strings.Replace(nscWithoutBob, "a.{", "b.{", 1)), steps)
		revoked := s.Claims().IsClaimRevoked(claims)
		s.Apply(0, nscWeb, "--previous --yes")
		s.Apply(0, nscWeb, "--plan", "nothing to do")
		if revoked {
			rig.WantRefused(t, s.URL(), bob)
			bob = s.CredsOf("web.bob")
		}
		s.Publishes(rig.ConnectWith(t, s.URL(), bob), "a.bob", "b.bob")
	}
}

func TestApplyKeepsWhomAStoppedRunDidNotRevoke(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	p.Apply(0, nscWeb, "--yes")
	bob := p.HandOut("web.bob.creds")
	rig.Visit(t, p.Dir, func(d *keydir.Dir, url string) {
		for steps, revoked := 1, false; !revoked; steps++ {
			p.Publishes(rig.ConnectWith(t, url, bob), "a.bob", "a.alice")
			stopAt(p, steps, nscWithoutBob)
			acc, err := d.Account("shop", "")
			p.Check(err)
			revoked = len(acc.Claims.Revocations) > 0
			p.Apply(0, nscWeb, "--yes")
		}
		rig.WantRefused(t, url, bob)
		p.Publishes(rig.ConnectWith(t, url, p.HandOut("web.bob.creds")), "a.bob", "a.alice")
	})
}

func TestNscDamagedAndLostFiles(t *testing.T) {
	t.Parallel()
	s := rig.NewNscSite(t)
	s.Apply(0, nscWeb, "--yes")
	bob := s.HandedOut("web.bob")
	file := s.File("users/web.bob.jwt")
	for _, size := range []int{0, 100, len(s.Read(file)) - 9} {
		s.Check(os.Truncate(file, int64(size)))
		s.Apply(0, nscWeb, "--yes", "web.bob: renewed")
		s.Publishes(rig.ConnectWith(t, s.URL(), bob), "a.bob", "a.alice")
	}
	s.Check(os.Remove(s.SeedFile(s.UserClaims("web.bob").Issuer)))
	s.Apply(3, nscWeb, "--yes --renew web", "--renew web --force")
	s.Apply(0, nscWeb, "--yes --renew web --force")
	rig.WantRefused(t, s.URL(), bob)
	s.Publishes(s.Login("web.bob"), "a.bob", "a.alice")

	s.Check(os.Remove(s.SeedFile(s.System.PublicKey())))
	s.Apply(3, nscWithoutBob, "--yes", "a key of the operator's system account", "name a system user with --creds")
	sys := s.System.User(t, jwt.Permissions{})
	s.Apply(0, nscWeb, "--yes --renew web.alice --creds "+sys.File(t), "applied on 1 of 1")
	s.Publishes(s.Login("web.alice"), "a.alice", "a.bob")
	c, err := jwt.DecodeUserClaims(sys.JWT)
	s.Check(err)
	s.Put(s.SeedFile(c.Subject), sys.Seed)
	s.Put(s.File("../"+s.System.Claims.Name+"/users/sys.jwt"), sys.JWT)
	s.Apply(0, nscWithoutBob, "--yes", "applied on 1 of 1")
}

func TestNscFilesFromWindows(t *testing.T) {
	t.Parallel()
	for _, encode := range []func(string) string{
		func(text string) string { return "\xef\xbb\xbf" + text },
		func(text string) string { return "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00" },
	} {
		s := rig.NewNscSite(t)
		recoded := func(path string) string { return encode(strings.ReplaceAll(s.Read(path)+"\n", "\n", "\r\n")) }
		key := s.Save("operator.nk", recoded(s.OperatorSeed))
		change := filepath.Join(s.Target().Home(), "shop", "change.json")
		s.Check(os.Remove(s.OperatorSeed))
		s.Apply(3, nscWeb, "--yes")
		s.Put(change, recoded(change))
		rig.Command(t, 0, "sign", change, "--key", key, "--yes")
		for _, file := range []string{change, s.SeedFile(s.System.PublicKey())} {
			s.Put(file, recoded(file))
		}
		s.Apply(0, nscWeb, "--yes")
	}
}

func TestNscMessages(t *testing.T) {
	t.Parallel()
	s := rig.NewNscSite(t)
	s.Apply(1, "profiles: {web: {publish: a}}\nusers: {web: {ann: {key: U"+strings.Repeat("A", 55)+"}}}", "--plan", "checksum is wrong")
	s.Apply(1, strings.Replace(nscWeb, "{user}", "{apply}", 1), "--plan", "rename the parameter")
	s.Apply(0, nscWeb, "--yes --offline")
	s.Apply(3, nscWeb, "--plan", "needs a push")
	s.Put(s.File("notes.txt"), "hello")
	var out strings.Builder
	root.Run([]string{"audit", "-v", s.Target().Dir}, strings.NewReader(""), &out, &out)
	if got := out.String(); !strings.Contains(got, "notes.txt") || strings.Contains(got, filepath.Join("test", "cotalctl")) {
		t.Errorf("want notes.txt as skipped, and no file of apply:\n%s", got)
	}
}

func TestNscRevokesWithoutStreams(t *testing.T) {
	t.Parallel()
	const bucket = "\nbuckets: {b: {}}"
	s := rig.NewNscSite(t)
	s.Apply(0, nscWeb+bucket, "--yes")
	bob := s.HandedOut("web.bob")
	s.Check(s.DisableJetStream())
	s.Apply(1, nscWithoutBob+bucket, "--yes --timeout 2s", "grants are applied, but streams")
	rig.WantRefused(t, s.URL(), bob)
	s.Apply(3, nscWithoutBob+bucket, "--plan --timeout 2s --servers 2", "only 1 of 2 servers")
}
