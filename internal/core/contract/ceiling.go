package contract

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// The keys with which a policy describes a login, limits a profile to what that login had, and grants coarsely below that limit.
const (
	KeyAsFound = "as_found"
	KeyAtMost  = "at_most"
	KeyUse     = "use"
)

// Ceiling is the access that no line of a profile can exceed.
type Ceiling struct {
	Access
	Pos      problem.Pos
	Returned bool // the profile has exactly this access, see [WithReturned]
}

// TakesPlaceholders reports whether a profile under the ceiling may have placeholders. An allow list could keep a line for one value and cut
// it for another, so that a sample user or a template would no longer stand for all users.
func (c *Ceiling) TakesPlaceholders() bool {
	allowsAll := func(l subject.List) bool { return l.Open() || slices.Equal(l.Allow, []subject.Entry{{Pattern: ">"}}) }
	may := c.Permissions()
	return allowsAll(may.Pub) && allowsAll(may.Sub)
}

// CeilingOf returns what at_most states, or nil. p may be nil.
func CeilingOf(p *Profile) *Ceiling {
	if p == nil {
		return nil
	}
	return p.ceiling
}

// SetCeiling gives a profile a ceiling.
func SetCeiling(p *Profile, c *Ceiling) { p.ceiling = c }

// IsReturned reports whether [WithReturned] has made a profile, which may be nil.
func IsReturned(p *Profile) bool { return CeilingOf(p) != nil && p.ceiling.Returned }

// IsTightened reports whether a profile, which may be nil, has a ceiling and only users whose login existed before.
func IsTightened(c *Contract, p *Profile) bool {
	if CeilingOf(p) == nil {
		return false
	}
	users := slice.Filter(c.Users, func(u User) bool { return u.Profile == p.Name })
	return len(users) > 0 && !slices.ContainsFunc(users, func(u User) bool { return u.Login == "" })
}

// IsCoarse reports whether a profile has a use line.
func IsCoarse(c *Contract, profile string) bool {
	for row := range c.RowsOf(profile) {
		if row.Short == KeyUse {
			return true
		}
	}
	return false
}

// Permissions returns the lists as a server reads them.
func (a Access) Permissions() subject.Permissions {
	may, _ := subject.Read(subject.Texts(a.Publish), subject.Texts(a.Subscribe)) // a server ignores invalid entries too
	may.Pub.AllowNone = may.Pub.AllowNone || a.Responses && may.Pub.Open()
	return may
}

// LoginTerms returns the terms that the logins of a profile get, apart from their validity.
func LoginTerms(p *Profile) Terms {
	if IsReturned(p) {
		return p.ceiling.Terms
	}
	t := Terms{Bearer: p.Bearer()}
	if p.ceiling != nil {
		t = p.ceiling.Terms
	}
	t.ConnectionTypes = p.ConnectionTypes()
	t.SourceNetworks = p.SourceNetworks
	if p.MaxPayload > 0 {
		t.MaxPayload = &p.MaxPayload
	}
	if p.Subs > 0 {
		t.MaxSubscriptions = &p.Subs
	}
	return t
}

// WithReturned returns a policy in which some users as found are listed users too, of profiles with exactly the access that was found. It is
// for the users whose login apply has taken over before, and must not revoke. policy may be nil.
func WithReturned(policy *Contract, takenOver func(Found) bool) *Contract {
	if policy == nil || !slices.ContainsFunc(policy.found, takenOver) {
		return policy
	}
	c := *policy
	c.Profiles = maps.Clone(c.Profiles)
	c.Rows = slices.Clone(c.Rows)
	c.Users = slices.Clone(c.Users)
	c.Statements = slices.Clone(c.Statements)
	for _, f := range c.found {
		if !takenOver(f) {
			continue
		}
		c.Users = append(c.Users, f.User)
		if c.Profiles[f.Profile] == nil {
			c.addReturned(f)
		}
	}
	c.IndexRows()
	return &c
}

func (c *Contract) addReturned(f Found) {
	c.Profiles[f.Profile] = &Profile{
		Name:      f.Profile,
		Pos:       f.Pos,
		Home:      f.Account,
		Trust:     TrustUntrusted,
		Lifetime:  Lifetime{Class: LifetimeStanding, Default: cmp.Or(f.Lifetime, Forever)},
		Inbox:     Lit(subject.Inbox),
		ConnTypes: f.ConnectionTypes,
		ceiling:   &Ceiling{Access: f.Access, Pos: f.Pos, Returned: true},
	}
	for _, kind := range []OpKind{OpPublish, OpSubscribe} {
		id := strings.ToUpper(fmt.Sprint(f.Profile, "-found-", kind))
		c.Rows = append(c.Rows, &Row{ID: id, Pos: f.Pos, Short: "admin", Profiles: []string{f.Profile}, Op: Op{Kind: kind, Subject: Lit(">")}})
	}
	declared := Statement{Section: "profiles", Name: f.Profile}
	c.Statements = append(c.Statements, declared)
	declared.Key = KeyAsFound
	declared.Value = "{" + strings.Join(f.Fields(func(text string) string { return text }), ", ") + "}"
	c.Statements = append(c.Statements, declared)
}
