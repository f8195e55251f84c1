//go:build integration && unix

package root_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/apply/spacedir"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/spaces"
)

// This file and library_state_test.go test package spaces beside the commands.

const libraryProfiles = "profiles:\n  web: {publish: \"chat.{user}\"}\n"

func libraryPolicy(more string) spaces.Policy {
	return spaces.Policy{Text: []byte("policy: shop\n" + libraryProfiles + more)}
}

// library is a Dir whose calls must succeed.
type library struct {
	*testing.T
	dir *spaces.Dir
}

func openLibrary(t *testing.T, config spaces.Config) library {
	t.Helper()
	return library{t, natstest.Must(spaces.Open(config))(t)}
}

func (l library) apply(p spaces.Policy) *spaces.Result {
	l.Helper()
	return natstest.Must(l.dir.Apply(l.Context(), p))(l.T)
}

func (l library) tryMint(profile, user string) (*spaces.Credential, error) {
	return l.dir.Mint(l.Context(), "", spaces.User{Profile: profile, Params: map[string]any{"user": user}})
}

func (l library) mint(profile, user string) *spaces.Credential {
	l.Helper()
	return natstest.Must(l.tryMint(profile, user))(l.T)
}

// wantLogin checks how connecting ends with each credential. want is nil if the server must admit them.
func (l library) wantLogin(want error, creds ...*spaces.Credential) {
	l.Helper()
	for _, cred := range creds {
		nc, err := l.dir.Connect(l.Context(), cred, nats.NoReconnect())
		if nc.Close(); !errors.Is(err, want) {
			l.Errorf("%s connects: got %v, want %v", cred.Name, err, want)
		}
	}
}

func TestLibraryWithClientCertificate(t *testing.T) {
	t.Parallel()
	work := t.TempDir()
	file := func(folder, name string) string { return filepath.Join(work, folder, name+".pem") }
	for _, folder := range []string{"server", "client", "stranger"} {
		natstest.OK(t, natstest.WriteCertificate(filepath.Join(work, folder), "127.0.0.1"))
	}
	dir := filepath.Join(work, "D")
	offline := openLibrary(t, spaces.Config{Dir: dir})
	offline.apply(libraryPolicy(""))
	alice := offline.mint("web", "alice")
	url := serveConfigOf(t, dir, fmt.Sprintf("tls {cert_file: %q, key_file: %q, ca_file: %q, verify: true, timeout: 30}\n",
		file("server", "cert"), file("server", "key"), file("client", "cert")))

	// The right files come last, because the directory remembers how it has reached its servers.
	for _, c := range []struct{ name, ca, client string }{
		{"no files", "", ""}, {"no authority", "", "client"}, {"another authority", "stranger", "client"},
		{"no certificate", "server", ""}, {"another certificate", "server", "stranger"}, {"the right files", "server", "client"},
	} {
		config := spaces.Config{Dir: dir, Server: url, Timeout: rig.Patience}
		if c.ca != "" {
			config.TLSCA = file(c.ca, "cert")
		}
		if c.client != "" {
			config.TLSCert, config.TLSKey = file(c.client, "cert"), file(c.client, "key")
		}
		d, want := openLibrary(t, config).dir, c.ca == "server" && c.client == "client"
		result, applied := d.Apply(t.Context(), libraryPolicy("  ops: {publish: alerts}\n"))
		_, checked := d.Doctor(t.Context(), "")
		nc, connected := d.Connect(t.Context(), alice)
		nc.Close()
		for call, err := range map[string]error{"Apply": applied, "Doctor": checked, "Connect": connected} {
			if (err == nil) != want || errors.Is(err, spaces.ErrUnreachable) {
				t.Errorf("%s with %s: got %v, want success: %t", call, c.name, err, want)
			}
		}
		if want && applied == nil && (len(result.Changes) != 1 || len(result.Servers) != 1) {
			t.Errorf("got %+v, want the profile that no earlier call could add, on one server", result)
		}
	}
}

// serveConfigOf starts a server with the configuration of a directory or state and more lines, and returns its URL.
func serveConfigOf(t *testing.T, dir, more string) string {
	t.Helper()
	work := t.TempDir()
	text, _ := rig.Command(t, 0, "broker", "config", "--dir", dir, "--listen", "127.0.0.1:-1", "--store", filepath.Join(work, "store"))
	file := filepath.Join(work, "nats.conf")
	natstest.OK(t, os.WriteFile(file, []byte(text+more), 0o600))
	return natstest.StartConfigured(t, file).ClientURL()
}

