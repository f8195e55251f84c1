package conf

import (
	"cmp"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

// adopt gives u, a user of the policy, the login with this id that already exists in the configuration.
func (r *planner) adopt(u contract.User, id string) error {
	e := r.adoptable(id)
	switch {
	case e.Node == nil:
		return refusal(r.conf.Root.At, "there is no login "+id+" to adopt outside the marks",
			cmp.Or(source.Suggest(id, sorted.Keys(r.outside)), "name the user or nkey of an entry in a list of users"))
	case u.Key != "" && u.Key != id:
		return refusal(u.Pos, "user "+u.Name+" has a key of its own and cannot take the login "+id, "leave out key")
	}
	p := r.Policy.Profiles[u.Profile]
	for _, note := range append(apply.AdoptionNotes(r.Policy, p), r.lostListeners(e, p)...) {
		r.say(apply.Look, apply.Note, u.Name, note)
	}
	if apply.GainsConnectionType(texts(e.Get("allowed_connection_types")), p) {
		r.say(apply.Look, apply.Widens, u.Name, "would lose its connection types; write connection_types, or keep it as found")
	}
	if why := apply.StaleCeiling(p, r.permissionsOf(e)); why != "" {
		r.say(apply.Look, apply.Widens, u.Name, why)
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
func (r *planner) adoptable(id string) entry { return cmp.Or(r.outside[id], r.strays[id]) }

// lostListeners names the listeners of the server on which a login is accepted now, but not with the profile.
func (r *planner) lostListeners(e entry, p *contract.Profile) (notes []string) {
	allowed := texts(e.Get("allowed_connection_types"))
	for _, via := range []struct{ kind, listener, name string }{{contract.ViaStandard, "", "the client port"}, {contract.ViaMQTT, "mqtt", "MQTT"},
		{contract.ViaWebSocket, "websocket", "WebSocket"}, {contract.ViaLeaf, "leafnodes port", "the port for leaf nodes"},
		{contract.ViaLeaf, "leafnodes listen", "the port for leaf nodes"}} {
		had := allowed == nil || slices.ContainsFunc(allowed, func(kind string) bool { return strings.EqualFold(kind, via.kind) })
		if had && !p.ConnectsVia(via.kind) && r.conf.Root.Get(strings.Fields(via.listener)...) != nil {
			notes = append(notes, "can no longer log in over "+via.name+", unless connection_types has "+strings.ToLower(via.kind))
		}
	}
	return notes
}

// keptComment returns the comment that an adopted login had, to follow apply's own.
func (r *planner) keptComment(l *login) string {
	if e, moved := r.inside[l.ID]; moved {
		rest, _, _ := strings.Cut(r.conf.texts[e.span.File][e.span.End:], "\n")
		if own := entryComment().FindString(rest); own != "" && strings.HasPrefix(rest[len(own):], " #") {
			return strings.TrimSpace(rest[len(own):])
		}
		return ""
	}
	if _, comment := r.conf.cut(r.outside[l.ID].span); comment != "" {
		return "# " + comment
	}
	return ""
}

// listOutsiders adds the other logins of the accounts in which the policy has profiles.
func (r *planner) listOutsiders() error {
	r.plan.Outside = []apply.Outsider{}
	used := map[string]bool{}
	for _, p := range apply.Profiles(r.Policy) {
		used[r.accounts[r.topology.Account(p.Name, p.Home)]] = true
	}
	for _, e := range sorted.Values(r.outside) {
		if !used[e.place.account] || slices.ContainsFunc(r.draft.cuts, func(cut entry) bool { return cut.span == e.span }) {
			continue
		}
		r.plan.AddOutsider(e.id(), e.place.account, r.permissionsOf(e))
	}
	return nil
}

// permissionsOf returns a login's own permissions, or else its account's defaults.
func (r *planner) permissionsOf(e entry) jwt.Permissions {
	n := cmp.Or(e.Get("permissions"), r.conf.block(e.place.account).Get("default_permissions"))
	return jwt.Permissions{Pub: readDirection(n.Get("publish")), Sub: readDirection(n.Get("subscribe")),
		Resp: natsconf.User{Permissions: n}.Responses()}
}

// identityKeys are the fields that a user's entry in the configuration keeps when the policy adopts it.
var identityKeys = []string{"user", "username", "pass", "password", "nkey", "proxy_required"}

// adoptedIdentity returns the identity fields of an adopted entry as written, so that a password can stay a variable. If the entry is
// outside the policy's marker comments, it is scheduled to move between them.
func (r *planner) adoptedIdentity(l *login) (string, error) {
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
	return r.identityOf(e), nil
}

func (r *planner) identityOf(e entry) string {
	var fields []string
	for _, field := range e.span.Children {
		if slices.Contains(identityKeys, strings.ToLower(field.Key)) {
			fields = append(fields, r.conf.text(field))
		}
	}
	return strings.Join(fields, ", ")
}
