package diff

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// clause is one statement of a design. op is an operation of a policy, or one of those below.
//
//	profile, user, restriction   a profile, which is a user in a configuration; a listed user; a setting in text
//	stream, bucket, setting      a store; a setting in text
//	subject, source              what a stream captures; the stream in text that it copies
//	durable                      consume with a declared consumer
//	queue                        subscribe in one group
//	export, default              a subject for another account; one of the default permissions
type clause struct{ op, who, store, subject, text string }

func (c clause) is(ops string) bool { return slices.Contains(strings.Fields(ops), c.op) }

// filters returns what a consumer selects. Spaces separate several.
func (c clause) filters() []string { return strings.Fields(cmp.Or(c.subject, ">")) }

// design is a deployment that is written as a policy, or as a configuration with files for its streams and consumers.
type design struct {
	policy  bool
	clauses []clause
}

func (d design) form() string {
	return map[bool]string{true: "policy", false: "configuration"}[d.policy]
}

func (d design) all(ops string) []clause {
	return slice.Filter(d.clauses, func(c clause) bool { return c.is(ops) })
}

// of returns the clauses about a profile or store.
func (d design) of(name string) design {
	return design{d.policy, slice.Filter(d.clauses, func(c clause) bool { return c.who == name || c.store == name })}
}

func (d design) plus(c clause) design {
	return design{d.policy, slice.AppendNew(slices.Clone(d.clauses), c)}
}

// minus removes a clause, and those that depend on it.
func (d design) minus(gone clause) design {
	return design{d.policy, slices.DeleteFunc(slices.Clone(d.clauses), func(c clause) bool {
		return c == gone || gone.is("profile") && c.who == gone.who || gone.is("stream bucket") && (c.store == gone.store || c.text == gone.store)
	})}
}

func (d design) hasParameter(who string) bool {
	return slices.ContainsFunc(d.of(who).clauses, func(c clause) bool { return strings.Contains(c.subject, "{user}") })
}

func (d design) String() (text string) {
	files := d.files()
	for _, name := range sorted.Keys(files) {
		text += fmt.Sprintf("\n  %s: %s", name, strings.Join(strings.Fields(files[name]), " "))
	}
	return text
}

// textOf writes JSON that the server's parser accepts too.
func textOf(value any) string { return strings.ReplaceAll(jsonOf(value), `\u003e`, ">") }

// push appends to the list at a path such as "a/b", and creates what is missing.
func push(o object, path string, values ...any) {
	key, rest, nested := strings.Cut(path, "/")
	if !nested {
		list, _ := o[key].([]any)
		o[key] = append(list, values...)
		return
	}
	push(inside(o, key), rest, values...)
}

func inside(o object, key string) object {
	if o[key] == nil {
		o[key] = object{}
	}
	return o[key].(object)
}

func withoutEmpty(o object) object {
	maps.DeleteFunc(o, func(_ string, v any) bool { return v == "" })
	return o
}

func (d design) files() map[string]string {
	if d.policy {
		return map[string]string{"p.yaml": `{"policy":"shop",` + textOf(d.asPolicy())[1:]}
	}
	files := map[string]string{"nats.conf": d.asConfiguration()}
	for _, c := range d.all("stream bucket") {
		files[c.store+".json"] = textOf(d.streamJSON(c))
	}
	for _, c := range d.all("durable") {
		files[c.who+c.store+".yaml"] = nackResource("Consumer", object{"streamName": c.store, "durableName": c.who, "filterSubject": c.subject})
	}
	return files
}

