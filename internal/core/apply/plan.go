// Package apply holds the part of applying a policy that is the same for every target: the checks that a policy must pass (check.go), the
// difference between two versions (diff.go), the plan that the user confirms (plan.go), and what becomes of it
// (decide.go). It reads no files and connects to nothing.
package apply

import (
	"cmp"
	"slices"
	"sort"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/expiry"
)

// Schema names the JSON form of a plan.
const Schema = "cotalctl/apply/v1"

// Marks of an item, in the order in which they are printed.
const (
	Look   = "!"
	Remove = "-"
	Add    = "+"
)

// Values of Item.Kind.
const (
	KindPolicy   = "policy"
	KindContract = "contract"
	KindAccount  = "account"
	KindProfile  = "profile"
	KindStream   = "stream"
	KindBucket   = "bucket"
	KindObjects  = "object store"
	KindConsumer = "consumer"
	KindUser     = "user"
	KindSecret   = "secret"
)

var kinds = []string{KindPolicy, KindAccount, KindProfile, KindStream, KindBucket, KindObjects, KindConsumer, KindUser, KindSecret}

// Effect says what an item means for the run.
type Effect string

// The effects.
const (
	Note    Effect = "note"    // information only
	Change  Effect = "change"  // the policy file has changed
	Repair  Effect = "repair"  // the target differs from the policy as it was last applied
	Deletes Effect = "deletes" // a change that loses, strands or repeats messages, or that cannot be undone
	Widens  Effect = "widens"  // a change that gives access which no line of the policy shows
	Revokes Effect = "revokes" // more than half of the users are removed, a user permanently loses a password, or a rule its logins
	Unmet   Effect = "unmet"   // apply cannot change it, and the policy is not fully enforced until it is fixed
	Drift   Effect = "drift"   // a user differs from what the policy has as found; apply does not change it
	Refused Effect = "refused" // the change is impossible; see [Decide]
)

// Item is one line of a plan.
type Item struct {
	Mark     string  `json:"mark"`
	Kind     string  `json:"kind"`
	Name     string  `json:"name"`
	Text     string  `json:"text"` // "" if the whole profile, stream or user is added or removed
	Effect   Effect  `json:"effect"`
	Messages *uint64 `json:"messages,omitempty"` // number of messages in the stream or bucket, or that wait for the consumer
	Measured string  `json:"measured,omitempty"` // Text with the server's figures, which change by themselves
	Key      string  `json:"key,omitempty"`      // set if Text is a line of the policy
	Part     bool    `json:"part,omitempty"`     // the line belongs to a profile or store that is added or removed as a whole
	Set      string  `json:"set,omitempty"`      // the set through which the profile has the line
	Stranger bool    `json:"stranger,omitempty"` // the user belongs to no profile
	Reaches  string  `json:"reaches,omitempty"`  // the profiles that get messages through a stream or export, joined by commas
	Stops    string  `json:"stops,omitempty"`    // the profiles for which something stops although their lines stay, joined by commas
	Consent  string  `json:"consent,omitempty"`  // the word with which --force-only agrees to this harm
	Cause    string  `json:"-"`                  // what in the change does a harm, as far as Text does not say it
	Readers  string  `json:"-"`                  // the profiles that had the consumer, joined by commas
	Ends     bool    `json:"-"`                  // true if the item removes a profile
	Absent   bool    `json:"-"`                  // true if the item is a store with manage: false that does not exist
	OfGrants bool    `json:"-"`                  // new grants do this to a consumer or a rule, so it happens even if the stores are left as they are
	Slip     bool    `json:"-"`                  // it needs --force only because it looks like a mistake, which a revert is not
	Foreign  bool    `json:"-"`                  // a server lacks the policy, and may belong to another deployment
}

// AllStores is the name of an item about every store.
const AllStores = "streams and buckets"

// Revoked is the text of an item that removes a user.
const Revoked = "revoked"

// NeedsForce reports whether the item does harm that --yes alone does not agree to.
func (i Item) NeedsForce() bool {
	return i.Effect == Deletes || i.Effect == Widens || i.Effect == Revokes
}

// AboutStore reports whether an item concerns a stream, bucket, object store or consumer.
func (i Item) AboutStore() bool {
	return slices.Contains([]string{KindStream, KindBucket, KindObjects, KindConsumer}, i.Kind)
}

// Phase is a part of a run. A run can stop after each.
type Phase int

// The phases, from the most urgent on.
const (
	RevokePhase Phase = iota + 1
	GrantPhase
	StorePhase
)

// Phase returns the part of the run that does what the item says.
func (i Item) Phase() Phase {
	switch {
	case i.Ends || i.Kind == KindUser && i.Mark == Remove || i.Effect == Revokes && !i.OfGrants:
		return RevokePhase
	case i.AboutStore() && !i.OfGrants:
		return StorePhase
	}
	return GrantPhase
}

