package jsmodel_test

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
)

// notRequests says why a text in the server's source needs no row.
var notRequests = map[string]string{
	"$JS.":                       "a prefix",
	"$JS.ACK.":                   "a prefix",
	"$JS.FC.":                    "a prefix",
	"$JS.API":                    "a prefix",
	"$JS.API.ACCOUNT.":           "a prefix",
	"$JS.API.CONSUMER.MSG.NEXT.": "a prefix",
	"$JS.API.DIRECT.GET":         "a prefix",
	"$JS.>":                      "subjects that only a stream with no_ack may capture",
	"$JS.API.>":                  "the whole API",
	"$JS.%s.API.>":               "the whole API of a domain",
	"$JS.%s.API.%s":              "any request to a domain",
	"$JS.API.ACCOUNT.>":          "the target of a domain's mapping",
	"$JS.API.CONSUMER.>":         "the target of a domain's mapping",
	"$JS.API.DIRECT.>":           "the target of a domain's mapping",
	"$JS.API.META.>":             "the target of a domain's mapping",
	"$JS.API.SERVER.>":           "the target of a domain's mapping",
	"$JS.API.STREAM.>":           "the target of a domain's mapping",
	"$JS.M":                      "the server delivers to a mirror below it, on a random subject",
	"$JS.S":                      "the server delivers to a sourcing stream below it, on a random subject",
	"$JS.SNAPSHOT.ACK.%s.%s":     "paces a snapshot that was already requested, on a random subject",
	"$JS.SNAPSHOT.RESTORE.%s.%s": "takes the data of a restore that was already requested, on a random subject",
	events:                       "the server only publishes below it",
}

const events = "$JS.EVENT."

// spelledOut has the forms of the constants that differ from a row in more than their placeholders.
var spelledOut = map[string][]string{
	"$JS.API.CONSUMER.CREATE.*.>":      {"$JS.API.CONSUMER.CREATE.*.*", "$JS.API.CONSUMER.CREATE.*.*.>"},
	"$JS.API.CONSUMER.CREATE.%s.%s.%s": {"$JS.API.CONSUMER.CREATE.*.*.>"},
	"$JS.API.DIRECT.GET.%s.%s":         {"$JS.API.DIRECT.GET.*.>"},
	"$JS.ACK.%s.%s":                    {"$JS.ACK.*.*.*.*.*.*.*"}, // the server appends the numbers
	"$JS.ACK.%s.%s.%s.%s":              {"$JS.ACK.*.*.*.*.*.*.*.*.>"},
}

// upstreamSubjects returns the string literals of the server that begin with "$JS.". All events count as one.
func upstreamSubjects() (texts []string) {
	dir := must.Get(binaries.Go("list", "-m", "-f", "{{.Dir}}", binaries.ServerPackage).Output())
	for _, file := range must.Get(filepath.Glob(filepath.Join(strings.TrimSpace(string(dir)), "server", "*.go"))) {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		for n := range ast.Preorder(must.Get(parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution))) {
			literal, ok := n.(*ast.BasicLit)
			if !ok || literal.Kind != token.STRING {
				continue
			}
			text := must.Get(strconv.Unquote(literal.Value))
			switch {
			case strings.HasPrefix(text, events):
				texts = append(texts, events)
			case strings.HasPrefix(text, "$JS."):
				texts = append(texts, text)
			}
		}
	}
	return sorted.Set(texts)
}

// TestUpstreamSubjects fails when a release of nats-server adds or removes a subject.
func TestUpstreamSubjects(t *testing.T) {
	texts := upstreamSubjects()
	var forms []string
	for _, text := range texts {
		switch {
		case notRequests[text] != "":
		case spelledOut[text] != nil:
			forms = append(forms, spelledOut[text]...)
		default:
			forms = append(forms, strings.ReplaceAll(text, "%s", "*"))
		}
	}
	rows := slice.Map(jsmodel.Requests, func(r *jsmodel.Request) string { return string(r.On()) })
	slices.Sort(rows)
	agree(t, "subjects; each needs a row or a reason in notRequests", sorted.Set(forms), rows)
	for _, text := range slices.Concat(sorted.Keys(notRequests), sorted.Keys(spelledOut)) {
		if !slices.Contains(texts, text) {
			t.Errorf("the server no longer has %s: remove it from this file", text)
		}
	}
	count(t, "subjects", len(texts))
	count(t, "rows", len(rows))
}

