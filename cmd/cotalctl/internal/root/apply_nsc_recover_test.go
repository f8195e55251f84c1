//go:build integration

package root

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

var nscWithoutBob = strings.Replace(nscWeb, "bob, ", "", 1)

func (s nscSite) put(path, text string) {
	s.check(errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)))
}

func TestNscRestoredBackup(t *testing.T) {
	t.Parallel()
	for _, folder := range []string{"cotalctl", "."} {
		s, backup := newNscSite(t), t.TempDir()
		s.apply(0, nscWithoutBob, "--yes")
		own, c := s.User(t, jwt.Permissions{}), s.user("web.alice") // edited below to look like a user from nsc add user -K
		other, err := jwt.DecodeUserClaims(own.JWT)
		s.check(err)
		c.Subject = other.Subject
		c.Tags.Remove("apply:shop")
		own.JWT, err = c.Encode(s.key(s.seedFile(c.Issuer)))
		s.put(s.file("users/own.jwt"), own.JWT)
		dir := filepath.Join(s.target().Dir, folder)
		s.check(errors.Join(err, os.CopyFS(backup, os.DirFS(dir))))
		s.apply(0, nscWeb, "--yes")
		bob, unlisted := s.handedOut("web.bob"), s.Connect(t, own)
		if folder == "." {
			s.login("web.bob")
		}
		s.check(errors.Join(os.RemoveAll(dir), os.CopyFS(dir, os.DirFS(backup))))
		s.apply(3, nscWithoutBob, "--plan", "web.bob: .*record.json lacks")
		s.apply(3, nscWeb, "--plan", `^ +\+ user web.bob$`)
		s.apply(0, nscWithoutBob, "--yes")
		s.apply(0, nscWithoutBob, "--plan", "nothing to do")
		wantRefused(t, s.URL(), bob)
		s.publishes(unlisted, "a.alice", "a.bob")
	}
}

func TestNscPreviousUndoesAStoppedRun(t *testing.T) {
	t.Parallel()
	s := newNscSite(t)
	s.apply(0, strings.Replace(nscWeb, "a.{", "older.{", 1), "--yes")
	s.apply(0, nscWeb, "--yes")
	for steps, stopped := 1, true; stopped; steps++ {
		bob, claims := s.handedOut("web.bob"), s.user("web.bob")
		stopped = s.stopIn(s.target(), s.request(strings.Replace(nscWithoutBob, "a.{", "b.{", 1)), steps)
		revoked := s.claims().IsClaimRevoked(claims)
		s.apply(0, nscWeb, "--previous --yes")
		s.apply(0, nscWeb, "--plan", "nothing to do")
		if revoked {
			wantRefused(t, s.URL(), bob)
			bob = s.credsOf("web.bob")
		}
		s.publishes(connectWith(t, s.URL(), bob), "a.bob", "b.bob")
	}
}

func TestApplyKeepsWhomAStoppedRunDidNotRevoke(t *testing.T) {
	t.Parallel()
	p := newPolicyDir(t)
	p.apply(0, nscWeb, "--yes")
	bob := p.handOut("web.bob.creds")
	visit(t, p.dir, func(d *keydir.Dir, url string) {
		for steps, revoked := 1, false; !revoked; steps++ {
			p.publishes(connectWith(t, url, bob), "a.bob", "a.alice")
			p.stopAt(steps, nscWithoutBob)
			acc, err := d.Account("shop", "")
			p.check(err)
			revoked = len(acc.Claims.Revocations) > 0
			p.apply(0, nscWeb, "--yes")
		}
		wantRefused(t, url, bob)
		p.publishes(connectWith(t, url, p.handOut("web.bob.creds")), "a.bob", "a.alice")
	})
}

