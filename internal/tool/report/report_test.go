package report

import (
	"fmt"
	"html"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// textsOf returns the text of each element with a tag in one section of the page. Cells are separated by "|".
func textsOf(r *Report, section, tag string) []string {
	_, page, _ := strings.Cut(string(must.Get(r.HTML())), `<section id="`+section+`">`)
	page, _, _ = strings.Cut(page, "</section>")
	page = strings.NewReplacer(`<th scope="row">`, " | ", "</th>", " | ").Replace(regexp.MustCompile(`<thead>.*`).ReplaceAllString(page, ""))
	return slice.Map(regexp.MustCompile(`(?s)<`+tag+`\b.*?</`+tag+`>`).FindAllString(page, -1), func(element string) string {
		return strings.Join(strings.Fields(html.UnescapeString(regexp.MustCompile(`<.*?>`).ReplaceAllString(element, ""))), " ")
	})
}

func expect(t *testing.T, got []string, want ...string) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

func TestShop(t *testing.T) {
	t.Parallel()
	e, before := shop(t)
	r := e.report(before)
	expect(t, []string{r.Headline}, "1 of 5 users has unrestricted access.")
	expect(t, textsOf(r, "since", "li"), "billing can now write INVOICES", "web.bob is new",
		"old-laptop is gone from the files, but can log in unless revoked; it could do everything")
	expect(t, textsOf(r, "decide", "code"), "A001", "A016", "A018", "A043")
	expect(t, textsOf(r, "decide", "a"), "admin", "billing", "ORDERS", "billing")
	expect(t, textsOf(r, "ends", "p"), "billing in 3 days. 3 more within 28 days. Never: admin.")
	expect(t, textsOf(r, "things", "tr"),
		"admin | everything in SHOP | admin",
		"web (2), billing | any subject in SHOP | copies of what they read, made by the server",
		"billing part new | INVOICES stream | web (2) own part",
		"orders part | ORDERS stream | billing part",
		"web (2) own part | sessions bucket | web (2) own part",
		"web (2) | orders.create subject | orders")
	expect(t, textsOf(r, "groups", "tr"),
		"ORDERS part | billing | INVOICES part new",
		"orders.create | orders | ORDERS part",
		"INVOICES own part, sessions own part | web (2) | orders.create, sessions own part")
}

func TestGroups(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ why, users, want string }{
		{"own names", "alice=u.alice.> bob=u.bob.>", "alice, bob 0"},
		{"numbers", "dev-1=d.1 dev-2=d.2 dev-3=d.3", "dev 3"},
		{"the name of another", "alice=u.alice.> bob=u.alice.> eve=u.bob.>", "alice, bob 0; eve 0"},
		{"the first token", "billing=billing.> orders=orders.>", "billing 0; orders 0"},
		{"own buckets", "alice=$KV.alice.> bob=$KV.bob.>", "alice 0; bob 0"},
		{"a common word", "eu-admin=x eu-ci=x", "eu-admin, eu-ci 0"},
		{"no common name", "a=x b=x c=x d=x", "a and others 4"},
		{"two groups of one name", "w.1=x w.2=x w.3=y w.4=y", "w.1 and others 2; w.3 and others 2"},
	} {
		t.Run(c.why, func(t *testing.T) {
			e := newEstate(t, "").inAccount("A")
			for i, user := range strings.Fields(c.users) {
				name, pub, _ := strings.Cut(user, "=")
				e.user(name, 1, pub, fmt.Sprintf("_INBOX_r%d.>", i))
			}
			expect(t, slice.Map(e.report(nil).Groups, func(g *Group) string { return fmt.Sprint(g.Name, " ", g.Count) }), strings.Split(c.want, "; ")...)
		})
	}
}

func TestNamesakesAndEndedCredentials(t *testing.T) {
	t.Parallel()
	e := newEstate(t, "").inAccount("A")
	for _, actor := range []string{"ann", "ben"} {
		e.user(actor, 1, actor, "news", func(c *jwt.UserClaims) { c.Name, c.Tags = "agent", []string{"actor:" + actor} })
	}
	e.user("ci", -1, "", "")
	r := e.report(nil)
	expect(t, []string{r.Headline}, "No user has unrestricted access.")
	expect(t, textsOf(r, "groups", "tr"), "news | agent ann | ann", "news | agent ben | ben")
	expect(t, textsOf(r, "ends", "p"), "agent ann, agent ben tomorrow. Expired: ci.")
	expect(t, textsOf(r, "decide", "h2"), "Nothing to decide")
}

func TestSince(t *testing.T) {
	t.Parallel()
	const get = "$JS.API.STREAM.MSG.GET."
	for _, c := range []struct{ before, after, want string }{
		{`allow: [a.x, a.y]`, `allow: [a.y, a.x]`, ""},
		{`allow: a.x`, `allow: "a.>"`, "u can now write more of A, M"},
		{`allow: "b.>"`, `allow: "b.>", deny: b.x`, "u can no longer write a part of B, b.>"},
		{`allow: c.d`, `allow: "c.>"`, "u can now write c.>"},
		{`allow: c.d`, `allow: c.e`, "u can now write c.e; u can no longer write c.d"},
		{`allow: "` + get + `B"`, `allow: "` + get + `*"`, "u can now read every stream in the default account"},
		{`allow: "` + get + `*", deny: "` + get + `B"`, `allow: "` + get + `*"`, "u can now read B"},
		{`allow: c`, `allow: [c, "$JS.API.STREAM.PURGE.B"]`, "u can now delete from B"},
		{`allow: c`, `allow: [c, "$JS.API.CONSUMER.DELETE.B.x"]`, "u can now send to $JS.API.CONSUMER.DELETE.B.x"},
	} {
		t.Run(c.before+" to "+c.after, func(t *testing.T) {
			const conf = "jetstream {}\nauthorization {users: [{user: u, password: secret, permissions: {subscribe: in, publish: {%s}}}]}"
			e := newEstate(t, mirrored)
			before := e.write("s.conf", fmt.Sprintf(conf, c.before)).report(nil)
			got := textsOf(e.write("s.conf", fmt.Sprintf(conf, c.after)).report(before), "since", "li")
			expect(t, []string{strings.Join(got, "; ")}, c.want)
		})
	}
}

func TestReadRefuses(t *testing.T) {
	t.Parallel()
	page := string(must.Get(configured(t, "markup.conf", "").report(nil).HTML()))
	must.Get(Read([]byte(page)))
	for _, c := range []struct{ old, new, want string }{
		{pageMark, "", "not a page"},
		{page[len(page)-200:], "", "cut off"},
		{page[2000:], "", "cut off"},
		{`report/v1","title":"NATS"`, `report/v2","title":{}`, "newer"},
		{`"thing":`, `"thing":999`, "damaged"},
		{`"members":[`, `"members":[null,`, "damaged"},
		{`"groups":[`, `"groups":`, "damaged"},
	} {
		if _, err := Read([]byte(strings.Replace(page, c.old, c.new, 1))); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("without %.40q: got %v, want %q", c.old, err, c.want)
		}
	}
}

// The test counts allocations instead of time, since they do not depend on the speed of the machine.
func TestWorkGrowsLinearly(t *testing.T) {
	work := func(users int) float64 {
		e := different(t, users)
		return testing.AllocsPerRun(1, func() { e.report(nil) })
	}
	if small, large := work(50), work(400); large > 9*small {
		t.Errorf("8 times the users and streams take %.1f times the allocations", large/small)
	}
}
