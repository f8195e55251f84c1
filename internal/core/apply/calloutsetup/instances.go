package calloutsetup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// An instance of the service may only answer logins, so it cannot be asked anything. It keeps a second connection instead, its beacon, whose
// name says what it serves. System users see that name.
const (
	ServiceName  = "cotalctl callout" // of the connection that answers logins
	beaconPrefix = ServiceName + " serves"
	revokedKey   = "*revoked"
)

// Beacon returns the name of the beacon of an instance that grants these profiles, and refuses these names.
func Beacon(c *contract.Contract, profiles, revoked []string) string {
	words := []string{beaconPrefix, revokedKey + "=" + revokedDigest(revoked)}
	for _, profile := range sorted.Set(profiles) {
		if c.Policy { // no apply changes another kind of contract
			words = append(words, profile+"="+apply.ProfileDigest(c, profile))
		}
	}
	return strings.Join(words, " ")
}

func revokedDigest(names []string) string {
	return fmt.Sprintf("%.4x", sha256.Sum256([]byte(strings.Join(sorted.Set(names), "\n"))))
}

// The beacon publishes an empty message to Beat, which nobody hears, after each BeatInterval. So the servers know when an instance was
// last alive, while that of a frozen process stays connected for minutes.
const (
	Beat         = "$SYS._INBOX.cotalctl-beat"
	BeatInterval = 500 * time.Millisecond
	beatTimeout  = AuthTimeout * time.Second
)

// Frozen reports whether a connection is a beacon that has been silent for as long as a login waits. That of an earlier release never
// publishes.
func Frozen(c census.Connection) bool {
	return strings.HasPrefix(c.Client, beaconPrefix) && c.Sent > 0 && c.Idle > beatTimeout
}

// TakesLogins reports whether a connection, listed with its subscriptions, is there for the servers' requests. One that only watches
// a wide wildcard is not.
func TakesLogins(c census.Connection) bool {
	for _, sub := range c.Subscriptions {
		if strings.HasPrefix(sub.Subject, "$SYS.REQ.USER.") && subject.Pattern(sub.Subject).Matches(Requests) {
			return true
		}
	}
	return false
}

// Instances is what the connections in the callout's account say about the service.
type Instances struct {
	beacons []beacon
	Mute    int // instances without a beacon, as of an earlier release
}

type beacon struct {
	ip     string
	serves map[string]string
}

// Add takes in one connection.
func (in *Instances) Add(name, ip string) {
	if name == ServiceName {
		in.Mute++
	}
	if words, is := strings.CutPrefix(name, beaconPrefix); is {
		b := beacon{ip, map[string]string{}}
		for word := range strings.FieldsSeq(words) {
			key, digest, _ := strings.Cut(word, "=")
			b.serves[key] = digest
		}
		in.beacons, in.Mute = append(in.beacons, b), in.Mute-1
	}
}

// Behind returns a sentence for each instance that grants a profile otherwise than the policy does.
func (in *Instances) Behind(policy *contract.Contract) (lines []string) {
	digests := map[string]string{}
	for _, b := range in.beacons {
		other := slice.Filter(sorted.Keys(b.serves), func(profile string) bool {
			if _, known := digests[profile]; !known {
				digests[profile] = apply.ProfileDigest(policy, profile)
			}
			served := b.serves[profile]
			return profile != revokedKey && served != digests[profile] && served != apply.EarlierProfileDigest(policy, profile)
		})
		if len(other) > 0 {
			lines = append(lines, fmt.Sprintf("the callout at %s gives new logins another version of %s", b.ip, textfmt.Printable(apply.Names(other))))
		}
	}
	return sorted.Set(lines)
}

// None reports whether no instance is connected.
func (in *Instances) None() bool { return in.Mute <= 0 && len(in.beacons) == 0 }

// MuteText is what to say of an instance without a beacon.
const MuteText = "an instance of the callout does not say which policy it serves"

// Refuse reports whether every instance has this list of revoked names.
func (in *Instances) Refuse(revoked []string) bool {
	return in.Mute <= 0 && !slices.ContainsFunc(in.beacons, func(b beacon) bool { return b.serves[revokedKey] != revokedDigest(revoked) })
}

