package contract

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/problem"
)

// Row is one line of a contract. It says which profiles may do what on which subjects.
type Row struct {
	ID         string
	Pos        problem.Pos
	Overlay    bool
	Builtin    bool     // supplied by the base contract
	Duty       string   // the role for which the row follows from the stores, such as [RoleProvision]; or ""
	Short      string   // the key of a policy that the row was expanded from, such as "kv"; "" for a row in the long form
	Profiles   []string // names, or "*" for every profile
	Except     []string // profiles that are excluded from a row for "*"
	Deny       bool     // the row has "effect: deny"
	Account    string   // "" means the account of the row's resource, else of the profile
	Topologies []string // empty means all
	Each       []Each
	When       []Cond
	Op         Op
	Class      string // ClassMediated or ClassDirect
	Cite       string
	Residuals  []string
	Waivers    []*Waiver
	Exception  string // names the general rule that the row breaks on purpose, such as "endpoint-wildcard"
	Unbound    string // "*" replaces absent optional values and unbound placeholders of a kind's key; "" makes them errors
}

// In reports whether the row applies to a topology.
func (r *Row) In(topology string) bool {
	return len(r.Topologies) == 0 || slices.Contains(r.Topologies, topology)
}

// Holds reports whether a profile has the row.
func (r *Row) Holds(profile string) bool {
	if slices.Contains(r.Profiles, "*") {
		return !slices.Contains(r.Except, profile)
	}
	return slices.Contains(r.Profiles, profile)
}

// Classes of a row.
const (
	ClassMediated = "mediated"
	ClassDirect   = "direct"
)

// OpKind is the operation of a row.
type OpKind string

// The closed set of operations.
const (
	OpPublish   OpKind = "publish"
	OpSubscribe OpKind = "subscribe"
	OpServe     OpKind = "serve"   // queue-qualified subscribe
	OpConsume   OpKind = "consume" // verbs on one consumer: create, info, next, ack, delete
	OpRead      OpKind = "read"    // msg-get or direct-get of a resource
	OpKV        OpKind = "kv"      // put, get or watch of a key grammar
	OpStream    OpKind = "stream"  // create, info, update, purge, delete of a resource
	OpSystem    OpKind = "system"  // request or subscribe below $SYS
	OpAPI       OpKind = "api"     // a raw subject below $JS.API.
	OpShare     OpKind = "share"   // an export of one account and its import in others
)

// Op is the operation of a row with its arguments; fields that its kind does not use are zero.
type Op struct {
	Kind     OpKind
	Subject  Template  // publish, subscribe, serve, system (below $SYS.), api (below $JS.API.), share
	Queue    Template  // the queue group of a serve row
	Resource string    // consume without a declared consumer, read, kv, stream: stream or bucket id
	Consumer string    // id of a declared consumer, in a consume row
	Name     Template  // consume without a declared consumer: the literal consumer name
	Unnamed  bool      // the client chooses the consumer's name, so the row reaches every consumer of the stream
	Filter   *Template // the filter with which a consume row creates its consumer; overrides the consumer's own
	Verbs    []string  // verbs of a consume or stream row; put, get or watch for kv; request or subscribe for system
	How      string    // "msg-get" or "direct-get", in a read row
	Why      string    // the purpose of a read row, such as "fencing", "cas-pinning" or "data"
	Key      *Template // used by kv, and by direct-get by subject
	From     string    // the exporting account of a share row
	To       []string  // the importing accounts of a share row
	Type     string    // "stream" or "service", in a share row
}

// Each repeats a row for every item of a list. The list is a parameter, or is written out in the row.
type Each struct {
	As       string
	Path     []string
	Literals []Literal
}

// Literal is an element of a literal list: a resource, or text.
type Literal struct {
	Resource string // resource id, else ""
	Text     Template
}

// CondKind is how a condition compares.
type CondKind string

// The closed set of conditions: presence, equality, membership, and a nested test over list elements.
const (
	CondPresent CondKind = "present"
	CondAbsent  CondKind = "absent"
	CondEqual   CondKind = "equal" // equals Values[0]
	CondIn      CondKind = "in"    // equals one of Values
	CondHas     CondKind = "has"   // the list holds Values[0]
	CondAny     CondKind = "any"   // some element meets all of Sub
)

// Cond is one condition; all conditions of a row must hold.
type Cond struct {
	Path   []string
	Kind   CondKind
	Values []string
	Sub    []Cond
}

// SpacesOf returns the only spaces in which a row applies, or nil if its conditions name none.
func SpacesOf(c *Contract, r *Row) []string {
	for _, cond := range r.When {
		if cond.Path[0] == c.Space {
			return cond.Values
		}
	}
	return nil
}
