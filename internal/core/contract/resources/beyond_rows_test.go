package resources_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/matrix"
)

// onLog is a consumer of the tiny contract's stream. Its filters are below tiny.main.
func onLog(name string, filters ...string) resources.Existing {
	var full []any
	for _, filter := range filters {
		full = append(full, "tiny.main."+filter)
	}
	return resources.Existing{Account: "main", Stream: resources.Config{"name": "LOG_main", "subjects": []any{"tiny.main.log.>"}},
		Config: resources.Config{"name": name, "durable_name": name, "filter_subjects": full}}
}

// creates lets a writer create the consumer x_{user} with each of the filters, which are below {P}.
func creates(filters ...string) []edit {
	edits := []edit{consumer(`name: "x_{user}"`), {"contract.yaml", "star: inner-only, tail: true", "tail: true"}}
	for i, filter := range filters {
		added := row(`profile: writer, each: [topics as topic], consume: {durable: xD, filter: "{P}.` + filter + `", verbs: [create]}`)
		added.new = strings.Replace(added.new, "id: X,", "id: X"+strings.Repeat("X", i)+",", 1)
		edits = append(edits, added)
	}
	return edits
}

// noWildcards makes a topic one or more plain words, and oneWord exactly one.
var (
	noWildcards = edit{"contract.yaml", ", wildcards: {tail: true}", ""}
	oneWord     = edit{"contract.yaml", `topic: {dotted: "[a-z0-9]+", max: 64, wildcards: {tail: true}}`, `topic: {token: "[a-z0-9]{1,32}"}`}
)

