//go:build integration && unix

package root_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/tool/state"
	"github.com/cotalctl/cotalctl/spaces"
)

// sharedLibrary is a Dir on a state in a git branch, with a server and a committed policy.
type sharedLibrary struct {
	library
	config spaces.Config
	clone  string
}

// newSharedLibrary sets the environment, so its test cannot be parallel.
func newSharedLibrary(t *testing.T) sharedLibrary {
	work := t.TempDir()
	key := filepath.Join(work, "team.key")
	for name, value := range map[string]string{"HOME": work, "XDG_CONFIG_HOME": work, "XDG_CACHE_HOME": work, "TMPDIR": work,
		"GIT_CONFIG_NOSYSTEM": "1", state.IdentityVariable: key} {
		t.Setenv(name, value)
	}
	s := sharedLibrary{library: library{T: t}, clone: filepath.Join(work, "clone")}
	natstest.OK(t, os.Mkdir(s.clone, 0o700))
	s.git("init", "-q", "--bare", filepath.Join(work, "origin.git"))
	s.git("clone", "-q", filepath.Join(work, "origin.git"), ".")
	recipient, _ := rig.Command(t, 0, "space", "key", key)
	dir := filepath.Join(s.clone, ".cotal")
	rig.Command(t, 0, "state", "init", "git:origin", "--recipient", strings.TrimSpace(recipient), "--dir", dir)
	s.config = spaces.Config{Dir: dir, Server: serveConfigOf(t, dir, ""), Timeout: rig.Patience}
	s.library = openLibrary(t, s.config)
	s.apply(s.commit(libraryPolicy("")))
	return s
}

func (s sharedLibrary) git(args ...string) {
	s.Helper()
	cmd := exec.Command("git", append([]string{"-C", s.clone, "-c", "user.name=test", "-c", "user.email=test@example.com"}, args...)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		s.Fatalf("git %q: %v\n%s", args, err, out)
	}
}

// commit commits the text of a policy, and returns the policy of that file.
func (s sharedLibrary) commit(p spaces.Policy) spaces.Policy {
	s.Helper()
	file := filepath.Join(s.clone, "policy.yaml")
	natstest.OK(s.T, os.WriteFile(file, p.Text, 0o600))
	s.git("add", "policy.yaml")
	s.git("commit", "-qm", "change")
	return spaces.Policy{File: file}
}

// revoke runs cotalctl revoke, which finds a name only if it is on record.
func (s sharedLibrary) revoke(code int, name string) {
	s.Helper()
	rig.Command(s.T, code, "revoke", name, "--dir", s.config.Dir, "--server", s.config.Server)
}

// TestLibraryMintsOnASharedState mints with two Dirs: the calls of one take turns, and overtake those of the other.
func TestLibraryMintsOnASharedState(t *testing.T) {
	s := newSharedLibrary(t)
	dirs := []library{s.library, openLibrary(t, s.config)}
	creds, errs := make([]*spaces.Credential, 6), make([]error, 6)
	var minters sync.WaitGroup
	for i := range creds {
		minters.Go(func() { creds[i], errs[i] = dirs[i%2].tryMint("web", fmt.Sprint("u", i)) })
	}
	minters.Wait()
	natstest.OK(t, errors.Join(errs...))
	s.wantLogin(nil, creds...)

	natstest.Must(s.dir.Revoke(t.Context(), "", creds[0].Name))(t)
	s.wantLogin(spaces.ErrRefused, creds[0])
	s.wantLogin(nil, creds[1])
	for i, want := range []error{spaces.ErrRefused, nil} { // the state has the revocation too
		again := spaces.User{Profile: "web", Params: map[string]any{"user": fmt.Sprint("u", i)}, Renew: creds[i].Creds()}
		if _, err := dirs[1].dir.Mint(t.Context(), "", again); !errors.Is(err, want) {
			t.Errorf("renewing %s: got %v, want %v", creds[i].Name, err, want)
		}
	}

	for _, cred := range creds[1:] {
		s.revoke(0, cred.Name)
	}
	s.wantLogin(spaces.ErrRefused, creds...)
}

func TestLibraryWantsACommittedPolicy(t *testing.T) {
	s := newSharedLibrary(t)
	t.Chdir(s.clone) // a text without a file counts as policy.yaml
	next := libraryPolicy("  ops: {publish: \"alerts.{user}\"}\n")
	for _, next.File = range []string{filepath.Join(s.clone, "policy.yaml"), ""} {
		_, err := s.dir.Apply(t.Context(), next)
		if !errors.Is(err, spaces.ErrRefused) {
			t.Errorf("a text with File %q: got %v, want %v", next.File, err, spaces.ErrRefused)
		}
	}
	if _, err := s.tryMint("ops", "alice"); !errors.Is(err, spaces.ErrInvalid) {
		t.Errorf("a profile of the refused policy: got %v, want %v", err, spaces.ErrInvalid)
	}
	next.Replace = true
	s.apply(next)
	s.wantLogin(nil, s.mint("ops", "alice"))
}

func TestLibraryWhileAnotherRunHasTheLease(t *testing.T) {
	s := newSharedLibrary(t)
	s.config.Timeout = 100 * time.Millisecond
	hasty := openLibrary(t, s.config)
	natstest.OK(t, rig.OrPanic(state.ReadPointer(s.config.Dir)).Use(t.Context(), state.Owns, io.Discard, func(context.Context, *state.Session) error {
		if cred, err := hasty.tryMint("web", "early"); cred != nil || !errors.Is(err, spaces.ErrBusy) {
			t.Errorf("got %v and %v, want only %v", cred, err, spaces.ErrBusy)
		}
		return nil
	}))
	s.wantLogin(nil, hasty.mint("web", "late"))
	s.revoke(1, "web.early")
	s.revoke(0, "web.late")
}
