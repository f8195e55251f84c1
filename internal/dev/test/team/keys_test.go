//go:build integration && clients && linux

package team_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto"
	"crypto/ecdh"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"
	"filippo.io/age/armor"
	"filippo.io/age/plugin"
	"filippo.io/age/tag"
	gocmp "github.com/google/go-cmp/cmp"
	"golang.org/x/crypto/ssh"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/spaces"
)

const passphrase = "correct horse"

// Under these names, the test binary is another program.
func init() {
	switch filepath.Base(os.Args[0]) {
	case "age-plugin-team":
		os.Exit(runPlugin())
	case "library-mint":
		os.Exit(mintWithLibrary())
	}
}

// withProgram returns the same clone, with the test binary under a name in its PATH.
func (c *clone) withProgram(name string) *clone {
	folder := must.Get(os.MkdirTemp(c.root, "bin"))
	must.OK(os.Symlink(must.Get(os.Executable()), filepath.Join(folder, name)))
	return c.with("PATH=" + folder + ":" + c.sh(0, `printf %s "$PATH"`))
}

// runPlugin wraps X25519 keys. TEAM_PLUGIN makes it fail, crash, show a message, or ask for a PIN.
func runPlugin() int {
	p, mode := must.Get(plugin.New("team")), os.Getenv("TEAM_PLUGIN")
	if mode == "crash" {
		return 1
	}
	var fault error
	if mode == "fail" {
		fault = errors.New("the token is not plugged in")
	}
	p.HandleRecipient(func(data []byte) (age.Recipient, error) {
		//lint:ignore SA1019 users have such keys
		return must.Get(age.ParseX25519Recipient(string(data))), fault
	})
	p.HandleIdentity(func(data []byte) (age.Identity, error) {
		return tokenKey{must.Get(age.ParseX25519Identity(string(data))), p, mode}, fault
	})
	return p.Main()
}

type tokenKey struct {
	age.Identity
	plugin *plugin.Plugin
	mode   string
}

func (k tokenKey) Unwrap(stanzas []*age.Stanza) ([]byte, error) {
	switch k.mode {
	case "touch":
		must.OK(k.plugin.DisplayMessage("touch the token"))
	case "pin":
		if pin, err := k.plugin.RequestValue("PIN of the token:", true); pin != "1234" {
			return nil, cmp.Or(err, errors.New("the PIN is wrong"))
		}
	}
	return k.Identity.Unwrap(stanzas)
}

// mintWithLibrary prints only the error.
func mintWithLibrary() int {
	dir := must.Get(spaces.Open(spaces.Config{Dir: ".cotal", Offline: true}))
	if _, err := dir.Mint(context.Background(), "shop", spaces.User{Profile: "web", Params: map[string]any{"user": "erin"}}); err != nil {
		fmt.Println(err)
		return 1
	}
	return 0
}

// personalKey is a private key as its file has it.
type personalKey struct{ text, recipient string }

func lockedSSHKey(key crypto.Signer) personalKey {
	return personalKey{string(pem.EncodeToMemory(must.Get(ssh.MarshalPrivateKeyWithPassphrase(key, "", []byte(passphrase))))),
		strings.TrimSpace(string(ssh.MarshalAuthorizedKey(must.Get(ssh.NewPublicKey(key.Public())))))}
}

// lockedAgeKey is what age -p makes of a key, but takes less work to open.
func lockedAgeKey() personalKey {
	//lint:ignore SA1019 users have such keys
	key, lock := must.Get(age.GenerateX25519Identity()), must.Get(age.NewScryptRecipient(passphrase))
	lock.SetWorkFactor(1)
	var text bytes.Buffer
	w := must.Get(age.Encrypt(&text, lock))
	fmt.Fprintf(w, "# public key: %s\n%s\n", key.Recipient(), key)
	must.OK(w.Close())
	return personalKey{text.String(), key.Recipient().String()}
}

func (k personalKey) armored() personalKey {
	var text bytes.Buffer
	w := armor.NewWriter(&text)
	must.Get(w.Write([]byte(k.text)))
	must.OK(w.Close())
	return personalKey{text.String(), k.recipient}
}

func (k personalKey) withCRLF() personalKey {
	return personalKey{strings.ReplaceAll(k.text, "\n", "\r\n"), k.recipient}
}

// pluginKey also returns a recipient of the same key that needs no plug-in.
func pluginKey() (_ personalKey, native string) {
	//lint:ignore SA1019 users have such keys
	key := must.Get(age.GenerateX25519Identity())
	native = key.Recipient().String()
	return personalKey{plugin.EncodeIdentity("team", []byte(key.String())) + "\n", plugin.EncodeRecipient("team", []byte(native))}, native
}

