// Package audittest has the fixtures that the tests of the audit share: a small contract, its credentials, and helpers that audit them.
package audittest

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/matrix"
)

// Shipped returns the contracts of this repository.
func Shipped(t *testing.T) []*contract.Contract {
	t.Helper()
	dir := "testdata/tiny"
	for range 5 { // the test runs in its package's folder
		if _, err := os.Stat(dir); err != nil {
			dir = "../" + dir
		}
	}
	tiny, err := matrix.LoadDir(dir)
	Must(t, err)
	contracts := []*contract.Contract{tiny}
	for _, name := range matrix.EmbeddedNames() {
		c, err := matrix.Embedded(name)
		Must(t, err)
		contracts = append(contracts, c)
	}
	if len(contracts) < 2 {
		t.Fatal("no embedded contract")
	}
	return contracts
}

// DeputyContract is the test contract with the log as its only store.
func DeputyContract(t *testing.T) *contract.Contract {
	c := AppContract(t)
	maps.DeleteFunc(c.Resources, func(id string, _ *contract.Resource) bool { return id != "LOG" })
	c.Rows = slices.DeleteFunc(c.Rows, func(r *contract.Row) bool { return r.Op.Resource != "" && c.Resources[r.Op.Resource] == nil })
	c.Invariants = slices.DeleteFunc(c.Invariants, func(inv *contract.Invariant) bool { return inv.Kind != audit.KindNoDeputy })
	return c
}

// RowOf returns the row with an id.
func RowOf(c *contract.Contract, id string) *contract.Row {
	return c.Rows[slices.IndexFunc(c.Rows, func(r *contract.Row) bool { return r.ID == id })]
}

// Tmpl parses a template.
func Tmpl(t testing.TB, text string) contract.Template {
	t.Helper()
	out, err := contract.ParseTemplate(text)
	Must(t, err)
	return out
}

