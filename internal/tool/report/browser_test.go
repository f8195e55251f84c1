//go:build clients

package report

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
)

var (
	node  = flag.String("node", "", "run the browser tests with this Node.js")
	shots = flag.String("shots", "", "save pages, screenshots and PDFs in this directory")
)

// runNode runs a script of testdata/browser on a directory of pages.
func runNode(t testing.TB, pages string, args ...string) []byte {
	cmd := exec.CommandContext(t.Context(), cmp.Or(*node, "node"), args...)
	cmd.Dir, cmd.Env, cmd.Stderr = "testdata/browser", append(os.Environ(), "PAGES="+pages), t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s", args, err, out)
	}
	return out
}

func writePage(t testing.TB, dir, name string, r *Report) int {
	page := must.Get(r.HTML())
	audittest.WriteFile(t, filepath.Join(dir, name+".html"), page)
	return len(page)
}

func TestBrowser(t *testing.T) {
	if *node == "" {
		t.Skip("make browser runs this")
	}
	dir := t.TempDir()
	e, before := shop(t)
	writePage(t, dir, "shop", e.report(before))
	writePage(t, dir, "company", company(t, 500, "US", "ASIA", "SOUTH", "NORTH", "EU").report(nil))
	writePage(t, dir, "different", different(t, 650).report(nil))
	writePage(t, dir, "markup", configured(t, "markup.conf", "").report(nil))
	writePage(t, dir, "overlap", configured(t, "overlap.conf", policyOf("p", []string{"orders"})).report(nil))
	t.Logf("%s", runNode(t, dir, "--test", "--test-reporter=spec", "page.test.js"))
	if *shots != "" {
		inputs, before := sizes(t)
		for name, e := range inputs {
			writePage(t, *shots, name, e.report(before[name]))
		}
		runNode(t, *shots, "shots.js")
	}
}

// sizes returns inputs from small to large, by the name of their page. Only the first has a report from the week before.
func sizes(t testing.TB) (inputs map[string]*estate, before map[string]*Report) {
	small, earlier := shop(t)
	return map[string]*estate{"5": small, "500": company(t, 500, "SHOP"), "10000": company(t, timing.Size(10_000, 50), "US", "ASIA", "EU"),
			"2500-different": different(t, timing.Size(2_500, 50)), "10000-different": different(t, timing.Size(10_000, 50))},
		map[string]*Report{"5": earlier}
}

// company has some services in each account. All other users are customers.
func company(t testing.TB, users int, accounts ...string) *estate {
	services := strings.Fields("billing catalog coupons fraud ledger mail orders pricing returns reviews search sensors shipping stock")
	e := newEstate(t, policyOf("company", services))
	for _, account := range accounts {
		e.inAccount(account)
		add := func(name string, days int, pub, sub string) {
			e.user(strings.ToLower(account)+"-"+name, days, pub, sub)
			users--
		}
		add("admin", 0, "", "")
		add("laptop", 0, "", "")
		add("ci", -2, "", "")
		add("stream-admin", 9, "$JS.API.STREAM.UPDATE.*", "_INBOX_streams.>")
		add("cleanup", 1, "$JS.API.STREAM.PURGE.ORDERS $JS.API.STREAM.DELETE.MAIL", "_INBOX_cleanup.>")
		add("archive", 0, "$JS.API.STREAM.MSG.GET.*", "_INBOX_archive.>")
		for i, name := range services {
			from := services[(i*5+3)%len(services)]
			reads := consume(strings.ToUpper(from), from+".events.>") + consume("ORDERS", "orders.events.created")
			for n := range i%3 + 1 {
				add(fmt.Sprint(name, ".", n+1), 15+i, name+".events.>"+reads, "_INBOX_"+name+".>")
			}
		}
	}
	for i := range users {
		e.customer(fmt.Sprint("u", i), 10+i%20)
	}
	return e
}