func TestBeyondRows(t *testing.T) {
	t.Parallel()
	ownLog := []edit{{"resources.yaml", `"log_{user}", stream: LOG, filter: "{P}.log.>"`, `"log_{user}", stream: LOG, filter: "{P}.log.{user}.>"`}}
	inline := []edit{row(`profile: writer, consume: {stream: LOG, name: "x_{user}", filter: "{P}.log.{user}.>", verbs: [create]}`)}
	uses := []edit{row(`profile: writer, consume: {stream: LOG, name: "x_{user}", verbs: [info, next, ack]}`)}
	uses[0].new = strings.Replace(uses[0].new, "id: X,", "id: USE,", 1)
	topics := creates("log.*.{topic}")
	words := append(creates("log.{topic}.open.>"), oneWord)
	dotted := append(creates("log.{topic}.open"), noWildcards)
	prefixed := append(creates("log.eu-{topic}.>"), oneWord)
	two := creates("log.{user}.{topic}", "log.all.{topic}")
	for _, tt := range []struct {
		name     string
		edits    []edit
		consumer resources.Existing
		want     subject.Pattern
	}{
		{"the filter of its lifecycle", ownLog, onLog("log_ann", "log.ann.>"), ""},
		{"narrower than its lifecycle", ownLog, onLog("log_ann", "log.ann.news"), ""},
		{"the contract was widened", nil, onLog("log_ann", "log.ann.>"), ""},
		{"the contract was narrowed", ownLog, onLog("log_ann", "log.>"), "tiny.main.log.>"},
		{"another value than in its name", ownLog, onLog("log_ann", "log.bob.>"), "tiny.main.log.bob.>"},
		{"a wildcard for the value in its name", ownLog, onLog("log_ann", "log.*.>"), "tiny.main.log.*.>"},
		{"no filter means the whole stream", ownLog, onLog("log_ann"), "tiny.main.log.>"},
		{"no filter, and the whole stream is granted", nil, onLog("log_ann"), ""},
		{"two filters that are granted", ownLog, onLog("log_ann", "log.ann.a", "log.ann.b"), ""},
		{"one filter of two", ownLog, onLog("log_ann", "log.ann.a", "log.bob.a"), "tiny.main.log.bob.a"},
		{"a filter that the stream does not store", ownLog, onLog("log_ann", "log.ann.>", "other.>"), ""},
		{"a name that is not declared", ownLog, onLog("mine", "log.>"), ""},
		{"in another account", ownLog, elsewhere(onLog("log_ann", "log.>")), ""},
		{"a standing one", []edit{{"resources.yaml", `"{P}.log.>", standing`, `"{P}.log.a.>", standing`}}, onLog("index", "log.>"), ""},

		{"named by a row", inline, onLog("x_ann", "log.ann.>"), ""},
		{"named by a row that was narrowed", inline, onLog("x_ann", "log.>"), "tiny.main.log.>"},

		{"a value that is not in its name", words, onLog("x_ann", "log.a.open.>"), ""},
		{"narrower than that", words, onLog("x_ann", "log.a.open.b"), ""},
		{"wider than that", words, onLog("x_ann", "log.a.>"), "tiny.main.log.a.>"},
		{"a wildcard for that value", words, onLog("x_ann", "log.*.open.>"), "tiny.main.log.*.open.>"},
		{"a value with a wildcard of its grammar", topics, onLog("x_ann", "log.*.a.b.>"), ""},
		{"a dotted value", dotted, onLog("x_ann", "log.a.b.open"), ""},
		{"a dotted value before another word", dotted, onLog("x_ann", "log.a.b.shut"), "tiny.main.log.a.b.shut"},
		{"a value inside a token", prefixed, onLog("x_ann", "log.eu-a.>"), ""},
		{"a wildcard for that token", prefixed, onLog("x_ann", "log.*.>"), "tiny.main.log.*.>"},
		{"another word inside that token", prefixed, onLog("x_ann", "log.us-a.>"), "tiny.main.log.us-a.>"},
		{"narrower than a value with wildcards", topics, onLog("x_ann", "log.bob.team.dev.*"), ""},
		{"narrower than a dotted value", append(creates("log.{topic}.open.>"), noWildcards), onLog("x_ann", "log.a.b.open.c"), ""},
		{"a row that only uses it", slices.Concat(inline, uses), onLog("x_ann", "log.>"), "tiny.main.log.>"},
		{"the filters of two rows", two, onLog("x_ann", "log.ann.a", "log.all.b"), ""},
		{"the filter of neither row", two, onLog("x_ann", "log.ann.a", "log.bob.b"), "tiny.main.log.bob.b"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := declare(t, tiny(t, tt.edits...), "joint").BeyondRows(tt.consumer)
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// creatable returns the consumers that the sample credentials of a contract may create by name and with a filter.
func creatable(t *testing.T, c *contract.Contract, topology *contract.Topology) (all []resources.Existing) {
	t.Helper()
	err := compile.EachSample(c, topology, func(p *contract.Profile, s *compile.Scope, err error) error {
		if err != nil {
			return err
		}
		for _, account := range compile.Accounts(c, topology, p) {
			for _, g := range natstest.Must(compile.Resolve(s, account))(t) {
				request, isCreate := strings.CutPrefix(string(g.Entry.Pattern), subject.API+"CONSUMER.CREATE.")
				words := strings.SplitN(request, ".", 3)
				if isCreate && !g.Deny && len(words) == 3 && words[1] != "*" && words[2] != ">" {
					config := resources.Config{"name": words[1], "filter_subject": words[2]}
					all = append(all, resources.Existing{Account: account, Stream: resources.Config{"name": words[0]}, Config: config})
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// An unchanged contract must raise no alarm about a consumer that it lets a user create.
func TestBeyondRowsOfEmbeddedContracts(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"cotal-v0.5", "cotal-v0.3", "aep-0.1"} { // cbqs-v2 names no consumer
		c := natstest.Must(matrix.Embedded(name))(t)
		for _, topology := range c.Topologies {
			t.Run(name+"/"+topology.Name, func(t *testing.T) {
				s := natstest.Must(resources.Declare(c, topology, compile.SampleText(c.Grammars[compile.SpaceParam], 0), 1))(t)
				all := creatable(t, c, topology)
				if len(all) == 0 {
					t.Fatal("no sample may create a consumer")
				}
				for _, made := range all {
					if part := s.BeyondRows(made); part != "" {
						t.Errorf("%s is reported for %v", part, made.Config)
					}
					delete(made.Config, "filter_subject")
					standing := len(s.DurablesNamed(fmt.Sprint(made.Stream["name"], "/", made.Config["name"]))) > 0
					if reported := s.BeyondRows(made) != ""; reported == standing {
						t.Errorf("%v without a filter: reported is %t, and standing is %t", made.Config, reported, standing)
					}
				}
			})
		}
	}
}
