package backup

import (
	"bytes"
	"crypto/ed25519"
	"encoding/pem"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nkeys"
	"golang.org/x/crypto/ssh"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

var (
	noon   = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)
	secret = strings.Repeat("a seed ", 20_000) // more than one chunk of age
)

func ok(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, code int, text string) {
	t.Helper()
	if coded, _ := errors.AsType[*exit.Error](err); coded == nil || coded.Code != code || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want exit code %d and %q", err, code, text)
	}
}

type site struct {
	store    folder
	operator nkeys.KeyPair
	identity *age.X25519Identity
}

func newSite(t testing.TB) site {
	//lint:ignore SA1019 users have such keys
	return site{folder(t.TempDir()), must.Get(nkeys.CreateOperator()), must.Get(age.GenerateX25519Identity())}
}

// begin stores parts for the space main without committing a manifest.
func (s site) begin(t testing.TB, at time.Time, text string, names ...string) *Writer {
	w := must.Get(Create(t.Context(), s.store, "main", at, []age.Recipient{s.identity.Recipient()}))
	for _, name := range names {
		part := must.Get(w.Part(name))
		must.Get(io.WriteString(part, text))
		ok(t, part.Close())
	}
	return w
}

func (s site) backUp(t testing.TB, at time.Time, text string) string {
	w := s.begin(t, at, text, "keys", "streams/A")
	defer w.Abort()
	ok(t, w.Commit(Manifest{Contract: "shop"}, s.operator))
	return w.ID
}

func (s site) open(t *testing.T) (*Reader, error) {
	r, err := Find(t.Context(), s.store, "main", "")
	if err == nil {
		err = r.Verify(t.Context())
	}
	if err == nil {
		err = r.Unlock(t.Context(), []age.Identity{s.identity})
	}
	return r, err
}

func rewrite(path string, change func([]byte) []byte) error {
	return os.WriteFile(path, change(must.Get(os.ReadFile(path))), 0o600)
}

func TestNewestWholeBackupComesBack(t *testing.T) {
	s := newSite(t)
	s.backUp(t, noon, "old")
	id := s.backUp(t, noon.Add(time.Second), secret)
	s.begin(t, noon.Add(time.Minute), "killed", "keys")
	r, err := s.open(t)
	ok(t, err)
	part := must.Get(r.Part(t.Context(), "streams/A"))
	defer part.Close()
	if r.Manifest.ID != id || r.Manifest.Operator != must.Get(s.operator.PublicKey()) || string(must.Get(io.ReadAll(part))) != secret {
		t.Errorf("got another backup than %s: %+v", id, r.Manifest)
	}
	for _, path := range must.Get(filepath.Glob(s.store.path("main/" + id + "/*"))) {
		if bytes.Contains(must.Get(os.ReadFile(path)), []byte("a seed")) {
			t.Errorf("%s is not encrypted", path)
		}
	}
}

func TestDamageIsRefused(t *testing.T) {
	replace := func(old, new string) func([]byte) []byte {
		return func(b []byte) []byte { return bytes.Replace(b, []byte(old), []byte(new), 1) }
	}
	cut := func(b []byte) []byte { return b[:len(b)-1] }
	for name, c := range map[string]struct {
		file   string
		change func([]byte) []byte // nil removes the file
		want   string
	}{
		"part cut short":     {"000002.age", cut, "is truncated"},
		"part longer":        {"000002.age", func(b []byte) []byte { return append(b, 0) }, "was changed"},
		"part changed":       {"000002.age", func(b []byte) []byte { b[len(b)-1] ^= 1; return b }, "was changed"},
		"part missing":       {"000001.age", nil, "is missing"},
		"manifest cut short": {manifestFile, cut, "truncated"},
		"manifest changed":   {manifestFile, replace("shop", "ship"), "signature of its operator"},
		"another version":    {manifestFile, replace("backup/v1", "backup/v9"), "another format"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			path := s.store.path("main/" + s.backUp(t, noon, "text") + "/" + c.file)
			must.Get(s.open(t))
			if c.change == nil {
				ok(t, os.Remove(path))
			} else {
				ok(t, rewrite(path, c.change))
			}
			_, err := s.open(t)
			wantError(t, err, exit.CodeFindings, c.want)
		})
	}
}

