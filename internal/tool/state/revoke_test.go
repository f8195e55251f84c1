package state

import (
	"context"
	"io"
	"os"
	"path"
	"path/filepath"
	"testing"

	"filippo.io/age"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// memoryStore is a store whose version is the digest of its object.
type memoryStore struct{ data []byte }

func (m *memoryStore) Get(context.Context, int64) ([]byte, string, error) {
	return m.data, digest(m.data), nil
}

func (m *memoryStore) Put(_ context.Context, data []byte, version string) (string, error) {
	if version != digest(m.data) {
		return "", errChanged
	}
	m.data = data
	return digest(data), nil
}

// stateInMemory returns a function that opens a new state.
func stateInMemory(t *testing.T) func(Access) *client {
	home := t.TempDir()
	for _, name := range []string{"HOME", "XDG_CACHE_HOME", "XDG_RUNTIME_DIR", "LocalAppData"} {
		t.Setenv(name, home)
	}
	//lint:ignore SA1019 users have such keys
	key := must.Get(age.GenerateX25519Identity())
	empty := object{header: header{Schema: schema, Secret: newSecret(), Recipients: []string{key.Recipient().String()}}}
	shared := &memoryStore{must.Get(empty.seal(t.Context()))}
	pointer := &Pointer{Path: filepath.Join(home, "pointer"), ID: digest(empty.Secret)}
	return func(access Access) *client {
		c := &client{Pointer: pointer, access: access, notes: io.Discard, store: shared, limit: maxObject, identities: []age.Identity{key}}
		must.OK(c.read(t.Context()))
		return c
	}
}

// No later save reads the folder again, so the save that meets the denial must itself store it.
func TestLastSaveKeepsTheDenialOfAnotherRun(t *testing.T) {
	open := stateInMemory(t)
	denial := path.Join(Dir, "spaces", "shop", keydir.WaitingFolder, "alice.json")
	revoke := func(_ context.Context, s *Session) error {
		must.OK(os.MkdirAll(s.Path(path.Dir(denial)), 0o700))
		return os.WriteFile(s.Path(denial), []byte("{}"), 0o600)
	}

	err := open(Owns).attempt(t.Context(), func(context.Context, *Session) error {
		return open(Revokes).attempt(t.Context(), revoke)
	})
	if err != nil {
		t.Fatal(err)
	}
	if got := string(open(Reads).stored.files[denial]); got != "{}" {
		t.Errorf("the stored denial: got %q, want {}", got)
	}
}