// nestedFields says how each field below a setting is treated.
var nestedFields = map[string]string{
	"ExternalStream.api":                      "travel takes any stream of that name for the origin",
	"ExternalStream.deliver":                  "who-can lists those who subscribe below it",
	"Placement.cluster":                       "harmless: it selects servers",
	"Placement.preferred":                     "harmless: the server refuses it in a configuration",
	"Placement.tags":                          "harmless: it selects servers",
	"RePublish.dest":                          "travel follows it",
	"RePublish.headers_only":                  "it only narrows: travel assumes whole messages",
	"RePublish.src":                           "travel follows it",
	"StreamConsumerLimits.inactive_threshold": "harmless: an amount",
	"StreamConsumerLimits.max_ack_pending":    "harmless: an amount",
	"StreamConsumerSource.deliver_subject":    "who-can lists those who subscribe to it",
	"StreamConsumerSource.name":               "it only narrows: travel assumes all messages of the origin",
	"StreamSource.consumer":                   "see StreamConsumerSource",
	"StreamSource.external":                   "see ExternalStream",
	"StreamSource.filter_subject":             "travel follows it",
	"StreamSource.name":                       "travel follows it",
	"StreamSource.opt_start_seq":              "it only narrows: travel assumes all messages of the origin",
	"StreamSource.opt_start_time":             "it only narrows: travel assumes all messages of the origin",
	"StreamSource.subject_transforms":         "see SubjectTransformConfig",
	"SubjectTransformConfig.dest":             "travel follows it",
	"SubjectTransformConfig.src":              "travel follows it",
}

// TestUpstreamSettings fails when a release of nats-server adds, removes or retypes a setting.
func TestUpstreamSettings(t *testing.T) {
	var nested []string
	for config, table := range map[reflect.Type]jsmodel.Settings{
		reflect.TypeFor[server.StreamConfig]():   jsmodel.Stream,
		reflect.TypeFor[server.ConsumerConfig](): jsmodel.Consumer,
	} {
		fields := jsonFields(config)
		keys := slice.Map(table, func(s jsmodel.Setting) string { return s.Key })
		agree(t, "sorted keys of "+config.Name(), sorted.Keys(fields), keys)
		for key, field := range fields {
			nested = append(nested, fieldsBelow(field)...)
			kind := table.Of(key).Kind
			if !slices.Contains(kindsFor(field), kind) {
				t.Errorf("%s is a %s, but its row has the kind %q", key, field, kind)
			}
			if kind == jsmodel.Enum {
				agree(t, "values of "+key, enumValues(field), sorted.Set(table.Of(key).Enum))
			}
		}
		count(t, "fields of "+config.Name(), len(fields))
	}
	agree(t, "nested fields", sorted.Set(nested), sorted.Keys(nestedFields))
	count(t, "nested fields", len(sorted.Set(nested)))
}

func jsonFields(of reflect.Type) map[string]reflect.Type {
	fields := map[string]reflect.Type{}
	for _, f := range reflect.VisibleFields(of) {
		key, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if f.IsExported() && key != "-" {
			fields[key] = f.Type
		}
	}
	return fields
}

func fieldsBelow(of reflect.Type) (names []string) {
	switch of.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		return fieldsBelow(of.Elem())
	case reflect.Struct:
		for key, field := range jsonFields(of) {
			names = append(names, of.Name()+"."+key)
			names = append(names, fieldsBelow(field)...)
		}
	}
	return names
}

func kindsFor(field reflect.Type) []jsmodel.Kind {
	switch {
	case field == reflect.TypeFor[time.Duration]():
		return []jsmodel.Kind{jsmodel.Duration}
	case field.Kind() == reflect.Bool:
		return []jsmodel.Kind{jsmodel.Bool}
	case field.Kind() == reflect.String, field.Implements(reflect.TypeFor[json.Marshaler]()):
		return []jsmodel.Kind{jsmodel.Text, jsmodel.Enum}
	case field.ConvertibleTo(reflect.TypeFor[int]()):
		return []jsmodel.Kind{jsmodel.Int, jsmodel.Size}
	}
	return []jsmodel.Kind{jsmodel.Nested}
}

// enumValues returns the names that the server has for the small numbers of a type.
func enumValues(field reflect.Type) (names []string) {
	for n := range 128 {
		name, err := json.Marshal(reflect.ValueOf(n).Convert(field).Interface())
		if err == nil {
			names = append(names, must.Get(strconv.Unquote(string(name))))
		}
	}
	return sorted.Set(names)
}
