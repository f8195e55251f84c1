//go:build integration

package traffic_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

const (
	password = "secret"
	leafPort = 7422 // only in the files; the hub really listens on a free port
	// unmapped is a prefix that the served accounts map away. With it an observer reaches a subject that is itself mapped, as a reply of
	// the server does.
	unmapped = "_UNMAPPED."
)

// confText writes an object in the syntax of a server configuration. Below the given depth it writes JSON.
func confText(o object, indent string, depth int) string {
	var b strings.Builder
	for _, key := range sorted.Keys(o) {
		inner, isBlock := o[key].(object)
		list, isList := o[key].([]object)
		switch {
		case isBlock && depth > 1:
			fmt.Fprintf(&b, "%s%s {\n%s%s}\n", indent, key, confText(inner, indent+"  ", depth-1), indent)
		case isList:
			fmt.Fprintf(&b, "%s%s: [\n", indent, key)
			for _, item := range list {
				fmt.Fprintf(&b, "%s  %s\n", indent, toJSON(item))
			}
			fmt.Fprintf(&b, "%s]\n", indent)
		default:
			fmt.Fprintf(&b, "%s%s: %s\n", indent, key, toJSON(o[key]))
		}
	}
	return b.String()
}

func serverConf(e *estate) object {
	conf := object{"host": "127.0.0.1", "port": 4222, "server_name": "hub"}
	if slices.ContainsFunc(e.Accounts, func(a account) bool { return a.JetStream }) {
		conf["jetstream"] = object{"max_memory_store": 1 << 28, "max_file_store": 1 << 28}
	}
	return conf
}

// hubConf writes the main configuration. served adds what the observers need.
func hubConf(e *estate, served bool) string {
	conf, accounts := serverConf(e), object{}
	for _, a := range e.withLink().Accounts {
		accounts[a.ID] = confAccount(a, served)
	}
	conf["accounts"] = accounts
	if e.Leaf != nil {
		conf["leafnodes"] = object{"host": "127.0.0.1", "port": leafPort}
	}
	if e.NoAuthUser != nil {
		conf["no_auth_user"] = *e.NoAuthUser
	}
	if e.Callout != nil {
		accounts[calloutUser] = object{"users": []object{confUser(calloutUser, nil)}}
		bypass := []string{calloutUser}
		for _, l := range confLogins(e) {
			if l.user != "" && l.id != guestUser && l.account != leafAccount && (served || l.id != observer) && !slices.Contains(e.Callout.Delegated, l.id) {
				bypass = append(bypass, l.user)
			}
		}
		conf["authorization"] = object{"auth_callout": object{"issuer": keyOf(nkeys.PrefixByteAccount, calloutUser).public, "account": calloutUser,
			"auth_users": bypass}}
	}
	return confText(conf, "", 3)
}

// withLink returns the estate with the login of the leaf node as an ordinary user. The shared inbox can always cross the link, because
// the test sends its round trips there.
func (e *estate) withLink() *estate {
	if e.Leaf == nil {
		return e
	}
	c := e.clone()
	r := &c.Leaf.Link
	for _, allow := range []*[]string{&r.Pub, &r.Sub} {
		if len(*allow) > 0 {
			*allow = append(*allow, sharedInbox+".>")
		}
	}
	hub := c.account(c.Leaf.Hub)
	hub.Users = append(hub.Users, user{ID: linkUser, Rights: r})
	return c
}

func leafConf(e *estate, served bool, port int) string {
	remote := object{"url": fmt.Sprintf("nats-leaf://%s:%s@127.0.0.1:%d", linkUser, password, port), "account": leafAccount}
	put(remote, "deny_imports", e.Leaf.DenyImports)
	put(remote, "deny_exports", e.Leaf.DenyExports)
	return confText(object{"host": "127.0.0.1", "port": 4223, "server_name": "leaf", "leafnodes": object{"remotes": []object{remote}},
		"accounts": object{leafAccount: confAccount(account{ID: leafAccount, Users: e.Leaf.Users}, served)}}, "", 3)
}