// AppContract is a contract of two rails, a log and a service, with one invariant of every kind.
func AppContract(t testing.TB) *contract.Contract {
	t.Helper()
	word := &contract.Grammar{Name: "word", Token: regexp.MustCompile(`^(?:[a-z0-9]{1,16})$`), Source: "[a-z0-9]{1,16}"}
	nonce := &contract.Grammar{Name: "nonce", Token: regexp.MustCompile(`^(?:[A-Za-z0-9]{4,64})$`), Source: "[A-Za-z0-9]{4,64}"}
	param := func(name string, g *contract.Grammar) *contract.Param {
		return &contract.Param{Name: name, Type: &contract.Type{Kind: contract.TypeScalar, Grammar: g}}
	}
	conn := param("conn", nonce)
	conn.Default = contract.DefaultUserKey
	rooms := &contract.Param{Name: "rooms", Type: &contract.Type{Kind: contract.TypeList,
		Elem: &contract.Type{Kind: contract.TypeScalar, Grammar: word}}}
	day := contract.Lifetime{Class: contract.LifetimeStanding, Default: 24 * time.Hour}
	return &contract.Contract{
		Name: "app-v1", Space: "space",
		Symbols: map[string]contract.Template{"P": Tmpl(t, "app.{space}")},
		Topologies: []*contract.Topology{{Name: "one", Default: true, Accounts: []string{"main", "back"},
			Place: map[string]string{"*": "main"}}},
		Grammars: map[string]*contract.Grammar{"space": word, "word": word, "nonce": nonce},
		Residuals: map[string]*contract.Residual{"ECHO": {ID: "ECHO", Who: "any poster", Can: "flood its room", Bound: "one room"},
			"DIG": {ID: "DIG", Who: "a scanner", Can: "read the whole log", Bound: "one log", Covers: []string{"A017"}},
			"ANSWER-ACK": {ID: "ANSWER-ACK", Who: "the writer", Can: "place an acknowledgement", Bound: "the account",
				Deputy: []string{contract.DeputyAck}},
			"ANSWER-API": {ID: "ANSWER-API", Who: "the scanner", Can: "place an answer", Bound: "the account",
				Deputy: []string{contract.DeputyAPI}},
			"ANSWER-GET": {ID: "ANSWER-GET", Who: "a courier", Can: "place its desk", Bound: "the account",
				Deputy: []string{contract.DeputyPayload}},
			"ANSWER-SYS": {ID: "ANSWER-SYS", Who: "the watcher", Can: "place an answer", Bound: "the system account",
				Deputy: []string{contract.DeputySystem}}},
		Resources: map[string]*contract.Resource{"LOG": {ID: "LOG", Name: Tmpl(t, "LOG_{space}"), Home: "main",
			Subjects: []contract.Template{Tmpl(t, "{P}.log.>")}, Config: map[string]any{"deny_delete": true}, Protect: []string{"deny_delete"},
			Pos: problem.Pos{File: "resources.yaml", Line: 1}},
			"BOARD": {ID: "BOARD", Name: Tmpl(t, "BOARD_{space}"), Home: "main",
				Subjects: []contract.Template{Tmpl(t, "{P}.board.>")}, Config: map[string]any{"allow_rollup_hdrs": true}},
			"table": {ID: "table", Bucket: true, Name: Tmpl(t, "table_{space}"), Home: "main", Config: map[string]any{"allow_rollup_hdrs": false}},
			"vault": {ID: "vault", Bucket: true, Name: Tmpl(t, "vault_{space}"), Home: "back", Config: map[string]any{},
				Pos: problem.Pos{File: "resources.yaml", Line: 2}},
			"desk": {ID: "desk", Bucket: true, Name: Tmpl(t, "desk_{space}"), Home: "main", Config: map[string]any{"allow_direct": true}}},
		Profiles: map[string]*contract.Profile{
			"worker": {Name: "worker", Home: "main", Trust: contract.TrustUntrusted, Lifetime: day, Tags: []string{"owner", "actor"},
				Params: []*contract.Param{param("owner", word), param("actor", word), conn, rooms}},
			"writer": {Name: "writer", Home: "main", Trust: contract.TrustSinglePurpose, Lifetime: day, Params: []*contract.Param{conn}},
			"server": {Name: "server", Home: "main", Trust: contract.TrustSinglePurpose, Lifetime: day, Tags: []string{"service", "epoch"},
				Params: []*contract.Param{param("service", word), param("epoch", word), conn}},
			"courier": {Name: "courier", Home: "main", Trust: contract.TrustSinglePurpose, Lifetime: day, Tags: []string{"route"},
				Params: []*contract.Param{param("route", word), conn}, Derive: []contract.Derive{{Name: "own", Text: Tmpl(t, "ride.{route}")}}},
			"scanner": {Name: "scanner", Home: "main", Trust: contract.TrustSealed, Lifetime: contract.Lifetime{Class: contract.LifetimeNone},
				Params: []*contract.Param{conn}},
			"watcher": {Name: "watcher", Home: contract.SystemAccount, Trust: contract.TrustSystem, Lifetime: day,
				Params: []*contract.Param{conn}},
		},
		Rows:       testRows(t),
		Invariants: testInvariants(t),
	}
}

