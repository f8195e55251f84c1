package signer_test

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nkeys"
	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"
	"golang.org/x/text/encoding/unicode"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/signer"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/sshagent"
)

// outcome returns the exit code and the text of an error, or "".
func outcome(err error) string {
	if coded, ok := errors.AsType[*exit.Error](err); ok {
		return fmt.Sprint(coded.Code, " ", err)
	} else if err != nil {
		return err.Error()
	}
	return ""
}

func utf16(order unicode.Endianness, text string) string {
	return must.Get(unicode.UTF16(order, unicode.UseBOM).NewEncoder().String(text))
}

func TestParseList(t *testing.T) {
	keys := sshagent.NewKeys(2)
	public := keys.Public()
	a, b := strings.TrimSpace(keys[:1].List()), strings.TrimSpace(keys[1:].List())
	line := func(key any) string { return string(ssh.MarshalAuthorizedKey(must.Get(ssh.NewPublicKey(key)))) }
	fido := ssh.KeyAlgoSKED25519 + " " + base64.StdEncoding.EncodeToString(ssh.Marshal(struct{ Type, Key, Application string }{
		ssh.KeyAlgoSKED25519, string(public[0]), "ssh:"}))
	private := string(pem.EncodeToMemory(must.Get(ssh.MarshalPrivateKey(keys[0], ""))))
	for _, c := range []struct {
		name, text string
		want       []ed25519.PublicKey
		refusal    string
	}{
		{"two keys", a + "\n" + b + "\n", public, ""},
		{"a byte order mark", "\ufeff" + a + "\r\n", public[:1], ""},
		{"UTF-16, as PowerShell 5 writes it", utf16(unicode.LittleEndian, a+"\r\n"+b+" Zoë\r\n"), public, ""},
		{"UTF-16, big-endian", utf16(unicode.BigEndian, a+"\n"), public[:1], ""},
		{"a private key in UTF-16", utf16(unicode.LittleEndian, private), nil, "2 f has a private key, not public ones"},
		{"a bad line in UTF-16", utf16(unicode.LittleEndian, a+"\r\nkey\r\n"), nil, "2 f:2: this is no public SSH key"},
		{"only the mark of UTF-16", "\xff\xfe", nil, "2 f has no key"},
		{"a comment in Latin-1", a + " Zo\xeb\n", public[:1], ""},
		{"no last line end", a, public[:1], ""},
		{"CRLF", a + "\r\n" + b + " nats 2\r\n", public, ""},
		{"comments and blank lines", "# ours\n\n  " + a + " nats 1\n\t# " + b + "\n", public[:1], ""},
		{"RSA", a + "\n" + line(&must.Get(rsa.GenerateKey(rand.Reader, 1024)).PublicKey), nil, "2 f:2: the key must be of type ssh-ed25519, not ssh-rsa"},
		{"FIDO", fido, nil, "2 f:1: the key must be of type ssh-ed25519, not sk-ssh-ed25519@openssh.com"},
		{"a private key", private, nil, "2 f has a private key, not public ones"},
		{"a private key after a public one", a + "\n" + private, nil, "2 f has a private key, not public ones"},
		{"a seed", string(must.Get(must.Get(nkeys.CreateOperator()).Seed())), nil, "2 f:1: this is no public SSH key"},
		{"a key cut short", "#\n" + a[:len(a)-8], nil, "2 f:2: this is no public SSH key"},
		{"the output for an empty agent", "The agent has no identities.\n", nil, "2 f:1: this is no public SSH key"},
		{"empty", "", nil, "2 f has no key"},
		{"only comments", "# " + a + "\n\n", nil, "2 f has no key"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := signer.ParseList("f", []byte(c.text))
			if diff := cmp.Diff([]any{c.want, c.refusal}, []any{got, outcome(err)}); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestReferenced(t *testing.T) {
	public := sshagent.NewKeys(2).Public()
	key, other := must.Get(signer.New(nkeys.PrefixByteAccount, public[0])), must.Get(signer.New(nkeys.PrefixByteAccount, public[1]))
	name, another := must.Get(key.PublicKey()), "it refers to another key than "+key.Fingerprint()
	for _, c := range []struct{ name, text, public, want string }{
		{"its own", string(key.Reference()), name, ""},
		{"with CRLF", "ssh-agent:" + key.Fingerprint() + "\r\n", name, ""},
		{"another fingerprint", string(other.Reference()), name, another},
		{"no fingerprint", "ssh-agent:\n", name, another},
		{"no nkey", string(key.Reference()), "A", `"A" is not a public nkey`},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := signer.Referenced([]byte(c.text), c.public)
			if diff := cmp.Diff([]any{c.want, c.want == ""}, []any{outcome(err), got != nil}); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// custom has the public key of one signer, and signs by a function.
type custom struct {
	crypto.Signer
	sign func(text []byte) ([]byte, error)
}

func (c custom) Sign(_ io.Reader, text []byte, _ crypto.SignerOpts) ([]byte, error) {
	return c.sign(text)
}

// customAgent lists the keys of one agent, and signs by a function.
type customAgent struct {
	agent.Agent
	sign func(text []byte) ([]byte, error)
}

func (c customAgent) Sign(_ ssh.PublicKey, text []byte) (*ssh.Signature, error) {
	blob, err := c.sign(text)
	return &ssh.Signature{Format: ssh.KeyAlgoED25519, Blob: blob}, err
}

func TestSign(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("without SSH_AUTH_SOCK it would ask the user's own agent; see TestAgentOnAPipe")
	}
	keys, text := sshagent.NewKeys(2), []byte("a JWT")
	key := must.Get(signer.New(nkeys.PrefixByteOperator, keys.Public()[0]))
	byOther := func(text []byte) ([]byte, error) { return ed25519.Sign(keys[1], text), nil }
	ofOther := func([]byte) ([]byte, error) { return ed25519.Sign(keys[0], []byte("other")), nil }
	empty := func([]byte) ([]byte, error) { return nil, nil }
	failing := func([]byte) ([]byte, error) { return nil, errors.New("no quota") }
	locked := keys.Keyring()
	must.OK(locked.Lock([]byte("pass")))
	const invalid = "1 the holder of key KEY made a signature that is not valid"
	for _, c := range []struct {
		name   string
		lent   crypto.Signer
		socket string
		want   string
	}{
		{"a signer", keys[0], "", ""},
		{"a signer comes before the agent", keys[0], sshagent.Serve(t, customAgent{keys.Keyring(), failing}), ""},
		{"a signer with another key's signature", custom{keys[0], byOther}, "", invalid},
		{"a signer with another text's signature", custom{keys[0], ofOther}, "", invalid},
		{"a signer without a signature", custom{keys[0], empty}, "", invalid},
		{"a failing signer", custom{keys[0], failing}, sshagent.Serve(t, keys.Keyring()), "the signer of key KEY failed: no quota"},
		{"an agent", nil, sshagent.Serve(t, keys.Keyring()), ""},
		{"an agent beside another key's signer", keys[1], sshagent.Serve(t, keys.Keyring()), ""},
		{"no agent, after the loans have ended", nil, "", "1 key KEY: there is no ssh-agent: SSH_AUTH_SOCK is not set"},
		{"an agent with a wrong signature", nil, sshagent.Serve(t, customAgent{keys.Keyring(), byOther}), invalid},
		{"an agent that refuses", nil, sshagent.Serve(t, customAgent{keys.Keyring(), failing}), "1 key KEY: the ssh-agent has the key, but refused to sign"},
		{"a locked agent", nil, sshagent.Serve(t, locked), "1 key KEY: the ssh-agent is locked, or has no keys"},
		{"an agent with another key", nil, sshagent.Serve(t, keys[1:].Keyring()), "1 key KEY: the ssh-agent has other keys, but not this one"},
		{"an agent that ends", nil, sshagent.Listen(t, func(net.Conn) {}).Addr().String(), "1 key KEY: the ssh-agent has ended, or took over a minute"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv("SSH_AUTH_SOCK", c.socket)
			if lent := []crypto.Signer{c.lent}; c.lent != nil {
				defer signer.Lend(lent, must.Get(signer.PublicKeys(lent)))()
			}
			var want []byte
			if c.want == "" { // Ed25519 is deterministic, so a seed file gives the same bytes
				want = must.Get(must.Get(nkeys.FromRawSeed(nkeys.PrefixByteOperator, keys[0].Seed())).Sign(text))
			}
			got, err := key.Sign(text)
			if diff := cmp.Diff([]any{want, c.want}, []any{got, strings.ReplaceAll(outcome(err), key.Fingerprint(), "KEY")}); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestPublicKeys(t *testing.T) {
	good := sshagent.NewKeys(1)[0]
	const refusal = "signer 1 has no ed25519.PublicKey, and NATS knows no other kind"
	for name, c := range map[string]struct {
		second crypto.Signer
		want   string
	}{
		"Ed25519": {good, ""},
		"ECDSA":   {must.Get(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)), refusal},
		"nil":     {nil, refusal},
	} {
		_, err := signer.PublicKeys([]crypto.Signer{good, c.second})
		if diff := cmp.Diff(c.want, outcome(err)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// The methods of nkeys.KeyPair differ between releases, so this test calls whichever the linked one has.
func TestEveryMethodOfAPair(t *testing.T) {
	held := sshagent.NewKeys(1)[0]
	key := must.Get(signer.New(nkeys.PrefixByteAccount, held.Public().(ed25519.PublicKey)))
	seeded := must.Get(nkeys.FromRawSeed(nkeys.PrefixByteAccount, held.Seed()))
	defer signer.Lend([]crypto.Signer{held}, []ed25519.PublicKey{key.Raw()})()
	differs := []string{"Seed", "PrivateKey", "Wipe"}
	for method := range reflect.TypeFor[nkeys.KeyPair]().Methods() {
		if slices.Contains(differs, method.Name) {
			continue
		}
		var args []reflect.Value
		for in := range method.Type.Ins() {
			args = append(args, reflect.Zero(in))
		}
		got := reflect.ValueOf(key).MethodByName(method.Name).Call(args)
		want := reflect.ValueOf(seeded).MethodByName(method.Name).Call(args)
		for i := range want {
			if !reflect.DeepEqual(got[i].Interface(), want[i].Interface()) {
				t.Errorf("%s: got %v, want %v, as from the key with its seed", method.Name, got[i], want[i])
			}
		}
	}
	_, err := key.SignWithContext(nil, "a context")
	if err == nil {
		t.Error("got a signature with a context, want an error")
	}
}
