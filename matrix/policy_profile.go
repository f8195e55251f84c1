package matrix

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/source"
	"github.com/cotalctl/cotalctl/internal/subject"
)

// policyProfile is a profile of a policy, with what other profiles' lines must know of it.
type policyProfile struct {
	policy        *policy
	key           source.Node
	m             source.Map
	name, account string
	params        map[string]*policyParam
	admin         bool

	subjects []phrase // all that it publishes or subscribes to
	requests []phrase
	denies   []phrase
	services []policyService
	reads    []policyRead
	keys     []policyRead // the parts of buckets that it reads or writes
	inspects []string     // stores, or inspectAll
	domains  []string     // in which it has a JetStream line; "" is the local one
}

// policyOps read one item of each operation.
var policyOps = map[string]func(*policyProfile, source.Node){
	"publish": (*policyProfile).publish, "request": (*policyProfile).publish, "subscribe": (*policyProfile).subscribe,
	"serve": (*policyProfile).serve, "consume": (*policyProfile).consume, "read": (*policyProfile).read, "kv": (*policyProfile).kv,
	"object": (*policyProfile).object, "inspect": (*policyProfile).inspect, "manage": (*policyProfile).manage,
	"deny": (*policyProfile).deny, "rows": (*policyProfile).rawRow,
}

var policySettings = []string{"admin", "expires", "inbox", "params", "account", "connection_types", "max_payload", "max_subscriptions",
	"source_networks"}

// serverWords are keys that people know from a server's configuration.
var serverWords = map[string]string{
	"pub": "write publish", "sub": "write subscribe", "allow": "write publish or subscribe",
	"permissions":     "write publish and subscribe directly below the profile",
	"allow_responses": "write serve: SUBJECT, which may answer the profiles that request it",
}

func (p *policy) readProfile(f source.Field) {
	if !contract.IsName(f.Name) || !policyWord.MatchString(f.Name) || len(f.Name) > maxWordBytes {
		f.Key.Fail(fmt.Sprintf("profile name %q is not valid", f.Name), "", "", "begin with a letter, and use at most 64 "+wordRule)
		return
	}
	if !wantMap(f.Value, "profile "+f.Name, "leave out the dashes; several subjects are publish: [a, b]") {
		return
	}
	m := f.Value.InRow("profile "+f.Name).MapRefusing(serverWords, slices.Concat(contract.SortedKeys(policyOps), policySettings)...)
	pr := &policyProfile{policy: p, key: f.Key, m: m, name: f.Name, account: p.account(m.Get("account")), admin: m.Get("admin").Bool(),
		params: map[string]*policyParam{}}
	p.profiles = append(p.profiles, pr)
	pr.readParams()
	pr.phrase(pr.inbox())
	if pr.admin {
		pr.grant(m.Get("admin"), "publish", ">")
		pr.grant(m.Get("admin"), "subscribe", ">")
	}
	for _, line := range m.Entries() {
		switch read := policyOps[line.Name]; {
		case read == nil:
		case pr.admin:
			line.Key.Fail(line.Name+" beside admin: true, which grants everything", "", "", "remove one of them")
		default:
			for _, item := range line.Value.OneOrMore() {
				read(pr, item)
			}
		}
	}
	for _, s := range pr.requests {
		pr.needOwnInbox(s)
	}
	for _, r := range pr.reads {
		pr.needOwnInbox(r.filter)
	}
}

// inbox is the setting that applies to the profile, if any.
func (pr *policyProfile) inbox() source.Node {
	return cmp.Or(pr.m.Get("inbox"), pr.policy.m.Get("inbox"))
}