func testRows(t testing.TB) []*contract.Row {
	row := func(line int, id, profile string, kind contract.OpKind, subject string) *contract.Row {
		return &contract.Row{ID: id, Pos: problem.Pos{File: "rows.yaml", Line: line, Col: 1}, Profiles: []string{profile}, Cite: "§" + id,
			Class: contract.ClassDirect, Op: contract.Op{Kind: kind, Subject: Tmpl(t, subject)}}
	}
	rooms := []contract.Each{{As: "room", Path: []string{"rooms"}}}
	post := row(2, "POST", "worker", contract.OpPublish, "{P}.talk.{owner}.{actor}.{room}")
	post.Each, post.Residuals = rooms, []string{"ECHO"}
	hear := row(3, "HEAR", "worker", contract.OpSubscribe, "{P}.talk.*.*.{room}")
	hear.Each = rooms
	deny := row(5, "NO-ADMIN", "worker", contract.OpPublish, "{P}.talk.*.*.admin")
	deny.Deny = true
	serve := row(7, "SERVE", "server", contract.OpServe, "{P}.req.{service}.>")
	serve.Op.Queue = Tmpl(t, "{service}")
	serverDeny := row(9, "NO-LOG", "server", contract.OpPublish, "{P}.log.>")
	serverDeny.Deny = true
	read := row(11, "LOG-READ", "scanner", contract.OpRead, "")
	read.Op = contract.Op{Kind: contract.OpRead, Resource: "LOG", How: "msg-get", Why: "data"}
	read.Residuals = []string{"DIG", "ANSWER-API"}
	ping := row(12, "PING", "watcher", contract.OpSystem, "SERVER.PING.VARZ")
	ping.Op.Verbs, ping.Residuals = []string{"request"}, []string{"ANSWER-SYS"}
	announce := row(13, "ANNOUNCE", "courier", contract.OpPublish, "{P}.ride.*.hello")
	announce.Exception = "any-route"
	noAdmin := row(14, "NO-RIDE-ADMIN", "courier", contract.OpPublish, "{P}.ride.*.admin.>")
	noAdmin.Deny = true
	call := row(15, "CALL", "courier", contract.OpServe, "{P}.call.{route}")
	call.Op.Queue = Tmpl(t, "{route}")
	key := Tmpl(t, "{route}.>")
	desk := row(17, "DESK", "courier", contract.OpRead, "")
	desk.Op = contract.Op{Kind: contract.OpRead, Resource: "desk", How: "direct-get", Why: "data", Key: &key}
	desk.Residuals = []string{"ANSWER-GET"}
	vault := row(18, "VAULT-READ", "scanner", contract.OpRead, "")
	vault.Op = contract.Op{Kind: contract.OpRead, Resource: "vault", How: "msg-get", Why: "fencing"}
	vault.Residuals = []string{"DIG", "ANSWER-API"}
	log := row(6, "LOG", "writer", contract.OpPublish, "{P}.log.>")
	log.Residuals = []string{"ANSWER-ACK"}
	return []*contract.Row{
		row(1, "REPLIES", "*", contract.OpSubscribe, "_INBOX_{conn}.>"),
		post, hear,
		row(4, "STATUS", "worker", contract.OpPublish, "{P}.status.{owner}.{actor}"),
		deny,
		log,
		serve,
		row(8, "ANSWER", "server", contract.OpPublish, "{P}.ans.{service}.{epoch}.>"),
		serverDeny, read, ping,
		row(12, "RIDE", "courier", contract.OpPublish, "{P}.ride.{route}.>"),
		announce,
		noAdmin,
		call,
		row(16, "NOTE", "courier", contract.OpSubscribe, "{P}.note.{route}.>"),
		desk,
		vault,
	}
}

