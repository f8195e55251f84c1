package space

import (
	"crypto/rand"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/credential"
)

// A rotation renews the system credentials that another space needs, and deletes those that no contract declares.
func TestRotateSystemKeepsOtherSpacesCredentials(t *testing.T) {
	t.Parallel()
	env := &Env{Context: t.Context(), Now: time.Now, Rand: rand.Reader, Notes: io.Discard}
	req := Request{Dir: filepath.Join(t.TempDir(), "dir"), Timeout: 30 * time.Second}
	for _, space := range [][2]string{{"agents", "cotal-v0.5"}, {"queues", "cbqs-v2"}} {
		req.Name, req.Contract = space[0], space[1]
		provisionSpace(t, env, req)
	}
	must(t, os.WriteFile(filepath.Join(req.Dir, "creds", "undeclared.creds"), nil, 0o600))
	s, err := OpenTrust(env, req, 0)
	must(t, err)
	defer s.Close()
	change, err := s.RotateSystem()
	must(t, err)
	must(t, change.Apply())

	got, err := s.dir.ListCreds("")
	must(t, err)
	want := []string{"claims-pusher", "connection-evictor", "cotalctl-doctor", "cotalctl-pusher", "doctor", "membership-observer"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	for _, name := range got {
		cred, err := credential.Credential(filepath.Join(req.Dir, "creds", name+".creds"))
		must(t, err)
		if cred.Issuer != s.dir.SystemSigners()[0] {
			t.Errorf("%s is not signed by the new key", name)
		}
	}
}
