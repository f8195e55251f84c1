// Package issuer is how commands know what the processes that issue logins decide from. The callout and the plane publish a [Report], and
// [Expected.Compare] judges the reports for the doctor, apply, provision space, callout verify and login revoke.
package issuer

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/broker/callout"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/core/needs"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// An instance may only answer logins, so it cannot be asked anything. It keeps a second connection instead, its beacon, whose name is its
// report. The servers show that name.
const (
	ServiceName  = "cotalctl callout" // of the connection that answers logins
	beaconPrefix = ServiceName + " serves"
	revokedKey   = "*revoked"
	reportMark   = "*report:" // it has no "=", so that version 1.0 skips the word
)

// Report is what an instance says of itself. It has no secret.
type Report struct {
	Process string `json:"process"` // its id and host
	Plane   bool   `json:"plane,omitempty"`

	// Digests of all that it decides from.
	Profiles map[string]string `json:"-"`                  // of a policy, for each profile that it grants
	Contract string            `json:"contract,omitempty"` // of any other contract
	Logins   Logins            `json:"logins"`
	Keys     string            `json:"keys"`

	Reload string `json:"reload,omitempty"` // why the last one has failed
	Needs  []Need `json:"needs,omitempty"`
	Herd   bool   `json:"herd,omitempty"` // more clients log in at once than get in

	Guessed string `json:"guessed,omitempty"` // where revocations hold although that may not be their issuer

	Refusing []RefusingRule `json:"refusing,omitempty"`
	More     int            `json:"more,omitempty"` // such rules, for which the name had no room
}

// RefusingRule is a rule that refuses a sample identity.
type RefusingRule struct {
	ID      string `json:"id"`
	Why     string `json:"why,omitempty"`
	Closed  bool   `json:"closed,omitempty"`  // it admits no sample
	Certain bool   `json:"certain,omitempty"` // the contract refuses them, or the rule has admitted one before
}

// Need is the state of something without which logins are refused.
type Need struct {
	Provider string `json:"provider,omitempty"` // the name of an identity provider; "" for the reader of required entries
	Down     bool   `json:"down,omitempty"`
	Error    string `json:"error,omitempty"` // unless it is down, the instance works on what it had before
	From     int64  `json:"from,omitempty"`  // with Until, the validity of its credential or certificate in Unix seconds
	Until    int64  `json:"until,omitempty"`
}

// textBytes bounds all errors of a report together, because a server's default control line has 4,096 bytes.
const textBytes = 720

// mostRules bounds [Report.Refusing] for the same reason. Only the first has its Why.
const mostRules = 6

// Name returns the name of the beacon.
func (r Report) Name() string {
	const roomy = 3500
	if name := r.name(mostRules); len(name) <= roomy {
		return name
	}
	return r.name(1)
}

func (r Report) name(rules int) string {
	words := []string{beaconPrefix, revokedKey + "=" + r.Logins.Items}
	for _, profile := range sorted.Keys(r.Profiles) {
		words = append(words, profile+"="+r.Profiles[profile])
	}
	short := func(text string) string { return textfmt.Cut(problem.Redact(text), textBytes/(2+len(r.Needs))) }
	r.Reload = short(r.Reload)
	r.Guessed = textfmt.Cut(r.Guessed, textBytes/4)
	r.Needs = slice.Map(r.Needs, func(n Need) Need {
		n.Error = short(n.Error)
		return n
	})
	r.More = max(0, len(r.Refusing)-rules)
	r.Refusing = slices.Clone(r.Refusing[:len(r.Refusing)-r.More])
	for i := range r.Refusing {
		r.Refusing[i].Why = short(r.Refusing[i].Why)
		if i > 0 {
			r.Refusing[i].Why = ""
		}
	}
	text, _ := json.Marshal(r) // it has only texts, numbers and booleans
	return strings.Join(append(words, reportMark+base64.RawURLEncoding.EncodeToString(text)), " ")
}