// InstancesOn asks the servers of all links for the connections in the callout's account.
func InstancesOn(ctx context.Context, links []*accounts.Link, account string) (*Instances, error) {
	in := &Instances{}
	all, err := connections(ctx, links, account)
	for _, c := range all {
		in.Add(c.Client, c.IP)
	}
	return in, err
}

func connections(ctx context.Context, links []*accounts.Link, account string) (all []census.Connection, err error) {
	for _, l := range links {
		if l.Doctor == nil { // a broker in this process has no clients
			continue
		}
		found, err := l.Connections(ctx, account, false)
		if err != nil {
			return nil, connect.Explained("ask which policy the callout serves", err)
		}
		all = append(all, found...)
	}
	return all, nil
}

// ReloadHint says what to do about an instance that is behind.
const ReloadHint = "give every instance of callout serve the new policy; its log says why a reload has failed"

// Prove fails unless every running instance serves the policy of a run, and names the open logins that the change does not reach. account is
// the public key of the callout's account, and in has those of the policy's accounts.
func Prove(req target.Request, plan *apply.Plan, old *contract.Contract, links []*accounts.Link, account string, in []string) error {
	narrowed := narrowedIn(plan, old, req.Policy)
	err := awaitInstances(req, plan, links, account, len(narrowed) > 0)
	if len(narrowed) == 0 {
		return err
	}
	return cmp.Or(err, nameLogins(req.Context, plan, links, in, narrowed)) // they are named in either case
}

// awaitInstances waits for the instances to reload, up to the timeout of a run that applies. narrows says that the run takes permissions away.
func awaitInstances(req target.Request, plan *apply.Plan, links []*accounts.Link, account string, narrows bool) error {
	limit := req.Timeout
	if req.PlanOnly {
		limit = 0
	}
	defer retry.Announce(req.Context, "the callout to load the policy", limit)()
	var in *Instances
	errBehind := exit.Refused(errors.New("the policy is not in force for logins through the callout"), ReloadHint)
	err := retry.For(req.Context, limit, 250*time.Millisecond, func() (again bool, err error) {
		if in, err = InstancesOn(req.Context, links, account); err == nil && len(in.Behind(req.Policy)) > 0 {
			return true, errBehind
		}
		return false, err
	})
	for _, line := range in.Behind(req.Policy) {
		plan.Warn(apply.Unmet, apply.KindPolicy, plan.Policy, line)
	}
	if in.Mute <= 0 {
		return err
	}
	plan.Warn(apply.Note, apply.KindPolicy, plan.Policy, MuteText+": upgrade it")
	if narrows {
		return cmp.Or(err, exit.Refused(errors.New("the policy is applied, but new logins may still get what it has taken away"), "upgrade callout serve"))
	}
	return err
}

// narrowedIn returns the profiles from which a plan takes something.
func narrowedIn(plan *apply.Plan, old, next *contract.Contract) (profiles []string) {
	for _, item := range plan.Items {
		if item.Kind == apply.KindProfile && old != nil && old.Profiles[item.Name] != nil && !apply.Within(old, next, item.Name) {
			profiles = append(profiles, item.Name)
		}
	}
	return sorted.Set(profiles)
}

// nameLogins adds to the plan the open logins of some profiles. A server applies a login's permissions for as long as its connection lasts.
func nameLogins(ctx context.Context, plan *apply.Plan, links []*accounts.Link, in, profiles []string) error {
	var logins []census.Connection
	for _, account := range in {
		all, err := connections(ctx, links, account)
		if err != nil {
			return err
		}
		logins = append(logins, slice.Filter(all, func(c census.Connection) bool { return c.JWT == "" && !nkeys.IsValidPublicUserKey(c.User) })...)
	}
	for _, profile := range profiles {
		var names []string
		for _, c := range logins {
			if slices.Contains(c.Tags, "profile:"+profile) {
				names = append(names, textfmt.Printable(cmp.Or(c.User, c.Name, profile)))
			}
		}
		if len(names) > 0 {
			plan.Warn(apply.Note, apply.KindProfile, profile, fmt.Sprintf("%s through the callout, of %s, will keep the earlier permissions until "+
				"they expire or reconnect; cotalctl login list shows all", textfmt.Count(len(names), "connection"), apply.Names(sorted.Set(names))))
		}
	}
	return nil
}