// wantSitting also wants the echo back. want.Output is a part of the output, or "" for none.
func (c *clone) wantSitting(want sitting, command string, answers ...string) {
	c.t.Helper()
	got := c.onTerminal(command, answers...)
	if want.Echo = true; want.Output != "" && strings.Contains(got.Output, want.Output) {
		got.Output = want.Output
	}
	if diff := gocmp.Diff(want, got); diff != "" {
		c.t.Errorf("%s, with the answers %q (-want +got):\n%s", command, answers, diff)
	}
}

// backUp backs up the space, and returns a command that restores it with the key in ../key, into a new directory at each call.
func (c *clone) backUp(recipients string) (restore func() string) {
	c.sh(0, "cotalctl space backup shop --to ../backups"+recipients)
	return func() string {
		return "env -u COTALCTL_IDENTITY cotalctl space restore shop --from ../backups --identity ../key --yes --dir " +
			filepath.Join(must.Get(os.MkdirTemp(c.root, "new")), "dir")
	}
}

func TestKeyWithAPassphrase(t *testing.T) {
	t.Parallel()
	edwards, binary := lockedSSHKey(ed25519.NewKeyFromSeed([]byte(rand.Text() + rand.Text())[:ed25519.SeedSize])), lockedAgeKey()
	withRSA := lockedSSHKey(must.Get(rsa.GenerateKey(rand.Reader, 2048)))
	recipients := fmt.Sprintf(" --recipient '%s' --recipient '%s' --recipient %s", edwards.recipient, withRSA.recipient, binary.recipient)
	m := newTeam(t, "git")
	job := m.begin("alice")
	job.sh(0, "cotalctl state keys --recipient ../ci.pub"+recipients)
	restore, file := job.backUp(recipients), filepath.Join(m.root, "key")
	c := job.with("COTALCTL_IDENTITY=" + file)

	const asked, askedForFile, right, wrong = "Passphrase of COTALCTL_IDENTITY: \n", "Passphrase of ../key: \n", passphrase + "\n", "wrong horse\n"
	for _, key := range []personalKey{edwards, withRSA, binary, binary.armored()} {
		write(t, file, key.text)
		c.wantSitting(sitting{Screen: asked, Output: "web.alice"}, applyPolicy+" --renew web.alice", right)
		job.wantSitting(sitting{Screen: askedForFile, Output: "space shop is restored"}, restore(), right)

		before := c.allMarks()
		c.wantSitting(sitting{Code: 1, Screen: asked, Output: "error: the passphrase does not open the key in COTALCTL_IDENTITY\n"},
			"cotalctl revoke web.alice", wrong)
		m.requireMarks("a wrong passphrase", before, c.allMarks())
		c.refuses(1, withoutTerminal("cotalctl revoke web.alice"),
			"error: the key in COTALCTL_IDENTITY has a passphrase, but there is no terminal to ask on$", "hint: give a job a key of its own")
	}
	for _, key := range []personalKey{edwards.withCRLF(), binary.armored(), binary.armored().withCRLF()} {
		write(t, file, key.text)
		for _, value := range []string{file, key.text} {
			job.with("COTALCTL_IDENTITY="+value).wantSitting(sitting{Screen: asked, Output: key.recipient}, listKeys, right)
		}
	}

	before := c.allMarks()
	c.wantSitting(sitting{Code: 1, Screen: asked, Output: "the passphrase does not open"}, listKeys, "\n")
	c.wantSitting(sitting{Code: 1, Screen: asked, Output: "interrupted"}, "cotalctl revoke web.alice", "corr"+ctrlC)
	job.wantSitting(sitting{Code: 1, Screen: askedForFile, Output: "interrupted"}, restore(), ctrlC)
	job.wantSitting(sitting{Code: 1, Screen: askedForFile, Output: "error: the passphrase does not open the key in ../key\n"}, restore(), wrong)
	job.sh(1, withoutTerminal(restore()), `error: the key in \.\./key has a passphrase, but there is no terminal to ask on$`)

	// state init does not take a key that it cannot open for that of a stranger.
	create := "cotalctl state init git:origin#second --dir second" + recipients
	c.wantSitting(sitting{Code: 1, Screen: asked, Output: "the passphrase does not open"}, create, wrong)
	m.requireMarks("a refused command", before, c.allMarks())
	c.wantSitting(sitting{Screen: asked, Output: "the state is at"}, create, right)

	// A run that another has overtaken starts again, and does not ask again.
	overtaken := c.gated(func(moment int) bool {
		if moment == 0 {
			code, _ := job.try(t.Context(), saveNote("faster"))
			return code == 0
		}
		return true
	})
	overtaken.wantSitting(sitting{Screen: asked, Output: startsAgainNote}, applyPolicy+" --renew web.alice", right)
}

const pluginMissing = "error: the program age-plugin-team is not in PATH"

// pluginFaults are the values of TEAM_PLUGIN with which it fails, and the messages.
var pluginFaults = map[string]string{"fail": "error: age-plugin-team has failed: .*the token is not plugged in", "crash": "error: age-plugin-team has failed: "}

