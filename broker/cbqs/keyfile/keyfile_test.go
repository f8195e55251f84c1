package keyfile

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

var (
	key   = ed25519.NewKeyFromSeed(bytes.Repeat([]byte{7}, 32))
	grant = &cbqs.Grant{HolderKey: cbqs.KeyOf(key), Lanes: cbqs.ScopeOf(1, 2), Groups: cbqs.AnyScope()}
)

func written(t *testing.T) (keyFile, grantFile string) {
	dir := t.TempDir()
	keyFile, grantFile = filepath.Join(dir, "a.key"), filepath.Join(dir, "a.grant")
	if err := errors.Join(WriteKey(keyFile, key), WriteGrant(grantFile, grant)); err != nil {
		t.Fatal(err)
	}
	return keyFile, grantFile
}

func edit(t *testing.T, file string, change func(string) string) {
	if err := os.WriteFile(file, []byte(change(string(must.Get(os.ReadFile(file))))), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestFilesFromWindows(t *testing.T) {
	keyFile, grantFile := written(t)
	for _, file := range []string{keyFile, grantFile} {
		edit(t, file, func(text string) string { return "\uFEFF" + strings.ReplaceAll(text, "\n", "\r\n") })
	}
	if diff := cmp.Diff([]any{key, grant}, []any{must.Get(ReadKey(keyFile)), must.Get(ReadGrant(grantFile))}); diff != "" {
		t.Error(diff)
	}
}

func TestOnlyAGrantIsReplaced(t *testing.T) {
	keyFile, grantFile := written(t)
	for _, err := range []error{WriteKey(keyFile, key), WriteKey(grantFile, key), WriteGrant(keyFile, grant)} {
		if !errors.Is(err, fs.ErrExist) {
			t.Errorf("got %v, want fs.ErrExist", err)
		}
	}
	next := *grant
	next.Verbs = cbqs.VerbAppend
	if err := WriteGrant(grantFile, &next); err != nil || must.Get(ReadGrant(grantFile)).Verbs != next.Verbs || !key.Equal(must.Get(ReadKey(keyFile))) {
		t.Errorf("want the new grant and the old key; error %v", err)
	}
	if files := must.Get(os.ReadDir(filepath.Dir(keyFile))); len(files) != 2 {
		t.Errorf("got the files %v, want two", files)
	}
	if mode := must.Get(os.Stat(keyFile)).Mode(); mode != 0o600 && runtime.GOOS != "windows" {
		t.Errorf("got the mode %v, want 0600", mode)
	}
}

func TestDamageIsRefusedAndNotQuoted(t *testing.T) {
	for name, change := range map[string]func(string) string{
		"empty":           func(string) string { return "" },
		"cut":             func(text string) string { return text[:len(text)-3] },
		"twice":           func(text string) string { return text + text },
		"an account seed": func(string) string { return string(must.Get(nkeys.EncodeSeed(nkeys.PrefixByteAccount, key.Seed()))) },
	} {
		keyFile, grantFile := written(t)
		edit(t, keyFile, change)
		edit(t, grantFile, change)
		_, keyErr := ReadKey(keyFile)
		_, grantErr := ReadGrant(grantFile)
		if keyErr == nil || grantErr == nil || keyErr.Error() != keyFile+" contains no private key; a key is one line that begins with SU" {
			t.Errorf("%s: got %v and %v, want two refusals", name, keyErr, grantErr)
		}
	}
}

func TestTheKeyIsANATSUser(t *testing.T) {
	keyFile, _ := written(t)
	user := must.Get(must.Get(nkeys.FromSeed(bytes.TrimSpace(must.Get(os.ReadFile(keyFile))))).PublicKey())
	if public := cbqs.KeyOf(key); UserKey(public) != user || must.Get(ParseKey(user)) != public || must.Get(ParseKey(public.String())) != public {
		t.Errorf("%s and %s are not one key", user, public)
	}
}

func FuzzParseKey(f *testing.F) {
	f.Add(UserKey(cbqs.KeyOf(key)))
	f.Add(cbqs.KeyOf(key).String())
	f.Add(string(must.Get(nkeys.EncodeSeed(nkeys.PrefixByteUser, key.Seed()))))
	f.Fuzz(func(t *testing.T, text string) {
		if k, err := ParseKey(text); err == nil && text != UserKey(k) && !strings.EqualFold(text, k.String()) {
			t.Errorf("%q was read as %s", text, k)
		}
	})
}
