package matrix

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// storeRoles are the roles that have work to do on every store.
var storeRoles = []string{contract.RoleProvision, contract.RoleTeardown, contract.RoleInspect, contract.RoleReplicas}

var dutyKeys = []string{"id", "profile", "duty", "class", "residuals", "cite"}

// dutyVerbs returns the verbs of a "stream" row that a role needs on a store.
func (s ownedStore) dutyVerbs(role string) []string {
	switch {
	case role == contract.RoleInspect && s.inspected, role == contract.RoleProvision && s.Unmanaged:
		return []string{"info"}
	case s.Unmanaged:
		return nil
	case role == contract.RoleProvision && s.Update:
		return []string{"create", "info", "update"}
	case role == contract.RoleProvision:
		return []string{"create", "info"}
	case role == contract.RoleTeardown && s.Delete:
		return []string{"delete"}
	case role == contract.RoleReplicas && !s.Update:
		return []string{"update"}
	}
	return nil
}

// dutyActions returns what the profile of a role may do with a store although its owners do not list it.
func (l *loader) dutyActions(role string, p *contract.Profile, s ownedStore) []string {
	actions := slice.Map(s.dutyVerbs(role), func(verb string) string { return "stream." + verb })
	switch {
	case role == contract.RoleInspect && p.Builtin && !s.inspected:
		s.owners.Get("inspect").Reject("the built-in inspector sees every store", "give the role inspect to a profile of your own")
	case role == contract.RoleInspect && p.Builtin:
		actions = append(actions, "consumer.list")
	case role == contract.RoleInspect && s.inspected:
		actions = append(actions, "consumer.list", "consumer.info")
	case role == contract.RoleProvision && p.Builtin: // see provisionStores and provisionConsumers
		if len(s.Initial) > 0 {
			actions = append(actions, contract.ActWrite, "stream.msg-get")
		}
		standing := func(c *contract.Consumer) bool { return c.Standing && c.Resource == s.ID }
		if slices.ContainsFunc(sorted.Values(l.c.Consumers), standing) {
			actions = append(actions, "consumer.create", "consumer.info")
		}
	}
	return actions
}

// duty expands a row with the key "duty" into the rows that a role needs on the stores that declare owners.
func (r *rowReader) duty() {
	r.row.Duty = r.m.Get("duty").OneOf(storeRoles...)
	stores := slice.Filter(r.l.owned, func(s ownedStore) bool { return s.dutyVerbs(r.row.Duty) != nil })
	if len(stores) == 0 {
		return
	}
	request := func(name, subject string) {
		row := r.derive(name, contract.Op{Kind: contract.OpAPI, Subject: joinTemplate(subject)})
		row.Each = []contract.Each{{As: "s", Literals: slice.Map(stores, func(s ownedStore) contract.Literal { return contract.Literal{Resource: s.ID} })}}
	}
	switch r.row.Duty {
	case contract.RoleInspect:
		request("STREAM", "STREAM.INFO.{s.name}")
		request("CONSUMER-LIST", "CONSUMER.LIST.{s.name}")
		request("CONSUMER", "CONSUMER.INFO.{s.name}.>")
	case contract.RoleReplicas:
		request("STORE", "STREAM.UPDATE.{s.name}")
	default:
		for _, s := range stores {
			row := r.derive(upperWords(s.ID), contract.Op{Kind: contract.OpStream, Resource: s.ID, Verbs: s.dutyVerbs(r.row.Duty)})
			row.Cite = strings.Trim(row.Cite+"; "+s.Cite, "; ")
		}
	}
}

// derive adds a copy of the row with an operation, and with a name after its id.
func (r *rowReader) derive(name string, op contract.Op) *contract.Row {
	row := *r.row
	row.ID += "-" + name
	row.Op = op
	if first, twice := r.l.rowAt[row.ID]; twice {
		again(r.m.Get("duty"), "the duty gives the row "+row.ID, "another id there, or remove that row", first)
	}
	r.l.rowAt[row.ID] = row.Pos
	r.l.c.Rows = append(r.l.c.Rows, &row)
	return &row
}