func TestOtherIdentityOrPlaceIsRefused(t *testing.T) {
	s := newSite(t)
	id := s.backUp(t, noon, "text")
	r := must.Get(s.open(t))
	//lint:ignore SA1019 users have such keys
	wantError(t, r.Unlock(t.Context(), []age.Identity{must.Get(age.GenerateX25519Identity())}), exit.CodeFindings, "not encrypted for this identity")

	ok(t, os.Rename(s.store.path("main/"+id), s.store.path("main/3"+id[1:]))) // an old backup posing as the newest
	_, err := s.open(t)
	wantError(t, err, exit.CodeFindings, "its manifest belongs to")
	_, err = Find(t.Context(), s.store, "main", "../main")
	wantError(t, err, exit.CodeUsage, "not the id")
	_, err = Find(t.Context(), s.store, "..", id)
	wantError(t, err, exit.CodeUsage, "not the name")
}

func TestPartReplacedAfterVerifyYieldsNothing(t *testing.T) {
	s := newSite(t)
	forged, real := s.backUp(t, noon, "evil"), s.backUp(t, noon.Add(time.Second), "good")
	r := must.Get(s.open(t))
	ok(t, os.Rename(s.store.path("main/"+forged+"/000002.age"), s.store.path("main/"+real+"/000002.age")))
	_, err := r.Part(t.Context(), "streams/A")
	wantError(t, err, exit.CodeFindings, "was changed")
}

func TestSignedManifestWithBadNames(t *testing.T) {
	operator := must.Get(nkeys.CreateOperator())
	for name, good := range map[string]bool{"streams/A": true, "../x": false, "/etc/x": false, `..\x`: false, "a/../../x": false, "": false} {
		m := Manifest{Operator: must.Get(operator.PublicKey()), Parts: []Part{{Name: name, Size: 2, HeaderSize: 1}}}
		if _, err := decode(must.Get(m.encode(operator))); (err == nil) != good {
			t.Errorf("%q: got %v", name, err)
		}
	}
}

func TestFailedBackupLeavesNothing(t *testing.T) {
	s := newSite(t)
	w := s.begin(t, noon, "text", "keys")
	must.Get(io.WriteString(must.Get(w.Part("open")), secret))
	if err := w.Commit(Manifest{}, s.operator); err == nil {
		t.Error("a backup with an open part was committed")
	}
	w.Abort()
	if left := must.Get(filepath.Glob(s.store.path("main/*"))); len(left) > 0 || len(must.Get(Spaces(t.Context(), s.store))) > 0 {
		t.Errorf("left %q", left)
	}
}

func TestPruneCountsOnlyCompleteBackups(t *testing.T) {
	s := newSite(t)
	var ids []string
	for hours := range 6 {
		ids = append(ids, s.backUp(t, noon.Add(time.Duration(hours-5)*time.Hour), ""))
	}
	file := func(id, name string) string { return s.store.path("main/" + id + "/" + name) }
	stray := []string{file(ids[1], ".DS_Store"), s.store.path("main/20200101T000000.000Z-0000")}
	for _, path := range stray {
		ok(t, os.WriteFile(path, []byte("not a backup"), 0o600))
	}
	ok(t, os.Remove(file(ids[4], partFile(0))))
	ok(t, os.Truncate(file(ids[3], partFile(0)), 1))
	for _, want := range [][]string{{ids[1], ids[0]}, nil} {
		dropped := must.Get(Prune(t.Context(), s.store, must.Get(s.open(t)).Manifest, 2, func(id string) { t.Errorf("%s is spared", id) }))
		if diff := cmp.Diff([][]string{want, ids[2:]}, [][]string{dropped, must.Get(List(t.Context(), s.store, "main"))}); diff != "" {
			t.Error(diff)
		}
	}
	for _, path := range stray {
		must.Get(os.Stat(path))
	}
}

