package survey

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

// configuration writes the accounts and connected logins of a server without JWTs in the syntax of its configuration, so that they are
// read as any other.
func configuration(known map[string]*account, connected []census.Connection) string {
	logins, system := map[string][]string{}, ""
	for _, c := range connected {
		if account := cmp.Or(c.Account, natsconf.GlobalAccount); c.User != "" {
			logins[account] = append(logins[account], "{user: "+natsconf.Literal(c.User)+"}")
		}
	}
	for name, a := range known {
		if a.System {
			system = name
		}
	}
	var b strings.Builder
	fmt.Fprintf(&b, "jetstream {}\nsystem_account: %s\n", natsconf.Literal(cmp.Or(system, "$SYS")))
	fmt.Fprintf(&b, "authorization {users: %s}\naccounts {\n", list(sorted.Set(logins[natsconf.GlobalAccount])))
	for _, name := range sorted.Keys(known) {
		if a := known[name]; name != natsconf.GlobalAccount {
			fmt.Fprintf(&b, "%s: {jetstream: %t, users: %s, exports: %s, imports: %s, mappings: %s}\n", natsconf.Literal(name), a.JetStream,
				list(sorted.Set(logins[name])), a.exports(), a.imports(system), a.mappings())
		}
	}
	fmt.Fprintf(&b, "}\nmappings: %s\n", cmp.Or(known[natsconf.GlobalAccount], &account{}).mappings())
	return b.String()
}

func list(items []string) string { return "[" + strings.Join(items, ", ") + "]" }

// builtIn reports whether a subject is one of those that the server itself shares from the system account.
func builtIn(subject jwt.Subject) bool {
	return strings.HasPrefix(string(subject), "$SYS.") || strings.HasPrefix(string(subject), "$JS.")
}

func (a *account) exports() string {
	var items []string
	for _, e := range a.Exports {
		if a.System && builtIn(e.Subject) {
			continue
		}
		item := fmt.Sprintf("{%s: %s", e.Type, natsconf.Literal(string(e.Subject)))
		if len(e.Approved) > 0 {
			item += ", accounts: " + list(slice.Map(sorted.Set(e.Approved), func(name string) string { return natsconf.Literal(name) }))
		}
		if e.ResponseType != "" {
			item += ", response_type: " + natsconf.Literal(string(e.ResponseType))
		}
		if e.AccountTokenPosition > 0 {
			item += fmt.Sprint(", account_token_position: ", e.AccountTokenPosition)
		}
		items = append(items, item+"}")
	}
	return list(sorted.Set(items))
}

func (a *account) imports(system string) string {
	var items []string
	for _, i := range a.Imports {
		if i.Account == system && builtIn(i.Subject) {
			continue
		}
		item := fmt.Sprintf("{%s: {account: %s, subject: %s}", i.Type, natsconf.Literal(i.Account), natsconf.Literal(string(i.Subject)))
		if i.LocalSubject != "" && string(i.LocalSubject) != string(i.Subject) {
			item += ", to: " + natsconf.Literal(string(i.LocalSubject))
		}
		items = append(items, item+"}")
	}
	return list(sorted.Set(items))
}

func (a *account) mappings() string {
	var items []string
	for _, from := range sorted.Keys(a.Mappings) {
		var destinations []string
		for _, to := range a.Mappings[from] {
			item := fmt.Sprintf("{destination: %s, weight: %d", natsconf.Literal(to.Subject), to.Weight)
			if to.Cluster != "" {
				item += ", cluster: " + natsconf.Literal(to.Cluster)
			}
			destinations = append(destinations, item+"}")
		}
		if !builtIn(jwt.Subject(from)) { // the server maps the API of its JetStream domain
			items = append(items, natsconf.Literal(from)+": "+list(destinations))
		}
	}
	return "{" + strings.Join(items, ", ") + "}"
}
