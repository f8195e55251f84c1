package rotate

import (
	"crypto/rand"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// A rotation renews the system credentials that another space needs, and deletes those that no contract declares.
func TestRotateSystemKeepsOtherSpacesCredentials(t *testing.T) {
	t.Parallel()
	env := &space.Env{Context: t.Context(), Now: time.Now, Rand: rand.Reader, Notes: io.Discard}
	req := space.Request{Dir: filepath.Join(t.TempDir(), "dir"), Timeout: natstest.Patience}
	for _, made := range [][2]string{{"agents", "cotal-v0.5"}, {"queues", "cbqs-v2"}} {
		req.Name, req.Contract = made[0], made[1]
		provisionSpace(t, env, req)
	}
	natstest.OK(t, os.WriteFile(filepath.Join(req.Dir, "creds", "undeclared.creds"), nil, 0o600))
	s, err := space.Open(env, req, space.ToReplaceSystem)
	natstest.OK(t, err)
	defer s.Close()
	change, err := System(s)
	natstest.OK(t, err)
	natstest.OK(t, change.Apply())

	got, err := s.Dir.ListCreds("")
	natstest.OK(t, err)
	want := []string{"claims-pusher", "connection-evictor", "cotalctl-doctor", "cotalctl-pusher", "doctor", "membership-observer"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	for _, name := range got {
		cred, err := credential.Credential(filepath.Join(req.Dir, "creds", name+".creds"))
		natstest.OK(t, err)
		if cred.Issuer != s.Dir.SystemSigners()[0] {
			t.Errorf("%s is not signed by the new key", name)
		}
	}
}

func provisionSpace(t *testing.T, env *space.Env, req space.Request) {
	t.Helper()
	prepared, err := space.Open(env, req, space.ToProvision)
	natstest.OK(t, err)
	defer prepared.Close()
	change, err := space.Provision(prepared)
	natstest.OK(t, err)
	natstest.OK(t, change.Apply())
}