func confAccount(a account, served bool) object {
	o := object{}
	var users, exports, imports []object
	for _, u := range a.Users {
		users = append(users, confUser(u.ID, u.Rights))
	}
	if served {
		users = append(users, confUser(observer+"-"+a.ID, &rights{Pub: []string{">"}, Sub: []string{">"}}))
	}
	for _, x := range a.Exports {
		entry := object{shareKind(x.Service): x.Subject}
		if exports = append(exports, entry); x.Private {
			entry["accounts"] = x.To
		}
	}
	for _, im := range a.Imports {
		entry := object{shareKind(im.Service): object{"account": im.From, "subject": im.Subject}}
		if imports = append(imports, entry); im.Local != nil {
			entry["to"] = *im.Local
		} else if im.Prefix != nil {
			entry["prefix"] = *im.Prefix
		}
	}
	put(o, "users", users)
	put(o, "exports", exports)
	put(o, "imports", imports)
	if len(a.Mappings) > 0 {
		o["mappings"] = confMappings(a.mappings(served))
	}
	if a.JetStream {
		o["jetstream"] = "enabled"
	}
	if a.Defaults != nil {
		o["default_permissions"] = confPermissions(a.Defaults)
	}
	if a.Closed {
		o["limits"] = object{"max_connections": connectionLimit(served)}
	}
	return o
}

// connectionLimit is the limit of a closed account. The observer takes the one connection of the served account.
func connectionLimit(served bool) int64 {
	if served {
		return 1
	}
	return 0
}

func (a *account) mappings(served bool) []mapping {
	list := slices.Clone(a.Mappings)
	for _, root := range roots {
		if served && len(a.Mappings) > 0 {
			list = append(list, mapping{From: unmapped + root + ".>", To: []string{root + ".>"}})
		}
	}
	return list
}

func confMappings(list []mapping) object {
	o := object{}
	for _, m := range list {
		var weighted []object
		for _, to := range m.To {
			weighted = append(weighted, object{"destination": to, "weight": "50%"})
		}
		if o[m.From] = m.To[0]; m.Half {
			o[m.From] = weighted
		}
	}
	return o
}

func shareKind(service bool) string {
	if service {
		return "service"
	}
	return "stream"
}

func confUser(name string, r *rights) object {
	o := object{"user": name, "password": password}
	if r != nil {
		o["permissions"] = confPermissions(r)
	}
	return o
}

func confPermissions(r *rights) object {
	o := object{}
	for key, lists := range map[string][2][]string{"publish": {r.Pub, r.PubDeny}, "subscribe": {r.Sub, r.SubDeny}} {
		direction := object{}
		put(direction, "allow", lists[0])
		put(direction, "deny", lists[1])
		if len(direction) > 0 {
			o[key] = direction
		}
	}
	if r.Responses {
		o["allow_responses"] = object{"max": mostResponses}
	}
	return o
}

func confLogins(e *estate) (list []login) {
	accounts := slices.Clone(e.withLink().Accounts)
	if e.Leaf != nil {
		accounts = append(accounts, account{ID: leafAccount, Users: e.Leaf.Users})
	}
	for _, a := range accounts {
		list = append(list, login{id: observer, account: a.ID, user: observer + "-" + a.ID})
		for _, u := range a.Users {
			l := login{id: u.ID, name: u.ID, account: a.ID, user: u.ID, unnamed: e.Template}
			if r := a.rightsOf(u); r != nil {
				l.rights = *r
			}
			if e.Callout != nil && slices.Contains(e.Callout.Delegated, u.ID) {
				l.account, l.rights, l.unnamed = e.Accounts[0].ID, guestRights, true
			}
			if list = append(list, l); e.NoAuthUser != nil && *e.NoAuthUser == u.ID {
				l.id, l.user = anonymous, ""
				list = append(list, l)
			}
		}
	}
	if e.Callout != nil {
		list = append(list, login{id: guestUser, name: guestUser, account: e.Accounts[0].ID, user: guestUser, rights: guestRights, unnamed: true})
	}
	return list
}

// streamsOf returns the streams as the JetStream API takes them.
func streamsOf(e *estate) (list []storedStream) {
	for _, a := range e.Accounts {
		for _, s := range a.Streams {
			config := s.settings()
			config["name"] = s.Name
			if config["subject_delete_marker_ttl"] != nil {
				config["subject_delete_marker_ttl"] = time.Minute
			}
			var sources []object
			for _, name := range s.Sources {
				source := object{"name": name}
				if sources = append(sources, source); s.SourceTransform != nil {
					source["subject_transforms"] = []*transform{s.SourceTransform}
				}
			}
			put(config, "sources", sources)
			if s.Mirror != nil {
				config["mirror"] = object{"name": *s.Mirror}
			}
			config["republish"], config["subject_transform"] = s.Republish, s.Transform
			list = append(list, storedStream{a.ID, s.Name, config})
		}
	}
	return list
}

// settings returns the keys that a policy and the JetStream API have in common.
func (s stream) settings() object {
	o := object{"storage": "memory"}
	put(o, "subjects", s.Subjects)
	for _, key := range s.Settings {
		o[key] = streamSettings[key]
	}
	return o
}
