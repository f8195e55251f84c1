// Package keys reads the secrets file that callout provision writes for callout serve.
package keys

// Schema names the format.
const Schema = "cotalctl/callout-keys/v1"

// Names of the files in the folder that callout provision writes.
const (
	KeysFile     = "keys.json"
	ReaderFile   = "reader.creds"   // reads the rows that rules require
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