func TestPrune(t *testing.T) {
	s := newSite(t)
	stranger := s
	stranger.operator = must.Get(nkeys.CreateOperator())
	ago := func(hours time.Duration) time.Time { return noon.Add(-hours * time.Hour) }
	abandoned, oldest, kept := s.begin(t, ago(25), "", "keys").ID, s.backUp(t, ago(4), ""), s.backUp(t, ago(3), "")
	foreign, running, newest := stranger.backUp(t, ago(2), ""), s.begin(t, ago(1), "", "keys").ID, s.backUp(t, noon, "")
	dropped := must.Get(Prune(t.Context(), s.store, must.Get(s.open(t)).Manifest, 2, func(id string) { t.Errorf("%s is spared", id) }))
	left := sorted.Keys(must.Get(s.store.list(t.Context(), "main")))
	if diff := cmp.Diff([][]string{{oldest, abandoned}, {kept, foreign, running, newest}}, [][]string{dropped, left}); diff != "" {
		t.Error(diff)
	}
}

func TestKeys(t *testing.T) {
	t.Chdir(t.TempDir())
	recipient := must.Get(NewIdentity("age.key"))
	_, err := NewIdentity("age.key")
	wantError(t, err, exit.CodeFindings, "exists")
	public, private, err := ed25519.GenerateKey(nil)
	ok(t, err)
	ok(t, os.WriteFile("ssh.pub", append([]byte("# on-call\n"), ssh.MarshalAuthorizedKey(must.Get(ssh.NewPublicKey(public)))...), 0o600))
	ok(t, os.WriteFile("ssh.key", pem.EncodeToMemory(must.Get(ssh.MarshalPrivateKey(private, ""))), 0o600))

	var file bytes.Buffer
	ok(t, must.Get(age.Encrypt(&file, must.Get(Recipients(t.Context(), []string{recipient, "ssh.pub"}, os.ReadFile))...)).Close())
	for _, path := range []string{"age.key", "ssh.key"} {
		must.Get(age.Decrypt(bytes.NewReader(file.Bytes()), must.Get(Identities(t.Context(), path, os.ReadFile))...))
		pasted := bytes.ReplaceAll(append([]byte("\n"), must.Get(os.ReadFile(path))...), []byte("\n"), []byte(" \r\n  "))
		must.Get(Identities(t.Context(), path, func(string) ([]byte, error) { return pasted, nil }))
	}
	key := strings.Fields(string(must.Get(os.ReadFile("age.key"))))[4]
	for _, arg := range []string{key, "age.key", "ssh.key", recipient[:20], os.DevNull} {
		_, err := Recipients(t.Context(), []string{arg}, os.ReadFile)
		if wantError(t, err, exit.CodeUsage, "public key"); strings.Contains(err.Error(), key[16:]) {
			t.Error("the error has the private key")
		}
	}
	_, err = Identities(t.Context(), key, os.ReadFile)
	wantError(t, err, exit.CodeUsage, "not the key itself")
	_, err = Identities(t.Context(), "ssh.pub", os.ReadFile)
	wantError(t, err, exit.CodeFailed, "not an age or SSH private key")
}

func FuzzManifest(f *testing.F) {
	operator := must.Get(nkeys.FromRawSeed(nkeys.PrefixByteOperator, make([]byte, 32)))
	good := must.Get(Manifest{Operator: must.Get(operator.PublicKey()), Parts: []Part{{Name: "keys", Size: 2, HeaderSize: 1}}}.encode(operator))
	f.Add(good)
	f.Fuzz(func(t *testing.T, data []byte) {
		if _, err := decode(data); (err == nil) != bytes.Equal(data, good) {
			t.Errorf("got %v for %q", err, data)
		}
	})
}
