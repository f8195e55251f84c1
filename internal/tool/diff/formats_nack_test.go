package diff

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// nackKeys has the keys of v1beta2 in deploy/crds.yml of github.com/nats-io/nack, without those of [commonKeysAreJudged].
var nackKeys = map[string][]string{
	"Stream": strings.Fields(`allowAtomicPublish allowDirect allowMsgCounter allowMsgSchedules allowMsgTtl allowRollup compression
		consumerLimits denyDelete denyPurge description discard discardPerSubject duplicateWindow firstSequence
		maxAge maxBytes maxConsumers maxMsgSize maxMsgs maxMsgsPerSubject metadata mirror mirrorDirect name noAck
		persistMode placement replicas republish retention sealed sources storage subjectDeleteMarkerTtl
		subjectTransform subjects`),
	"Consumer": strings.Fields(`ackPolicy ackWait backoff deliverGroup deliverPolicy deliverSubject description durableName filterSubject
		filterSubjects flowControl headersOnly heartbeatInterval inactiveThreshold maxAckPending maxDeliver
		maxRequestBatch maxRequestExpires maxRequestMaxBytes maxWaiting memStorage metadata optStartSeq
		optStartTime pauseUntil pinnedTtl priorityGroups priorityPolicy rateLimitBps replayPolicy replicas
		sampleFreq streamName`),
	"KeyValue": strings.Fields(`bucket compression description history limitMarkerTtl maxBytes maxValueSize mirror placement replicas
		republish sources storage ttl`),
	"ObjectStore": strings.Fields(`bucket compression description maxBytes metadata placement replicas storage ttl`),
}

// nackInnerKeys has the keys that those definitions have below a store's key.
var nackInnerKeys = strings.Fields(`cluster tags name optStartSeq optStartTime filterSubject externalApiPrefix externalDeliverPrefix
	subjectTransforms source dest destination inactiveThreshold maxAckPending`)

// nackNames has the keys that NACK does not just write in camel case.
var nackNames = map[string]string{
	"allow_atomic": "allowAtomicPublish", "allow_rollup_hdrs": "allowRollup", "discard_new_per_subject": "discardPerSubject",
	"first_seq": "firstSequence", "num_replicas": "replicas", "src": "source", "api": "externalApiPrefix", "deliver": "externalDeliverPrefix",
}

func nackName(key string) string {
	if nackNames[key] != "" {
		return nackNames[key]
	}
	parts := strings.Split(key, "_")
	for i := 1; i < len(parts); i++ {
		parts[i] = strings.ToUpper(parts[i][:1]) + parts[i][1:]
	}
	return strings.Join(parts, "")
}

func wantNACKKeys(t *testing.T, kind string, table []keySamples) {
	sampled := slice.Map(table, func(s keySamples) string { return nackName(s.key) })
	for _, key := range nackKeys[kind] {
		if !slices.Contains(sampled, key) {
			t.Errorf("%s has no samples", key)
		}
	}
}

// nackStore writes a store with NACK's keys. It returns nil if NACK lacks one.
func nackStore(t *testing.T, kind string, settings object) *Side {
	complete := true
	var convert func(parent string, value any, known []string) any
	convert = func(parent string, value any, known []string) any {
		if list, ok := value.([]any); ok {
			return slice.Map(list, func(v any) any { return convert(parent, v, known) })
		}
		fields, ok := value.(object)
		if !ok || parent == "metadata" {
			return value
		}
		external, _ := fields["external"].(object)
		fields = with(fields, external)
		delete(fields, "external")
		out := object{}
		for key, field := range fields {
			name := nackName(key)
			if parent == "republish" && key == "dest" {
				name = "destination"
			}
			complete = complete && slices.Contains(known, name)
			out[name] = convert(key, field, nackInnerKeys)
		}
		return out
	}
	spec := convert("", settings, nackKeys[kind]).(object)
	if !complete {
		return nil
	}
	return nackSide(t, kind, spec)
}

func nackResource(kind string, spec object) string {
	resource := objectOf("apiVersion: jetstream.nats.io/v1beta2, metadata: {name: r}")
	return string(must.Get(yaml.Marshal(with(resource, object{"kind": kind, "spec": spec}))))
}

// nackSide reads a resource beside the streams T and U. It supplies the keys that name the resource.
func nackSide(t *testing.T, kind string, spec object) *Side {
	names := map[string]string{"Stream": "name: S", "KeyValue": "bucket: b", "ObjectStore": "bucket: b", "Consumer": "streamName: T, durableName: c"}
	return sideOf(t, map[string]string{
		"nats.conf": jetStreamConf,
		"T.json":    `{"name": "T", "subjects": ["t.>"]}`,
		"U.json":    `{"name": "U", "subjects": ["u.>"]}`,
		"r.yaml":    nackResource(kind, with(objectOf(names[kind]), spec)),
	})
}

// The verdicts on a change, and on its reverse.
const (
	neitherWay = "none none"
	narrows    = "none gain"
	widens     = "gain none"
	bothWays   = "gain gain"
)

