package nsc

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/signer"
)

// Target is one account of an nsc store.
type Target struct {
	Dir     string // the operator's directory
	Keys    string // the key store
	Account string
	Through string // precedes nsc in suggested commands

	AdoptLogins []string // NAME or NAME=USER
}

// nsc returns a command line of nsc for a hint.
func (t Target) nsc(arguments string) string { return t.Through + "nsc " + arguments }

// Home implements target.Target. The folder does not disturb nsc, which reads only the operator's JWT and accounts/.
func (t Target) Home() string { return filepath.Join(t.Dir, "cotalctl", t.Account) }

func (t Target) accountFile(name string) string {
	return filepath.Join(t.Dir, "accounts", name, name+".jwt")
}

func (t Target) usersDir(account string) string {
	return filepath.Join(t.Dir, "accounts", account, "users")
}

func (t Target) seedFile(public string) string {
	return filepath.Join(t.Keys, "keys", public[:1], public[1:3], public+".nk")
}

func (t Target) accounts() []string {
	return namesIn(filepath.Join(t.Dir, "accounts"), func(name string) bool { return exists(t.accountFile(name)) })
}

// readFile reads a file and follows symlinks, as nsc does, because mounted secrets are symlinks.
func readFile(path string) ([]byte, error) {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	data, err := target.ReadFile(path)
	return plainText(data), err
}

// plainText undoes the encoding changes of Windows editors and shells. It leaves binary data for the parser to reject.
func plainText(data []byte) []byte {
	if text, err := source.Text("", data); err == nil {
		data = text
	}
	return bytes.TrimSpace(data)
}

func readJSON(path string, into any) error {
	data, err := readFile(path)
	if err != nil {
		return err
	}
	return inFile(path, json.Unmarshal(data, into))
}

func inFile(path string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", show.Path(path), err)
}

// tokenIn returns the JWT in the text of a file, with or without the BEGIN and END lines that nsc puts around it.
func tokenIn(data []byte) string {
	if bytes.Contains(data, []byte("BEGIN ")) {
		if token, err := jwt.ParseDecoratedJWT(data); err == nil {
			return token
		}
	}
	return string(bytes.TrimSpace(data))
}

func (t Target) readOperator() (claims *jwt.OperatorClaims, token string, err error) {
	var info struct {
		Name    string
		Managed bool
	}
	if err := readJSON(filepath.Join(t.Dir, ".nsc"), &info); err != nil {
		return nil, "", err
	}
	path := filepath.Join(t.Dir, info.Name+".jwt")
	data, err := readFile(path)
	if err != nil {
		return nil, "", err
	}
	claims, err = jwt.DecodeOperatorClaims(tokenIn(data))
	if err == nil && info.Managed && strings.HasPrefix(claims.AccountServerURL, "http") {
		return nil, "", exit.Refused(fmt.Errorf("the accounts of operator %s are signed by a service", info.Name),
			"apply needs an operator whose key you or a colleague can sign with")
	}
	return claims, tokenIn(data), inFile(path, err)
}

// version is one JWT of an account.
type version struct {
	*jwt.AccountClaims
	token string
}

func decodeAccount(token string) (version, error) {
	claims, err := jwt.DecodeAccountClaims(token)
	if err == nil && claims.Version != 2 {
		err = exit.Refused(fmt.Errorf("the JWT version must be 2, not %d", claims.Version), "run nsc upgrade-jwt")
	}
	return version{claims, token}, err
}

func (t Target) readAccount(name string) (version, error) {
	data, err := readFile(t.accountFile(name))
	if err != nil {
		return version{}, err
	}
	v, err := decodeAccount(tokenIn(data))
	return v, inFile(t.accountFile(name), err)
}

// storedUser is a file in an account's users/ folder. Its signature is not verified, so it may cause a revocation but never a grant.
type storedUser struct {
	keydir.Issued // empty if the file holds no JWT
	path, token   string
}

