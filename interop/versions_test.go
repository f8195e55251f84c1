package interop

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// supported lists the releases that the tests run on. docs/compatibility.md names them.
var supported = serverfacts.Supported

// TestSupportedServers checks that the documentation lists exactly the tested releases.
func TestSupportedServers(t *testing.T) {
	text, err := os.ReadFile("../docs/compatibility.md")
	if err != nil {
		t.Fatal(err)
	}
	if want := "`" + strings.Join(supported, "`, `") + "`"; !strings.Contains(string(text), want) {
		t.Errorf("docs/compatibility.md lacks %s", want)
	}
}

// testVersions runs on a stock server of each release: it provisions a space, logs a user in, revokes the credential and serves AEP.
func testVersions(t *testing.T, built programs) {
	for _, version := range supported {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			p := newProduct(t, built)
			p.plan(t, "create", "provision", "space", "main")
			program := must(binaries.Release(binaries.ServerPackage, version))(t)
			config := p.must(t, "broker", "config", "--listen", "127.0.0.1:-1", "--store", t.TempDir())
			if version == "2.15.4" { // the first release with a separate limit for CONNECT
				low, stop := serveUntil(t, program, config+"\nmax_connect_line: 4096\n")
				if code, bad := p.doctor(t, low, "--servers", "1"); code != 3 || !slices.ContainsFunc(bad, func(v verdict) bool { return v.ID == "D004" && v.Got == "4096" }) {
					t.Errorf("cotalctl doctor of a low max_connect_line, got exit %d and %v, want 3 and D004", code, bad)
				}
				stop()
				config = strings.Replace(config, "max_control_line: 65536", "max_control_line: 4096", 1) // max_control_line no longer limits CONNECT
			}
			url := serve(t, program, config)
			at := []string{"--server", url, "--servers", "1"}
			p.must(t, slices.Concat([]string{"provision", "space", "main"}, at)...)
			p.plan(t, "none", slices.Concat([]string{"provision", "space", "main"}, at)...)
			alice := newPrincipal("alice")
			p.plan(t, "create", slices.Concat([]string{"provision", "principal"}, alice.flags(), at)...)
			file := filepath.Join(p.home, "alice.creds")
			p.must(t, slices.Concat([]string{"mint", "agent", "-o", file, "--set", "allowPublish=team.backend"}, alice.flags(), at)...)
			if code, bad := p.doctor(t, url, "--servers", "1", "--active"); code != 0 || len(bad) != 0 {
				t.Errorf("cotalctl doctor, got exit %d and %v, want 0 and all passed", code, bad)
			}
			p.must(t, "probe", "teardown", "observer", "--live", "--server", url)
			p.plan(t, "none", slices.Concat([]string{"provision", "space", "main"}, at)...) // the probe deleted nothing
			nc, err := nats.Connect(url, nats.UserCredentials(file), nats.Timeout(patience))
			if err != nil {
				t.Fatalf("a user with a credential: %v", err)
			}
			nc.Close()
			if said := p.must(t, slices.Concat([]string{"revoke", file}, at)...); !strings.Contains(said, "applied on ") {
				t.Errorf("cotalctl revoke, got %q, want where it is applied", said)
			}
			if nc, err = nats.Connect(url, nats.UserCredentials(file), nats.Timeout(patience)); !errors.Is(err, nats.ErrAuthorization) && !errors.Is(err, nats.ErrAuthRevoked) {
				t.Errorf("a user whose credential was revoked: got %v, want a refusal", err)
			}
			if err == nil {
				nc.Close()
			}
			checkAEP(t, p, url)
		})
	}
}
