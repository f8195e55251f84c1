package checks

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

var jetStreamChecks = []*Check{{
	Code: "A014", Severity: Error, Title: "can create a consumer with any filter",
	Cite: fact("a-create-grant-without-a-filter-covers-the-whole-stream"), Power: true, Set: anyFilter,
	Why: "The server enforces a filter only if it is in the subject of the create request. Otherwise the request body can set any " +
		"filters, and the user can read the whole stream. Denying one filter does not help: a wider one includes it.",
	Fix: "grant CONSUMER.CREATE.<stream>.<consumer>.<filter> with a literal name and a filter that covers only what it may read",
	Limits: "A named filter passes even if it covers all subjects of the stream. The request body can still set `deliver_subject` and make " +
		"the consumer durable.",
}, {
	Code: "A015", Severity: Error, Title: "can create a durable by the old request, which has no filter",
	Cite: fact("a-create-grant-without-a-filter-covers-the-whole-stream"), Power: true, Set: oldDurables,
	Why: "`CONSUMER.DURABLE.CREATE` has no filter in its subject, so the request body can set any filter. The consumer outlives the " +
		"credential.",
	Fix:    "grant the extended create, CONSUMER.CREATE.<stream>.<consumer>.<filter>; clients of 2.9 and later use it",
	Limits: "Client libraries from before nats-server 2.9 need this request and are reported too. Upgrade them, or give them their own stream.",
}, {
	Code: "A016", Severity: Error, Title: "can act on the consumers of others", Cite: fact("j4"), Power: true, Set: foreignConsumers,
	Why: "Consumers have no owner. A create request for an existing name changes that consumer, and any user with a matching grant can " +
		"pull from it, acknowledge, delete, pause, reset or unpin it. With a wildcard as the consumer or stream, a user can stop, " +
		"drain or redirect the work of others.",
	Fix:    "write out the names of the stream and of a consumer that only this user has",
	Limits: "Each credential is checked alone, so two users with the same literal consumer name pass.",
}, {
	Code: "A017", Severity: Error, Title: "can read a whole stream", Cite: fact("a-get-grant-without-a-subject-covers-the-whole-stream"),
	Power: true, Set: wholeStreams,
	Why: "The grant lets the user read any message: either the request body selects it, or the key in the subject is a wildcard. " +
		"`STREAM.MSG.GET` always selects by the body. Denying one key does not help: a request with a wildcard returns it anyway.",
	Fix: "name the keys or subjects in the DIRECT.GET or the filter; if it may read all, accept it with --write-baseline",
	Limits: "Only the key `>` and whole buckets are reported, even if another key also covers the stream. A consumer on a bucket is not " +
		"reported if a row of the contract grants it.",
}, {
	Code: "A018", Severity: Warning, Title: "can read metadata of streams or consumers", Cite: fact("stream-info-lists-every-subject"),
	Power: true, Common: true, Set: metadata,
	Why: "`STREAM.INFO` lists the stored subjects, which often name tenants and users. A list of consumers shows their filters, and a " +
		"list of streams shows all streams of the account. A subscription below `$JS.API` is an error: it receives the requests of " +
		"others, with their inboxes.",
	Fix:    "keep secrets out of subjects and key names; clients need STREAM.INFO to open a bucket or stream",
	Limits: "The audit cannot tell whether the names are confidential.",
}, {
	Code: "A019", Severity: Warning, Title: "can pull messages by acknowledging", Cite: fact("j4c"), Power: true, Set: pullingAcks,
	Why: "An acknowledgement with the payload `+NXT` has the next messages sent to its reply subject. So the user can pull although " +
		"`CONSUMER.MSG.NEXT` is denied or not granted. This works with both forms of the acknowledgement subject.",
	Fix:    "grant MSG.NEXT too if the user may pull; a push consumer refuses the pull, so its user can stay as it is",
	Limits: "The user of a push consumer is reported too: permissions do not show the kind of a consumer.",
}, {
	Code: "A020", Severity: Error, Title: "a grant names an unknown verb of the JetStream API", Cite: "nats-server 2.15.3 jetstream_api.go",
	Power: true, Set: unknownVerbs,
	Why: "The server has no such request. The entry grants nothing today. If a later server adds the verb, the user gets it without any " +
		"review.",
	Fix:    "correct the verb; " + takesEffect,
	Limits: "The verbs are those of nats-server 2.15. A known verb with the wrong number of tokens is A036.",
}, {
	Code: "A021", Severity: Error, Title: "can change or delete streams or consumers", Cite: fact("jetstream-grants"), Power: true,
	Set: management,
	Why: "A user who creates, updates or restores a stream can make it capture any subject, source any stream and republish anywhere. Purge " +
		"and delete destroy data, leader and peer requests move it, and pause, reset and unpin disturb a consumer.",
	Fix:    "grant this only to a provisioning credential that expires within minutes",
	Limits: "Creating and deleting consumers is not reported here, since clients do that with their own. See A016.",
}, {
	Code: "A028", Severity: Warning, Title: "can read every JetStream request of the account", Cite: "nats-server 2.15.3 JSAuditAdvisory",
	Power: true, Set: advisories,
	Why: "The server reports JetStream API requests on `$JS.EVENT.ADVISORY.API`: who asked, from where, the body and the answer. That " +
		"includes the configurations and filters of streams and consumers.",
	Fix: "name the advisories that are needed, such as $JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.<stream>.<consumer>",
	Limits: "Other advisories, which show only names and times, are not reported. Neither is a publish grant, although a user can forge " +
		"advisories with it.",
}}