func wantVerdicts(t *testing.T, name string, a, b *Side, want string) {
	t.Helper()
	if diff := cmp.Diff(want, verdictOn(a, b)+" "+verdictOn(b, a)); diff != "" {
		t.Errorf("%s, forth and back (-want +got):\n%s", name, diff)
	}
}

// specChange sets keys in a resource that has those of base.
type specChange struct{ base, set, want string }

func (c specChange) try(t *testing.T, kind string) {
	t.Helper()
	base := objectOf(c.base)
	after := nackSide(t, kind, with(base, objectOf(c.set)))
	wantVerdicts(t, kind+" {"+c.base+"} with "+c.set, nackSide(t, kind, base), after, c.want)
}

// consumerKeysAreJudged states its verdicts, because diff reads no consumer from JSON and a policy has only names and filters. A change
// is a gain if the consumer can deliver more, or to somebody else.
func consumerKeysAreJudged(t *testing.T) {
	changes := []specChange{
		{"", "durableName: d", bothWays},
		{"", "streamName: U", bothWays},
		{"", "deliverSubject: d", bothWays},
		{"deliverSubject: d", "deliverSubject: e", bothWays},
		{"deliverSubject: d, deliverGroup: g", "deliverGroup: h", bothWays},
		{"", "filterSubject: t.a", narrows},
		{"filterSubjects: [t.a]", "filterSubjects: [t.a, t.b]", widens},
		{"", "headersOnly: true", narrows},
		{"", "deliverPolicy: new", narrows},
		{"", "deliverPolicy: last", narrows},
		{"", "deliverPolicy: lastPerSubject", narrows},
		{"", "deliverPolicy: byStartSequence, optStartSeq: 5", narrows},
		{"", `deliverPolicy: byStartTime, optStartTime: "2020-01-01T00:00:00Z"`, narrows},
		{"deliverPolicy: byStartSequence, optStartSeq: 5", "optStartSeq: 2", widens},
	}
	for _, set := range []string{"ackPolicy: explicit", "ackWait: 5s", "backoff: [1s]", "deliverPolicy: all", "description: a",
		"flowControl: true", "headersOnly: false", "heartbeatInterval: 5s", "inactiveThreshold: 1h", "maxAckPending: 5", "maxDeliver: 5",
		"maxRequestBatch: 5", "maxRequestExpires: 5s", "maxRequestMaxBytes: 4096", "maxWaiting: 5", "memStorage: true", "metadata: {a: b}",
		`pauseUntil: "2020-01-01T00:00:00Z"`, "pinnedTtl: 1m", "priorityGroups: [a]", "priorityPolicy: overflow", "rateLimitBps: 4096",
		"replayPolicy: original", "replicas: 3", `sampleFreq: "50"`} {
		changes = append(changes, specChange{"", set, neitherWay})
	}
	var keys []string
	for _, c := range changes {
		c.try(t, "Consumer")
		keys = append(keys, sorted.Keys(objectOf(c.set))...)
	}
	if diff := cmp.Diff(nackKeys["Consumer"], sorted.Set(keys)); diff != "" {
		t.Errorf("keys (-NACK +tried):\n%s", diff)
	}
	t.Logf("%d changes of %d keys", len(changes), len(nackKeys["Consumer"]))

	asPolicy := func(filters string) *Side {
		const start = "policy: p\nstreams: {T: {subjects: t.>}}\nprofiles: {c: {consume: {stream: T, create: false, filter: "
		return sideOf(t, map[string]string{"p.yaml": start + filters + "}}}"})
	}
	filters := []string{"[t.>]", "[t.*]", "[t.a]", "[t.a, t.b]", "[t.b, t.a]"}
	policies := slice.Map(filters, asPolicy)
	resources := slice.Map(filters, func(f string) *Side { return nackSide(t, "Consumer", objectOf("filterSubjects: "+f)) })
	for _, p := range orderedPairs(len(filters)) {
		if diff := cmp.Diff(verdictOn(policies[p.from], policies[p.to]), verdictOn(resources[p.from], resources[p.to])); diff != "" {
			t.Errorf("%s to %s (-policy +NACK):\n%s", filters[p.from], filters[p.to], diff)
		}
	}
}

// commonKeysAreJudged tries the keys of all kinds. Most say how NACK connects; two choose where the resource is.
func commonKeysAreJudged(t *testing.T) {
	for kind := range nackKeys {
		for _, c := range []specChange{
			{"", "servers: [a.example]", neitherWay},
			{"", "creds: a.creds", neitherWay},
			{"", "nkey: a.nk", neitherWay},
			{"", "tls: {clientCert: a, clientKey: b, rootCas: [c]}", neitherWay},
			{"", "tlsFirst: true", neitherWay},
			{"", "preventDelete: true", neitherWay},
			{"", "preventUpdate: true", neitherWay},
			{"", "account: a", bothWays},
			{"", "jsDomain: a", bothWays},
			{"account: a", `account: "", jsDomain: a`, bothWays},
		} {
			c.try(t, kind)
		}
	}
}
