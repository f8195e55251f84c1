package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"sync"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"filippo.io/age/armor"
	"filippo.io/age/plugin"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
)

// Errors in this file never quote their input, which may be a misplaced private key.

const (
	recipientHint = "a recipient is a public key (age1…, ssh-ed25519 …, ssh-rsa …) or a file of them; cotalctl space key FILE makes one"
	identityHint  = "name the file that cotalctl space key or age-keygen wrote; --identity - reads a decrypted key from a pipe"
)

// NewIdentity writes a private key to a new file, as age-keygen does, and returns its recipient.
func NewIdentity(path string) (string, error) {
	//lint:ignore SA1019 every version of age and of cotalctl reads this kind of key
	key, err := age.GenerateX25519Identity()
	if err != nil {
		return "", err
	}
	err = files.Create(path, fmt.Appendf(nil, "# public key: %s\n%s\n", key.Recipient(), key))
	if errors.Is(err, fs.ErrExist) {
		err = exit.Refused(err, "backups may need the key in it: name another file")
	}
	return key.Recipient().String(), err
}

// Recipients reads public keys. Each argument is a key, or names a file with one key a line. It fails unless it can encrypt to all of them.
func Recipients(ctx context.Context, args []string, read func(path string) ([]byte, error)) (all []age.Recipient, err error) {
	for i, arg := range args {
		text := []byte(arg)
		if _, err := parseRecipient(ctx, arg); err != nil {
			if text, err = read(arg); err != nil {
				return nil, exit.Usage(fmt.Errorf("recipient %d is neither a public key nor a file that can be read", i+1), recipientHint)
			}
		}
		found, err := ParseRecipients(ctx, string(text))
		if err != nil {
			return nil, exit.Usage(fmt.Errorf("%s: %w", arg, err), recipientHint)
		}
		all = append(all, found...)
	}
	if _, err := age.Encrypt(io.Discard, all...); errors.Is(err, ErrPlugin) {
		return nil, PluginFailure(err)
	} else if err != nil {
		return nil, exit.Usage(err, recipientHint)
	}
	return all, nil
}

// ParseRecipients reads one public key from each line. It starts no plug-in.
func ParseRecipients(ctx context.Context, text string) (all []age.Recipient, err error) {
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		recipient, err := parseRecipient(ctx, line)
		if err != nil {
			return nil, fmt.Errorf("line %d is not a public key", i+1)
		}
		all = append(all, recipient)
	}
	if len(all) == 0 {
		return nil, errors.New("it has no public key")
	}
	return all, nil
}

func parseRecipient(ctx context.Context, key string) (age.Recipient, error) {
	switch kind := key[:max(0, strings.LastIndexByte(key, '1'))]; { // Bech32 has no 1 after its separator
	case strings.HasPrefix(key, "ssh-"):
		//lint:ignore SA1019 users have such keys
		return agessh.ParseRecipient(key)
	case kind == "age":
		//lint:ignore SA1019 users have such keys
		return age.ParseX25519Recipient(key)
	case kind == "age1pq":
		return age.ParseHybridRecipient(key)
	case kind == "age1tag", kind == "age1tagpq":
		return parseTagged(key)
	}
	recipient, err := plugin.NewRecipient(key, pluginUI(ctx))
	return pluginRecipient{recipient}, err
}

// IsIdentity reports whether a text contains a private key, and so is not a file name.
func IsIdentity(text string) bool {
	return slices.ContainsFunc([]string{"AGE-SECRET-KEY-", pluginPrefix, "PRIVATE KEY", armor.Header}, func(marker string) bool {
		return strings.Contains(text, marker)
	})
}

// Identities reads a file with age private keys or an SSH private key. If the file has a passphrase, it asks the user with [person.Secret].
func Identities(ctx context.Context, path string, read func(path string) ([]byte, error)) (all []age.Identity, err error) {
	if IsIdentity(path) {
		return nil, exit.Usage(errors.New("--identity takes a file, not the key itself"), "write the key to a file, or pipe it to --identity -")
	}
	text, err := read(path)
	if err == nil {
		text, err = decrypted(ctx, path, text)
	}
	if err != nil {
		return nil, err
	}
	if text = trimLines(text); len(text) == 0 {
		return nil, exit.Failed(fmt.Errorf("%s is empty", path), identityHint)
	}
	if bytes.HasPrefix(text, []byte("-----BEGIN")) {
		all = make([]age.Identity, 1)
		all[0], err = sshIdentity(ctx, path, text)
	} else {
		all, err = ageIdentities(ctx, text)
	}
	if err != nil && !errors.Is(err, ErrPassphrase) {
		return nil, exit.Failed(fmt.Errorf("%s is not an age or SSH private key", path), identityHint)
	}
	return all, err
}

// ageIdentities parses age private keys. It puts plug-in keys last, because a plug-in may ask the user to touch a hardware token.
func ageIdentities(ctx context.Context, text []byte) ([]age.Identity, error) {
	var own, plugins []age.Identity
	for line := range strings.Lines(string(text)) {
		switch line = strings.TrimSpace(line); {
		case line == "" || line[0] == '#': // skip blank lines and comments
		case strings.HasPrefix(line, pluginPrefix):
			identity, err := plugin.NewIdentity(line, pluginUI(ctx))
			if err != nil {
				return nil, err
			}
			plugins = append(plugins, pluginIdentity{identity, &sync.Mutex{}})
		default:
			found, err := age.ParseIdentities(strings.NewReader(line))
			if err != nil {
				return nil, err
			}
			own = append(own, found...)
		}
	}
	if len(own)+len(plugins) == 0 {
		return nil, errors.New("it has only comments")
	}
	return append(own, plugins...), nil
}

// trimLines removes the white space around each line. Pasting a key adds some, and age refuses it.
func trimLines(text []byte) (out []byte) {
	for line := range bytes.FieldsFuncSeq(bytes.TrimSpace(text), func(r rune) bool { return r == '\n' || r == '\r' }) {
		out = fmt.Appendf(out, "%s\n", bytes.TrimSpace(line))
	}
	return out
}