var anyFilterCalls = []apiCall{
	{jsmodel.CreateUnnamed.Fill(), "can create a consumer with any name and any filter"},
	{jsmodel.CreateNamed.Fill(), "can create a consumer with any filter, or with several"},
	{jsmodel.CreateFiltered.Fill("*", "*", "{>}"), "can create a consumer with the filter >"},
	{jsmodel.CreateFiltered.Fill("*", "*", "{}.{>}"), "can create a consumer with the filter *.>"},
}

func anyFilter(s *Set) []Hit {
	return append(s.calling(anyFilterCalls...), s.bypassedDenies(jsmodel.CreateFiltered)...)
}

func oldDurables(s *Set) []Hit {
	return s.calling(apiCall{jsmodel.CreateDurable.Fill(), "can create a durable with any filter"})
}

var foreignCalls = func() (calls []apiCall) {
	for _, r := range jsmodel.With(jsmodel.Steers | jsmodel.Pulls | jsmodel.Moves) {
		if _, verb, inAPI := strings.Cut(r.API, "."); inAPI && r.NamesConsumer() {
			calls = append(calls,
				apiCall{r.Fill("*", "{}"), "can send " + verb + " for the consumers of others: the name is a wildcard"},
				apiCall{r.Fill("{}", "*"), "can send " + verb + " for consumers of every stream: the stream is a wildcard"})
		}
	}
	return calls
}()

func foreignConsumers(s *Set) []Hit {
	hits := s.calling(foreignCalls...)
	for i, h := range hits {
		_, names := jsmodel.Named(h.Grant.Pattern)
		if stream, _, _ := strings.Cut(names, "."); keysOf(stream) != ">" {
			hits[i].Fix = "a client names the consumer of a watch at random, so the name cannot be narrowed: give the user a bucket of its own, " +
				"or accept it with --write-baseline"
		}
	}
	for _, a := range s.acks() {
		a.Says = "can acknowledge for the consumers of others: the name is a wildcard"
		if a.Stream == "*" || a.Consumer == "*" {
			hits = append(hits, a.Hit)
		} else if witness, ok := s.Reaches(a.Grant, s.family(jsmodel.ShortAck.Fill("{}", "{}"))); ok {
			hits = append(hits, Hit{Grant: a.Grant, Witness: witness, Says: "also matches the short acknowledgements of every other consumer",
				Fix: "write $JS.ACK.*.*.<stream>.<consumer>.*.*.*.*.>, which only the long form matches"})
		}
	}
	return hits
}

