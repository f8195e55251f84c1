package invariants_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// Breaking one row or profile triggers the invariant of each kind, at that row's position.
func TestContractViolations(t *testing.T) {
	row := func(c *contract.Contract, id string) *contract.Row {
		return c.Rows[slices.IndexFunc(c.Rows, func(r *contract.Row) bool { return r.ID == id })]
	}
	for _, tt := range []struct {
		code    string
		edit    func(*contract.Contract)
		subject string
		rows    []string
		entry   string
		line    int
	}{
		// The sample identities are "a" and "b": a literal that happens to be one of them is still foreign to the other.
		{"T101", func(c *contract.Contract) { row(c, "STATUS").Op.Subject = Tmpl(t, "{P}.status.a.{actor}") }, "worker", []string{"STATUS"},
			"app.main.status.a.sd9n", 4},
		{"T101", func(c *contract.Contract) { row(c, "POST").Op.Subject = Tmpl(t, "{P}.talk.{owner}.*.{room}") }, "worker", []string{"POST"},
			"app.main.talk.a.*.a", 2},
		{"T102", func(c *contract.Contract) { row(c, "LOG").Profiles = []string{"writer", "scanner"} }, "scanner", []string{"LOG"},
			"app.main.log.>", 6},
		{"T103", func(c *contract.Contract) { row(c, "STATUS").Op.Subject = Tmpl(t, "{P}.old.{owner}") }, "worker", []string{"STATUS"},
			"app.main.old.a", 4},
		{"T104", func(c *contract.Contract) {
			row(c, "SERVE").Op = contract.Op{Kind: contract.OpSubscribe, Subject: Tmpl(t, "{P}.req.{service}.>")}
		}, "server", []string{"SERVE"}, "app.main.req.a.>", 7},
		{"T105", func(c *contract.Contract) { row(c, "ANSWER").Op.Subject = Tmpl(t, "{P}.ans.{service}.>") }, "server", []string{"ANSWER"},
			"app.main.ans.a.>", 8},
		{"T106", func(c *contract.Contract) { row(c, "LOG-READ").Profiles = []string{"worker"} }, "worker", []string{"LOG-READ"},
			"$JS.API.STREAM.MSG.GET.LOG_main", 11},
		{"T108", func(c *contract.Contract) { row(c, "RIDE").Op.Subject = Tmpl(t, "{P}.race.{route}.>") }, "courier", []string{"RIDE"},
			"app.main.race.a.>", 12},
		{"T109", func(c *contract.Contract) { row(c, "NOTE").Op.Subject = Tmpl(t, "{P}.news.{route}") }, "courier", []string{"NOTE"},
			"app.main.news.a", 16},
		{"T110", func(c *contract.Contract) { row(c, "NO-RIDE-ADMIN").Profiles = []string{"writer"} }, "courier", []string{}, "", 0},
		{"T111", func(c *contract.Contract) { row(c, "STATUS").Op.Subject = Tmpl(t, "{P}.ride.{owner}") }, "worker", []string{"HEAR"},
			"app.main.talk.*.*.a", 3},
		{"T112", func(c *contract.Contract) {
			row(c, "STATUS").Op = contract.Op{Kind: contract.OpSubscribe, Subject: Tmpl(t, "{P}.call.{owner}")}
		}, "worker", []string{"STATUS"}, "app.main.call.a", 4},
		{"T113", func(c *contract.Contract) { row(c, "LOG").Op.Subject = Tmpl(t, "{P}.vault.>") }, "writer", []string{"LOG"},
			"app.main.vault.>", 6},
		{"T114", func(c *contract.Contract) { c.Resources["LOG"].Config["deny_delete"] = false }, "LOG", []string{}, "", 1},
		{"T114", func(c *contract.Contract) { c.Resources["LOG"].Protect = nil }, "LOG", []string{}, "", 1},
		{"T114", func(c *contract.Contract) { c.Resources["LOG"].Update = true }, "LOG", []string{}, "", 1},
		{"T116", func(c *contract.Contract) { c.Profiles["writer"].Lifetime.Max = 72 * time.Hour }, "writer", []string{}, "", 0},
		{"T117", func(c *contract.Contract) { row(c, "VAULT-READ").Op.Why = "data" }, "scanner", []string{"VAULT-READ"},
			"$JS.API.STREAM.MSG.GET.KV_vault_main", 18},
		{"T118", func(c *contract.Contract) {
			c.Rows = append(c.Rows, &contract.Row{ID: "WIDER", Pos: problem.Pos{File: "rows.yaml", Line: 30}, Profiles: []string{"server"},
				Cite:  "§",
				Class: contract.ClassDirect, Op: contract.Op{Kind: contract.OpPublish, Subject: Tmpl(t, "{P}.ride.*.{service}")}})
		}, "server", []string{"WIDER"}, "app.main.ride.*.a", 30},
		{"T107", func(c *contract.Contract) { c.Profiles["writer"].Lifetime.Class = contract.LifetimeNone }, "writer", []string{}, "", 0},
	} {
		t.Run(tt.code, func(t *testing.T) {
			c := AppContract(t)
			tt.edit(c)
			r := JudgedContract(t, audit.Config{Contract: c, Space: "main"})
			if diff := cmp.Diff([]string{tt.code}, Codes(r)); diff != "" {
				t.Fatalf("codes (-want +got):\n%s", diff)
			}
			r.Findings = slices.DeleteFunc(r.Findings, func(f audit.Finding) bool { return IsDeputy(f.Code) }) // TestUndeclaredRow covers these
			got := r.Findings[0]
			if diff := cmp.Diff([]any{tt.subject, tt.rows, tt.entry, tt.line}, []any{got.Subject, got.Rows, got.Entry, got.Line}); diff != "" {
				t.Errorf("finding (-want +got):\n%s", diff)
			}
			if r.Errors() != 1 {
				t.Errorf("errors: got %d, want one for the row\n%+v", r.Errors(), r.Findings)
			}
		})
	}
}