// asPolicy leaves out the name. That must come first, or diff does not recognise an invalid policy as one.
func (d design) asPolicy() object {
	policy := object{}
	for _, c := range d.all("stream bucket") {
		inside(policy, c.op+"s")[c.store] = d.storeSettings(c.store)
	}
	for _, c := range d.all("export") {
		policy["accounts"] = []string{"main", "partner"}
		push(policy, "exports", object{"stream": c.subject, "from": "main", "to": "partner"})
	}
	for _, c := range slice.Filter(d.clauses, func(c clause) bool { return c.who != "" }) {
		profile := inside(inside(policy, "profiles"), c.who)
		switch c.op {
		case "profile":
		case "user":
			push(policy, "users/"+c.who, c.text)
		case "restriction":
			maps.Copy(profile, objectOf(c.text))
		case "read", "consume":
			line := object{"stream": c.store, "filter": c.subject}
			if len(c.filters()) > 1 {
				line["filter"] = c.filters()
			}
			push(profile, c.op, withoutEmpty(line))
		case "durable":
			push(profile, "consume", withoutEmpty(object{"stream": c.store, "filter": c.subject, "create": false}))
		case "kv":
			push(profile, "kv", withoutEmpty(object{"bucket": c.store, "keys": c.subject, "do": c.text}))
		case "queue":
			push(profile, "subscribe", object{"subject": c.subject, "queue": "workers"})
		default:
			push(profile, c.op, c.subject)
		}
	}
	return policy
}

func (d design) storeSettings(name string) object {
	store := object{}
	for _, c := range d.of(name).clauses {
		switch {
		case c.is("subject"):
			push(store, "subjects", c.subject)
		case c.is("setting"):
			maps.Copy(store, objectOf(c.text))
		case c.is("source") && d.policy:
			push(store, "sources", c.text)
		case c.is("source"):
			push(store, "sources", withoutEmpty(object{"name": c.text, "filter_subject": c.subject}))
		}
	}
	return store
}

func (d design) streamJSON(c clause) object {
	config := object{"name": c.store, "retention": "limits", "storage": "file"}
	if c.is("bucket") {
		config = object{"name": "KV_" + c.store, "subjects": []string{"$KV." + c.store + ".>"}, "allow_direct": true, "allow_rollup_hdrs": true}
	}
	return with(config, inNanoseconds(d.storeSettings(c.store)))
}

func (d design) asConfiguration() string {
	app := object{"jetstream": "enabled"}
	partner := objectOf("users: [{user: partner, password: secret}]")
	for _, c := range d.clauses {
		switch c.op {
		case "profile":
			push(app, "users", d.configuredUser(c.who))
		case "default":
			push(app, "default_permissions/publish", c.subject)
		case "export":
			push(app, "exports", object{"stream": c.subject})
			push(partner, "imports", object{"stream": object{"account": "APP", "subject": c.subject}})
		}
	}
	return jetStreamConf + "accounts: " + textOf(object{"APP": app, "PARTNER": partner}) + "\n"
}

// configuredUser writes the permissions as people do by hand.
func (d design) configuredUser(who string) object {
	const publish = "permissions/publish/allow"
	const subscribe = "permissions/subscribe/allow"
	user := object{"user": who, "password": "secret"}
	for _, c := range d.of(who).clauses {
		filter := cmp.Or(c.subject, ">")
		consumer := c.store + "." + who
		switch c.op {
		case "restriction":
			maps.Copy(user, objectOf(c.text))
		case "publish", "request":
			push(user, publish, c.subject)
		case "subscribe", "serve":
			push(user, subscribe, c.subject)
		case "queue":
			push(user, subscribe, c.subject+" workers")
		case "deny":
			push(user, "permissions/publish/deny", c.subject)
			push(user, "permissions/subscribe/deny", c.subject)
		case "read":
			push(user, publish, "$JS.API.CONSUMER.CREATE."+c.store+".*."+filter)
		case "consume":
			push(user, publish, "$JS.API.CONSUMER.CREATE."+consumer+"."+filter)
			fallthrough
		case "durable":
			push(user, publish, "$JS.API.CONSUMER.MSG.NEXT."+consumer, "$JS.ACK."+consumer+".>")
		case "kv":
			prefix := map[string]string{"read": "$JS.API.DIRECT.GET.KV_" + c.store + "."}[c.text]
			push(user, publish, prefix+"$KV."+c.store+"."+filter)
		}
		if c.is("request read consume durable kv") {
			push(user, subscribe, "_INBOX_"+who+".>")
		}
		if c.is("serve") {
			inside(user, "permissions")["allow_responses"] = true
		}
	}
	return user
}
