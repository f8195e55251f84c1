package signer_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nkeys"
	"golang.org/x/crypto/ssh/agent"
	"golang.org/x/sys/windows"

	"github.com/cotalctl/cotalctl/internal/core/signer"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/sshagent"
)

func newPipeName() string { return `\\.\pipe\cotalctl-test-` + rand.Text() }

// serveOnce lets an agent answer one more client of a pipe.
func serveOnce(name string, a agent.Agent) {
	const size = 4096
	handle := must.Get(windows.CreateNamedPipe(windows.StringToUTF16Ptr(name), windows.PIPE_ACCESS_DUPLEX,
		windows.PIPE_REJECT_REMOTE_CLIENTS, windows.PIPE_UNLIMITED_INSTANCES, size, size, 0, nil))
	pipe := os.NewFile(uintptr(handle), name)
	go func() {
		defer pipe.Close()
		if err := windows.ConnectNamedPipe(handle, nil); err == nil || errors.Is(err, windows.ERROR_PIPE_CONNECTED) {
			_ = agent.ServeAgent(a, pipe) // it ends when the client leaves
		}
	}()
}

func TestAgentOnAPipe(t *testing.T) {
	keys := sshagent.NewKeys(2)
	key := must.Get(signer.New(nkeys.PrefixByteOperator, keys.Public()[0]))
	text := []byte(strings.Repeat("larger than the buffer ", 300))
	serve := func(keys sshagent.Keys) string {
		name := newPipeName()
		serveOnce(name, keys.Keyring())
		return name
	}
	busy := serve(keys)
	other := must.Get(os.OpenFile(busy, os.O_RDWR, 0))
	defer other.Close()
	time.AfterFunc(300*time.Millisecond, func() { serveOnce(busy, keys.Keyring()) })

	for _, c := range []struct{ name, address, refusal string }{
		{"busy with another client", busy, ""},
		{"free", serve(keys), ""},
		{"named with slashes", filepath.ToSlash(serve(keys)), ""},
		{"with another key", serve(keys[1:]), "has other keys, but not this one"},
		{"not running", newPipeName(), "does not answer"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv("SSH_AUTH_SOCK", c.address)
			var want []byte
			if c.refusal == "" {
				want = ed25519.Sign(keys[0], text)
			}
			got, err := key.Sign(text)
			if diff := cmp.Diff(want, got); diff != "" || !strings.Contains(outcome(err), c.refusal) {
				t.Errorf("got error %v, want %q; the signature (-want +got):\n%s", err, c.refusal, diff)
			}
		})
	}
}
