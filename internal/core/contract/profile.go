package contract

import (
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// Trust classes of a profile, from the least trusted to the most trusted.
const (
	TrustUntrusted     = "untrusted"
	TrustSinglePurpose = "single-purpose"
	TrustProvisioning  = "provisioning"
	TrustSystem        = "system"
	TrustSealed        = "sealed" // lives in process memory; minting refuses to write it
)

// Lifetime classes.
const (
	LifetimeOneShot  = "one-shot"
	LifetimeStanding = "standing"
	LifetimeNone     = "none" // never expires
)

// Never is the word for the lifetime Forever.
const Never = "never"

// Forever is the lifetime of a standing credential whose JWT has no expiry. Records treat it as any other duration. Unlike a profile of
// LifetimeNone, such a profile can be minted.
const Forever = 200*365*24*time.Hour + time.Second

// Lifetime limits how long a profile's credentials are valid.
type Lifetime struct {
	Class   string
	Default time.Duration // 0 for LifetimeNone
	Max     time.Duration // 0 means the same as Default
}

// Profile declares a kind of client. Rows grant it permissions.
type Profile struct {
	Name     string
	Pos      problem.Pos
	Home     string // the profile's account
	Trust    string
	Lifetime Lifetime
	Gate     int // size limit of the encoded user JWT in bytes; 0: the default
	Params   []*Param
	Derive   []Derive // evaluated in order; each may use the earlier ones
	Tags     []string // parameters and derived names that a user JWT carries as "name:value" for humans and audits
	Family   *Family
	Subs     int64 // the user JWT's "subs" limit; 0 if not stated
	Overlay  bool
	Builtin  bool // supplied by the base contract, for a duty of the tool

	Inbox Template // inbox prefix without ".>"; zero if the contract writes its own inbox rows

	ConnTypes      []string // allowed connection types, as a JWT spells them; empty means STANDARD and WEBSOCKET
	MaxPayload     int64    // in bytes; 0 means no limit
	SourceNetworks []string // CIDR blocks; empty: any address

	Cite string

	ceiling *Ceiling // see [CeilingOf]
}

// DeclaredProfiles returns the sorted names of the profiles that are not built in.
func DeclaredProfiles(c *Contract) []string {
	return slices.DeleteFunc(sorted.Keys(c.Profiles), func(name string) bool { return c.Profiles[name].Builtin })
}

// InboxFamily returns a pattern that covers the inboxes of all its users, such as "_INBOX_web.>". It returns "" if the profile has no Inbox,
// or its first token is not fixed.
func (p *Profile) InboxFamily() string {
	fixed, _, _ := strings.Cut(p.Inbox.Source+".", "{")
	if end := strings.LastIndex(fixed, "."); end > 0 {
		return fixed[:end] + ".>"
	}
	return ""
}

// Family gives a profile a required parameter, whose value is a member of a collection.
type Family struct {
	Param string
	Of    string // always "kinds"
	Where map[string]bool
}

// Derive gives a name to a value that is built from a template, so that rows can use it like a parameter.
type Derive struct {
	Name string
	Text Template
}

// Lifecycle lists the durables and KV entries that provisioning creates for one user of a profile, and later removes.
type Lifecycle struct {
	Name      string
	Pos       problem.Pos
	Profile   string // the profile whose parameters its templates use
	By        string // the profile that creates the resources
	RemovedBy string // the profile that removes the resources
	Once      bool   // a retired lifecycle is never restarted; a successor gets a new identity
	Durables  []LifecycleDurable
	Records   []LifecycleRecord
	Cite      string
}

// LifecycleDurable is a durable consumer of a lifecycle, with one copy for each item of Each. If Keep is set, it is not removed with the
// lifecycle. That suits a durable that all users of a role share.
type LifecycleDurable struct {
	Consumer string
	Each     []Each
	When     []Cond
	Filter   *Template // set only if the consumer declares none
	Keep     bool
}

// LifecycleRecord is a KV entry of a lifecycle. Its templates may use "frontier.<stream id>", which is that stream's last sequence at the
// time when the lifecycle was first provisioned.
type LifecycleRecord struct {
	Bucket string
	Key    Template
	Value  Node
	Added  []string // lists in Value that are missing from entries written under an earlier edition of the contract
}

// KeyParam returns the name of the parameter that must be the user's public key, or "". A profile has at most one.
func KeyParam(p *Profile) string {
	for _, param := range p.Params {
		if param.IsUserKey {
			return param.Name
		}
	}
	return ""
}
