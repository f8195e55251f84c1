// Package inventory reads operators, accounts, users and servers from files, nsc stores and server configurations. Each has its position,
// and users have the permissions that a server would give them. The package runs no checks and knows no contract.
//
// Start at [Read] in read.go. formats.go lists the input formats, and link.go links users to their accounts.
package inventory

import (
	"cmp"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Estate holds all operators, accounts, users and servers that were read from the input.
type Estate struct {
	Operators []*Operator
	Accounts  []*Account // one for each different JWT, and for each account of a configuration
	Users     []*User
	Servers   []*Server
	Streams   []*Stream
	Consumers []Consumer // also those whose stream is in no file

	Files      map[string]bool  // the files that were read, with their includes
	Documents  int              // number of JWT files, configurations and compiled sets
	Skipped    []Skipped        // files of a directory in no known format
	Unread     problem.Problems // files that could not be read
	Unfollowed problem.Problems // what was read, but leads to something that is in no file

	Seen              *Seen     // what running servers have shown, or nil
	Unfiled           []Unfiled // the connected users that the files lack
	ServersIncomplete bool      // some of Unread is about Seen, and so about no file

	// The newest JWT of each public key. These maps also contain entries that the lists above omit, such as [Options.Provisioned].
	OperatorByKey map[string]*Operator
	AccountByKey  map[string]*Account

	KeyOwner map[string]string // maps a signing key to its account's public key; the lowest wins if several accounts have the key

	signers map[string][]*Operator // indexed by identity key and signing keys; may contain superseded JWTs
}

// Current returns the accounts that a server may use: the newest JWTs of each key, and the accounts of configurations.
func (e *Estate) Current() (accounts []*Account) {
	for _, a := range sorted.Values(e.AccountByKey) {
		accounts = append(append(accounts, a), a.SameSecond...)
	}
	for _, s := range e.Servers {
		accounts = append(accounts, s.Accounts...)
	}
	return accounts
}

// Versions returns those of the running servers, or nil if they are not known. The estate may be nil.
func (e *Estate) Versions() []string {
	if e == nil || e.Seen == nil {
		return nil
	}
	return e.Seen.Versions
}

// Skipped is a file that was ignored.
type Skipped struct {
	File    string
	JWTType string // set if the file is a JWT, but not of a user, account or operator
}

// Origin is the name and position of an operator, account, user or server.
type Origin struct {
	Name   string      // the name in findings: "alice", "bob (account APP)", "account APP"
	At     problem.Pos // Line is 0 for a whole file
	Server *Server     // the server whose configuration defines it, or nil

	UnknownFields []string // claims that jwt/v2 drops, or settings of a stream that nats-server lacks
	UnknownSum    string   // a digest of those, with their values

	// The remaining fields are set only for JWTs.
	Copies   []string          // other files with the same JWT
	Misfiled map[string]string // maps a file in an nsc store to the owner of its folder, if the owner is not the signer
}

// Operator is an operator JWT.
type Operator struct {
	Origin
	JWT         *jwt.OperatorClaims
	Provisioned bool
}

// Account is an account JWT or an account of a configuration.
type Account struct {
	Origin
	Label      string // the bare name
	System     bool
	OwnTraffic bool    // cluster_traffic: owner, so servers replicate its streams on its own subjects
	NoClients  bool    // its limit of connections is 0; leaf nodes have a limit of their own
	Users      []*User // the account's users in the input
	Exports    []Export
	Imports    []Import
	Mappings   []Mapping
	// Importers are the accounts of the same configuration that import from this one.
	Importers []*Account
	// NoJetStream is set where the file says for certain that JetStream is off for the account.
	NoJetStream bool
	// NoLocalJetStream is set if this configuration gives the account no JetStream. A connected server may still provide it.
	NoLocalJetStream bool
	// Defaults are the default permissions, or nil. In a configuration they count only if an auth callout can admit more users.
	Defaults *Powers

	JWT         *jwt.AccountClaims // nil for an account of a configuration, like the fields below
	Operator    *Operator          // the operator that signed the account, if known
	SameSecond  []*Account         // other JWTs of the account with the same iat; a server may use any of them
	Provisioned bool

	routes *routes // see [Account.routing]
}

// ID returns the account's public key if it has a JWT, else its name. Imports and the servers of a cluster identify it that way.
func (a *Account) ID() string {
	if a.JWT != nil {
		return a.JWT.Subject
	}
	return a.Label
}

// Export is a subject that an account offers to others.
type Export struct {
	Node       *natsconf.Node // the entry in a server configuration
	At         problem.Pos    // set only for a configuration
	Subject    subject.Pattern
	Kind       jwt.ExportType
	Public     bool // any account may import it
	PerAccount bool // account_token_position confines each importer to its own key
	Position   int  // of that token, from 1; 0 if it is not known
	JWT        *jwt.Export

	Accounts    []string // the accounts that may import it; set only for a configuration
	ManyReplies bool     // true if the response type is stream or chunked
}

// Import is a subject that an account takes from another.
type Import struct {
	Node           *natsconf.Node  // the entry in a server configuration
	At             problem.Pos     // set only for a configuration
	From           string          // the exporter's key, or its name in a configuration
	Subject, Local subject.Pattern // the subject in the exporting and in the importing account
	To             string          // Local as written, with references such as $1; may be ""
	Kind           jwt.ExportType
	JWT            *jwt.Import
}

// User is a user JWT, a user of a configuration, or a compiled set.
type User struct {
	Origin
	Label   string    // the bare name
	Account *Account  // nil if the account is not in the input
	Servers []*Server // the servers in the input that the user can log in to
	May     *Powers   // nil where the server refuses the user because its template does not expand
	Types   []string  // allowed connection types; empty allows all

	Login   Login                         // set only for a user of a configuration
	Applied *Applied                      // set only for an entry that "apply --conf" wrote
	Places  map[subject.Grant]problem.Pos // position of each entry, for a user of a configuration

	JWT         *jwt.UserClaims           // the claims without their permissions, which are in May
	Size        int                       // length of the encoded JWT
	Tags        map[string]string         // the JWT's name:value tags
	DoubledTags []string                  // names of tags with two different values; Tags omits them
	Invalid     []error                   // faults of the JWT's permissions, for which a server refuses the login
	Limits      *jwt.UserPermissionLimits // effective limits: the user's own, or those of its scoped key
	Scope       *jwt.UserScope            // scope of the user's signing key, or nil
	Expansion   *Expansion                // result of expanding the scope's template, or nil

	// Set by a [Recognizer]:
	Maker      *Maker // nil unless another implementation of the contract has made the credential
	Generation string // the earlier contract that such a credential is for

	Set   *compile.PermissionSet
	Reads int // number of reads in a compiled handle; they are not permission entries

	Role     bool            // it stands for the users that a role could have; see [Estate.Roles]
	inherits bool            // its JWT has no permissions, so it has the defaults of its account
	found    *contract.Terms // set only for a user that a policy has as found, and by [LeafUsers]
}

// Maker is another implementation of a contract.
type Maker struct {
	Name string
	Page string // of the manual
	// Renew says how it replaces a credential, and Provision how it creates a principal's durables.
	Renew, Provision string
	// Adds reports whether it is known to grant a principal an entry that the contract does not.
	Adds func(g subject.Grant, principal string) bool
	// Keeps reports whether it leaves a subject open that the specification grants, and that only this contract denies.
	Keeps func(subject string) bool
}

// AccountKey is the public key of the account that a user JWT names.
func (u *User) AccountKey() string { return cmp.Or(u.JWT.IssuerAccount, u.JWT.Issuer) }

// Admits reports whether the user may use one of these connection types.
func (u *User) Admits(types ...string) bool {
	return len(u.Types) == 0 || slices.ContainsFunc(u.Types, func(t string) bool { return slices.Contains(types, strings.ToUpper(t)) })
}

// Pattern parses the subject of an export, import or mapping. An invalid subject is kept as text.
func Pattern[S ~string](s S) subject.Pattern { return subject.Lenient(string(s)) }

// IsNoAuthUser reports whether the user's server names it as no_auth_user.
func IsNoAuthUser(u *User) bool {
	return u.JWT == nil && u.Server.Conf.Root.Get("no_auth_user").Text() == u.Label
}
