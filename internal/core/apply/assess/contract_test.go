package assess_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/assess"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/matrix"
)

// edits are passages of the tiny contract, with their changes marked.
type edits []string

func tiny(t *testing.T, all edits) *assess.Version {
	t.Helper()
	files := fstest.MapFS{}
	used := map[string]bool{}
	for _, name := range []string{"contract.yaml", "resources.yaml", "rows.yaml", "invariants.yaml", "profiles/profiles.yaml"} {
		text := string(must.Get(os.ReadFile(filepath.FromSlash("../../../../testdata/tiny/" + name))))
		for _, edit := range all {
			old, next := versions(edit)
			used[edit] = used[edit] || strings.Contains(text, old)
			text = strings.ReplaceAll(text, old, next)
		}
		files["tiny/"+name] = &fstest.MapFile{Data: []byte(text)}
	}
	if unused := slice.Filter(all, func(edit string) bool { return !used[edit] }); len(unused) > 0 {
		t.Fatalf("the contract lacks %q", unused)
	}
	c, err := matrix.Load(files, "tiny")
	if err != nil {
		t.Fatal(err)
	}
	topology, _ := c.Topology("parted")
	return must.Get(assess.NewVersion(c, topology, "main", 1))
}

func (e edits) change(t *testing.T) assess.Change { return assess.Between(tiny(t, nil), tiny(t, e)) }

func withoutRow(id string) string { return "«|# »- {id: " + id + "," }
func withRow(row string) string {
	return "«|- {id: NEW, " + row + ", class: direct, cite: \"§2\"}\n»- {id: INBOX,"
}

const newTitle = "title: «Tiny|Small»"

func TestRows(t *testing.T) {
	const guest = "«|guest: {account: main, trust: untrusted, lifetime: {class: standing, default: 1h}, " +
		"params: {connId: {grammar: connId, default: user-key}}}\n»pusher:\n"
	for _, c := range []struct {
		name  string
		edits edits
		want  []string
	}{
		{"no grant changes", edits{newTitle}, nil},
		{"the first account is renamed", edits{"«main|front»"}, nil},
		{"added", edits{withRow("profile: writer, subscribe: news")}, []string{"+ writer row NEW: subscribe news"}},
		{"added within another", edits{withRow(`profile: writer, subscribe: "_INBOX_{connId}.x"`)}, nil},
		{"added to another topology", edits{withRow("profile: writer, subscribe: news, topologies: [joint]")}, nil},
		{"removed", edits{withoutRow("LOG-TAIL")}, []string{"- reader row LOG-TAIL: subscribe {P}.log.*.{topic}"}},
		{"renamed", edits{"id: «LOG-TAIL|LOG-LIVE»"}, nil},
		{"moved", edits{"LOG-TAIL, profile: «reader|writer»"},
			[]string{"- reader row LOG-TAIL: subscribe {P}.log.*.{topic}", "+ writer row LOG-TAIL: subscribe {P}.log.*.{topic}"}},
		{"widened", edits{`publish: "{P}.log.«{user}|*».{topic}"`}, []string{"+ writer row LOG-WRITE: publish {P}.log.*.{topic}"}},
		{"verb removed", edits{"[info, next«, ack|»]"}, []string{"- reader row LOG-BIND: consume info,next,ack logD"}},
		{"deny without effect removed", edits{withoutRow("LOG-DENY-CREATE")}, nil},
		{"deny added", edits{withRow(`profile: reader, effect: deny, subscribe: "{P}.log.root.*"`)},
			[]string{"+ reader row NEW: deny subscribe {P}.log.root.*"}},
		{"changed by a resource", edits{`name: "«index|search»"`},
			[]string{"- keeper row KEEP-INDEX: consume create,info indexD", "+ keeper row KEEP-INDEX: consume create,info indexD"}},
		{"durable kept", edits{"{consumer: logD«|, keep: true»}"},
			[]string{"! tiny durable logD of lifecycle user: provisioned, and deleted with its holder → provisioned, and kept"}},
		{"lifetime", edits{"max: «30d|2d»"},
			[]string{"! reader lifetime standing, 24h0m0s, at most 720h0m0s → standing, 24h0m0s, at most 48h0m0s"}},
		{"new profile", edits{guest}, []string{"+ guest ", "+ guest row INBOX: subscribe _INBOX_{connId}.>"}},
	} {
		t.Run(c.name, func(t *testing.T) { equal(t, c.want, slice.Map(c.edits.change(t).Rows(), rowOf)) })
	}
}

