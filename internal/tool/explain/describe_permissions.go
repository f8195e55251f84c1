package explain

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Minor verbs. They are omitted for a store that also has another verb, because clients need these subjects as part of other calls.
const (
	looksAt = "looks at"
	paces   = "answers flow control of"
	answers = "acknowledges messages of"
)

// storeActions maps each subject prefix that is followed by a store's name to a verb.
var storeActions = []struct {
	prefix, kind, verb string
	filter             int // position of the filter after the store's name, or 0
}{
	{"$KV.", "KV_", "writes", 1},
	{"$O.", "OBJ_", "writes", 1},
	{subject.API + "DIRECT.GET.", "", "reads", 1},
	{subject.API + "STREAM.MSG.GET.", "", "reads", 0},
	{subject.API + "CONSUMER.CREATE.", "", "reads", 2},
	{subject.API + "CONSUMER.DURABLE.CREATE.", "", "reads", 0},
	{subject.API + "CONSUMER.MSG.NEXT.", "", "pulls from CONSUMER of", 0},
	{subject.API + "CONSUMER.DELETE.", "", "deletes CONSUMER of", 0},
	{subject.API + "STREAM.CREATE.", "", "creates", 0},
	{subject.API + "STREAM.UPDATE.", "", "reconfigures", 0},
	{subject.API + "STREAM.DELETE.", "", "deletes", 0},
	{subject.API + "STREAM.PURGE.", "", "purges", 0},
	{subject.API + "STREAM.MSG.DELETE.", "", "deletes messages of", 0},
	{subject.API + "STREAM.SNAPSHOT.", "", "backs up", 0},
	{subject.API + "STREAM.RESTORE.", "", "restores", 0},
	{subject.API + "STREAM.INFO.", "", looksAt, 0},
	{subject.API + "CONSUMER.INFO.", "", looksAt, 0},
	{subject.API + "CONSUMER.LIST.", "", looksAt, 0},
	{subject.API + "CONSUMER.NAMES.", "", looksAt, 0},
	{subject.LongAck, "", answers, 0},
	{subject.Ack, "", answers, 0},
	{"$JS.FC.*.*.", "", paces, 0},
	{"$JS.FC.", "", paces, 0},
}

// globalActions describes the subjects that name no store.
var globalActions = map[subject.Pattern]action{
	">":                          {verb: "publishes to", object: "every subject, the JetStream API included"},
	"$JS.>":                      {verb: "reads, changes and deletes", object: "any stream or bucket"},
	subject.API + ">":            {verb: "reads, changes and deletes", object: "any stream or bucket"},
	subject.API + "STREAM.LIST":  {verb: "asks for", object: "the list of streams"},
	subject.API + "STREAM.NAMES": {verb: "asks for", object: "the list of streams"},
	subject.API + "INFO":         {verb: "asks for", object: "JetStream usage"},
	doctor.SubjectUserInfo:       {verb: "asks for", object: "its own permissions"},
}

// action is a permission in words: "reads", "bucket sessions", " (keys alice.>)".
type action struct{ verb, object, part string }

func wild(token string) bool { return token == "*" || token == ">" }

func publishing(p subject.Pattern) action {
	for _, row := range storeActions {
		rest, ok := strings.CutPrefix(string(p), row.prefix)
		if !ok {
			continue
		}
		tokens, consumer, filter := strings.Split(rest, "."), "any consumer", ">"
		if len(tokens) > 1 && !wild(tokens[1]) {
			consumer = "consumer " + tokens[1]
		}
		if row.filter > 0 && len(tokens) > row.filter {
			filter = strings.Join(tokens[row.filter:], ".")
		}
		return onStore(strings.Replace(row.verb, "CONSUMER", consumer, 1), row.kind+tokens[0], filter)
	}
	return cmp.Or(globalActions[p], action{verb: "publishes to", object: string(p)})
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
			all = slice.AppendNew(all, publishing(g.Pattern))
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
