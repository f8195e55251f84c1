package keydir

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/signer"
)

const keySuffix = ".nk"

// keyPath returns the path of a seed in nsc's layout, for NKEYS_PATH=DIR/keys.
func keyPath(public string) string {
	return filepath.Join("keys", "keys", public[:1], public[1:3], public+keySuffix)
}

// newKey generates a key pair without storing it.
func newKey(kind nkeys.PrefixByte, rand io.Reader) (nkeys.KeyPair, string, error) {
	key, err := nkeys.CreatePairWithRand(kind, rand)
	if err != nil {
		return nil, "", fmt.Errorf("new key: %w", err)
	}
	public, err := key.PublicKey()
	if err != nil {
		return nil, "", fmt.Errorf("new key: %w", err)
	}
	return key, public, nil
}

// keepKey writes the seed of a key, or the reference to a key in an ssh-agent.
func (d *Dir) keepKey(key nkeys.KeyPair, public string) error {
	if agentKey, is := key.(*signer.Key); is {
		return d.keepReference(agentKey, public)
	}
	seed, err := key.Seed() // seed is not a copy: wiping the key clears it
	if err != nil {
		return fmt.Errorf("key %s: %w", public, err)
	}
	_, err = d.write(keyPath(public), seed)
	return err
}

// key reads the seed of a public key, or the reference to a key in an agent. It returns ErrNotFound for a missing file, and refuses a file that
// other users can read or that has another key's seed.
func (d *Dir) key(public string) (nkeys.KeyPair, error) {
	if !nkeys.IsValidPublicKey(public) {
		return nil, fmt.Errorf("%q is not a public nkey", public)
	}
	rel := keyPath(public)
	if err := files.CheckPrivateFile(d.join(rel)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	seed, err := d.readFile(rel)
	if err != nil {
		return nil, err
	}
	defer clear(seed)
	if signer.IsReference(seed) {
		agentKey, err := signer.Referenced(seed, public)
		if err != nil {
			return nil, damaged(d.join(rel), err)
		}
		return agentKey, nil
	}
	key, err := nkeys.FromSeed(bytes.TrimSpace(seed))
	if err != nil {
		return nil, exit.WithHint(fmt.Errorf("%s does not contain a seed", d.join(rel)), "restore the file from a backup")
	}
	got, err := key.PublicKey()
	if err != nil || got != public {
		key.Wipe()
		return nil, fmt.Errorf("%s contains the seed of %s, not of the key in its name", d.join(rel), got)
	}
	return key, nil
}

// checkKeys checks the owner and mode of every seed file, so that an exposed seed is noticed before it is needed.
func (d *Dir) checkKeys() error {
	return filepath.WalkDir(d.join("keys"), func(path string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("keys: %w", err)
		}
		if e.IsDir() || source.Junk(e.Name()) || !strings.HasSuffix(e.Name(), keySuffix) {
			return nil
		}
		if err := files.CheckPrivateFile(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	})
}

// OperatorSigner returns the key that [Dir.SignerKey] names. The caller wipes it.
func (d *Dir) OperatorSigner() (nkeys.KeyPair, error) {
	key, err := d.key(d.SignerKey())
	if err != nil {
		return nil, fmt.Errorf("operator key: %w", err)
	}
	return key, nil
}

// sealAsOperator appends the operator's signature to the text of a JWT.
func (d *Dir) sealAsOperator(text string) (string, error) {
	operator, err := d.OperatorSigner()
	if err != nil {
		return "", err
	}
	defer operator.Wipe()
	token, err := seal(text, operator)
	if err != nil {
		return "", fmt.Errorf("operator key: %w", err)
	}
	return token, nil
}

// HasSeed reports whether the seed of a public key is stored, or a reference to an agent that has it. An unusable seed is an error.
func (d *Dir) HasSeed(public string) (bool, error) {
	key, err := d.key(public)
	if errors.Is(err, ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	key.Wipe()
	return true, nil
}

// NewSigningKey generates an account signing key without storing it. The caller wipes it.
func NewSigningKey(rand io.Reader) (nkeys.KeyPair, string, error) {
	return newKey(nkeys.PrefixByteAccount, rand)
}

// KeepSigningKey stores the seed of a key.
func (d *Dir) KeepSigningKey(key nkeys.KeyPair) error {
	public, err := key.PublicKey()
	if err != nil {
		return fmt.Errorf("signing key: %w", err)
	}
	return d.keepKey(key, public)
}

// DropSigningKey removes the seed of a key. A missing seed is not an error.
func (d *Dir) DropSigningKey(public string) error {
	if !nkeys.IsValidPublicAccountKey(public) {
		return fmt.Errorf("signing key %q is not a public account key", public)
	}
	return d.remove(keyPath(public))
}