// rowOf leaves out the example, which has the values of a sample user.
func rowOf(i apply.Item) string {
	text, _, _ := strings.Cut(i.Text, " (differs in ")
	return i.Mark + " " + i.Name + " " + text
}

func TestRowsBesideARenamedParameter(t *testing.T) {
	change := edits{"params: {«topics|themes»:", "archivist, each: [«topics|themes» as",
		withRow("profile: archivist, subscribe: news")}.change(t)
	added := slice.Filter(change.Rows(), func(i apply.Item) bool { return strings.HasPrefix(i.Text, "row NEW") })
	equal(t, []string{"+ archivist row NEW: subscribe news"}, slice.Map(added, rowOf))
}

// annHas is a log of ten messages, of which some wait for the durable of the user ann.
func annHas(waiting uint64) func(*assess.Change) {
	return func(c *assess.Change) {
		observed(counts{"tiny.main.log.bob.news": 10}, durable{name: "log_ann", done: 10 - waiting, pending: waiting})(c)
		config := maps.Clone(c.Old.Shape.Recognize("main", "LOG_main", "log_ann")[0].Config)
		c.Stores[0].Consumers[0].Config = config
		c.Stores[0].Steps = nil
	}
}

const expires = "with the lower inactive_threshold the server deletes it once it is idle, and its reader loses its position"

func TestHarmsOfAContract(t *testing.T) {
	const ann = " LOG_main/log_ann: "
	stranded := lines{"deletes" + ann + "4 waiting messages lose their reader"}
	behind := seen{annHas(4)}
	for _, c := range []struct {
		name, edit string
		seen       seen
		want       lines
	}{
		{"no grant changes", newTitle, behind, nil},
		{"row removed", withoutRow("LOG-BIND"), behind, stranded},
		{"row removed, none waits", withoutRow("LOG-BIND"), seen{annHas(0)}, nil},
		{"row removed, unseen", withoutRow("LOG-BIND"), nil,
			lines{"deletes LOG_main/log_{user}: messages may wait for it and lose their reader: they could not be counted"}},
		{"another row removed, unseen", withoutRow("LOG-TAIL"), nil, nil},
		{"row renamed", "id: «LOG-BIND|LOG-READ»", behind, nil},
		{"row given to another profile", "LOG-BIND, profile: «reader|writer»", behind,
			lines{"deletes" + ann + "up to 4 waiting messages lose their reader"}},
		{"cannot pull", "[info, «next, |»ack]", behind, stranded},
		{"cannot acknowledge", "[info, next«, ack|»]", behind, stranded},
		{"cannot inspect", "[«info, |»next, ack]", behind, nil},
		{"pulling is denied", withRow(`profile: reader, effect: deny, api: "CONSUMER.MSG.NEXT.{LOG}.>"`), behind, stranded},
		{"stream renamed", `name: "«LOG|JOURNAL»_{space}"`, behind, lines{stranded[0], "deletes LOG_main: " +
			"10 stored messages lose their reader: new credentials use JOURNAL_main in account main, and messages do not move"}},
		{"a setting that can change", "ack_wait: «60s|30s», start: after", behind,
			lines{"note" + ann + "keeps its old ack_wait until its holder is provisioned again"}},
		{"a setting that cannot", "ack: «explicit|all», ack_wait: 60s, start: after", behind,
			lines{"note" + ann + "keeps its old ack_policy and goes on delivering by that, and provisioning fails for whoever uses it"}},
		{"an expiry", "«|inactive_threshold: 1h, »start: after", behind,
			lines{"deletes" + ann + expires, "note" + ann + "keeps its old inactive_threshold until its holder is provisioned again"}},
		{"shorter age", "retention: limits«|, max_age: 1h»", behind,
			lines{"deletes LOG_main: the new max_age deletes 10 messages (it holds 10 messages, the oldest from 4h ago)"}},
	} {
		t.Run(c.name, func(t *testing.T) { c.want.check(t, harms(c.seen.of(edits{c.edit}.change(t)))) })
	}
}