func testInvariants(t testing.TB) []*contract.Invariant {
	families := func(text ...string) (out []contract.Template) {
		for _, s := range text {
			out = append(out, Tmpl(t, s))
		}
		return out
	}
	return []*contract.Invariant{
		{Code: "T101", Kind: audit.KindIdentityToken, Severity: audit.Error, Cite: "§1", Families: families("{P}.talk.>", "{P}.status.*.*"),
			Tokens: map[int]string{3: "owner", 4: "actor"}},
		{Code: "T102", Kind: audit.KindExclusiveWrite, Severity: audit.Error, Cite: "§2", Families: families("{P}.log.>"),
			By: []string{"writer"}},
		{Code: "T103", Kind: audit.KindNever, Severity: audit.Error, Cite: "§3", Families: families("{P}.old.>")},
		{Code: "T104", Kind: audit.KindQueueOnly, Severity: audit.Error, Cite: "§4", Families: families("{P}.req.>"), Token: 3},
		{Code: "T105", Kind: audit.KindPinnedToken, Severity: audit.Error, Cite: "§5", Families: families("{P}.ans.>"), Pinned: []int{4},
			Profiles: []string{"server"}},
		{Code: "T106", Kind: audit.KindVerbHolders, Severity: audit.Error, Cite: "§6", Verb: "stream.msg-get", On: []string{"LOG"},
			By: []string{"scanner"}},
		{Code: "T107", Kind: audit.KindLifetime, Severity: audit.Error, Cite: "§7", Class: contract.LifetimeNone, By: []string{"scanner"},
			Trust: contract.TrustSealed},
		{Code: "T108", Kind: audit.KindConfined, Severity: audit.Error, Cite: "§8", Profiles: []string{"courier"}, Exception: "any-route",
			Within: []contract.Bound{
				{Family: Tmpl(t, "{P}.{own}.>")}, {Family: Tmpl(t, "$JS.API.DIRECT.GET.{desk}.$KV.{desk.bucket}.{route}.>")}}},
		{Code: "T109", Kind: audit.KindConfined, Severity: audit.Error, Cite: "§9", Profiles: []string{"courier"},
			Direction: contract.DirSubscribe, Within: []contract.Bound{
				{Family: Tmpl(t, "_INBOX_{conn}.>")}, {Family: Tmpl(t, "{P}.note.{route}.>")},
				{Family: Tmpl(t, "{P}.call.{route}"), Queue: Tmpl(t, "{route}")}}},
		{Code: "T110", Kind: audit.KindDenyPresent, Severity: audit.Error, Cite: "§10", Profiles: []string{"courier"},
			Families: families("{P}.ride.*.admin.>")},
		{Code: "T111", Kind: audit.KindDisjoint, Severity: audit.Error, Cite: "§11", Between: []contract.Side{
			{Publish: families("{P}.ride.>")}, {Subscribe: families("{P}.talk.>"), Verbs: []string{"stream.manage"}, On: []string{"desk"}}}},
		{Code: "T112", Kind: audit.KindExclusiveRead, Severity: audit.Error, Cite: "§12", Families: families("{P}.call.>"),
			By: []string{"courier"}, Queued: true, Token: 3},
		{Code: "T113", Kind: audit.KindPlacement, Severity: audit.Error, Cite: "§13", Families: families("{P}.vault.>"), Account: "back"},
		{Code: "T114", Kind: audit.KindSetting, Severity: audit.Error, Cite: "§14", On: []string{"LOG"},
			Settings: map[string]any{"deny_delete": true, "update": false},
			Protect:  []string{"deny_delete"}},
		{Code: "T115", Kind: audit.KindSize, Severity: audit.Error, Cite: "§15", Bytes: 4096, Profiles: []string{"courier"}},
		{Code: "T116", Kind: audit.KindLifetime, Severity: audit.Error, Cite: "§16", Class: contract.LifetimeStanding, Max: 48 * time.Hour},
		{Code: "T117", Kind: audit.KindVerbHolders, Severity: audit.Error, Cite: "§17", Verbs: []string{"stream.read"}, On: []string{"vault"},
			By:  []string{"scanner"},
			Why: []string{"fencing"}},
		{Code: "T118", Kind: audit.KindPinnedToken, Severity: audit.Error, Cite: "§18", Families: families("{P}.ride.>"), Pinned: []int{3},
			Exception: "any-route"},
		{Code: "T119", Kind: audit.KindIdentityToken, Severity: audit.Error, Cite: "§19",
			Families: families("$JS.API.DIRECT.GET.{desk}.$KV.{desk.bucket}.>"),
			Tokens:   map[int]string{7: "route"}},
		{Code: "T120", Kind: audit.KindIdentityToken, Severity: audit.Error, Cite: "§20", Families: families("{P}.note.>"),
			Tokens:    map[int]string{3: "route"},
			Direction: contract.DirSubscribe},
		{Code: "T121", Kind: audit.KindNoDeputy, Severity: audit.Error, Cite: "§21", On: []string{"LOG"}, Profiles: []string{"worker"}},
	}
}

// Placed places a contract in a topology, with the sample space main. The test fails at its end if the contract has collected problems.
func Placed(t testing.TB, c *contract.Contract, topology string) *grantee.Contract {
	t.Helper()
	placed, err := grantee.NewContract(c, topology, "main")
	Must(t, err)
	t.Cleanup(func() { Must(t, placed.Problems.Err()) })
	return placed
}