// Reissue names a profile whose credentials must be minted and handed out again.
type Reissue struct {
	Profile     string `json:"profile"`
	Credentials int    `json:"credentials"`
	Ended       bool   `json:"ended"` // the servers no longer admit them
	Reason      string `json:"reason"`
}

// Credential is a file that was written for a listed user.
type Credential struct {
	User    string `json:"user"`
	Key     string `json:"key"` // the user's public key
	File    string `json:"file"`
	Inbox   string `json:"inbox"`   // the inbox prefix that the client must set
	Expires int64  `json:"expires"` // Unix seconds

	// Above is the first expiry of its account and its operator, or zero.
	Above expiry.Item `json:"-"`

	// Password is a new password, which is shown once on a terminal.
	Password string `json:"-"`
	// Login is the user name for a password. It stays when the profile is renamed.
	Login string `json:"-"`
}

// Plan lists what applying a policy changes and, after the run, the results.
type Plan struct {
	Schema    string         `json:"schema"`
	Policy    string         `json:"policy"`
	Target    string         `json:"target"` // a description for the user
	Items     []Item         `json:"items"`
	Reissue   []Reissue      `json:"reissue"`
	Reconnect map[string]int `json:"reconnect"` // connected users, by profile
	Written   []Credential   `json:"written"`
	Undone    []string       `json:"undone"` // the stores and consumers whose changes the run leaves out
	Applied   bool           `json:"applied"`
	Servers   []string       `json:"servers"` // the servers that enforce the policy
	Counted   bool           `json:"counted"` // true if Servers is known to be complete

	// Disconnect names the connected users whose credential stops working.
	Disconnect []string `json:"disconnect,omitempty"`
	// Removed names the users and profiles that were removed although the rest of the plan was refused.
	Removed []string `json:"removed,omitempty"`
	// Leftovers are the stores and consumers that were removed from the policy and still exist, as --delete takes them.
	Leftovers []string `json:"leftovers,omitempty"`
	// JustLeft are those of this change, and LeftInUse those whose deletion loses messages or positions.
	JustLeft, LeftInUse []string `json:"-"`
	// GrantsNeedStores means that the new grants would lose messages without the changes of the stores.
	GrantsNeedStores bool `json:"-"`
	// LeftConsumers are the consumers among the leftovers, each as its account and STREAM/NAME.
	LeftConsumers [][2]string `json:"-"`

	// Logins is what the log keeps beyond the items.
	Logins Logins `json:"-"`

	// Outside are the other users of the accounts in which the policy has profiles. It is nil for a space directory, which has none.
	Outside []Outsider `json:"outside,omitzero"`
	// AsFound is nil unless the policy has users as found.
	AsFound *Count `json:"as_found,omitempty"`
	// Returned names the users as found whose login apply has taken over before, and still writes in this run.
	Returned []string `json:"-"`
	// Tightens is what [Tightens] says, unless the run replaces a credential.
	Tightens bool `json:"-"`
	// OnlyRead is true if the policy asks for nothing, so that the run has only compared the target's files.
	OnlyRead bool `json:"-"`

	// ConfDigest is the config_digest of a server that has loaded the target's configuration, or "" if it is not known.
	// It is set only for the doctor's plan.
	ConfDigest string `json:"-"`

	// Callout is the account in which the target's auth callout runs, or "". Like Listed, it is only for the doctor's plan.
	Callout string `json:"-"`
	// Accounts are those that the policy relies on in a configuration or an nsc store.
	Accounts []Served `json:"-"`
	// Listed are the listed users.
	Listed []Listed `json:"-"`
	// AtLimit is true if the stores cannot be reached, and a limit of their account may be the cause.
	AtLimit bool `json:"-"`
}

// Logins says who can log in after a run.
type Logins struct {
	Renamed contract.Renames
	Barred  []string // listed users who were revoked by hand
	Ended   []Login  // credentials that stop working
	Lasting bool     // the servers know no expiry
}

// Login is a credential in the log. Its times are Unix seconds.
type Login struct {
	Name     string         `json:"name,omitempty"`
	Profile  string         `json:"profile,omitempty"`
	Key      string         `json:"key,omitempty"`
	IssuedAt int64          `json:"issued_at,omitempty"`
	Expires  int64          `json:"expires,omitempty"`
	Account  string         `json:"account,omitempty"` // of a minted one, unless that is its profile's own
	Listed   bool           `json:"listed,omitempty"`
	Values   map[string]any `json:"values,omitempty"` // the parameters of a minted one
}

// Listed is a listed user with the times of its newest credential, in Unix seconds.
type Listed struct {
	Name, Profile     string
	IssuedAt, Expires int64
	Revoked           bool // by hand
}

// Served is an account of the target. The doctor's ServedAccount describes the fields.
type Served struct {
	Name   string
	Key    string
	Limits map[string]int64
}

