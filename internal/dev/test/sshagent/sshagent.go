// Package sshagent gives a test Ed25519 keys, and an ssh-agent of its own that holds them. It never uses the agent of the user.
package sshagent

import (
	"crypto/ed25519"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// Keys are private keys.
type Keys []ed25519.PrivateKey

// NewKeys makes n keys.
func NewKeys(n int) Keys {
	keys := make(Keys, n)
	for i := range keys {
		_, key, err := ed25519.GenerateKey(nil)
		must.OK(err)
		keys[i] = key
	}
	return keys
}

// Public returns the public halves.
func (k Keys) Public() (public []ed25519.PublicKey) {
	for _, key := range k {
		public = append(public, key.Public().(ed25519.PublicKey))
	}
	return public
}

// List returns the text of a file for --agent-keys.
func (k Keys) List() string {
	var text strings.Builder
	for _, key := range k.Public() {
		text.Write(ssh.MarshalAuthorizedKey(must.Get(ssh.NewPublicKey(key))))
	}
	return text.String()
}

// AddTo gives the keys to an agent.
func (k Keys) AddTo(a agent.Agent) agent.Agent {
	for _, key := range k {
		must.OK(a.Add(agent.AddedKey{PrivateKey: key}))
	}
	return a
}

// Keyring returns an agent in this process that holds the keys.
func (k Keys) Keyring() agent.Agent { return k.AddTo(agent.NewKeyring()) }

// NewSocket returns a path for a socket. That of t.TempDir can be too long for one.
func NewSocket(t testing.TB) string {
	dir := must.Get(os.MkdirTemp("", "agent"))
	t.Cleanup(func() { os.RemoveAll(dir) })
	return filepath.Join(dir, "s")
}

// Serve answers for an agent until the test ends, and returns the value for SSH_AUTH_SOCK.
func Serve(t testing.TB, a agent.Agent) string {
	return Listen(t, func(conn net.Conn) { _ = agent.ServeAgent(a, conn) }).Addr().String() // it ends when the client leaves
}

// Listen calls serve for each connection to a new socket, until the test ends.
func Listen(t testing.TB, serve func(net.Conn)) net.Listener {
	listener := must.Get(net.Listen("unix", NewSocket(t)))
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				serve(conn)
			}()
		}
	}()
	return listener
}