func TestNscDamagedAndLostFiles(t *testing.T) {
	t.Parallel()
	s := newNscSite(t)
	s.apply(0, nscWeb, "--yes")
	bob, file := s.handedOut("web.bob"), s.file("users/web.bob.jwt")
	for _, size := range []int{0, 100, len(s.read(file)) - 9} {
		s.check(os.Truncate(file, int64(size)))
		s.apply(0, nscWeb, "--yes", "web.bob: renewed")
		s.publishes(connectWith(t, s.URL(), bob), "a.bob", "a.alice")
	}
	s.check(os.Remove(s.seedFile(s.user("web.bob").Issuer)))
	s.apply(3, nscWeb, "--yes --renew web", "--renew web --force")
	s.apply(0, nscWeb, "--yes --renew web --force")
	wantRefused(t, s.URL(), bob)
	s.publishes(s.login("web.bob"), "a.bob", "a.alice")

	s.check(os.Remove(s.seedFile(s.System.PublicKey())))
	s.apply(3, nscWithoutBob, "--yes", "a key of the operator's system account", "name a system user with --creds")
	sys := s.System.User(t, jwt.Permissions{})
	s.apply(0, nscWeb, "--yes --renew web.alice --creds "+sys.File(t), "applied on 1 of 1")
	s.publishes(s.login("web.alice"), "a.alice", "a.bob")
	c, err := jwt.DecodeUserClaims(sys.JWT)
	s.check(err)
	s.put(s.seedFile(c.Subject), sys.Seed)
	s.put(s.file("../"+s.System.Claims.Name+"/users/sys.jwt"), sys.JWT)
	s.apply(0, nscWithoutBob, "--yes", "applied on 1 of 1")
}

func TestNscFilesFromWindows(t *testing.T) {
	t.Parallel()
	for _, encode := range []func(string) string{
		func(text string) string { return "\xef\xbb\xbf" + text },
		func(text string) string { return "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00" },
	} {
		s := newNscSite(t)
		recoded := func(path string) string { return encode(strings.ReplaceAll(s.read(path)+"\n", "\n", "\r\n")) }
		key, change := s.save("operator.nk", recoded(s.operatorSeed)), filepath.Join(s.target().Home(), "shop", "change.json")
		s.check(os.Remove(s.operatorSeed))
		s.apply(3, nscWeb, "--yes")
		s.put(change, recoded(change))
		command(t, 0, "sign", change, "--key", key, "--yes")
		for _, file := range []string{change, s.seedFile(s.System.PublicKey())} {
			s.put(file, recoded(file))
		}
		s.apply(0, nscWeb, "--yes")
	}
}

func TestNscMessages(t *testing.T) {
	t.Parallel()
	s := newNscSite(t)
	s.apply(1, "profiles: {web: {publish: a}}\nusers: {web: {ann: {key: U"+strings.Repeat("A", 55)+"}}}", "--plan", "checksum is wrong")
	s.apply(1, strings.Replace(nscWeb, "{user}", "{apply}", 1), "--plan", "rename the parameter")
	s.apply(0, nscWeb, "--yes --offline")
	s.apply(3, nscWeb, "--plan", "needs a push")
	s.put(s.file("notes.txt"), "hello")
	var out strings.Builder
	Run([]string{"audit", "-v", s.target().Dir}, strings.NewReader(""), &out, &out)
	if got := out.String(); !strings.Contains(got, "notes.txt") || strings.Contains(got, filepath.Join("test", "cotalctl")) {
		t.Errorf("want notes.txt as skipped, and no file of apply:\n%s", got)
	}
}

func TestNscRevokesWithoutStreams(t *testing.T) {
	t.Parallel()
	const bucket = "\nbuckets: {b: {}}"
	s := newNscSite(t)
	s.apply(0, nscWeb+bucket, "--yes")
	bob := s.handedOut("web.bob")
	s.check(s.DisableJetStream())
	s.apply(1, nscWithoutBob+bucket, "--yes --timeout 2s", "grants are applied, but streams")
	wantRefused(t, s.URL(), bob)
	s.apply(3, nscWithoutBob+bucket, "--plan --timeout 2s --servers 2", "only 1 of 2 servers")
}