// declaration is the profile in the long form.
func (pr *policyProfile) declaration() source.Field {
	var params []source.Field
	var tags []string
	for _, name := range contract.SortedKeys(pr.params) {
		p := pr.params[name]
		params = append(params, source.Field{Key: p.at, Name: name, Value: p.longForm()})
		if p.kind != paramList {
			tags = append(tags, name)
		}
	}
	m := pr.m
	d := source.Object{"account": pr.account, "params": params, "tags": tags, "inbox": m.Get("inbox"),
		"connection_types": m.Get("connection_types"), "source_networks": m.Get("source_networks"),
		"max_payload": m.Get("max_payload")}
	// These two have other names in the long form, so they are checked here.
	if n := m.Get("max_subscriptions"); n.Int(1, math.MaxInt32) > 0 {
		d["subs"] = n
	}
	if n := m.Get("expires"); n.Given() {
		if quiet := (&source.Report{}); n.Reporting(quiet).Duration() < time.Second || quiet.Err() != nil {
			n.Wrong(`a duration of a second or more, such as "1h" or "30d"`)
		} else {
			d["lifetime"] = n
		}
	}
	return source.Field{Key: pr.key, Name: pr.name, Value: m.Build(d)}
}

// grant adds a row with one operation of the long form. at is the item of the policy that it comes from.
func (pr *policyProfile) grant(at source.Node, op string, value any) {
	pr.row(at, source.Object{op: value})
}

func (pr *policyProfile) row(at source.Node, row source.Object) {
	p := pr.policy
	row["each"] = pr.iterate(row)
	row["id"], row["profile"] = p.rowID(pr.name+"-"+at.Name(), "profile "+pr.name), pr.name
	p.rows = append(p.rows, policyRow{at.Build(row), at.Name()})
}

func (pr *policyProfile) publish(n source.Node) {
	if s, ok := pr.subject(n); ok {
		pr.grant(n, "publish", s.text)
		if n.Name() == "request" {
			pr.requests = append(pr.requests, s)
		}
	}
}

func (pr *policyProfile) subscribe(n source.Node) {
	s, ok := pr.subject(n)
	if !ok {
		return
	}
	pr.grant(n, "subscribe", s.text)
	isMQTT := func(n source.Node) bool { return strings.HasPrefix(strings.ToLower(textOf(n)), "mqtt") }
	if parent, ok := strings.CutSuffix(s.text, ".>"); ok && slices.ContainsFunc(pr.m.Get("connection_types").OneOrMore(), isMQTT) {
		pr.grant(n, "subscribe", parent) // the topic a/# subscribes to both a.> and a
	}
}

func (pr *policyProfile) deny(n source.Node) {
	s, ok := pr.phrase(n)
	if !ok || !s.unreserved() {
		return
	}
	if subject.Covers(subject.Pattern(s.text), "*.*.*.>") {
		s.fail("also denies the profile's inbox and its other lines", "leave it out: what no line grants is refused")
		return
	}
	pr.denies = append(pr.denies, s)
	pr.row(n, source.Object{"effect": "deny", "publish": s.text})
	pr.row(n, source.Object{"effect": "deny", "subscribe": s.text})
}

// rawRowKeys are the keys of a row that a profile may write below "rows".
var rawRowKeys = []string{"publish", "subscribe", "serve", "consume", "read", "kv", "stream", "system", "api", "effect", "each", "when",
	"cite", "waivers"}

// rawRow passes a row of the long form on, with an id and the profile.
func (pr *policyProfile) rawRow(n source.Node) {
	if !wantMap(n, "a row", "write rows: [{api: STREAM.NAMES}]") {
		return
	}
	p, m := pr.policy, n.Map(rawRowKeys...)
	row := source.Object{"id": p.rowID(pr.name+"-row", "profile "+pr.name), "profile": pr.name}
	for _, key := range rawRowKeys {
		row[key] = m.Get(key)
	}
	p.rows = append(p.rows, policyRow{node: n.Build(row)})
	c := m.Get("consume")
	if st := p.stores[c.Peek("stream")]; st != nil && c.Peek("name") != "" && !m.Has("effect") {
		p.consumers = append(p.consumers, &policyConsumer{at: c, owner: pr, store: st, name: c.Peek("name"), raw: true})
	}
}
