package policyfiles_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// This file draws flat policies and splits them. It works on plain YAML, and shares no code with the loader.

type object = map[string]any

func parse(text string) (m object) {
	must.OK(yaml.Unmarshal([]byte(text), &m))
	return m
}

func format(v any) string { return string(must.Get(yaml.Marshal(v))) }

// at returns the map at a path, and creates it if it is missing.
func at(m object, keys ...string) object {
	for _, key := range keys {
		if m[key] == nil {
			m[key] = object{}
		}
		m = m[key].(object)
	}
	return m
}

func items(v any) []any {
	if list, ok := v.([]any); ok || v == nil {
		return list
	}
	return []any{v}
}

type dice struct{ *rand.Rand }

func (d dice) chance(percent int) bool { return d.IntN(100) < percent }

func pick[T any](d dice, from ...T) T { return from[d.IntN(len(from))] }

// add puts an item anywhere in a list. The first may go without brackets.
func (d dice) add(m object, key string, item any) {
	list := items(m[key])
	m[key] = slices.Insert(list, d.IntN(len(list)+1), item)
	if list == nil && d.chance(50) {
		m[key] = item
	}
}

// drawnLines has every operation that a set can have. @ is the account, % a word, and ~ the end of a subject.
var drawnLines = []string{
	`publish: "a.~"`, `publish: "c.~"`, `subscribe: "c.~"`, `subscribe: "star.%.*"`, `subscribe: {subject: "jobs.~", queue: %}`,
	`request: "api.~"`, `request: api.%.get`, `request: {literal: '{"cmd":"%"}'}`, `request: shared.x`, `serve: shared.x`,
	`serve: api.%.>`, `serve: {subject: api.%.get, queue: %, service: %}`, `serve: {subject: old.%, askers: _INBOX}`,
	`consume: A@`, `consume: {stream: A@, filter: "a.{u}.>"}`, `consume: {stream: B@, filter: b.%.>}`,
	`consume: {stream: B@, consumer: many, filter: [b.x.>, b.y.>]}`, `consume: {stream: A@, consumer: %, create: false}`,
	`consume: {stream: A@, consumer: x, create: false, backoff: [1s, 1m], max_deliver: 5}`,
	`consume: {stream: B@, consumer: %, create: false, ack_wait: 1m, max_ack_pending: 3}`,
	`read: B@`, `read: {stream: B@, filter: "b.~"}`, `kv: k@`, `kv: {bucket: k@, keys: "k.~", do: [read, write]}`,
	`object: o@`, `object: {bucket: o@, do: write}`, `inspect: A@`, `inspect: names`, `inspect: all`,
	`manage: {stream: A@, do: [purge, backup]}`, `manage: {bucket: k@, do: create}`, `manage: {stream: A@, consumer: x, do: reset}`,
	`deny: c.%.secret`, `deny: "c.{u}.hidden"`, `rows: {api: CONSUMER.PAUSE.A@.%}`, `rows: {publish: "raw.{u}.%"}`,
}

var (
	operations    = strings.Fields("publish subscribe request serve consume read kv object inspect manage deny rows")
	storeSections = []string{"streams", "buckets", "objects"}
	// otherValues has, for what an environment can change, a value that no flat policy has.
	otherValues = parse(`{replicas: 2, max_age: 9d, max_msgs: 9, ttl: 9h, history: 9, storage: file, placement: {cluster: other},
  expires: 9d, max_payload: 9KiB, max_subscriptions: 99, source_networks: 10.9.0.0/16, connections: 99}`)
)

// some returns a map with the fixed settings and some of the others.
func (d dice) some(fixed string, others ...string) object {
	for _, setting := range others {
		if d.chance(30) {
			fixed += ", " + setting
		}
	}
	return parse("{" + strings.TrimPrefix(fixed, ", ") + "}")
}