func TestPluginAsIdentity(t *testing.T) {
	t.Parallel()
	m := newTeam(t, "git")
	job, file := m.begin("alice", "bob"), filepath.Join(m.root, "key")
	key, native := pluginKey()
	write(t, file, "# a token\r\n"+key.withCRLF().text)
	job.sh(0, "cotalctl state keys --recipient ../ci.pub --recipient "+native)
	restore, without := job.backUp(" --recipient "+native), job.with("COTALCTL_IDENTITY="+file)
	c := without.withProgram("age-plugin-team")
	pin := c.with("TEAM_PLUGIN=pin")

	for _, command := range []string{"cotalctl revoke web.bob", restore()} {
		out := without.refuses(1, command, pluginMissing)
		for mode, message := range pluginFaults {
			out += c.with("TEAM_PLUGIN="+mode).refuses(1, command, message)
		}
		out += pin.refuses(1, withoutTerminal(command), `asks "PIN of the token:", but there is no terminal to ask on`, "error: age-plugin-team has failed")
		if strings.Contains(out, "damaged") {
			t.Errorf("%s takes a fault of the plug-in for damage:\n%s", command, out)
		}
		const asked = "PIN of the token: \n"
		pin.wantSitting(sitting{Code: 1, Screen: asked, Output: "the PIN is wrong"}, command, "4321\n")
		pin.wantSitting(sitting{Code: 1, Screen: asked, Output: "error: "}, command, ctrlC)
		c.with("TEAM_PLUGIN=touch").sh(0, command, "note: team plugin: touch the token$")
	}
	pin.wantSitting(sitting{Screen: "PIN of the token: \n", Output: "web.alice"}, applyPolicy+" --renew web.alice", "1234\n")

	stranger, _ := pluginKey()
	c.with("COTALCTL_IDENTITY="+stranger.text).refuses(1, listKeys, "error: the key in COTALCTL_IDENTITY does not open the state")
	// A plain key beside it comes first, so the plug-in is not needed.
	without.sh(0, `COTALCTL_IDENTITY=$(cat ../key ~/ci.key) `+listKeys)
}

func TestPluginAsRecipient(t *testing.T) {
	t.Parallel()
	m := newTeam(t, "git")
	without := m.begin("alice")
	c := without.withProgram("age-plugin-team")
	key, _ := pluginKey()
	add, renew := "cotalctl state keys --recipient ../ci.pub --recipient ", applyPolicy+" --renew web.alice"

	without.refuses(1, add+key.recipient, pluginMissing)
	c.sh(0, add+key.recipient, "note: everybody who changes the state needs age-plugin-team, and so does every job$")
	without.sh(0, listKeys, key.recipient) // reading needs none
	without.refuses(3, renew, pluginMissing+"; nothing was changed$")
	for mode, message := range pluginFaults {
		c.with("TEAM_PLUGIN="+mode).refuses(3, renew, message+".*; nothing was changed$")
	}
	c.sh(0, renew)
	c.with("COTALCTL_IDENTITY="+key.text).sh(0, "cotalctl users", `web\.alice`)

	// The way out needs no plug-in, and neither does a recipient with a tag.
	point := must.Get(ecdh.P256().GenerateKey(rand.Reader)).PublicKey().Bytes()
	//lint:ignore SA1019 users have such keys
	tagged := must.Get(tag.NewClassicRecipient(append([]byte{2 + point[64]&1}, point[1:33]...))).String()
	if out := without.sh(0, add+tagged+"; "+renew, "^age1tag1"); strings.Contains(out, "age-plugin") {
		t.Errorf("a recipient with a tag needs a plug-in:\n%s", out)
	}
	if data, _ := m.storedObject(); !bytes.Contains(data, []byte("\n-> p256tag ")) {
		t.Error("the state is not encrypted to the recipient with a tag")
	}
}

func TestLibraryAsksAndPrintsNothing(t *testing.T) {
	t.Parallel()
	c := newTeam(t, "git").beginWithoutServer().withProgram("age-plugin-team").withProgram("library-mint")
	locked := lockedAgeKey().armored()
	token, _ := pluginKey()
	c.sh(0, "cotalctl state keys --recipient ../ci.pub --recipient "+locked.recipient+" --recipient "+token.recipient)

	c.with("COTALCTL_IDENTITY="+locked.text).wantSitting(sitting{Code: 1, Output: "the key in COTALCTL_IDENTITY has a passphrase"}, "library-mint")
	c = c.with("COTALCTL_IDENTITY=" + token.text)
	c.with("TEAM_PLUGIN=pin").wantSitting(sitting{Code: 1, Output: "age-plugin-team has failed"}, "library-mint")
	c.with("TEAM_PLUGIN=touch").wantSitting(sitting{}, "library-mint")
}
