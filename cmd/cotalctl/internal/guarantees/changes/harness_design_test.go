//go:build integration && unix

package changes

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// design is what a team wants, in terms that both a policy and a contract have. Its accounts are app and acme.
type design struct {
	policy       string // its name, by default shop
	accounts     []string
	environments []string
	streams      map[string]settings // with the keys of a policy
	profiles     map[string]*profile
	export       string // a subject that app exports to acme
}

type settings = map[string]any

type profile struct {
	account            string
	publish, subscribe []string // {rooms} is a parameter with a list
	request, serve     string
	consume            *consumer
	networks           []string
	users              []string // by default only ann
}

type consumer struct {
	stream, name, filter string
	ofClient             bool // the client creates it
}

// shop is the design from which each check starts.
func shop() design {
	return design{
		accounts: []string{"app"},
		streams:  map[string]settings{"ORDERS": {"subjects": []string{"orders.>"}}},
		profiles: map[string]*profile{
			"till":   {publish: []string{"orders.>", "news"}},
			"packer": {publish: []string{"packed"}, consume: &consumer{stream: "ORDERS", name: "packing", filter: "orders.>"}},
		},
	}
}

func (p *profile) hasRooms() bool { return strings.Contains(strings.Join(p.publish, " "), "{rooms}") }

// stated leaves out the keys whose values are empty.
func stated(all settings) settings {
	maps.DeleteFunc(all, func(_ string, value any) bool { return slices.Contains([]string{"", "[]", "map[]"}, fmt.Sprint(value)) })
	return all
}

func (d design) asPolicy() map[string]any {
	profiles := settings{"root": settings{"admin": true}}
	users := settings{"root": []string{"ann"}}
	for name, p := range d.profiles {
		lines := stated(settings{"account": p.account, "publish": p.publish, "subscribe": p.subscribe, "request": p.request, "serve": p.serve,
			"source_networks": p.networks})
		if c := p.consume; c != nil {
			lines["consume"] = settings{"stream": c.stream, "consumer": c.name, "filter": c.filter, "create": c.ofClient}
		}
		if p.hasRooms() {
			lines["params"] = settings{"rooms": "list"}
		}
		profiles[name] = lines
		users[name] = p.users
		if p.users == nil {
			users[name] = []string{"ann"}
		}
	}
	policy := stated(settings{"policy": cmp.Or(d.policy, "shop"), "accounts": d.accounts, "environments": d.environments, "streams": d.streams,
		"profiles": profiles, "users": stated(users)})
	if d.export != "" {
		policy["exports"] = []settings{{"stream": d.export, "from": "app", "to": []string{"acme"}}}
	}
	return map[string]any{"policy.yaml": policy}
}

func (d design) asContract() map[string]any {
	place := settings{"*": "app"}
	streams := settings{}
	for name, keys := range d.streams {
		stream := maps.Clone(keys)
		stream["name"] = name
		stream["update"] = true
		place[name] = cmp.Or[any](keys["account"], "app")
		delete(stream, "account")
		streams[name] = stream
	}
	profiles := settings{}
	consumers := settings{}
	var rows []settings
	for _, name := range sorted.Keys(d.profiles) {
		p := d.profiles[name]
		place[name] = cmp.Or(p.account, "app")
		keys := stated(settings{"source_networks": p.networks})
		if p.hasRooms() {
			keys["params"] = settings{"rooms": settings{"list": "word"}}
		}
		profiles[name] = keys
		if c := p.consume; c != nil {
			consumers[c.name] = settings{"name": c.name, "stream": c.stream, "filter": c.filter, "standing": !c.ofClient, "ack": "explicit"}
		}
		rows = append(rows, p.rows(name)...)
	}
	if d.export != "" {
		rows = append(rows, settings{"id": "SHARE", "share": settings{"type": "stream", "subject": d.export, "from": "app", "to": []string{"acme"}}})
	}
	return map[string]any{
		"contract/contract.yaml": settings{"contract": "shop", "base": true, "grammars": settings{"word": settings{"token": "[a-z]+"}},
			"topologies": settings{"flat": settings{"default": true, "accounts": d.accounts, "place": place}}},
		"contract/resources.yaml":    stated(settings{"streams": streams, "consumers": consumers}),
		"contract/profiles/all.yaml": profiles,
		"contract/rows.yaml":         rows,
	}
}

func (p *profile) rows(name string) (rows []settings) {
	for _, subject := range slices.Concat(p.publish, strings.Fields(p.request)) {
		row := settings{"publish": strings.ReplaceAll(subject, "{rooms}", "{room}")}
		if row["publish"] != subject {
			row["each"] = []string{"rooms as room"}
		}
		rows = append(rows, row)
	}
	for _, subject := range p.subscribe {
		rows = append(rows, settings{"subscribe": subject})
	}
	if p.serve != "" {
		rows = append(rows, settings{"serve": settings{"subject": p.serve, "queue": name}})
	}
	if c := p.consume; c != nil {
		verbs := []string{"info", "next", "ack"}
		if c.ofClient {
			verbs = append(verbs, "create")
		}
		rows = append(rows, settings{"consume": settings{"durable": c.name, "verbs": verbs}})
	}
	for i, row := range rows {
		row["id"] = fmt.Sprint(strings.ToUpper(name), "-", i)
		row["profile"] = name
	}
	return rows
}