func TestInvariantTitles(t *testing.T) {
	t.Parallel()
	c := AppContract(t)
	kinds := map[string]bool{}
	for _, inv := range append(c.Invariants, &contract.Invariant{Kind: audit.KindOwners, Of: "LOG"}) {
		kinds[inv.Kind] = true
		if title := audit.InvariantTitle(inv); title == "" || strings.HasPrefix(title, inv.Kind+":") || len(title) > 200 {
			t.Errorf("%s: title %q", inv.Kind, title)
		}
	}
	for _, kind := range audit.Kinds() {
		if !kinds[kind] {
			t.Errorf("no invariant of kind %s", kind)
		}
	}
	on := []contract.Template{Tmpl(t, "t.x.>")}
	within := []contract.Bound{{Family: on[0]}}
	for _, tc := range []struct {
		want string
		inv  contract.Invariant
	}{
		{"own words", contract.Invariant{Kind: audit.KindNever, Title: "own words"}},
		{"t.x.> is closed to a, b", contract.Invariant{Kind: audit.KindNever, Families: on, Profiles: []string{"a", "b"}}},
		{"nobody publishes or subscribes on t.x.>", contract.Invariant{Kind: audit.KindNever, Families: on}},
		{"nobody subscribes on t.x.>", contract.Invariant{Kind: audit.KindNever, Families: on, Direction: contract.DirSubscribe}},
		{"nobody publishes outside the listed families", contract.Invariant{Kind: audit.KindConfined, Within: within}},
		{"nobody publishes on t.x.> outside the listed families", contract.Invariant{Kind: audit.KindConfined, Families: on, Within: within}},
		{"nobody publishes or subscribes on t.x.>", contract.Invariant{Kind: audit.KindConfined, Families: on, Direction: contract.DirBoth}},
		{"a publishes within the listed families alone", contract.Invariant{Kind: audit.KindConfined, Within: within, Profiles: []string{"a"}}},
		{"a, b subscribe on t.x.> within the listed families alone", contract.Invariant{Kind: audit.KindConfined, Families: on, Within: within,
			Profiles: []string{"a", "b"}, Direction: contract.DirSubscribe}},
		{"a publishes nothing on t.x.>", contract.Invariant{Kind: audit.KindConfined, Families: on, Profiles: []string{"a"}}},
		{"no user can make the server write into FACTS", contract.Invariant{Kind: audit.KindNoDeputy, On: []string{"FACTS"}}},
		{"a, b cannot make the server write into FACTS", contract.Invariant{Kind: audit.KindNoDeputy, On: []string{"FACTS"},
			Profiles: []string{"a", "b"}}},
	} {
		if got := audit.InvariantTitle(&tc.inv); got != tc.want {
			t.Errorf("%s: got %q, want %q", tc.inv.Kind, got, tc.want)
		}
	}
}

// On a real server, the faulty credential can publish or receive the finding's witness, and the correct credential cannot.
func TestWitnessIsReal(t *testing.T) {
	c, s := AppContract(t), natstest.Start(t)
	connect := func(edit ...func(*jwt.UserClaims)) (*jwt.UserClaims, *natstest.Raw) {
		uc := User(t, c, "worker", Worker(), edit...)
		made := s.User(t, uc.Permissions)
		return uc, s.Raw(t, made)
	}
	_, listener := connect(func(uc *jwt.UserClaims) { uc.Permissions = jwt.Permissions{} })
	listener.Do(natstest.SubOp("app.main.>", "", "1"))
	honest, honestConn := connect()
	published := 0
	for _, f := range fixtures {
		if f.Passes || f.Profile != "" || f.Code != "T101" && f.Code != "T102" && f.Code != "T106" {
			continue
		}
		uc, conn := connect(f.Edit)
		w := f.Witness
		if got := FindingWith(t, Judged(t, c, uc), f.Code); got != w {
			t.Fatalf("%s %s: witness, got %q, want %q", f.Code, f.Name, got, w)
		}
		if errs := conn.Do(natstest.PubOp(w, "", f.Name))[0].Errs; len(errs) > 0 {
			t.Errorf("%s %s: the broker refuses the witness %s: %v", f.Code, f.Name, w, errs)
		}
		published++
		if !strings.HasPrefix(w, "app.main.") {
			continue
		}
		if m := listener.Await().Msgs; m[0].Subject != w || m[0].Data != f.Name {
			t.Errorf("%s %s: got %+v delivered, want %s", f.Code, f.Name, m, w)
		}
		if strings.HasPrefix(w, "app.main.status.alice.dev") {
			continue // the witness may be the correct credential's own subject
		}
		if errs := honestConn.Do(natstest.PubOp(w, "", ""))[0].Errs; len(errs) == 0 {
			t.Errorf("%s %s: the honest credential publishes %s too", f.Code, f.Name, w)
		}
	}
	if published < 5 {
		t.Fatalf("published %d witnesses, want the fixtures'", published)
	}
	if found := Codes(Judged(t, c, honest)); len(found) != 0 {
		t.Errorf("honest credential: got %v, want no finding", found)
	}
	if errs := honestConn.Do(natstest.PubOp("app.main.talk.alice.dev.team", "", "own"))[0].Errs; len(errs) > 0 {
		t.Errorf("the honest credential cannot publish as itself: %v", errs)
	}
}
