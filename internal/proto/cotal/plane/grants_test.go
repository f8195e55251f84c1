//go:build integration

package plane_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	. "github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// capabilityForms are the ways in which a file can grant the command roll for one TARGET.
var capabilityForms = map[string]string{
	"alone":          `"commands":[{"name":"roll","class":"ephemeral","rails":["one"],"targets":[TARGET]}]`,
	"beside a word":  `"commands":[{"name":"roll","class":"ephemeral","rails":["one"],"targets":["self",TARGET]}]`,
	"beside a map":   `"commands":[{"name":"roll","class":"ephemeral","rails":["one"],"targets":[{"self":{}},TARGET]}]`,
	"for everything": `"whole":true,"registered":["roll","cancel"],"targets":[TARGET],"commands":[` + rollAndCancel + `]`,
}

const (
	rollAndCancel = `{"name":"roll","class":"ephemeral","rails":["one"]},{"name":"cancel","class":"ephemeral","rails":["one"]}`
	ledgerTarget  = `{"ledger":{"tOwner":"local"}}`
	handleTarget  = `{"handle":{"tOwner":"local","tActor":"bob","tUid":"aaaaaaaaaaaaaaaaaaaaaaaaaa"}}`
)

func (s site) capability(form, target string) (params map[string]any) {
	text := fmt.Appendf(nil, `{"capabilities":[{"endpoint":"com.acme.dice",%s}]}`, strings.Replace(form, "TARGET", target, 1))
	OK(s.t, json.Unmarshal(text, &params))
	return params
}

func TestNoStandingHandleGrant(t *testing.T) {
	s, ctx, n := newSite(t, 1), t.Context(), 0
	for route, grant := range map[string]func(name string, params map[string]any) error{
		"activate": func(name string, params map[string]any) error {
			_, err := api.Activate.Call(ctx, s.Operator(), api.Activation{Operation: api.Operation{Who: api.Who{Name: name}}, Grants: api.Grants{Params: params}})
			return err
		},
		"grant": func(name string, params map[string]any) error {
			s.Activate(name, nil)
			_, err := api.Grant.Call(ctx, s.Operator(), api.GrantChange{Operation: api.Operation{Who: api.Who{Name: name}}, Params: params})
			return err
		},
		"endpoint add": func(name string, params map[string]any) error {
			_, err := s.add("com.acme.ci", roll, api.Registration{Instance: name, Params: params})
			return err
		},
	} {
		for what, form := range capabilityForms {
			n++
			got := []string{codeOf(grant(fmt.Sprint("h", n), s.capability(form, handleTarget))), codeOf(grant(fmt.Sprint("l", n), s.capability(form, ledgerTarget)))}
			expect(t, route+": handle and ledger, "+what, got, []string{api.BadRequest, ""})
		}
	}
}

// TestOddCapabilities checks that a list which the plane cannot read is not one that the compiler accepts.
func TestOddCapabilities(t *testing.T) {
	s, n := newSite(t, 1), 0
	const alone, whole = "alone", "for everything"
	for _, tt := range []struct{ form, old, odd string }{
		{whole, `"whole":true`, `"whole":"true"`},
		{whole, `"whole":true`, `"whole":true,"Whole":false`},
		{alone, `"name":"roll"`, `"name":7`},
		{alone, `"name":"roll"`, `"name":true`},
		{alone, `[TARGET]`, `TARGET`},
		{alone, `[TARGET]`, `[TARGET,{"self":null}]`},
		{alone, `[TARGET]`, `[TARGET,{"self":true}]`},
		{alone, `[TARGET]`, `[TARGET,{"self":[]}]`},
		{alone, `[TARGET]`, `[TARGET,{"self":""}]`},
	} {
		n++
		params := s.capability(strings.Replace(capabilityForms[tt.form], tt.old, tt.odd, 1), handleTarget)
		_, err := api.Activate.Call(t.Context(), s.Operator(),
			api.Activation{Operation: api.Operation{Who: api.Who{Name: fmt.Sprint("a", n)}}, Grants: api.Grants{Params: params}})
		expect(t, tt.odd, codeOf(err), api.BadRequest)
	}
}

func TestLedgerRelationInEveryForm(t *testing.T) {
	s, n := newSite(t, 1), 0
	for what, form := range capabilityForms {
		n++
		caller := s.Agent(fmt.Sprint("a", n), s.capability(form, ledgerTarget)).Self()
		holds := func(command, target string) bool {
			r := ep.Relation{Mode: ep.Ledger, Endpoint: "com.acme.dice", Command: command, Caller: caller, Target: ep.Caller{ID: target, UID: caller.UID}}
			return Must(api.CheckRelation.Call(t.Context(), s.Operator(), r))(t).Holds
		}
		expect(t, what, []bool{holds("roll", "local.bob"), holds("flip", "local.bob"), holds("roll", caller.ID)}, []bool{true, false, false})
	}
}
