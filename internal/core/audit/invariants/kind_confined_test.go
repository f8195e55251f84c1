package invariants_test

import (
	"testing"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

// postRule confines a worker to its rooms and to two API verbs on the log.
func postRule(t *testing.T) *contract.Invariant {
	rooms := []contract.Each{{As: "room", Path: []string{"rooms"}}}
	verbs := []contract.Each{{As: "verb", Literals: []contract.Literal{{Text: Tmpl(t, "INFO")}, {Text: Tmpl(t, "MSG.GET")}}}}
	named := []contract.Cond{{Path: []string{"actor"}, Kind: contract.CondEqual, Values: []string{"dev"}}}
	return &contract.Invariant{Code: "T200", Kind: audit.KindConfined, Severity: audit.Error, Cite: "§1", Profiles: []string{"worker"},
		Within: []contract.Bound{
			{Family: Tmpl(t, "{P}.talk.{owner}.{actor}.{room}"), Each: rooms},
			{Family: Tmpl(t, "$JS.API.STREAM.{verb}.{LOG}"), Each: verbs, When: named},
		}}
}

// A boundary over a list has one family per element, or admits any element if the JWT does not state the list. It applies only if its
// condition is true.
func TestBoundsOfLists(t *testing.T) {
	c := AppContract(t)
	c.Invariants = []*contract.Invariant{postRule(t)}
	topology, _ := c.Topology("")
	for _, tt := range []struct {
		name, pub, actor string
		read             bool // read from a JWT; otherwise all parameters are known
		witness          string
	}{
		{"own room", "app.main.talk.alice.dev.team", "dev", false, ""},
		{"another room", "app.main.talk.alice.dev.other", "dev", false, "app.main.talk.alice.dev.other"},
		{"every room", "app.main.talk.alice.dev.>", "dev", false, "app.main.talk.alice.dev.rest"},
		{"another room of a JWT", "app.main.talk.alice.dev.other", "dev", true, ""},
		{"another sender of a JWT", "app.main.talk.bob.dev.team", "dev", true, "app.main.talk.bob.dev.team"},
		{"a verb", "$JS.API.STREAM.MSG.GET.LOG_main", "dev", false, ""},
		{"a verb of a JWT", "$JS.API.STREAM.MSG.GET.LOG_main", "dev", true, ""},
		{"another verb", "$JS.API.STREAM.PURGE.LOG_main", "dev", true, "$JS.API.STREAM.PURGE.LOG_main"},
		{"condition not met", "$JS.API.STREAM.INFO.LOG_main", "ops", false, "$JS.API.STREAM.INFO.LOG_main"},
	} {
		h := publisher(Placed(t, c, ""), workerTags("alice", tt.actor), []string{tt.pub}, nil)
		if !tt.read {
			values := Worker()
			values["space"], values["conn"], values["actor"] = "main", "nonce1", tt.actor
			scope, err := compile.NewScope(c, topology, c.Profiles["worker"], compile.Input{Values: values})
			Must(t, err)
			h.Scope, h.Source = scope, grantee.Compiled
		}
		got := ""
		for _, f := range violations(h) {
			got = f.Witness
		}
		if got != tt.witness {
			t.Errorf("%s: got witness %q, want %q", tt.name, got, tt.witness)
		}
	}
}

// A confined rule of the base does not apply to entries that an overlay's row gives.
func TestOverlayRowsAreOutside(t *testing.T) {
	for _, overlay := range []bool{true, false} {
		c := AppContract(t)
		c.Base, c.Invariants = &contract.Base{}, []*contract.Invariant{postRule(t)}
		c.Rows[3].Overlay = overlay // STATUS
		hits := violations(publisher(Placed(t, c, ""), workerTags("alice", "dev"), []string{"app.main.status.alice.dev"}, nil))
		if got, want := len(hits), 1; (got == want) == overlay {
			t.Errorf("overlay %v: %d findings", overlay, got)
		}
	}
}

// A user without a profile is confined only by rules that confine every untrusted profile.
func TestUnknownProfileAndConfined(t *testing.T) {
	for _, all := range []bool{true, false} {
		c := AppContract(t)
		rule := postRule(t)
		rule.Within = []contract.Bound{}
		c.Invariants = []*contract.Invariant{rule}
		if !all {
			other := *c.Profiles["worker"]
			other.Name = "guest"
			c.Profiles["guest"] = &other
		}
		hits := violations(publisher(Placed(t, c, ""), map[string]string{}, []string{"app.main.status.alice.dev"}, nil))
		if got := len(hits) == 1; got != all {
			t.Errorf("all %v: %d findings", all, len(hits))
		}
	}
}
