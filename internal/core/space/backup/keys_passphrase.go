package backup

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/x509"
	"errors"
	"fmt"
	"io"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"filippo.io/age/armor"
	"golang.org/x/crypto/ssh"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/person"
	"github.com/cotalctl/cotalctl/internal/base/show"
)

// ErrPassphrase matches the error for a private key whose passphrase was wrong, or could not be asked for.
var ErrPassphrase = errors.New("passphrase")

func askPassphrase(ctx context.Context, name string) ([]byte, error) {
	typed, err := person.Secret(ctx, "Passphrase of "+show.Name(name)+":")
	if err != nil {
		return nil, exit.Failed(fmt.Errorf("the key in %s has a %w, but %w", name, ErrPassphrase, err), "give a job a key of its own, without one")
	}
	return typed, nil
}

func wrongPassphrase(name string) error {
	return exit.Failed(fmt.Errorf("the %w does not open the key in %s", ErrPassphrase, name), "run it again")
}

// decrypted returns the content of a file that age -p has written. Other text stays as it is.
func decrypted(ctx context.Context, name string, text []byte) ([]byte, error) {
	var sealed io.Reader
	switch lines := trimLines(text); {
	case bytes.HasPrefix(text, []byte("age-encryption.org/")):
		sealed = bytes.NewReader(text)
	case bytes.HasPrefix(lines, []byte(armor.Header)):
		sealed = armor.NewReader(bytes.NewReader(lines))
	default:
		return text, nil
	}
	typed, err := askPassphrase(ctx, name)
	if err != nil {
		return nil, err
	}
	defer clear(typed)
	identity, err := age.NewScryptIdentity(string(typed))
	if err != nil { // the passphrase is empty
		return nil, wrongPassphrase(name)
	}
	plain, err := age.Decrypt(sealed, identity)
	if _, wrong := errors.AsType[*age.NoIdentityMatchError](err); wrong {
		return nil, wrongPassphrase(name)
	}
	if err == nil {
		text, err = io.ReadAll(plain)
	}
	if err != nil {
		return nil, exit.Failed(fmt.Errorf("the key in %s has a %w, and is damaged", name, ErrPassphrase), identityHint)
	}
	return text, nil
}

// sshIdentity reads an SSH private key. It asks for the passphrase now, so that no later step waits for the user while it holds a lease or lock.
func sshIdentity(ctx context.Context, name string, text []byte) (age.Identity, error) {
	identity, err := agessh.ParseIdentity(text)
	if _, locked := errors.AsType[*ssh.PassphraseMissingError](err); !locked {
		return identity, err
	}
	typed, err := askPassphrase(ctx, name)
	if err != nil {
		return nil, err
	}
	defer clear(typed)
	key, err := ssh.ParseRawPrivateKeyWithPassphrase(text, typed)
	if errors.Is(err, x509.IncorrectPasswordError) || err != nil && len(typed) == 0 {
		return nil, wrongPassphrase(name)
	} else if err != nil {
		return nil, exit.Failed(fmt.Errorf("the key in %s has a %w, and cannot be read: %v", name, ErrPassphrase, err),
			"ssh-keygen -p -Z aes256-ctr -f FILE encrypts it in the usual way")
	}
	switch key := key.(type) {
	case *ed25519.PrivateKey:
		return agessh.NewEd25519Identity(*key)
	case *rsa.PrivateKey:
		return agessh.NewRSAIdentity(key)
	}
	return nil, fmt.Errorf("age takes no key of type %T", key)
}
