package doctor

import (
	"fmt"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
)

// Floors are the minimum that every server must offer. A zero field disables its check, so take them from [FloorsOf].
type Floors struct {
	Version     string // lowest version, such as "2.12"
	Hardened    string // a server below this version, or with known security holes, passes with a hint
	ControlLine int    // bytes needed for the largest CONNECT line, plus a margin
	Payload     int    // bytes
	Sync        bool   // every message reaches the disk before it is acknowledged
	CoreOnly    bool   // nothing needs JetStream
	Policy      bool   // they are a policy's, so hardening that only contracts ask for is advice
}

// Expect is what the operator knows about the broker. A zero field disables its checks.
type Expect struct {
	Basis       string // names the contract or policy that the floors and expectations come from
	Enforcement *Enforcement
	NoContract  bool // judge only whether the broker works

	Servers  int            // expected servers in the connected cluster; if 0, the servers' answers must show that none is missing
	Clusters map[string]int // the expected size of each further cluster, by name
	Named    []string       // servers whose address the operator stated; each is reported if it does not answer

	Shape        *resources.Space   // declared streams and consumers of the space
	Recognized   []*resources.Space // without Shape: spaces whose streams are compared in whichever account they are seen
	Keys         map[string]string  // public keys of the space's accounts, by their names in the topology
	Leftovers    [][2]string        // consumers that apply has kept after their line was removed, each as account and STREAM/NAME
	Scratch      string             // stream for the schedule probe, see [Scratch]
	Proof        bool               // add a note if there may be more than one server (D040)
	SingleServer bool               // fail if there may be more than one server (D040)

	Accounts       []ExpectAccount // expected state of the examined accounts
	SystemProfiles []string        // the contract's profiles in the system account
	Credentials    []Credential    // credential files to check
	Outdated       []Difference    // issued credentials that have more than the contract now gives
	RevokeOutdated string          // the command that revokes them; "" disables D047

	Storage       int64           // bytes of disk that the space's streams with max_bytes may reserve on one server
	Memory        int64           // likewise for memory
	AckPending    int             // largest max_ack_pending of a consumer
	Duplicates    time.Duration   // longest duplicate window of a stream
	HAAssets      int             // replicated streams and consumers of the space that may be on one server
	APILevel      int             // JetStream API level that the contract needs
	AuthTimeout   time.Duration   // time that the auth callout may need to answer
	LeafAccounts  map[string]bool // whether an account, by public key, admits leaf nodes; true is assumed for an unlisted account
	SystemAccount string          // public key
	Operator      string          // public key of the only operator to trust
	Signer        string          // public key that signs the accounts; a server may trust it in place of Operator
	EqualConfig   bool            // every server is meant to have one and the same configuration file

	MQTT         bool     // a contract has a profile for MQTT clients, so servers may listen for them
	MQTTDeclared []string // public keys of the accounts with an MQTT profile; the server keeps its MQTT streams there
	LeafDeclared []string // public keys of the accounts with a profile for leaf nodes, or a stream in another domain

	Used   *resources.Space // the policy or space whose profiles must be able to use their subjects and stores
	Served []ServedAccount  // without Keys: the accounts of that policy; the streams and imports of others do not count

	Profiles []Profile    // the kinds of client that must be able to connect
	Users    []ListedUser // the users that a policy lists
	Services []Service    // the processes that clients depend on
	Unasked  []string     // further entries for [Report.NotChecked]
	Remedies Remedies
}

// Profile is a kind of client.
type Profile struct {
	Name    string
	Types   []string // its connection types, as a JWT spells them
	AsFound bool     // the policy only describes it
	Account string   // name in the topology; "" for a user as found
}

// ServedAccount is an account of a configuration or an nsc store that a policy relies on.
type ServedAccount struct {
	Name   string           // in the policy; "" for the account of its auth callout
	Key    string           // as servers name it
	Limits map[string]int64 // those that the target states, as in [Claims]
}

// ListedUser is a user of a policy, with its newest credential. Times are Unix seconds.
type ListedUser struct {
	Name, Profile     string
	IssuedAt, Expires int64
	Revoked           bool // by hand
}

// Credential summarizes a credential file. It contains neither the seed nor the JWT.
type Credential struct {
	File     string
	Unread   string // why the file is invalid, such as a seed that does not match the JWT; "" if valid
	Issuer   string // public key that signed the credential
	Unknown  bool   // the account's signing keys and revocations are unknown
	Foreign  string // why that key may not sign for the credential's account, or ""
	Revoked  bool   // true if the account revokes this credential
	IssuedAt int64  // Unix seconds
	Expires  int64  // Unix seconds; 0: never
}

// ExpectAccount is the expected state of an account.
type ExpectAccount struct {
	Name   string   // name in the contract's topology
	Key    string   // public key
	Claims Claims   // the expected JWT; if SHA256 is empty, only Grants and Settings are set
	Known  []string // signing keys whose seed or scope record is in the space directory
	Beyond []string // permissions of the JWT that go beyond a contract; see [ExpectAccount.Declare]
}

// Declare compares the account's JWT with the mappings, imports, exports and default permissions that a contract declares in c, and records
// the excess in Beyond. If a declared import needs an activation token, any token is accepted.
func (e *ExpectAccount) Declare(c *jwt.AccountClaims) {
	e.Beyond = missingFrom(grants(c), e.Claims.Grants, "")
	const name = "default permissions"
	if got := e.Claims.Settings[name]; got == "" {
		e.Beyond = append(e.Beyond, "no "+name)
	} else if got != settings(c)[name] {
		e.Beyond = append(e.Beyond, name+" "+got)
	}
}

// ExpectFrom builds the expectation from an account JWT, without keeping the token. known reports whether the caller has a signing key's
// seed or, for a scoped key, its record.
func ExpectFrom(token string, known func(publicKey string) bool) (ExpectAccount, error) {
	c, err := claimsOf(token)
	if err != nil {
		return ExpectAccount{}, fmt.Errorf("account JWT: %w", err)
	}
	e := ExpectAccount{Name: c.Name, Key: c.Key, Claims: c, Known: []string{}}
	for _, s := range c.Signers {
		if known(s.Key) {
			e.Known = append(e.Known, s.Key)
		}
	}
	return e, nil
}
