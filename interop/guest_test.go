package interop

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/nats-io/nats.go"
)

// testUnderNsc runs the README's main job under an operator that the stock nsc made, beside an account whose client must notice nothing.
func testUnderNsc(t *testing.T, built programs) {
	s := &nscStore{product: newProduct(t, built), nscProgram: built.nsc}
	for _, args := range []string{"add operator ACME --sys --generate-signing-key", "edit operator --require-signing-keys", "add account SHOP",
		"edit account SHOP --sk generate", "add user app -a SHOP"} {
		s.nsc(t, args)
	}
	resolver := t.TempDir()
	config := strings.Replace(s.nsc(t, "generate config --nats-resolver"), "./jwt", resolver, 1)
	config = strings.Replace(config, "allow_delete: false", "allow_delete: true", 1)
	s.url = serve(t, built.server, config+fmt.Sprintf("\nlisten: \"127.0.0.1:-1\"\nmax_control_line: 65536\njetstream {store_dir: %q}\n", t.TempDir()))
	s.nsc(t, "edit operator --account-jwt-server-url "+s.url)
	s.nsc(t, "push -A")
	field := func(args string) string { return strings.Trim(s.nsc(t, "describe "+args), "\"\n") }
	stored := func() string {
		return string(must(os.ReadFile(filepath.Join(resolver, field("account SHOP -F sub")+".jwt")))(t))
	}
	shop, system := stored(), s.generate(t, "SYS", "sys")
	root := must(filepath.Glob(filepath.Join(s.home, ".local", "share", "nats", "nsc", "keys", "keys", "O", "*", field("operator -F sub")+".nk")))(t)
	equal(t, "files with the root key", len(root), 1)
	check(t, os.Rename(root[0], filepath.Join(t.TempDir(), "root.nk")))

	var noticed atomic.Int32
	foreign := must(nats.Connect(s.url, nats.UserCredentials(s.generate(t, "SHOP", "app")), nats.NoCallbacksAfterClientClose(),
		nats.DisconnectErrHandler(func(*nats.Conn, error) { noticed.Add(1) }),
		nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) { noticed.Add(1) })))(t)
	defer foreign.Close()
	must(foreign.Subscribe("echo", func(m *nats.Msg) { _ = m.Respond(nil) }))(t)
	run := func(code int, args string) string {
		t.Helper()
		out := s.call(t, s.program, code, args)
		must(foreign.Request("echo", nil, patience))(t)
		return out
	}
	admitted := func(file string) bool {
		nc, err := nats.Connect(s.url, nats.UserCredentials(filepath.Join(s.home, file)))
		if err == nil {
			nc.Close()
		}
		return err == nil
	}
	run(0, "matrix check cotal-v0.5")
	run(0, "provision space main --operator ACME")
	run(0, "audit --contract cotal-v0.5")
	run(0, "doctor")
	run(0, "mint observer --server "+s.url+" -o observer.creds")
	run(0, "mint observer -o revoked.creds")
	run(0, "revoke revoked.creds")
	equal(t, "the other account's JWT", stored(), shop)

	s.nsc(t, "push -A")
	run(0, "doctor")
	equal(t, "admitted after nsc push", [2]bool{admitted("observer.creds"), admitted("revoked.creds")}, [2]bool{true, false})

	s.nsc(t, "push -A --prune")
	equal(t, "admitted after the accounts were deleted", admitted("observer.creds"), false)
	equal(t, "a plan says why it cannot look", strings.Contains(run(3, "provision space main --plan"), "were deleted from the servers"), true)
	run(0, "provision space main")
	run(0, "doctor")
	equal(t, "admitted after the repair", [2]bool{admitted("observer.creds"), admitted("revoked.creds")}, [2]bool{true, false})

	// A store that lacks the directory's key locks the directory out, but not its users. A system user gets it back in.
	var guest struct {
		Signer    string
		SystemKey string `json:"system_key"`
	}
	check(t, json.Unmarshal(must(os.ReadFile(filepath.Join(s.home, ".cotal", "guest.json")))(t), &guest))
	s.nsc(t, "edit account SYS --rm-sk "+guest.SystemKey)
	equal(t, "a removed key is not put back", strings.Contains(run(0, "provision space main --operator ACME"), "after you push it"), true)
	s.nsc(t, "push -A")
	equal(t, "the doctor names the push and the key", strings.Contains(run(1, "doctor"), "nsc push, removes their signing key "+guest.SystemKey), true)
	equal(t, "admitted without the key", admitted("observer.creds"), true)
	run(0, "revoke observer.creds --creds "+system)
	equal(t, "admitted after a revocation without the key", admitted("observer.creds"), false)
	run(0, "provision space main --creds "+system)
	run(0, "doctor")

	// A second directory needs no store, and leaves the first one its key.
	signer := filepath.Join(s.home, ".cotal", "keys", "keys", "O", guest.Signer[1:3], guest.Signer+".nk")
	run(0, "provision space second --dir second --server "+s.url+" --operator-key "+signer+" --creds "+system)
	run(0, "doctor --dir second")
	run(0, "doctor")

	s.nsc(t, "add operator OTHER --sys")
	other := field("account SYS --raw")
	equal(t, "the refusal of another store", strings.Contains(run(3, "provision space main --operator OTHER --creds "+system), "not OTHER"), true)
	equal(t, "its system account", field("account SYS --raw"), other)

	s.nsc(t, "select operator ACME")
	s.nsc(t, "push -a SHOP --prune")
	equal(t, "the doctor misses deleted accounts", strings.Contains(run(3, "doctor"), "FAIL D022"), true)
	equal(t, "what the other client has noticed", noticed.Load(), 0)
}