// Count is some of a policy's users.
type Count struct {
	Users int `json:"users"`
	Of    int `json:"of"`
}

// NewPlan returns an empty plan.
func NewPlan(policy, target string) *Plan {
	return &Plan{Schema: Schema, Policy: policy, Target: target, Items: []Item{}, Reissue: []Reissue{}, Reconnect: map[string]int{},
		Written: []Credential{}, Undone: []string{}, Servers: []string{}}
}

// Add adds items, keeping the list sorted and free of duplicates.
func (p *Plan) Add(items ...Item) {
	const few = 32 // more are sorted faster than inserted
	if len(items) > few {
		p.Items = append(p.Items, items...)
		slices.SortStableFunc(p.Items, compareItems)
		p.Items = slices.CompactFunc(p.Items, Item.Same)
		return
	}
	for _, item := range items {
		at := sort.Search(len(p.Items), func(i int) bool { return compareItems(item, p.Items[i]) < 0 })
		if at == 0 || !p.Items[at-1].Same(item) {
			p.Items = slices.Insert(p.Items, at, item)
		}
	}
}

func compareItems(a, b Item) int {
	const marks = Look + Remove + Add
	return cmp.Or(strings.Index(marks, a.Mark)-strings.Index(marks, b.Mark), rankOf(a.Kind)-rankOf(b.Kind),
		cmp.Compare(a.Name, b.Name), cmp.Compare(a.Text, b.Text))
}

// Warn adds an item marked "!".
func (p *Plan) Warn(effect Effect, kind, name, text string) {
	p.Add(Item{Mark: Look, Kind: kind, Name: name, Text: text, Effect: effect})
}

// With returns the names of the items that have one of the effects.
func (p *Plan) With(effects ...Effect) []string {
	var names []string
	seen := map[string]bool{}
	for _, item := range p.Items {
		if slices.Contains(effects, item.Effect) && !seen[item.Name] {
			names, seen[item.Name] = append(names, item.Name), true
		}
	}
	return names
}

// Same reports whether two items differ at most in what was measured.
func (i Item) Same(other Item) bool {
	i.Messages, other.Messages = nil, nil
	i.Measured, other.Measured = "", ""
	i.Consent = other.Consent
	return i == other
}

// Since returns the items whose name and text no earlier item has.
func Since(earlier, items []Item) []Item {
	line := func(i Item) [2]string { return [2]string{i.Name, i.Text} }
	known := slice.Group(earlier, line)
	return slice.Filter(items, func(i Item) bool { return known[line(i)] == nil })
}

// Work reports whether apply has to change something in the target for this item.
func (i Item) Work() bool { return i.Effect != Note && i.Effect != Unmet && i.Effect != Drift }

// Pending reports whether the target differs from the policy.
func (p *Plan) Pending() bool { return slices.ContainsFunc(p.Items, Item.Work) || len(p.Reissue) > 0 }

// Revokes reports whether the plan revokes a credential.
func (p *Plan) Revokes() bool {
	return slices.ContainsFunc(p.Reissue, func(r Reissue) bool { return r.Ended }) ||
		slices.ContainsFunc(p.Items, func(i Item) bool {
			return i.Ends || i.Kind == KindUser && i.Mark != Add && i.Work() && i.Effect != Refused && i.Effect != Widens
		})
}

// Urgent reports whether the plan has work that a problem with a stream or bucket must not delay: it revokes or renews a credential, or
// repairs something other than a store, such as a server that lacks a revocation. With AtLimit all work is urgent, or
// nobody could change the limit.
func (p *Plan) Urgent() bool {
	if p.CanWait() && !p.AtLimit {
		return false
	}
	return p.AtLimit || p.Revokes() || slices.ContainsFunc(p.Items, func(i Item) bool {
		return i.Effect == Repair && !i.AboutStore() || i.Work() && i.Kind == KindUser && i.Text != ""
	})
}

// Same reports whether a plan makes the changes that were confirmed. It ignores counts of messages and connected users, consumers made by
// clients, and risks that have passed.
func (p *Plan) Same(confirmed *Plan) bool {
	steps := func(items []Item) []Item {
		return slices.DeleteFunc(slices.Clone(items), func(i Item) bool {
			measuredNote := i.Effect == Note && i.Measured != ""
			return i.Effect == Unmet || measuredNote || i.Kind == KindConsumer && i.Mark == Remove && i.Effect == Change
		})
	}
	passed := func(i Item) bool {
		return i.Effect == Deletes && i.Mark == Look && !slices.ContainsFunc(p.Items, i.Same)
	}
	return slices.Equal(p.Reissue, confirmed.Reissue) &&
		slices.EqualFunc(steps(p.Items), slices.DeleteFunc(steps(confirmed.Items), passed), Item.Same)
}
