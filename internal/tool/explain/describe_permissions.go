package explain

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Minor verbs. They are omitted for a store that also has another verb, because clients need these subjects as part of other calls.
const (
	looksAt = "looks at"
	paces   = "answers flow control of"
	answers = "acknowledges messages of"
)

// requestWords has the words for the requests that their effect does not describe well.
var requestWords = map[string]string{
	"consumer.next":     "pulls from CONSUMER of",
	"consumer.delete":   "deletes CONSUMER of",
	"stream.create":     "creates",
	"stream.update":     "reconfigures",
	"stream.delete":     "deletes",
	"stream.purge":      "purges",
	"stream.msg-delete": "deletes messages of",
	"stream.snapshot":   "backs up",
	"stream.restore":    "restores",
}

func wordsFor(r *jsmodel.Request) string {
	switch {
	case requestWords[r.Verb] != "":
		return requestWords[r.Verb]
	case r.Does(jsmodel.Acknowledges):
		return answers
	case r.Does(jsmodel.Reads | jsmodel.Pulls):
		return "reads"
	case r.Does(jsmodel.Inspects):
		return looksAt
	case r.Does(jsmodel.Paces):
		return paces
	case r.NamesConsumer():
		return "manages CONSUMER of"
	}
	return "manages"
}

// globalActions describes the subjects that name no store.
var globalActions = map[subject.Pattern]action{
	">":                      {verb: "publishes to", object: "every subject, the JetStream API included"},
	"$JS.>":                  {verb: "reads, changes and deletes", object: "any stream or bucket"},
	subject.API + ">":        {verb: "reads, changes and deletes", object: "any stream or bucket"},
	jsmodel.StreamList.On():  {verb: "asks for", object: "the list of streams"},
	jsmodel.StreamNames.On(): {verb: "asks for", object: "the list of streams"},
	jsmodel.AccountInfo.On(): {verb: "asks for", object: "JetStream usage"},
	doctor.SubjectUserInfo:   {verb: "asks for", object: "its own permissions"},
}

// action is a permission in words: "reads", "bucket sessions", " (keys alice.>)".
type action struct{ verb, object, part string }

func wild(token string) bool { return token == "*" || token == ">" }

// publishing describes what a publish grant does.
func publishing(may *inventory.Powers, g subject.Grant) (actions []action) {
	if global, ok := globalActions[g.Pattern]; ok && (g.Pattern.IsLiteral() || readsAnyStream(may, g)) {
		return []action{global}
	}
	for root, kind := range map[string]string{"$KV.": "KV_", "$O.": "OBJ_"} {
		if rest, ok := strings.CutPrefix(string(g.Pattern), root); ok {
			name, keys, _ := strings.Cut(rest, ".")
			return []action{onStore("writes", kind+name, cmp.Or(keys, ">"))}
		}
	}
	for _, u := range jsmodel.Uses(&may.Permissions, g, jsmodel.Query{Effects: jsmodel.AnyEffect, Stream: "*", Domains: []string{may.Domain}}) {
		consumer := "consumer " + u.Consumer
		if wild(u.Consumer) {
			consumer = "any consumer"
		}
		d := onStore(strings.Replace(wordsFor(u.Request), "CONSUMER", consumer, 1), u.Stream, string(u.Filter))
		if u.API != "" && u.Domain != "" {
			d.object += " in domain " + u.Domain
		}
		actions = append(actions, d)
	}
	if actions == nil || !strings.HasPrefix(string(g.Pattern), "$JS.") {
		actions = append(actions, action{verb: "publishes to", object: entryWords(g.Pattern, "")})
	}
	return actions
}

func readsAnyStream(may *inventory.Powers, g subject.Grant) bool {
	return jsmodel.Uses(&may.Permissions, g, jsmodel.Query{Effects: jsmodel.Reads}) != nil
}

func onStore(verb, stream, filter string) action {
	kind, name, parts := "stream", stream, "subjects"
	if bucket, ok := strings.CutPrefix(stream, "KV_"); ok {
		kind, name, parts, filter = "bucket", bucket, "keys", strings.TrimPrefix(filter, "$KV."+bucket+".")
	} else if bucket, ok := strings.CutPrefix(stream, "OBJ_"); ok {
		kind, name, filter = "object store", bucket, strings.TrimPrefix(filter, "$O."+bucket+".")
	}
	d := action{verb: verb, object: kind + " " + name}
	if wild(name) {
		d.object = "any " + strings.Replace(kind, "stream", "stream or bucket", 1)
	}
	if filter != ">" {
		d.part = " (" + parts + " " + filter + ")"
	}
	return d
}

func entryWords(p subject.Pattern, queue string) string {
	text := cmp.Or(map[subject.Pattern]string{">": "every subject"}[p], string(p))
	if queue != "" {
		text += " in queue " + queue
	}
	return text
}

func allActions(may *inventory.Powers, inbox string) (all []action) {
	var closing []subject.Entry
	for g := range may.Allows(subject.Pub, subject.Sub) {
		switch _, live := may.Reaches(g, ">"); {
		case !live:
		case g.Dir == subject.Pub:
			all = slice.AppendNew(all, publishing(may, g)...)
		case g.String() != inbox+".>":
			all = slice.AppendNew(all, action{verb: "subscribes to", object: entryWords(may.Admits(g), g.Queue)})
			if e, ok := subject.Closing(g.Entry); ok {
				closing = append(closing, e)
			}
		}
	}
	if may.Responses {
		all = append(all, action{verb: "answers", object: "the requests that it receives"})
	}
	for g := range may.Written() {
		if g.Deny && (g.Dir == subject.Pub || !slices.Contains(closing, g.Entry)) {
			all = append(all, action{verb: "is denied to " + g.Dir.Verb() + " to", object: entryWords(g.Pattern, g.Queue)})
		}
	}
	return all
}

// inWords describes the permissions, one line for each verb.
func inWords(may *inventory.Powers, inbox string) (out []string) {
	all, objects := allActions(may, inbox), map[string][]string{}
	verbs := []string{"publishes to", "subscribes to", "reads", "writes"}
	minor := func(d action) bool { return d.verb == looksAt || d.verb == answers || d.verb == paces }
	for _, d := range all {
		if !slices.ContainsFunc(all, func(o action) bool {
			return o != d && o.object == d.object && (minor(d) && !minor(o) || o.verb == d.verb && o.part == "")
		}) {
			verbs, objects[d.verb] = slice.AppendNew(verbs, d.verb), append(objects[d.verb], d.object+d.part)
		}
	}
	for _, verb := range verbs {
		if objects[verb] != nil {
			out = append(out, verb+" "+strings.Join(objects[verb], ", "))
		}
	}
	return out
}