// instance is a beacon as a server lists it.
type instance struct {
	Report
	conn  census.Connection
	whole bool // false for an earlier release, which has only Profiles and the revoked names
}

func readBeacon(c census.Connection) (in instance, is bool) {
	words, is := strings.CutPrefix(c.Client, beaconPrefix)
	in = instance{Report: Report{Profiles: map[string]string{}}, conn: c}
	for word := range strings.FieldsSeq(words) {
		key, value, _ := strings.Cut(word, "=")
		switch encoded, isReport := strings.CutPrefix(word, reportMark); {
		case isReport:
			text, err := base64.RawURLEncoding.DecodeString(encoded)
			in.whole = err == nil && json.Unmarshal(text, &in.Report) == nil
		case key == revokedKey:
			in.Logins.Items = value
		default:
			in.Profiles[key] = value
		}
	}
	return in, is
}

// knowsIdentities is false for version 1.1 and older. Those take each item under "revoked" for a name, and try no rule.
func (in instance) knowsIdentities() bool { return in.Logins.Names != "" }

func (in instance) kind() string {
	if in.Plane {
		return "plane"
	}
	return "callout"
}

// The beacon publishes an empty message to Beat, which nobody hears, after each BeatInterval. So the servers know when an instance was
// last alive, while that of a frozen process stays connected for minutes.
const (
	Beat         = "$SYS._INBOX.cotalctl-beat"
	BeatInterval = 500 * time.Millisecond
	beatTimeout  = 2 * time.Second // a server's default wait for an answer
)

// frozen is false for a beacon that never publishes.
func (in instance) frozen() bool { return in.conn.Sent > 0 && in.conn.Idle > beatTimeout }

// TakesLogins reports whether a connection, listed with its subscriptions, is there for the servers' requests. One that only watches
// a wide wildcard is not.
func TakesLogins(c census.Connection) bool {
	for _, sub := range c.Subscriptions {
		if strings.HasPrefix(sub.Subject, "$SYS.REQ.USER.") && subject.Pattern(sub.Subject).Matches(callout.Subject) {
			return true
		}
	}
	return false
}

// digest identifies a set of texts.
func digest(texts ...string) string {
	return fmt.Sprintf("%.4x", sha256.Sum256([]byte(strings.Join(sorted.Set(texts), "\n"))))
}

// KeysDigest is [Report.Keys] for the public signing keys of an instance.
func KeysDigest(k *calloutkeys.Keys) string {
	signers := append(sorted.Values(k.Accounts), k.Callout)
	return digest(slice.Map(signers, func(s calloutkeys.Signer) string { return calloutkeys.Public(s.Seed) })...)
}

// Version is a contract with the name of its version. A policy needs none, because its profiles are compared one by one.
type Version struct {
	*contract.Contract
	ID string
}

// Digest identifies what the users of a profile get.
func (v Version) Digest(profile string) string {
	if v.Policy {
		return apply.ProfileDigest(v.Contract, profile)
	}
	return digest(v.ID, v.Release)
}

// Narrowed returns those of some profiles that may have less in next than in old.
func Narrowed(old, next *contract.Contract, space string, profiles []string) []string {
	losesGrant := func(name string) bool { return !apply.GrantsWithin(old, next, name) }
	if !old.Policy {
		losers := slice.Map(needs.Lost(old, next, space), func(l needs.Loss) string { return l.Profile })
		losesGrant = func(name string) bool { return slices.Contains(losers, name) }
	}
	return slice.Filter(profiles, func(name string) bool {
		was := old.Profiles[name]
		is := next.Profiles[name]
		if was == nil || is == nil {
			return true
		}
		terms := contract.LoginTerms(was)
		terms.Lifetime = contract.LongestLife(was)
		return was.Lifetime.Default > is.Lifetime.Default || len(contract.Exceeded(terms, is)) > 0 || losesGrant(name)
	})
}
