package spaces_test

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/sshagent"
	"github.com/cotalctl/cotalctl/spaces"
)

// What a service does with a request for a signature.
const (
	signs = iota
	fails
	signsAnotherText
)

// service stands for a KMS.
type service struct {
	ed25519.PrivateKey
	mode *atomic.Int32
}

func (s service) Sign(random io.Reader, text []byte, options crypto.SignerOpts) ([]byte, error) {
	switch s.mode.Load() {
	case fails:
		return nil, errors.New("the quota is used up")
	case signsAnotherText:
		text = nil
	}
	return s.PrivateKey.Sign(random, text, options)
}

// withSigners returns the configuration of a new directory that takes every kind of key from n signers. There is no agent.
func withSigners(t *testing.T, n int) (spaces.Config, *atomic.Int32) {
	t.Setenv("SSH_AUTH_SOCK", "")
	c, mode := spaces.Config{Dir: filepath.Join(t.TempDir(), "d"), SignersFor: []string{"operator", "accounts", "signing"}}, new(atomic.Int32)
	for _, key := range sshagent.NewKeys(n) {
		c.Signers = append(c.Signers, service{key, mode})
	}
	return c, mode
}

// runningWith applies the policy shop to a new directory, and starts a server for it.
func runningWith(t *testing.T, config *spaces.Config) *spaces.Dir {
	must.Get(must.Get(spaces.Open(*config)).Apply(t.Context(), spaces.Policy{Text: []byte(shop)}))
	broker := startServer(filepath.Join(config.Dir, "server.conf"))
	t.Cleanup(func() {
		broker.Shutdown()
		broker.WaitForShutdown()
	})
	config.Server = broker.ClientURL()
	return must.Get(spaces.Open(*config))
}

// publishes reports whether the server admits a credential, and lets it publish.
func publishes(t *testing.T, dir *spaces.Dir, cred *spaces.Credential, subject string) bool {
	nc, err := dir.Connect(t.Context(), cred, nats.NoReconnect(), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
	if err != nil {
		return false
	}
	defer nc.Close()
	must.OK(errors.Join(nc.Publish(subject, nil), nc.Flush()))
	return nc.LastError() == nil
}

func TestSignersHoldEveryKey(t *testing.T) {
	ctx := t.Context()
	config, _ := withSigners(t, 4)
	dir := runningWith(t, &config)
	kept, ended := must.Get(dir.Mint(ctx, "shop", web("a"))), must.Get(dir.Mint(ctx, "shop", web("b")))
	got := map[string]bool{"before the revocation": publishes(t, dir, ended, "orders.b.new")}
	must.Get(dir.Revoke(ctx, "shop", ended.Name))
	got["after it"], got["its own subject"] = publishes(t, dir, ended, "orders.b.new"), publishes(t, dir, kept, "orders.a.new")
	got["another's subject"] = publishes(t, dir, kept, "orders.b.new")
	want := map[string]bool{"before the revocation": true, "after it": false, "its own subject": true, "another's subject": false}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}

	var files []string
	for _, path := range must.Get(filepath.Glob(filepath.Join(config.Dir, "keys", "keys", "*", "*", "*"))) {
		kind, _, _ := strings.Cut(string(must.Get(os.ReadFile(path))), ":")
		files = append(files, kind)
	}
	if diff := cmp.Diff([]string{"ssh-agent", "ssh-agent", "ssh-agent", "ssh-agent"}, files); diff != "" {
		t.Errorf("the files of the keys (-want +got):\n%s", diff)
	}

	config.Signers = nil
	if _, err := must.Get(spaces.Open(config)).Mint(ctx, "shop", web("c")); err == nil || !strings.Contains(err.Error(), "no ssh-agent") {
		t.Errorf("a Dir without the signers got %v, want an error about the agent", err)
	}
}

func TestFailingSigner(t *testing.T) {
	ctx := t.Context()
	config, mode := withSigners(t, 5)
	dir := runningWith(t, &config)
	cred := must.Get(dir.Mint(ctx, "shop", web("a")))
	for _, c := range []struct {
		name string
		call func() error
	}{
		{"mint", func() error { return errorOf(dir.Mint(ctx, "shop", web("b"))) }},
		{"apply", func() error {
			return errorOf(dir.Apply(ctx, spaces.Policy{Text: []byte(shop + "  ops: {subscribe: alerts}\n")}))
		}},
		{"revoke", func() error { return errorOf(dir.Revoke(ctx, "shop", cred.Name)) }},
	} {
		for fault, want := range map[int32]string{fails: "the quota is used up", signsAnotherText: "a signature that is not valid"} {
			mode.Store(fault)
			if err, _ := errors.AsType[*spaces.Error](c.call()); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %q", c.name, err, want)
			}
		}
		if !publishes(t, dir, cred, "orders.a.new") {
			t.Errorf("a failed %s has locked the user out", c.name)
		}
		mode.Store(signs)
		if err := c.call(); err != nil {
			t.Errorf("%s after the signer is back: %v", c.name, err)
		}
	}
	if publishes(t, dir, cred, "orders.a.new") {
		t.Error("the revoked user is admitted")
	}
}

func TestRefusalsOfSigners(t *testing.T) {
	other := must.Get(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	for _, c := range []struct {
		name string
		edit func(*spaces.Config)
		want error
	}{
		{"enough signers", func(*spaces.Config) {}, nil},
		{"a signer of ECDSA", func(c *spaces.Config) { c.Signers = append(c.Signers, other) }, spaces.ErrInvalid},
		{"a nil signer", func(c *spaces.Config) { c.Signers = append(c.Signers, nil) }, spaces.ErrInvalid},
		{"an unknown kind", func(c *spaces.Config) { c.SignersFor = []string{"users"} }, spaces.ErrInvalid},
		{"a negative limit", func(c *spaces.Config) { c.SignLimit = -1 }, spaces.ErrInvalid},
		{"too few signers", func(c *spaces.Config) { c.Signers = c.Signers[:3] }, spaces.ErrRefused},
		{"one signer twice", func(c *spaces.Config) { c.Signers[3] = c.Signers[0] }, spaces.ErrRefused},
		{"two signers for the default kinds", func(c *spaces.Config) { c.Signers, c.SignersFor = c.Signers[:2], nil }, nil},
		{"a limit that is too low", func(c *spaces.Config) { c.SignLimit = 4000 }, spaces.ErrRefused},
		{"a limit that is enough", func(c *spaces.Config) { c.SignLimit = 8000 }, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			config, _ := withSigners(t, 4)
			c.edit(&config)
			dir, err := spaces.Open(config)
			if err == nil {
				_, err = dir.Apply(t.Context(), spaces.Policy{Text: []byte(shop)})
			}
			if !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
			if _, err := os.Stat(filepath.Join(config.Dir, "spaces", "shop", "account.jwt")); (err == nil) != (c.want == nil) {
				t.Errorf("the account exists: %t, want %t", err == nil, c.want == nil)
			}
		})
	}
}
