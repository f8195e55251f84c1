package describe_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/describe"
)

var (
	text   = &contract.Type{Kind: contract.TypeScalar, Grammar: &contract.Grammar{Name: "token", Hint: "lower case"}}
	choice = &contract.Type{Kind: contract.TypeEnum, Enum: []string{"small", "large"}}
	within = &contract.Record{Name: "part", Cases: map[string][]*contract.Param{"whole": nil, "some": {{Name: "of", Type: text}}}}
	outer  = &contract.Record{Name: "order", Fields: []*contract.Param{
		{Name: "name", Type: text, Optional: true},
		{Name: "size", Type: choice, Default: "small"},
		{Name: "parts", Type: &contract.Type{Kind: contract.TypeList, Elem: &contract.Type{Kind: contract.TypeRecord, Record: within}}, Within: "names"},
	}}
	orders = &contract.Type{Kind: contract.TypeList, Unique: "name", Elem: &contract.Type{Kind: contract.TypeRecord, Record: outer}}

	kinds   = &contract.Contract{Kinds: map[string]*contract.Kind{"b": {Name: "b"}, "a": {Name: "a"}}}
	profile = &contract.Profile{Family: &contract.Family{Param: "kind", Of: "kinds"}, Params: []*contract.Param{
		{Name: "owner", Type: text},
		{Name: "actor", Type: text, From: "owner"},
		{Name: "size", Type: choice, Default: "small", Also: "extent"},
		{Name: "quiet", Type: &contract.Type{Kind: contract.TypeBool}},
		{Name: "orders", Type: orders, Optional: true},
	}}
)

func TestParams(t *testing.T) {
	t.Parallel()
	want := []describe.Param{
		{Name: "kind", Shape: "a member of kinds: a, b", Required: true},
		{Name: "owner", Shape: "token", Required: true, Hint: "lower case"},
		{Name: "actor", Shape: "token", Default: "{owner}", Hint: "lower case"},
		{Name: "size", Shape: "small|large", Default: "small", Also: "extent"},
		{Name: "quiet", Shape: "true|false"},
		{Name: "orders", Shape: "list of order, each name once"},
	}
	if diff := cmp.Diff(want, describe.Params(kinds, profile)); diff != "" {
		t.Errorf("parameters (-want +got):\n%s", diff)
	}
}

func TestRecords(t *testing.T) {
	t.Parallel()
	want := []describe.Record{
		{Name: "order", Lines: []string{"name: token (optional)", "size: small|large (default small)", "parts: list of part, within names"}},
		{Name: "part", Lines: []string{"one of: {some: {of: token}}", "one of: whole"}},
	}
	if diff := cmp.Diff(want, describe.Records(kinds, profile)); diff != "" {
		t.Errorf("records (-want +got):\n%s", diff)
	}
}

func TestTarget(t *testing.T) {
	t.Parallel()
	for want, op := range map[string]contract.Op{
		"create,next worker":  {Kind: contract.OpConsume, Verbs: []string{"create", "next"}, Consumer: "worker", Resource: "jobs"},
		"msg-get jobs":        {Kind: contract.OpRead, How: "msg-get", Resource: "jobs"},
		"info,purge jobs":     {Kind: contract.OpStream, Verbs: []string{"info", "purge"}, Resource: "jobs"},
		"put state/a":         {Kind: contract.OpKV, Verbs: []string{"put"}, Resource: "state", Key: &contract.Template{Source: "a"}},
		"jobs.new queue many": {Kind: contract.OpServe, Subject: contract.Template{Source: "jobs.new"}, Queue: contract.Template{Source: "many"}},
		"jobs.old":            {Kind: contract.OpPublish, Subject: contract.Template{Source: "jobs.old"}},
	} {
		if got := describe.Target(&op); got != want {
			t.Errorf("%s: got %q, want %q", op.Kind, got, want)
		}
	}
}
