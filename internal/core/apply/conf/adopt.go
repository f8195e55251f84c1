package conf

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// adoptions parses --adopt-login. It maps each named user of the policy to an existing login of the configuration.
func (r *rollout) adoptions() (map[string]string, error) {
	out, taken := map[string]string{}, map[string]bool{}
	for _, arg := range r.AdoptLogins {
		id, name := arg, arg
		if i := strings.LastIndexByte(arg, '='); i >= 0 { // split at the last "=": a certificate's name contains "=" too
			id, name = arg[:i], arg[i+1:]
		}
		var users []string
		for _, u := range r.Policy.Users {
			if u.Name == name || u.Name == u.Profile+"."+name {
				users = append(users, u.Name)
			}
		}
		if len(users) != 1 || id == "" {
			return nil, exit.Usage(fmt.Errorf("--adopt-login %s matches %s of the policy, but must match exactly one", arg, textfmt.Count(len(users), "user")),
				"list it under users, and write --adopt-login LOGIN=PROFILE.NAME")
		}
		if out[users[0]] != "" || taken[id] {
			return nil, exit.Usage(fmt.Errorf("--adopt-login %s repeats a login or a user", arg), "each user has one login")
		}
		out[users[0]], taken[id] = id, true
	}
	return out, nil
}

// adopt gives u, a user of the policy, the login with this id that already exists in the configuration.
func (r *rollout) adopt(u contract.User, id string) error {
	e := r.adoptable(id)
	switch p := r.Policy.Profiles[u.Profile]; {
	case e.Node == nil:
		return refusal(r.conf.Root.At, "there is no login "+id+" to adopt outside the marks",
			cmp.Or(source.Suggest(id, sorted.Keys(r.outside)), "name the user or nkey of an entry in a list of users"))
	case u.Key != "" && u.Key != id:
		return refusal(u.Pos, "user "+u.Name+" has a key of its own and cannot take the login "+id, "leave out key")
	case p.Inbox.Source != subject.Inbox:
		r.say(apply.Look, apply.Note, u.Name,
			"its requests time out unless the program sets the inbox prefix "+p.Inbox.Source+", or the profile has inbox: shared")
	}
	if r.ignoresSharedInbox(u.Profile) {
		r.say(apply.Look, apply.Note, u.Name, "no longer answers users outside the policy, unless serve has askers: "+subject.Inbox)
	}
	if old := r.rec.Logins[u.Name]; old != nil && old.Kind != removed {
		r.end(old)
		r.say(apply.Look, apply.Change, u.Name, "its current login is removed")
	}
	r.rec.Logins[u.Name] = &login{User: u.Name, Kind: adopted, ID: id, Account: e.place.account, Since: r.rec.Revision + 1}
	r.say(apply.Add, apply.Change, u.Name, "takes over the login "+id+": its secret stays, and it gets the permissions of "+u.Profile)
	return nil
}

// adoptable returns the configuration's login with this id, unless a user of the policy has it. In that case the result's Node is nil.
func (r *rollout) adoptable(id string) entry { return cmp.Or(r.outside[id], r.strays[id]) }

// ignoresSharedInbox reports whether a profile serves requests, but may not answer on the default inbox.
func (r *rollout) ignoresSharedInbox(profile string) (serves bool) {
	for _, row := range r.Policy.Rows {
		if !row.Holds(profile) || row.Deny {
			continue
		}
		if to := row.Op.Subject.Source; row.Op.Kind == contract.OpPublish && (to == subject.Inbox+".>" || to == ">") {
			return false
		}
		serves = serves || row.Short == "serve"
	}
	return serves
}

// identityKeys are the fields that a user's entry in the configuration keeps when the policy adopts it.
var identityKeys = []string{"user", "username", "pass", "password", "nkey", "proxy_required"}

// adoptedIdentity returns the identity fields of an adopted entry as written, so that a password can stay a variable. If the entry is
// outside the policy's marker comments, it is scheduled to move between them.
func (r *rollout) adoptedIdentity(l *login) (string, error) {
	e, moved := r.inside[l.ID]
	if !moved {
		e = r.outside[l.ID]
		r.draft.cuts = append(r.draft.cuts, e)
	}
	switch name := "login " + l.ID; {
	case e.place.account != l.Account:
		return "", refusal(e.At, name+" is in account "+e.place.account+", and "+l.User+" belongs in "+l.Account, "apply does not move an adopted login")
	case !moved && slices.ContainsFunc(r.conf.marked, func(c *section) bool { return c.holds(e.span) }):
		return "", refusal(e.At, name+" belongs to another policy", "move its line outside that policy's marks, and take it out of that policy")
	case len(e.span.Children) == 0:
		return "", refusal(e.At, name+" is listed through a variable", "write its entry directly in the list")
	case slices.ContainsFunc(r.conf.anonymous(), func(n *natsconf.Node) bool { return n.Text() == l.ID }):
		return "", refusal(e.At, name+" is the no_auth_user: clients without a login would get its profile", "give those a user of their own")
	case l.Protected && e.Get("password").Text() == "":
		return "", refusal(e.At, name+" has lost its password, and apply keeps no copy", "put it back, or use --renew "+l.User)
	}
	l.Protected = e.Get("password").Text() != ""
	var fields []string
	for _, field := range e.span.Children {
		if slices.Contains(identityKeys, strings.ToLower(field.Key)) {
			fields = append(fields, r.conf.text(field))
		}
	}
	return strings.Join(fields, ", "), nil
}
