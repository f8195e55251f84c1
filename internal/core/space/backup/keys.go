package backup

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"filippo.io/age"
	"filippo.io/age/agessh"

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

// Recipients reads public keys. Each argument is a key, or names a file with one key a line.
func Recipients(args []string, read func(path string) ([]byte, error)) (all []age.Recipient, err error) {
	for i, arg := range args {
		text := []byte(arg)
		if _, err := parseRecipient(arg); err != nil {
			if text, err = read(arg); err != nil {
				return nil, exit.Usage(fmt.Errorf("recipient %d is neither a public key nor a file that can be read", i+1), recipientHint)
			}
		}
		found, err := parseRecipients(string(text))
		if err != nil {
			return nil, exit.Usage(fmt.Errorf("%s: %w", arg, err), recipientHint)
		}
		all = append(all, found...)
	}
	if _, err := age.Encrypt(io.Discard, all...); err != nil {
		return nil, exit.Usage(err, recipientHint)
	}
	return all, nil
}

func parseRecipients(text string) (all []age.Recipient, err error) {
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		recipient, err := parseRecipient(line)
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

func parseRecipient(key string) (age.Recipient, error) {
	switch {
	case strings.HasPrefix(key, "ssh-"):
		return agessh.ParseRecipient(key)
	case strings.HasPrefix(key, "age1pq1"):
		return age.ParseHybridRecipient(key)
	}
	return age.ParseX25519Recipient(key)
}

// Identities reads a file with age private keys or an SSH private key.
func Identities(path string, read func(path string) ([]byte, error)) (all []age.Identity, err error) {
	if strings.Contains(path, "AGE-SECRET-KEY-") || strings.Contains(path, "PRIVATE KEY") {
		return nil, exit.Usage(errors.New("--identity takes a file, not the key itself"), "write the key to a file, or pipe it to --identity -")
	}
	text, err := read(path)
	if err != nil {
		return nil, err
	}
	if text = trimLines(text); len(text) == 0 {
		return nil, exit.Failed(fmt.Errorf("%s is empty", path), identityHint)
	}
	if bytes.HasPrefix(text, []byte("-----BEGIN")) {
		all = make([]age.Identity, 1)
		all[0], err = agessh.ParseIdentity(text)
	} else {
		all, err = age.ParseIdentities(bytes.NewReader(text))
	}
	if err != nil {
		return nil, exit.Failed(fmt.Errorf("%s is not an age or SSH private key, or has a passphrase", path), identityHint)
	}
	return all, nil
}

// trimLines removes the white space around each line. Pasting a key adds some, and age refuses it.
func trimLines(text []byte) (out []byte) {
	for line := range bytes.FieldsFuncSeq(bytes.TrimSpace(text), func(r rune) bool { return r == '\n' || r == '\r' }) {
		out = fmt.Appendf(out, "%s\n", bytes.TrimSpace(line))
	}
	return out
}
