package signer

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/crypto/ssh"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// Line returns a public key as a line of a .pub file.
func Line(raw ed25519.PublicKey) string {
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(asSSH(raw))))
}

// ParseLine reads a line of a .pub file, or of ssh-add -L.
func ParseLine(line string) (ed25519.PublicKey, error) {
	key, _, _, _, err := ssh.ParseAuthorizedKey([]byte(line))
	switch {
	case err != nil:
		return nil, errors.New("this is no public SSH key")
	case key.Type() != ssh.KeyAlgoED25519: // a FIDO key, sk-ssh-ed25519, signs more than the text that it is given
		return nil, fmt.Errorf("the key must be of type %s, not %s", ssh.KeyAlgoED25519, key.Type())
	}
	return key.(ssh.CryptoPublicKey).CryptoPublicKey().(ed25519.PublicKey), nil
}

// ParseList reads a file of public keys, one in each line.
func ParseList(file string, text []byte) (keys []ed25519.PublicKey, err error) {
	const hint = "list keys as ssh-add -L prints them, and only such that serve nothing else"
	// PowerShell writes UTF-16. Without a byte order mark the bytes stay as they are, because a comment may have any encoding.
	if text, _, err = transform.Bytes(unicode.BOMOverride(transform.Nop), text); err != nil {
		return nil, exit.Usage(fmt.Errorf("%s: %w", file, err), hint)
	}
	if bytes.Contains(text, []byte("PRIVATE KEY")) {
		return nil, exit.Usage(fmt.Errorf("%s has a private key, not public ones", file), hint)
	}
	for n, line := range strings.Split(string(text), "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		key, err := ParseLine(line)
		if err != nil {
			return nil, exit.Usage(fmt.Errorf("%s:%d: %w", file, n+1, err), hint)
		}
		keys = append(keys, key)
	}
	if len(keys) == 0 {
		return nil, exit.Usage(fmt.Errorf("%s has no key", file), hint)
	}
	return keys, nil
}
