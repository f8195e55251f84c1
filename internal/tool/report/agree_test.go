package report

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/internal/tool/whocan"
)

const mirrored = `policy: p
streams: {A: {subjects: a.>}, B: {subjects: [b.x, b.y.>]}, M: {mirror: A}}
buckets: {k: {}}
profiles: {idle: {subscribe: idle}}
`

// randomUsers returns random user entries for a server configuration. NAME in a subject becomes the user's name.
func randomUsers(r *rand.Rand, prefix string, n int) string {
	plain := strings.Fields(`> * *.x a.> a.* a.x a.NAME.> b.x b.> b.y.z c.d c.NAME old.x new.* far.> get.* $KV.> $KV.k.NAME.> $KV.NAME.>
		_INBOX.>`)
	api := strings.Fields(`$JS.> $JS.API.> $JS.hub.API.> $JS.hub.API.$KV.k.x $JS.ACK.> $JS.ACK.A.> $JS.API.STREAM.*.B $JS.API.STREAM.PURGE.*
		$JS.API.STREAM.CREATE.U $JS.API.STREAM.MSG.GET.* $JS.API.STREAM.MSG.GET.M $JS.API.DIRECT.GET.KV_k.$KV.k.NAME.> $O.files.>
		$JS.API.CONSUMER.CREATE.*.*.a.x $JS.API.CONSUMER.CREATE.A.> $JS.API.CONSUMER.MSG.NEXT.U.c $JS.API.CONSUMER.*.B.>`)
	pick := func(key string, from []string, n int) (list string) {
		for range n {
			list += fmt.Sprintf("%q,", from[r.IntN(len(from))])
		}
		if list == "" {
			return ""
		}
		return key + ": [" + list + "]\n"
	}
	var b strings.Builder
	var padding string
	for i := range 64 {
		padding += fmt.Sprintf(`"_INBOX_pad.%d",`, i)
	}
	for i := range n {
		all := slices.Concat(plain, api)
		rights := fmt.Sprintf("publish: {%s%s}, subscribe: {%s%s}", pick("allow", all, r.IntN(4)), pick("deny", all, r.IntN(2)),
			pick("allow", plain, r.IntN(4)), pick("deny", plain, r.IntN(2)))
		for _, twin := range []string{"a", "b"} {
			if twin == "b" && i%2 == 0 { // a long list is divided among the rows
				rights = strings.Replace(rights, "allow: [", "allow: ["+padding, 1)
			}
			b.WriteString(strings.ReplaceAll("{user: NAME, password: secret, permissions: {"+rights+"}}\n", "NAME", fmt.Sprint(prefix, i, twin)))
		}
	}
	return b.String()
}

// overheardInDomain matches a known gap. Account Y has no JetStream, but a user of it reaches another domain. Asked about Y, who-can assumes
// the policy's streams there, and names those who overhear that user. The page has the streams only in X, and names none of them.
const overheardInDomain = `^\{Y subject [^}]*\}, direction 1, .* the page has &\{Thing:0 Means:0 .* who-can \[\{Kind:shared inbox `

func TestAgreesOnAnotherDomain(t *testing.T) {
	t.Parallel()
	r := newEstate(t, mirrored).write("server.conf", `jetstream {}
		accounts {
			X: {jetstream: enabled}
			Y: {users: [
				{user: reader, password: secret, permissions: {publish: "$JS.hub.API.>", subscribe: "_INBOX.>"}}
				{user: writer, password: secret, permissions: {publish: b.x, subscribe: "_INBOX.>"}}
			]}
		}`).report(nil)
	agree(r, map[access]int{}, guarantee.KnownGap(t, overheardInDomain).Violated)
}

func TestAgreesWithWhoCan(t *testing.T) {
	t.Parallel()
	rounds, seen := uint64(60), map[access]int{}
	if !tier.Long {
		rounds = 4
	}
	for seed := range rounds {
		random := rand.New(rand.NewPCG(seed, 1))
		policy := []string{mirrored, ""}[seed%2]
		inX := randomUsers(random, "x", 20)
		inY := randomUsers(random, "y", 6)
		r := newEstate(t, policy).write("server.conf", fmt.Sprintf(`jetstream {}
			accounts {
				X: {jetstream: enabled, mappings: {"old.*": "new.$1"}, exports: [{stream: "a.>"}, {service: "$JS.API.STREAM.MSG.GET.*"}], users: [%s]}
				Y: {users: [%s], imports: [{stream: {account: X, subject: "a.>"}, prefix: far},
					{service: {account: X, subject: "$JS.API.STREAM.MSG.GET.*"}, to: "get.*"}]}
			}`, inX, inY)).report(nil)
		differs := t.Fatalf
		if seed == 34 || seed == 50 {
			differs = guarantee.KnownGap(t, overheardInDomain).Violated
		}
		agree(r, seen, differs)
	}
	e, _ := shop(t)
	agree(e.report(nil), seen, t.Fatalf)
	if len(seen) != 3 {
		t.Errorf("not every kind of access was compared: %v", seen)
	}
}

type access struct{ some, direct bool }

// agree asks who-can about every row, and compares the answer for each user with the data in the page.
func agree(r *Report, seen map[access]int, differs func(format string, args ...any)) {
	d := must.Get(Read(must.Get(r.HTML())))
	for i, thing := range d.Things {
		for dir := range direction(2) {
			if thing.Name == "" {
				continue
			}
			ways := askWhoCan(r, thing, dir)
			for _, m := range membersOf(d.Groups) {
				line := d.reachOf(m.group.lines()[dir]).to(d.idOf(i), thing)
				got, want := access{line.Means != 0, line.Means&(itself|whocan.Deletes|whocan.Changes) != 0}, accessOf(ways[m.Name], dir)
				whole := slices.ContainsFunc(ways[m.Name], func(w whocan.Way) bool { return w.Only == "" })
				overstated := line.Means&whocan.Direct != 0 && line.Parts == nil && !whole && len(ways[m.Name]) == 1
				seen[want]++
				if got != want || overstated {
					differs("%v, direction %d, %s with %+v: the page has %+v, who-can %+v",
						d.idOf(i), dir, m.Name, m.group.Rights, line, ways[m.Name])
				}
			}
		}
	}
}

func askWhoCan(r *Report, thing *Resource, dir direction) map[string][]whocan.Way {
	op, prefix := []string{"write", "read"}[dir], map[string]string{whocan.Stream: "stream:", whocan.Bucket: "kv:", whocan.ObjectStore: "object:"}
	if thing.Kind == whocan.Subject {
		op = []string{"publish", "subscribe"}[dir]
	}
	q, ways := must.Get(whocan.Parse(op, prefix[thing.Kind]+thing.Name)), map[string][]whocan.Way{}
	q.Account, q.NoRows = r.Accounts[thing.Account], true
	for _, h := range must.Get(whocan.Can(r.cfg.Input, q)).Holders {
		ways[h.User] = h.Ways
	}
	return ways
}

// accessOf leaves out indirect writing, which is one row for the whole account.
func accessOf(ways []whocan.Way, dir direction) access {
	direct := slices.ContainsFunc(ways, func(w whocan.Way) bool {
		return slices.Contains([]string{"grant", "import", "mapping", "subscription"}, w.Kind)
	})
	return access{direct || dir == reading && len(ways) > 0, direct}
}