var wholeStreamCalls = []apiCall{
	{jsmodel.DirectGet.Fill(), "can read every message of the stream: the body of the request selects it"},
	{jsmodel.DirectGetKey.Fill("*", "{>}"), "can read every message of the stream, by the key >"},
	{jsmodel.DirectGetKey.Fill("*", "{}.{>}"), "can read every message of the stream, by the key *.>"},
	{jsmodel.DirectGetKey.Fill("*", "$KV.*.{>}"), "can read every key of the bucket"},
	{jsmodel.DirectGetKey.Fill("*", "$KV.*.{}.{>}"), "can read every key of the bucket that has a dot"},
	{jsmodel.DirectGetKey.Fill("*", "$O.*.{>}"), "can read every object of the store"},
	{jsmodel.Get.Fill(), "can read every message of the stream: the body of the request selects it"},
	{jsmodel.Snapshot.Fill(), "can have every message of the stream delivered to a subject of its choice"},
}

func wholeStreams(s *Set) []Hit {
	return slices.Concat(bucketConsumers(s), s.calling(wholeStreamCalls...), s.bypassedDenies(jsmodel.DirectGetKey))
}

// bucketConsumers finds consumers whose filter is a whole bucket. It skips entries that a row of the contract grants on purpose.
func bucketConsumers(s *Set) (hits []Hit) {
	for _, r := range s.requests {
		if r.verb != jsmodel.CreateFiltered.API || len(s.Rows[r.Grant]) > 0 {
			continue
		}
		_, names := jsmodel.Named(r.Pattern)
		args := strings.SplitN(names, ".", 3) // stream, consumer, filter
		if len(args) == 3 && subject.Covers(subject.Pattern(args[2]), keysOf(args[0])) && bucketStream(subject.Pattern(args[2])) == args[0] {
			if witness, ok := s.Reaches(r.Grant, r.Pattern); ok {
				hits = append(hits, Hit{Grant: r.Grant, Witness: endInFullWildcard(witness), Says: "can create a consumer that reads the whole bucket"})
			}
		}
	}
	return hits
}

// bypassedDenies finds denies that a wider request gets around. Permissions treat a wildcard in a request as plain text, but the API
// expands it. So …GET.S.o.> returns the messages that a deny of …GET.S.o.secret should hide.
func (s *Set) bypassedDenies(filtered *jsmodel.Request) (hits []Hit) {
	for _, r := range s.requests {
		if r.verb != filtered.API {
			continue
		}
		tokens := r.Pattern.Tokens()
		head := r.below(filtered.Form).NumTokens() - 1
		denies := s.Denied(r.Grant)
		if head >= len(tokens) || !subject.Pattern(strings.Join(tokens[:head], ".")).IsLiteral() {
			continue // another check reports a wildcard in a name
		}
		for _, text := range widestRequests(r.Pattern, denies) {
			i := slices.IndexFunc(denies, func(deny subject.Pattern) bool { return subject.Overlaps(deny, subject.Pattern(text)) })
			if i >= 0 && s.CanPublish(text).Allowed {
				hits = append(hits, Hit{Grant: r.Grant, Witness: text,
					Says: fmt.Sprintf("the deny %s is bypassed: the API expands the wildcards of this request and returns the denied messages too", denies[i])})
				break
			}
		}
	}
	return hits
}

// widestRequests returns the requests to try against the denies: the grant's own text and, if it ends in ">", wildcard requests down to the
// depth of the longest deny.
func widestRequests(p subject.Pattern, denies []subject.Pattern) []string {
	texts, depth := []string{string(p)}, p.NumTokens()
	base, open := strings.CutSuffix(string(p), ">")
	for _, deny := range denies {
		for ; open && depth <= deny.NumTokens(); depth++ {
			texts, base = append(texts, base+"*.>", base+"*"), base+"*."
		}
	}
	return texts
}

var metadataCalls = []apiCall{
	{jsmodel.AccountInfo.Fill(), "can read the account's limits and usage"},
	{jsmodel.StreamInfo.Fill(), "can read every subject name of the stream"},
	{jsmodel.StreamNames.Fill(), "can read the names of all streams"},
	{jsmodel.StreamList.Fill(), "can read the configurations of all streams"},
	{jsmodel.ConsumerNames.Fill(), "can read the names of all consumers"},
	{jsmodel.ConsumerList.Fill(), "can read the configurations of all consumers, with their filters"},
	{jsmodel.ConsumerInfo.Fill("*", "{}"), "can read the configuration of every consumer of the stream"},
	{jsmodel.ConsumerInfo.Fill("{}", "*"), "can read the configurations of consumers of every stream"},
}