func TestFlowsOfAContract(t *testing.T) {
	const unwritten = ": no profile writes tiny.main.log.*.> any more"
	for _, c := range []struct {
		name, edit string
		want       lines
	}{
		{"no grant changes", newTitle, nil},
		{"one of several receivers goes", withoutRow("LOG-TAIL"), nil},
		{"the share goes", withoutRow("LOG-SHARE"),
			lines{"note tiny: messages of tiny.main.log.*.> from account main no longer reach archivist [stops archivist]"}},
		{"the writer goes", withoutRow("LOG-WRITE"), lines{"note LOG_main" + unwritten + " [stops reader]",
			"note reader" + unwritten + " [stops reader]", "note archivist" + unwritten + " [stops archivist]"}},
		{"the stream gets other subjects", `subjects: ["{P}.«log|journal».>"]`, lines{
			"note LOG_main: messages of tiny.main.log.> no longer reach reader [stops reader]",
			"note writer: nobody stores tiny.main.log.*.> any more [stops writer]"}},
	} {
		t.Run(c.name, func(t *testing.T) { c.want.check(t, flows(edits{c.edit}.change(t))) })
	}
}

func TestFilterOfAHoldersDurable(t *testing.T) {
	own := tiny(t, edits{`filter: "{P}.log.«|{user}.»>", pull`})
	all := tiny(t, nil)
	const later = ", for those that are provisioned from now on; read by reader"
	for _, c := range []struct {
		name   string
		change assess.Change
		want   []string
	}{
		{"wider", assess.Between(own, all), []string{"+ reader row LOG-BIND: consume info,next,ack logD",
			`! LOG_main/log_{user} filter: "{P}.log.{user}.>" → "{P}.log.>"` + later}},
		{"narrower", assess.Between(all, own), []string{"- reader row LOG-BIND: consume info,next,ack logD",
			`! LOG_main/log_{user} filter: "{P}.log.>" → "{P}.log.{user}.>"` + later}},
	} {
		t.Run(c.name, func(t *testing.T) {
			others := slice.Filter(c.change.Rows(), func(i apply.Item) bool { return i.Name != "keeper" }) // its grant spells the filter
			equal(t, c.want, slice.Map(others, rowOf))
		})
	}
}

func TestReaderOfANewCopy(t *testing.T) {
	const stream = `«|COPY: {name: "COPY_{space}", subjects: [copy], sources: [LOG], account: main, allow_direct: true, cite: "§2"}` +
		"\n  »LOG: {name"
	gain := lines{"note COPY_main: messages of tiny.main.log.> can now reach writer [reaches writer]"}
	for row, want := range map[string]lines{
		`read: {stream: COPY, how: msg-get, why: data}`:                      gain,
		`api: "STREAM.MSG.GET.{COPY}"`:                                       gain,
		`api: "DIRECT.GET.{COPY}"`:                                           gain,
		`api: "CONSUMER.MSG.NEXT.{COPY}.>"`:                                  gain,
		`read: {stream: COPY, how: direct-get, key: "{P}.log.>", why: data}`: gain,
		`api: "DIRECT.GET.{COPY}.>"`:                                         gain,
		`api: "CONSUMER.MSG.NEXT.{COPY}.*"`:                                  gain,
		`api: "CONSUMER.CREATE.{COPY}.>"`:                                    gain,
		`api: "STREAM.INFO.{COPY}"`:                                          nil,
	} {
		t.Run(row, func(t *testing.T) { want.check(t, flows(edits{stream, withRow("profile: writer, " + row)}.change(t))) })
	}
}

func TestRenamedBucket(t *testing.T) {
	const renamed = `name: "«tiny|small»_{space}"`
	for _, c := range []struct {
		name, edit string
		keys       counts
		want       lines
	}{
		{"with keys", renamed, counts{"$KV.tiny_main.a": 1, "$KV.tiny_main.b": 1}, lines{"deletes tiny_main: " +
			"2 stored messages lose their reader: new credentials use small_main in account store, and messages do not move"}},
		{"empty", renamed, nil, nil},
		{"another edit", newTitle, counts{"$KV.tiny_main.a": 1}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			change := seen{observed(nil)}.of(edits{c.edit}.change(t))
			bucket := slice.Find(change.Stores, func(s *assess.Store) bool { return s.Stream == "KV_tiny_main" })
			fill(bucket.Store, c.keys)
			c.want.check(t, harms(change))
		})
	}
}

