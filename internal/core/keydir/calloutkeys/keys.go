// Package calloutkeys reads the secrets file that callout provision writes for callout serve.
package calloutkeys

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/source"
)

// Schema names the format.
const Schema = "cotalctl/callout-keys/v1"

// Names of the files in the folder that callout provision writes.
const (
	KeysFile     = "keys.json"
	ReaderFile   = "reader.creds"   // reads the KV entries that rules require
	RecordsFile  = "records.path"   // leads from this folder to the records of apply, if they are in no usual place
	SentinelFile = "sentinel.creds" // operator mode: the credential that all clients send with their token; not secret
)

// Keys are all the secrets of the service.
type Keys struct {
	Schema   string `json:"schema"`
	Space    string `json:"space"`
	Topology string `json:"topology"`

	UserSeed string `json:"user_seed"`          // seed of the service's own user
	UserJWT  string `json:"user_jwt,omitempty"` // operator mode only
	Curve    string `json:"curve_seed"`         // the server encrypts requests to it

	Callout  Signer            `json:"callout"`  // signs the answers to the server
	Accounts map[string]Signer `json:"accounts"` // keys that sign users, by the contract's account name
}

// Signer signs for one account.
type Signer struct {
	Account string `json:"account"` // the account's public key in operator mode, else its name in the configuration
	Seed    string `json:"seed"`    // seed of an unscoped signing key in operator mode, else of the callout's issuer
}

// OperatorMode reports whether the servers use JWTs.
func (k *Keys) OperatorMode() bool { return k.UserJWT != "" }

// Read reads and validates a keys file. Its errors never quote the file.
func Read(path string) (*Keys, error) {
	const hint = "cotalctl callout provision writes this file; --keys names it"
	data, err := source.ReadFile(path)
	if err != nil {
		return nil, exit.Failed(err, hint)
	}
	var k Keys
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	if !json.Valid(data) || source.CheckJSON(data) != nil || decoder.Decode(&k) != nil || k.Schema != Schema {
		return nil, exit.Failed(fmt.Errorf("%s: not a file of the format %s", path, Schema), hint)
	}
	if field := k.badField(); field != "" {
		return nil, exit.Failed(fmt.Errorf("%s: %s is missing or damaged", path, field), hint)
	}
	return &k, nil
}

// badField names the first unusable field, or is "".
func (k *Keys) badField() string {
	switch {
	case k.Space == "":
		return "space"
	case !isSeed(k.UserSeed, nkeys.PrefixByteUser):
		return "user_seed"
	case !isSeed(k.Curve, nkeys.PrefixByteCurve):
		return "curve_seed"
	case !k.usable(k.Callout):
		return "callout"
	case len(k.Accounts) == 0:
		return "accounts"
	}
	for _, name := range slices.Sorted(maps.Keys(k.Accounts)) {
		if !k.usable(k.Accounts[name]) {
			return "accounts." + name
		}
	}
	return ""
}

func (k *Keys) usable(s Signer) bool {
	return isSeed(s.Seed, nkeys.PrefixByteAccount) && s.Account != "" && (!k.OperatorMode() || nkeys.IsValidPublicAccountKey(s.Account))
}

func isSeed(seed string, want nkeys.PrefixByte) bool {
	got, raw, err := nkeys.DecodeSeed([]byte(seed))
	return err == nil && got == want && len(raw) == 32
}

// Fit returns an error if the keys were made for another space or topology.
func (k *Keys) Fit(space, topology string) error {
	if space != k.Space || topology != k.Topology {
		return fmt.Errorf("the rules are for space %q with topology %q, but the keys are for %q with %q", space, topology, k.Space, k.Topology)
	}
	return nil
}

// Login returns the option that connects as the service's own user.
func (k *Keys) Login() nats.Option {
	if k.OperatorMode() {
		return nats.UserJWTAndSeed(k.UserJWT, k.UserSeed)
	}
	return func(o *nats.Options) error {
		user, err := nkeys.FromSeed([]byte(k.UserSeed))
		if err != nil {
			return err
		}
		o.SignatureCB = user.Sign
		o.Nkey, err = user.PublicKey()
		return err
	}
}

// Public returns the public key of a seed, or "" if the seed is invalid.
func Public(seed string) string {
	key, err := nkeys.FromSeed([]byte(seed))
	if err != nil {
		return ""
	}
	name, _ := key.PublicKey() // fails only for an invalid seed
	return name
}