func metadata(s *Set) []Hit {
	hits := s.calling(metadataCalls...)
	for _, g := range s.listening() {
		r, _ := parseRequest(g)
		witness, ok := s.ReachesAny(g, subject.API+">", s.family("$JS.{}.API.>"), r.below(">"))
		hits = append(hits, when(ok, Hit{Severity: Error, Grant: g, Witness: witness,
			Says: "receives the JetStream API requests of others, with the inbox of each, and can answer before the server does"})...)
	}
	return hits
}

// listening returns the subscribe grants that may reach JetStream's subjects.
func (s *Set) listening() []subject.Grant {
	return slice.Filter(s.server, func(g subject.Grant) bool { return g.Dir == subject.Sub && !s.NoJetStream })
}

func pullingAcks(s *Set) (hits []Hit) {
	for _, a := range s.acks() {
		next := jsmodel.Next.Fill(a.Stream, a.Consumer)
		a.Says = "acknowledging with +NXT pulls messages, and no entry grants " + next
		a.Wants = []subject.Pattern{subject.Pattern(subject.API + next)}
		granted := s.pullsAll(a, a.Wants[0]) || a.Domain != "" && s.publishesAll("$JS."+a.Domain+".API."+next)
		hits = append(hits, when(!granted, a.Hit)...)
	}
	return hits
}

// pullsAll reports whether the user may send next to every consumer that it can acknowledge for. A consumer that is denied both does not count.
func (s *Set) pullsAll(a ack, next subject.Pattern) bool {
	for _, deny := range s.Denied(subject.Allow(subject.Pub, next)) {
		denied, _ := subject.Intersect(deny, next) // they overlap
		tokens := strings.Split(string(denied), ".")
		names := tokens[len(tokens)-2:] // the stream and the consumer
		if slices.ContainsFunc(a.forms, func(form jsmodel.Use) bool { return s.CanReach(a.Grant, form.On(names...)) }) {
			return false
		}
	}
	return s.allowsAll(next)
}

func (s *Set) publishesAll(text string) bool {
	family := subject.Pattern(text)
	return s.allowsAll(family) && len(s.Denied(subject.Allow(subject.Pub, family))) == 0
}

// allowsAll reports whether the allow entries cover publishing to a family, whatever the denies say.
func (s *Set) allowsAll(family subject.Pattern) bool {
	near := slice.Map(s.publishing(family), func(g subject.Grant) subject.Pattern { return g.Pattern })
	return subject.CoveredBy(family, near)
}

func unknownVerbs(s *Set) (hits []Hit) {
	for _, r := range s.requests {
		if r.verb != "" {
			continue
		}
		var known []subject.Pattern
		for _, verb := range jsmodel.APIs {
			known = append(known, r.below(verb.API), r.below(verb.API+".>"))
		}
		witness, ok := s.Reaches(r.Grant, r.below(">"), known...)
		hits = append(hits, when(ok, Hit{Grant: r.Grant, Witness: witness,
			Says: "reaches a verb of the JetStream API that nats-server 2.15 does not have"})...)
	}
	return hits
}

// managingVerbs lists the API verbs that change or destroy streams, consumers or accounts. It omits creating and deleting consumers, which
// every client does.
var managingVerbs = slice.Filter(jsmodel.APIs, func(r *jsmodel.Request) bool {
	everyClient := r.Does(jsmodel.Reads) || r == jsmodel.DeleteConsumer
	return r.Does(jsmodel.Configures|jsmodel.Deletes|jsmodel.Steers|jsmodel.Moves) && !everyClient
})

var managingCalls = func() (calls []apiCall) {
	for _, v := range managingVerbs {
		calls = append(calls, apiCall{v.Fill(), "can send " + v.API})
	}
	return calls
}()

func management(s *Set) []Hit { return s.calling(managingCalls...) }

func advisories(s *Set) []Hit {
	return s.reaching(s.listening(),
		target{subject.Sub, "$JS.EVENT.ADVISORY.API", "receives each JetStream request of the account: who sent it, its body and its answer"})
}

// AboutStreams reports whether a check finds what a user can do to streams.
func AboutStreams(code string) bool {
	return code == RawAuthority || code == "A072" || slices.Contains(jetStreamChecks, Lookup(code))
}