// policy draws a flat policy. A few are not valid.
func (d dice) policy() object {
	p := parse("{policy: shop, users: {}}")
	accounts := pick(d, []string{"main"}, []string{"one", "two"})
	replicas := pick(d, "", ", replicas: 3")
	for _, a := range accounts {
		in := "account: " + a + replicas
		at(p, "accounts")[a] = d.some("", "connections: 50")
		at(p, "streams")["A"+a] = d.some(in+", subjects: a.>", "max_age: 1d", "storage: memory", "republish: {src: a.>, dest: feed.>}")
		at(p, "streams")["B"+a] = d.some(in+", subjects: b.>", "max_msgs: 100", "placement: {tags: [ssd]}")
		at(p, "buckets")["k"+a] = d.some(in, "ttl: 1h", "history: 5")
		at(p, "objects")["o"+a] = d.some(in, "ttl: 2h")
	}
	for _, export := range []string{"service: shared.x", "stream: star.>", "service: api.y.>"} {
		if len(accounts) > 1 && d.chance(60) {
			d.add(p, "exports", parse("{from: one, to: [two], "+export+"}"))
		}
	}
	var pool []string // a small one, so that profiles have lines in common
	for range 4 + d.IntN(10) {
		end := pick(d, ">", "x.>", "x.y", "{u}.>", "x.{u}", "y.{v}.z")
		pool = append(pool, strings.NewReplacer("~", end, "%", pick(d, "x", "y")).Replace(pick(d, drawnLines...)))
	}
	for i := range 2 + d.IntN(4) {
		d.profile(p, fmt.Sprint("p", i), pick(d, accounts...), sorted.Set(pool))
	}
	if d.chance(30) {
		at(p, "profiles")["root"] = object{"admin": true, "expires": "1d"}
	}
	return p
}

func (d dice) profile(p object, name, account string, pool []string) {
	profile := d.some("publish: own."+name+", account: "+account, "max_payload: 4KiB", "max_subscriptions: 20",
		"source_networks: 10.0.0.0/8", pick(d, "inbox: shared", "inbox: re."+name))
	if d.chance(80) {
		profile["expires"] = pick(d, "1d", "7d")
	}
	for _, line := range pool {
		for op, item := range parse(strings.ReplaceAll(line, "@", account)) {
			if d.chance(60) {
				d.add(profile, op, item)
			}
		}
	}
	values := object{}
	if strings.Contains(format(profile), "{u}") {
		at(profile, "params")["u"] = "token"
	}
	if strings.Contains(format(profile), "{v}") {
		kind := pick(d, "token", "list", "dotted", "[a-z]{2}")
		at(profile, "params")["v"] = kind
		values["v"] = object{"token": "eu", "list": []any{"eu", "us"}, "dotted": "eu.west", "[a-z]{2}": "eu"}[kind]
	}
	at(p, "profiles")[name] = profile
	for range d.IntN(3) {
		user := pick(d, "ann", "bob")
		at(p, "users", name)[user] = values
		at(p, "tests")[name+"."+user] = object{"can": "publish own." + name, "params": values}
	}
}

// intoSets moves lines into sets. A line goes only into a set all of whose profiles have it.
func (d dice) intoSets(p object) {
	profiles := at(p, "profiles")
	var holders [][]string // of each set
	for i := range 2 + d.IntN(7) {
		names := sorted.Keys(profiles)
		if i > 0 && d.chance(60) {
			names = slices.Clone(pick(d, holders...))
		}
		d.Shuffle(len(names), func(a, b int) { names[a], names[b] = names[b], names[a] })
		names = names[:1+d.IntN(len(names))]
		holders = append(holders, names)
		set := d.takeCommon(profiles, names)
		for j := range i {
			inner := fmt.Sprint("s", j)
			wider := slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(holders[j], name) })
			if wider || at(p, "sets")[inner] == nil || d.chance(30) {
				continue
			}
			d.add(set, "sets", inner)
			for _, name := range names {
				if d.chance(70) { // otherwise the profile has it by two ways
					remove(at(profiles, name), "sets", inner)
				}
			}
		}
		if len(set) > 0 {
			at(p, "sets")[fmt.Sprint("s", i)] = set
			for _, name := range names {
				d.add(at(profiles, name), "sets", fmt.Sprint("s", i))
			}
		}
	}
}

func equalTo(item any) func(any) bool {
	return func(other any) bool { return fmt.Sprint(other) == fmt.Sprint(item) }
}

func remove(m object, key string, item any) {
	m[key] = slices.DeleteFunc(slices.Clone(items(m[key])), equalTo(item))
	if len(items(m[key])) == 0 {
		delete(m, key)
	}
}

// takeCommon returns some of what all named profiles have, and mostly removes it from them.
func (d dice) takeCommon(profiles object, names []string) object {
	set := object{}
	for _, key := range slices.Concat(operations, []string{"params"}) {
		for _, item := range items(at(profiles, names[0])[key]) {
			lacks := func(name string) bool { return !slices.ContainsFunc(items(at(profiles, name)[key]), equalTo(item)) }
			if slices.ContainsFunc(names, lacks) || d.chance(40) {
				continue
			}
			if slices.Contains(operations, key) {
				d.add(set, key, item)
			} else {
				set[key] = item
			}
			for _, name := range names {
				if d.chance(90) {
					remove(at(profiles, name), key, item)
				}
			}
		}
	}
	return set
}

