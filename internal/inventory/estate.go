// Package inventory reads what files, nsc stores and server configurations say about an estate: its operators, accounts, users and
// servers, each with its place and with the permissions that a server would give it. It judges nothing and knows no contract.
//
// [Read] is the way in. formats.go lists the readers, and link.go joins users to their accounts.
package inventory

import (
	"cmp"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/natsconf"
	"github.com/cotalctl/cotalctl/internal/subject"
)

// Estate is everything that was read.
type Estate struct {
	Operators []*Operator
	Accounts  []*Account // one for each different JWT, and for each account of a configuration
	Users     []*User
	Servers   []*Server

	Files     map[string]bool   // the files that were read, includes too
	Documents int               // how many JWT files, configurations and compiled sets
	Skipped   []Skipped         // files of a directory in no known format
	Unread    contract.Problems // files that could not be read

	// The newest JWT of each public key. These also hold what is known and not listed above, such as [Options.Provisioned].
	OperatorByKey map[string]*Operator
	AccountByKey  map[string]*Account

	KeyOwner map[string]string // signing key of an account → that account's key, the first if several have it

	signers map[string][]*Operator // by their own key and by each signing key; may hold JWTs that a newer one replaced
}

// Skipped is a file that was passed over.
type Skipped struct {
	File    string
	JWTType string // where it holds a JWT that is of no user, account or operator
}

// Origin says what something is called and where it stands.
type Origin struct {
	Name   string       // as findings call it: "alice", "bob (account APP)", "account APP"
	At     contract.Pos // Line is 0 for a whole file
	Server *Server      // whose configuration it stands in, or nil

	// The rest is for JWTs.
	Copies        []string          // other files with the same JWT
	Misfiled      map[string]string // file in an nsc store → the account or operator that owns its folder, where that is not the signer
	UnknownFields []string          // claims that jwt/v2 drops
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
	Label    string // its bare name
	System   bool
	Users    []*User // of the estate
	Exports  []Export
	Imports  []Import
	Mappings []Mapping
	// Importers are the accounts of the same configuration that import from this one.
	Importers []*Account
	// NoJetStream is set where the file says for certain that JetStream is off for the account.
	NoJetStream bool
	// NoLocalJetStream is set where the configuration gives the account none. A server that it joins still may.
	NoLocalJetStream bool

	JWT         *jwt.AccountClaims // nil in a configuration, and so is the rest
	Operator    *Operator          // that signed it, if known
	Defaults    *Powers            // of users without permissions, nil where the account sets none
	SameSecond  []*Account         // other JWTs of the account with the same iat: a server may hold any of them
	Provisioned bool
}

// Export is a subject that an account offers to others.
type Export struct {
	Node       *natsconf.Node // its entry in a configuration
	At         contract.Pos   // in a configuration
	Subject    subject.Pattern
	Kind       jwt.ExportType
	Public     bool // any account may import it
	PerAccount bool // account_token_position confines each importer to its own key
	JWT        *jwt.Export

	Accounts    []string // that may import it, in a configuration
	ManyReplies bool     // its response type is stream or chunked
}

// Import is a subject that an account takes from another.
type Import struct {
	Node           *natsconf.Node  // its entry in a configuration
	At             contract.Pos    // in a configuration
	From           string          // the exporter's key, or its name in a configuration
	Subject, Local subject.Pattern // there, and here
	To             string          // Local as it is written, with $1; may be ""
	Kind           jwt.ExportType
	JWT            *jwt.Import
}

// User is a user JWT, a user of a configuration, or a compiled set.
type User struct {
	Origin
	Label   string    // its bare name
	Account *Account  // nil where no file describes it
	Servers []*Server // of the estate, that it can log in to
	May     *Powers   // nil where the server refuses the user because its template does not expand
	Types   []string  // allowed connection types; empty allows all

	Login  Login                          // of a user of a configuration
	Places map[subject.Grant]contract.Pos // of its entries in a configuration

	JWT         *jwt.UserClaims           // without its permissions, which May has
	Size        int                       // of the encoded JWT
	Tags        map[string]string         // its name:value tags
	DoubledTags []string                  // names with two values, which Tags leaves out
	Limits      *jwt.UserPermissionLimits // in force: its own, or those of its scoped key
	Scope       *jwt.UserScope            // of its signing key, or nil
	Expansion   *Expansion                // of that scope's template, or nil

	Set   *compile.PermissionSet
	Reads int // reads of a compiled handle, which are not among its entries
}

// AccountKey is the public key of the account that a user JWT names.
func (u *User) AccountKey() string { return cmp.Or(u.JWT.IssuerAccount, u.JWT.Issuer) }

// Admits reports whether the user may connect by one of these types.
func (u *User) Admits(types ...string) bool {
	return len(u.Types) == 0 || slices.ContainsFunc(u.Types, func(t string) bool { return slices.Contains(types, strings.ToUpper(t)) })
}

// Pattern reads the subject of an export, import or mapping. An invalid one is kept as text.
func Pattern[S ~string](s S) subject.Pattern {
	if p, err := subject.Parse(string(s)); err == nil {
		return p
	}
	return subject.Pattern(cmp.Or(strings.Join(strings.Fields(string(s)), "_"), "_"))
}