// readUsers returns the users of an account by name.
func (t Target) readUsers(account string) (map[string]storedUser, error) {
	entries, err := os.ReadDir(t.usersDir(account))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	users := map[string]storedUser{}
	for _, e := range entries {
		name, ok := strings.CutSuffix(e.Name(), ".jwt")
		if !ok {
			continue
		}
		u := storedUser{path: filepath.Join(t.usersDir(account), e.Name())}
		data, err := readFile(u.path)
		if err != nil {
			return nil, err
		}
		var claims jwt.UserClaims
		if u.token = tokenIn(data); keydir.Payload(u.token, &claims) == nil {
			u.Issued = credential.RecordOf(&claims)
		}
		users[name] = u
	}
	return users, nil
}

// firstWithSeed returns the first key whose seed is in the key store, else the first of an operator or account that the ssh-agent holds,
// else "".
func (t Target) firstWithSeed(keys ...string) string {
	for _, public := range keys {
		if nkeys.IsValidPublicKey(public) && exists(t.seedFile(public)) {
			return public
		}
	}
	for _, public := range keys {
		if inAgent(public) != nil {
			return public
		}
	}
	return ""
}

// inAgent returns the key of an operator or account if the ssh-agent holds it, or else nil. nsc would stumble over a file that says so.
func inAgent(public string) *signer.Key {
	key, err := signer.Named(public)
	if err != nil || nkeys.IsValidPublicUserKey(public) || key.Ready() != nil {
		return nil
	}
	return key
}

// operatorKeyIn reads the seed of an operator's key, or the public SSH key of one that the ssh-agent holds. It returns nil for other text.
func operatorKeyIn(text []byte) nkeys.KeyPair {
	if raw, err := signer.ParseLine(string(text)); err == nil {
		key, _ := signer.New(nkeys.PrefixByteOperator, raw) // ParseLine has checked it
		return key
	}
	key, err := nkeys.ParseDecoratedNKey(text)
	if err != nil || nkeys.CompatibleKeyPair(key, nkeys.PrefixByteOperator) != nil {
		return nil
	}
	return key
}

const operatorKeyHint = "such a seed begins with SO; for a key in the ssh-agent, name a file with its line of ssh-add -L"

// key reads the seed of a valid public key. The caller wipes it.
func (t Target) key(public string) (nkeys.KeyPair, error) {
	if !exists(t.seedFile(public)) {
		if held := inAgent(public); held != nil {
			return held, nil
		}
	}
	data, err := readFile(t.seedFile(public))
	if err != nil {
		return nil, err
	}
	defer clear(data)
	if key, err := nkeys.ParseDecoratedNKey(data); err == nil {
		if got, _ := key.PublicKey(); got == public {
			return key, nil
		}
	}
	return nil, inFile(t.seedFile(public), errors.New("the file does not contain the seed of the key in its name"))
}

// noSeed returns the error for a run that needs a key whose seed is not in the key store.
func (t Target) noSeed(what, otherwise string) error {
	return exit.Refused(fmt.Errorf("%s lacks %s; nothing was changed", show.Path(t.Keys), what),
		"name the key store that has it with --nsc-keys, or "+otherwise)
}

// writeFiles writes files, creating their directories, and reports the step.
func writeFiles(req target.Request, step string, texts map[string][]byte) error {
	if len(texts) == 0 {
		return nil
	}
	for _, path := range sorted.Keys(texts) {
		if err := files.MkdirAll(filepath.Dir(path)); err != nil {
			return err
		}
	}
	if err := target.WriteFiles(req.Context, texts); err != nil {
		return err
	}
	return req.Step(step)
}

var publicKey = lazy.Regexp(`\b[OAUX][A-Z2-7]{55}\b`)

// NamedKeys returns the public keys that the operator's JWTs and apply's records name. A key store may serve other operators too.
func (t Target) NamedKeys() (map[string]bool, error) {
	named := map[string]bool{}
	err := fs.WalkDir(os.DirFS(t.Dir), ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(name) != ".jwt" && filepath.Base(name) != recordFile {
			return err
		}
		text, err := readFile(filepath.Join(t.Dir, name))
		var claims json.RawMessage
		if keydir.Payload(string(text), &claims) == nil {
			text = claims
		}
		for _, key := range publicKey().FindAll(text, -1) {
			named[string(key)] = true
		}
		return err
	})
	return named, err
}