// intoEnvironments rewrites a policy so that only its environment prod has the old meaning.
func (d dice) intoEnvironments(p object) {
	p["environments"] = parse("staging: {replicas: 5, expires: 1h, profiles: {tester: {request: api.x.get}}, users: {tester: [ci]}}")
	prod := at(p, "environments", "prod")
	d.intoDefaults(p, prod)
	for _, section := range []string{"profiles", "users", "tests"} {
		for _, name := range sorted.Keys(at(p, section)) {
			if d.chance(25) {
				at(prod, section)[name] = at(p, section)[name]
				delete(at(p, section), name)
			}
		}
	}
	for _, name := range sorted.Keys(at(p, "profiles")) {
		if at(p, "users")[name] == nil && d.chance(50) {
			at(p, "users")[name] = []any{"replaced"}
			if at(prod, "users")[name] == nil {
				at(prod, "users")[name] = []any{}
			}
		}
	}
	for _, section := range slices.Concat(storeSections, []string{"profiles", "accounts"}) {
		for _, name := range sorted.Keys(at(p, section)) {
			entry := at(p, section, name)
			for _, key := range sorted.Keys(entry) {
				if otherValues[key] != nil && (key != "replicas" || prod[key] == nil) && d.chance(50) {
					at(prod, section, name)[key] = entry[key]
					d.spoil(entry, key)
				}
			}
		}
	}
}

// spoil removes a setting, or gives it a value that the environment must replace.
func (d dice) spoil(entry object, key string) {
	entry[key] = otherValues[key]
	if d.chance(50) {
		delete(entry, key)
	}
}

// intoDefaults lets an environment state the replicas and the lifetime for all.
func (d dice) intoDefaults(p, env object) {
	if strings.Contains(format(p["streams"]), "replicas") && d.chance(60) {
		env["replicas"] = 3
		for _, section := range storeSections {
			for _, store := range sorted.Values(at(p, section)) {
				d.spoil(store.(object), "replicas")
			}
		}
	}
	profiles := sorted.Values(at(p, "profiles"))
	if !slices.ContainsFunc(profiles, func(profile any) bool { return profile.(object)["expires"] == nil }) {
		env["expires"] = "7d"
		for _, profile := range profiles {
			maps.DeleteFunc(profile.(object), func(key string, v any) bool { return key == "expires" && v == "7d" })
		}
	}
}

// intoFiles returns the texts of policy.yaml and of what it includes, by name.
func (d dice) intoFiles(p object) map[string]string {
	names := []string{"policy.yaml"}
	for i := range 1 + d.IntN(7) {
		names = append(names, fmt.Sprintf("%sf%d.yaml", pick(d, "", "teams/", "teams/deep/"), i))
	}
	files := object{names[0]: object{"policy": p["policy"], "accounts": p["accounts"], "users": object{}}}
	scatter := func(from object, prefix ...string) {
		somewhere := func() object { return at(at(files, pick(d, names...)), prefix...) }
		for _, key := range sorted.Keys(from) {
			switch {
			case key == "policy", key == "environments", key == "accounts" && prefix == nil:
			case key == "replicas", key == "expires":
				somewhere()[key] = from[key]
			case key == "exports":
				for _, export := range items(from[key]) {
					d.add(somewhere(), key, export)
				}
			default:
				for _, name := range sorted.Keys(at(from, key)) {
					at(somewhere(), key)[name] = at(from, key)[name]
				}
			}
		}
	}
	scatter(p)
	for _, env := range sorted.Keys(at(p, "environments")) {
		at(files, names[0], "environments", env)
		scatter(at(p, "environments", env), "environments", env)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return files[name] == nil })
	for i, name := range names[1:] {
		for range 1 + d.IntN(2) {
			from := pick(d, names[:i+1]...)
			pattern := strings.Repeat("../", strings.Count(from, "/")) + name
			if from == names[0] && d.chance(50) {
				pattern = path.Join(path.Dir(name), "*.yaml")
			}
			d.add(at(files, from), "include", pattern)
		}
	}
	texts := map[string]string{}
	for name, file := range files {
		texts[name] = format(file)
	}
	return texts
}
