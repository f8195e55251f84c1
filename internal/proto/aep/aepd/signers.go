package aepd

import (
	"errors"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/login"
)

// Signers returns the issuer for the users of an account in the rules' space.
type Signers func(rules *login.Rules, account string) (*mint.Issuer, error)

// DirSigners reads the keys of a space directory anew for each user, so a rotation needs no restart.
func DirSigners(dir *keydir.Dir) Signers {
	return func(rules *login.Rules, account string) (*mint.Issuer, error) {
		key, signed, err := dir.SigningKey(rules.Space, keydir.AccountID(rules.Topology.Accounts, account))
		if err != nil {
			return nil, err
		}
		defer key.Wipe()
		return credential.IssuerFrom(key, signed.Public)
	}
}

// KeySigners signs with the keys that callout provision wrote.
func KeySigners(k *calloutkeys.Keys) Signers {
	const hint = "put signs: [main, ledger] into the logins file, and run cotalctl callout provision with it"
	return func(rules *login.Rules, account string) (*mint.Issuer, error) {
		if err := k.Fit(rules.Space, rules.Topology.Name); err != nil {
			return nil, exit.Failed(err, hint)
		}
		signer, ok := k.Accounts[account]
		switch {
		case !k.OperatorMode():
			return nil, exit.Failed(errors.New("the keys are for servers without JWTs"), "provision the space in a directory or an nsc store")
		case !ok:
			return nil, exit.Failed(fmt.Errorf("the keys cannot sign for account %s", account), hint)
		}
		return mint.NewIssuer([]byte(signer.Seed), signer.Account)
	}
}
