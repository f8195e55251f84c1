package inventory

import (
	"bytes"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/mint"
)

var userArmour = []byte("-----BEGIN NATS USER JWT")

// isCreds recognises a .creds file: a user JWT with its seed.
func isCreds(f *file) bool {
	return bytes.Contains(f.text, []byte("-----BEGIN NATS ")) || bytes.Contains(f.text, []byte("-----BEGIN USER NKEY"))
}

func readCreds(r *reader, f *file) error {
	if len(f.raw) > MaxCredential {
		return errTooLarge
	}
	for _, text := range mint.SplitUsers(f.text) {
		if err := r.readUser(f, text); err != nil {
			return err
		}
	}
	return nil
}

func (r *reader) readUser(f *file, text []byte) error {
	d, err := r.decodeText(text, true)
	if parts := bytes.SplitN(text, userArmour, 3); err != nil && len(parts) == 3 {
		return errSecond(f.text, len(f.text)-len(parts[2])-len(userArmour), "user")
	} else if err != nil {
		return err
	}
	return r.addClaims(Origin{At: problem.Pos{File: f.name}}, d)
}
