package natstest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
)

// StartRelease runs a stock release of nats-server, such as "2.12.0", on the text of a configuration until the test ends. The error says
// why the server did not get ready.
func StartRelease(t testing.TB, release, text string) (*Process, error) {
	t.Helper()
	config := filepath.Join(t.TempDir(), "nats.conf")
	OK(t, os.WriteFile(config, []byte(Limited(text)), 0o600))
	p := startProcess(t, Place{}, Must(binaries.Release(binaries.ServerPackage, release))(t), config)
	return p, p.awaitReady()
}

// Reconfigure replaces the text of the configuration file. It does not tell the server.
func (p *Process) Reconfigure(text string) {
	p.t.Helper()
	OK(p.t, os.WriteFile(p.config, []byte(Limited(text)), 0o600))
}

// DialProcess connects with the credential, and returns the server's error texts, which are empty if it let the credential in.
func DialProcess(t testing.TB, p *Process, c Creds) (*Raw, []string) {
	t.Helper()
	r, reply := dialRaw(t, strings.TrimPrefix(p.URL(), "nats://"), c)
	return r, reply.Errs
}

// Dated signs a JWT again with another iat, which jwt/v2 always sets to now.
func Dated(t testing.TB, token string, key nkeys.KeyPair, issuedAt int64) string {
	t.Helper()
	return resign(t, token, key, func(claims map[string]any) { claims["iat"] = issuedAt })
}
