// Package keys is the file of secrets that callout provision writes and callout serve runs on.
package keys

// Schema names the format.
const Schema = "cotalctl/callout-keys/v1"

// Names of the files in the folder that callout provision writes.
const (
	KeysFile     = "keys.json"
	ReaderFile   = "reader.creds"   // reads the rows that rules require
	SentinelFile = "sentinel.creds" // operator mode: what clients connect with beside their token; no secret
)

// Keys are all the secrets of the service.
type Keys struct {
	Schema   string `json:"schema"`
	Space    string `json:"space"`
	Topology string `json:"topology"`

	UserSeed string `json:"user_seed"`          // of the service's own login
	UserJWT  string `json:"user_jwt,omitempty"` // operator mode only
	Curve    string `json:"curve_seed"`         // the server encrypts requests to it

	Callout  Signer            `json:"callout"`  // signs answers
	Accounts map[string]Signer `json:"accounts"` // sign users, by the contract's name of the account
}

// Signer signs for one account.
type Signer struct {
	Account string `json:"account"` // operator mode: its public key; else its name in the configuration
	Seed    string `json:"seed"`    // operator mode: of a signing key without a scope; else of the callout's issuer
}

// OperatorMode reports whether the servers use JWTs.
func (k *Keys) OperatorMode() bool { return k.UserJWT != "" }
