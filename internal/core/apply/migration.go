package apply

import (
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Adoptions parses the arguments of --adopt-login. It maps each named user of the policy to an existing login.
func Adoptions(c *contract.Contract, args []string) (map[string]string, error) {
	out, taken, logins := map[string]string{}, map[string]bool{}, contract.LoginsOf(c)
	for _, arg := range args {
		id, name := arg, arg
		if i := strings.LastIndexByte(arg, '='); i >= 0 { // split at the last "=": a certificate's name contains "=" too
			id, name = arg[:i], arg[i+1:]
		}
		u := logins.User(name)
		if u == nil || id == "" {
			return nil, exit.Usage(fmt.Errorf("--adopt-login %s must match exactly one user of the policy", arg),
				"list it under users, and write --adopt-login LOGIN=PROFILE.NAME")
		}
		if contract.FoundProfile(c, u.Profile) != nil {
			return nil, exit.Usage(fmt.Errorf("--adopt-login %s names a user as found", arg),
				"rename as_found in profile "+u.Profile+" to at_most, and add what it needs")
		}
		if out[u.Name] != "" || taken[id] {
			return nil, exit.Usage(fmt.Errorf("--adopt-login %s repeats a login or a user", arg), "each user has one login")
		}
		out[u.Name], taken[id] = id, true
	}
	return out, nil
}

// AdoptionNotes says what a program that was written without the profile may lose under it.
func AdoptionNotes(c *contract.Contract, p *contract.Profile) (notes []string) {
	var asks, serves, answersShared bool
	for row := range c.RowsOf(p.Name) {
		if row.Deny || row.Builtin || row.Short == contract.KeyUse {
			continue
		}
		to := row.Op.Subject.Source
		answersShared = answersShared || row.Op.Kind == contract.OpPublish && (to == subject.Inbox+".>" || to == ">")
		serves = serves || row.Short == "serve"
		asks = asks || !slices.Contains([]string{"serve", "subscribe", "publish", "admin"}, row.Short) || row.Short == "publish" && len(c.Resources) > 0
	}
	if asks && p.Inbox.Source != subject.Inbox {
		notes = append(notes, "its requests time out unless the program sets the inbox prefix "+p.Inbox.Source+", or the profile has inbox: shared")
	}
	if serves && !answersShared {
		notes = append(notes, "no longer answers users outside the policy, unless serve has askers: "+subject.Inbox)
	}
	return notes
}

// AccessNotes says which subjects an adopted login gains and loses. It compares whole entries; cotalctl diff is exact.
func AccessNotes(was, is jwt.Permissions) (notes []string) {
	before := inventory.NewPowers(was)
	after := inventory.NewPowers(is)
	if gained := beyond(after, before); gained != nil {
		notes = append(notes, "gains "+textfmt.Some(gained, 6))
	}
	if lost := beyond(before, after); lost != nil {
		notes = append(notes, "loses, in whole or in part, "+textfmt.Some(lost, 6))
	}
	return notes
}

// beyond returns the allow entries of may that admit something that other refuses.
func beyond(may, other *inventory.Powers) (entries []string) {
	for g := range may.Allows(subject.Pub, subject.Sub) {
		own, list := may.Pub, other.Pub
		if g.Dir == subject.Sub {
			own, list = may.Sub, other.Sub
		}
		denied := func(deny subject.Entry) bool {
			both, overlap := subject.Intersect(deny.Pattern, g.Pattern)
			return overlap && !subject.CoveredBy(both, patterns(own.Deny))
		}
		covered := list.Open() || subject.CoveredBy(g.Pattern, append(patterns(list.Allow), patterns(own.Deny)...))
		if !covered || slices.ContainsFunc(list.Deny, denied) {
			entries = append(entries, g.Dir.Verb()+" "+g.Entry.String())
		}
	}
	if may.Responses && !other.Responses {
		entries = append(entries, "allow_responses")
	}
	return entries
}

func patterns(entries []subject.Entry) []subject.Pattern {
	return slice.Map(entries, func(e subject.Entry) subject.Pattern { return e.Pattern })
}

// Outsider is a user of one of the policy's accounts that the policy does not cover.
type Outsider struct {
	Name         string `json:"name"`
	Account      string `json:"account"`
	Unrestricted bool   `json:"unrestricted"` // it may publish to any subject, or subscribe to any, apart from single denies
}

// AddOutsider records a user outside the policy, with the permissions that the server gives it.
func (p *Plan) AddOutsider(name, account string, perms jwt.Permissions) {
	const nearlyAll = "*.>" // a subject of one token is rare
	may, open := inventory.NewPowers(perms), false
	for g := range may.Allows(subject.Pub, subject.Sub) {
		open = open || subject.Covers(g.Wide(), nearlyAll) && may.CanReach(g, nearlyAll)
	}
	p.Outside = append(p.Outside, Outsider{name, account, open})
}

// outside returns the line that says how far a migration has come. A target that has no other users gets none.
func (p *Plan) outside() []string {
	if p.Outside == nil {
		return nil
	}
	var open []string
	for _, o := range p.Outside {
		if o.Unrestricted {
			open = append(open, o.Name)
		}
	}
	line := "outside the policy and unrestricted: " + textfmt.Some(open, 10)
	if open == nil {
		line = "outside the policy and unrestricted: nobody"
	}
	if n := len(p.Outside) - len(open); n > 0 {
		line += "; with other permissions: " + textfmt.Count(n, "user")
	}
	return []string{textfmt.Clean(line)}
}

// GainsConnectionType reports whether a profile allows a connection type that a login with these types has not. Without any it has all.
func GainsConnectionType(had []string, p *contract.Profile) bool {
	lacked := func(kind string) bool { return !slices.Contains(slice.Map(had, strings.ToUpper), kind) }
	return len(had) > 0 && slices.ContainsFunc(p.ConnectionTypes(), lacked)
}
