package learn

import (
	"cmp"
	"maps"
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

// Role is a profile with the values of its placeholders. If Profile is empty, each program's login or name chooses it.
type Role struct {
	Profile string
	Values  Values
	// Guessed is true if Profile is only the name of the program.
	Guessed bool
	// Names has what else the target knows a login by. The login "" is that of a client that names none.
	Names map[string][]string

	user     string // the listed user who has the client's login, or ""
	stranger bool   // that user has another profile than the one that was named
	outside  bool   // the client has logged in, but the policy lists other users and has no profile of that name
}

// holderOf chooses the profile of a client: the given one, that of a listed user, or one named after the user or the connection.
func (p *Policy) holderOf(c record.Client, given Role) Role {
	u := p.logins.User(slices.Concat([]string{c.User, c.Alias}, given.Names[c.User])...)
	stranger := false
	switch {
	case u != nil && (given.Profile == "" || given.Profile == u.Profile && u.Login != ""):
	case u != nil && given.Guessed && u.Login != "":
	case u != nil && u.Login != "" && (p.found[given.Profile] != nil || p.profile(given.Profile) != nil):
		stranger = true
	case given.Guessed && c.User != "" && p.found[given.Profile] != nil: // the program is only named like another login
		return p.unlisted(c, given)
	case given.Profile != "":
		return given
	default:
		return p.unlisted(c, given)
	}
	values := Values{}
	maps.Copy(values, given.Values)
	maps.Copy(values, u.Values)
	return Role{Profile: u.Profile, Values: values, user: u.Name, stranger: stranger}
}

// unlisted names a profile after a client that is none of the policy's users. A client chooses the name of its connection, so that counts
// only where logins say nothing.
func (p *Policy) unlisted(c record.Client, given Role) Role {
	user := Name(c.User)
	if len(user) == len(compile.PlaceholderKey) && user[0] == 'U' {
		user = cmp.Or(Name(c.Alias), "user-"+user[:8])
	}
	switch {
	case p.profile(user) != nil:
		given.Profile = user
	case c.User != "" && p.Contract != nil && len(p.Contract.Users)+len(contract.AsFound(p.Contract)) > 0:
		given.Profile, given.outside = cmp.Or(user, "app"), true
	default:
		given.Profile = cmp.Or(Name(c.Name), user, "app")
	}
	if p.found[given.Profile] != nil { // that profile is another login's
		given.Profile, given.outside = Name(given.Profile+"-other"), true
	}
	return given
}