func TestInactiveThreshold(t *testing.T) {
	const text = " LOG_main/index: " + expires
	dropped := lines{"deletes" + strings.Replace(text, "its reader loses its position", "that deletes up to 4 waiting messages", 1)}
	for _, c := range []struct {
		name, retention, was string
		done, waiting        uint64
		want                 lines
	}{
		{"the stream keeps the messages", "limits", "", 6, 4, lines{"deletes" + text}},
		{"they go with the consumer", "interest", "", 0, 4, dropped},
		{"none waits", "interest", "", 10, 0, lines{"deletes" + text}},
		{"never used", "limits", "", 0, 0, lines{"note" + text}},
		{"lower", "interest", ", inactive_threshold: 2h", 6, 4, dropped},
		{"the same", "interest", ", inactive_threshold: 1h", 6, 4, nil},
		{"higher", "interest", ", inactive_threshold: 1m", 6, 4, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			with := func(setting string) *assess.Version {
				return tiny(t, edits{"retention: «limits|" + c.retention + "»", "start: all«|" + setting + "»"})
			}
			index := durable{name: "index", filters: "tiny.main.log.>", done: c.done, pending: c.waiting}
			change := assess.Between(with(c.was), with(", inactive_threshold: 1h"))
			observed(counts{"tiny.main.log.bob.news": 10}, index)(&change)
			change.Stores[0].Consumers[0].Config = change.Old.Shape.Durables[0].Config
			c.want.check(t, harms(change))
		})
	}
}

// A durable keeps its position while no row reads it, so its new name repeats messages whoever reads before and after.
func TestRenamedDurable(t *testing.T) {
	index := observed(counts{"tiny.main.log.bob.news": 10}, durable{name: "index", filters: "tiny.main.log.>", done: 10})
	for _, d := range []struct {
		id, rename, old, next string
		seen                  func(*assess.Change)
	}{
		{"logD", `name: "«log|feed»_{user}"`, "log_ann", "feed_{user}", annHas(0)},
		{"indexD", `name: "«index|search»"`, "index", "search", index},
	} {
		readBy := func(profile string, more ...string) *assess.Version {
			if profile != "nobody" {
				more = append(more, withRow("profile: "+profile+", consume: {durable: "+d.id+", verbs: [next, ack]}"))
			}
			return tiny(t, append(more, withoutRow("LOG-BIND")))
		}
		harmful := func(old, next *assess.Version) []apply.Item {
			return slice.Filter(harms(seen{d.seen}.of(assess.Between(old, next))), apply.Item.NeedsForce)
		}
		again := lines{"deletes LOG_main/" + d.old + ": " + d.next +
			" takes its place and gets up to 10 processed messages again; to keep the position, keep the name"}
		for _, before := range []string{"nobody", "reader"} {
			for _, after := range []string{"nobody", "reader", "writer"} {
				t.Run(d.id+" from "+before+" to "+after, func(t *testing.T) {
					again.check(t, harmful(readBy(before), readBy(after, d.rename)))
					lines{}.check(t, harmful(readBy(before), readBy(after)))
				})
			}
		}
		t.Run(d.id+" unseen", func(t *testing.T) {
			want := lines{"deletes LOG_main/" + d.next + ": may get processed messages again: they could not be counted"}
			want.check(t, harms(assess.Between(readBy("nobody"), readBy("nobody", d.rename))))
		})
		t.Run(d.id+" with a new id", func(t *testing.T) {
			again.check(t, harmful(readBy("nobody"), readBy("nobody", d.rename, "«"+d.id+"|otherD»")))
			lines{}.check(t, harmful(readBy("nobody"), readBy("nobody", "«"+d.id+"|otherD»")))
		})
	}
}

func TestDurableBesideALeftover(t *testing.T) {
	const added = `«|newD: {name: search, stream: LOG, filter: "{P}.log.bob.>", standing: true, pull: true, ack: explicit, start: all, ` +
		`unique: literal, cite: "§2"}` + "\n  »indexD: {"
	beside := func(d durable) func(*assess.Change) { return observed(counts{"tiny.main.log.bob.news": 10}, d) }
	leftover := beside(durable{name: "former", filters: "tiny.main.log.>", done: 10})
	hasOne := func(c *assess.Change) { c.Stores[0].Store.Consumers = 1 }
	hidden := func(c *assess.Change) { c.Stores[0].Consumers = nil }
	for _, c := range []struct {
		name, edit string
		seen       seen
		want       lines
	}{
		{"it has processed", added, seen{leftover}, lines{"deletes LOG_main/former: " +
			"search takes its place and gets up to 10 processed messages again; to keep the position, keep the name"}},
		{"nothing is added", newTitle, seen{leftover}, nil},
		{"it returns under its name", added, seen{beside(durable{name: "search", filters: "tiny.main.log.bob.>", done: 10})}, nil},
		{"it never read", added, seen{beside(durable{name: "former", pending: 10})}, nil},
		{"it has other subjects", added, seen{beside(durable{name: "former", filters: "tiny.main.log.ann.>", done: 10})}, nil},
		{"it is still declared", added, seen{beside(durable{name: "index", filters: "tiny.main.log.>", done: 10})}, nil},
		{"unlisted", added, seen{leftover, hasOne, hidden, unlisted},
			lines{"deletes LOG_main/search: may get processed messages again: they could not be counted"}},
		{"the stream has no consumer", added, seen{leftover, hidden, unlisted}, nil},
	} {
		t.Run(c.name, func(t *testing.T) { c.want.check(t, harms(c.seen.of(edits{c.edit}.change(t)))) })
	}
}

