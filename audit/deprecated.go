package audit

import "github.com/cotalctl/cotalctl/internal/nats/subject"

// Principal is one credential or compiled set.
//
// Deprecated: no function takes or returns it. Rules see an [InputPrincipal].
type Principal struct {
	Name, File, Profile, Trust string
	System                     bool
	Space, Account             string
	Pub, Sub                   Direction
	Ignored                    []string
	Identity                   map[string]string
	Sampled                    bool
	Inbox                      string
	Token                      *Token
}

// Token has the claims of a user JWT other than its permissions.
//
// Deprecated: see [InputClaims].
type Token struct {
	Issued, Expires              int64
	ConnTypes                    []string
	Responses, Scoped, FromScope bool
}

// Direction is one direction of a permission set.
//
// Deprecated: see [InputDirection].
type Direction struct {
	Open        bool
	Allow, Deny []Entry
}

// Entry is a permission entry with its rows.
//
// Deprecated: see [InputEntry].
type Entry struct {
	subject.Entry
	Rows []string
}