func TestLibraryDoctorRenewsSystemCredentials(t *testing.T) {
	t.Parallel()
	dir := rig.NewPolicyDir(t).Dir
	l := openLibrary(t, spaces.Config{Dir: dir, Timeout: rig.Patience})
	l.apply(libraryPolicy(""))
	rig.Visit(t, dir, func(_ *keydir.Dir, url string) {
		for _, days := range []int{20, 40} { // due, and expired
			rig.AgeSystem(t, dir, days, url)
			if due, _ := rig.OrPanic(keydir.Open(dir)).SystemDue(time.Now()); !due {
				t.Fatalf("nothing is due after %d days", days)
			}
			natstest.Must(l.dir.Doctor(t.Context(), ""))(t)
			rig.WantRenewed(t, dir, url)
		}
		file := rig.OrPanic(filepath.Glob(filepath.Join(dir, "creds", "*.creds")))[0]
		before := rig.ReadText(t, file)
		natstest.Must(l.dir.Doctor(t.Context(), ""))(t)
		if rig.ReadText(t, file) != before {
			t.Error("a credential that was not due was replaced")
		}
	})
}

func TestLibraryApplyRenewsListedUsers(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	const policy = "profiles: {day: {publish: d, expires: 1d}, month: {publish: m, expires: 30d}}\nusers: {day: [alice], month: [bob]}"
	req := p.Request(policy)
	req.Now = func() time.Time { return time.Now().AddDate(0, 0, -2) }
	run := natstest.Must(spacedir.Target{Dir: p.Dir}.Plan(req))(t)
	err := run.Apply()
	run.Close()
	p.Check(err)
	alice := filepath.Join(p.Out(), "day.alice.creds")
	bob := filepath.Join(p.Out(), "month.bob.creds")
	rig.Visit(t, p.Dir, func(_ *keydir.Dir, url string) {
		l := openLibrary(t, spaces.Config{Dir: p.Dir, Timeout: rig.Patience})
		rig.WantRefused(t, url, alice)
		for _, c := range []struct {
			renew   []string
			renewed string
		}{{nil, alice}, {[]string{"month.bob"}, bob}} {
			before := map[string]string{alice: rig.ReadText(t, alice), bob: rig.ReadText(t, bob)}
			l.apply(spaces.Policy{Text: []byte("policy: shop\n" + policy), Out: p.Out(), Renew: c.renew})
			for file, old := range before {
				if got := rig.ReadText(t, file) != old; got != (file == c.renewed) {
					t.Errorf("with Renew %q, %s is renewed: %t", c.renew, filepath.Base(file), got)
				}
				rig.ConnectWith(t, url, file).Close()
			}
		}
	})
}

// TestLibraryMintsAcrossRotations keeps one Dir while commands replace the keys that it has signed with. The space's key signs the
// credentials of full. The profile web has a key of its own, which a rotation leaves alone.
func TestLibraryMintsAcrossRotations(t *testing.T) {
	t.Parallel()
	dir := rig.NewPolicyDir(t).Dir
	l := openLibrary(t, spaces.Config{Dir: dir, Timeout: rig.Patience})
	l.apply(libraryPolicy("  " + rig.FullProfile("f")))
	rig.Visit(t, dir, func(*keydir.Dir, string) {
		mint := func(user string) (web, full *spaces.Credential) {
			web, full = l.mint("web", user), l.mint("full", user)
			l.wantLogin(nil, web, full)
			return web, full
		}
		web1, full1 := mint("first")
		rig.Command(t, 0, "rotate", "signing-key", "--dir", dir)
		web2, full2 := mint("second")
		l.wantLogin(nil, web1, full1)

		rig.Command(t, 3, "rotate", "signing-key", "--remove-old", "--dir", dir) // full1 is on record
		rig.Command(t, 0, "rotate", "signing-key", "--remove-old", "--abandon", "--dir", dir)
		l.wantLogin(spaces.ErrRefused, full1)
		l.wantLogin(nil, web1, web2, full2)
		web3, full3 := mint("third")

		rig.Command(t, 0, "revoke", "*", "--dir", dir)
		mint("fourth")
		l.wantLogin(spaces.ErrRefused, web1, web2, web3, full2, full3)
	})
}