func TestForerunners(t *testing.T) {
	const (
		whole  = "tiny.main.log.>"
		toFeed = `name: "«log|feed»_{user}"`
	)
	declared := func(name, filter, more string) edits {
		return edits{withRow("profile: reader, consume: {durable: newD, verbs: [next, ack]}"), `«|newD: {name: "` + name +
			`", stream: LOG, filter: "{P}.log.` + filter + `", pull: true, ack: explicit, start: all, unique: name, cite: "§2"` + more +
			"}\n  »indexD: {"}
	}
	done := func(name string) durable { return durable{name: name, filters: whole, done: 10} }
	var many []durable
	for i := range 30 {
		many = append(many, done(fmt.Sprint("log_u", i)))
	}
	for _, c := range []struct {
		name      string
		old, next edits
		durables  []durable
		want      []string // the names of the harms
	}{
		{"in a renamed account", nil, edits{`name: "«index|search»"`, "«main|front»"}, []durable{done("index")}, []string{"index"}},
		{"its holder has the heir", nil, edits{toFeed}, []durable{done("log_ann"), done("feed_ann")}, nil},
		{"another holder has one", nil, edits{toFeed}, []durable{done("log_ann"), done("feed_bob")}, []string{"log_ann"}},
		{"many holders without a row", edits{withoutRow("LOG-BIND")}, edits{withoutRow("LOG-BIND"), toFeed}, many, []string{"feed_{user}"}},
		{"the heir starts at the end", nil, edits{`name: "«index|search»"`, "start: «all|new»"}, []durable{done("index")}, nil},
		{"the next one does not", edits{`name: "«index|search»"`, "start: «all|new»"}, edits{`name: "«index|third»"`},
			[]durable{done("index"), {name: "search", filters: whole}}, []string{"index"}},
		{"another id takes its subjects", nil, append(edits{`name: "«index|search»"`, "start: «all|new»"}, declared("x_{user}", ">", "")...),
			[]durable{done("index")}, []string{"index"}},
		{"holders get its subjects", nil, declared("x_{user}", "bob.>", ""), []durable{done("former")}, []string{"former"}},
		{"holders get other subjects", nil, declared("x_{user}", "ann.>", ""), []durable{done("former")}, nil},
		{"nothing waits for the heir", nil, declared("x", "bob.>", ", standing: true"),
			[]durable{done("former"), {name: "x", filters: "tiny.main.log.bob.>", done: 5}}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			change := seen{observed(counts{"tiny.main.log.bob.news": 10}, c.durables...)}.of(assess.Between(tiny(t, c.old), tiny(t, c.next)))
			name := func(i apply.Item) string { return strings.TrimPrefix(i.Name, "LOG_main/") }
			equal(t, c.want, slice.Map(slice.Filter(harms(change), apply.Item.NeedsForce), name))
		})
	}
}

func TestContractInPlaceOfAPolicy(t *testing.T) {
	policy := changeOf(t, "streams: {LOG_main: {subjects: tiny.main.log.>}}\nprofiles: {feed: {publish: tiny.main.log.>}}").Old
	change := seen{observed(counts{"tiny.main.log.bob.news": 10}, durable{name: "former", done: 10})}.of(assess.Between(policy, tiny(t, nil)))
	want := lines{"deletes LOG_main/former: index takes its place and gets up to 10 processed messages again, together with log_{user}; " +
		"to keep the position, keep the name"}
	want.check(t, slice.Filter(harms(change), apply.Item.NeedsForce))
}
