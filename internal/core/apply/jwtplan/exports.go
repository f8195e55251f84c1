package jwtplan

import (
	"fmt"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Passage is a subject that a contract's row exports from one account and imports into another.
type Passage struct {
	Row, From, To string
	Subject       jwt.Subject
	Kind          jwt.ExportType
}

// ByAccount lists each passage under the account that exports it, and under the account that imports it.
func ByAccount(all []Passage) map[string][]Passage {
	byAccount := map[string][]Passage{}
	for _, x := range all {
		byAccount[x.From] = append(byAccount[x.From], x)
		byAccount[x.To] = append(byAccount[x.To], x)
	}
	return byAccount
}

// Passages returns the exports and imports of a space, in the order of the rows.
func Passages(ct *contract.Contract, t *contract.Topology, space string) ([]Passage, error) {
	scope, err := compile.NewScope(ct, t, nil, compile.Input{Values: map[string]any{compile.SpaceParam: space}})
	if err != nil {
		return nil, err
	}
	var out []Passage
	for _, row := range ct.Rows {
		op := &row.Op
		if op.Kind != contract.OpShare || !row.In(t.Name) {
			continue
		}
		text, err := scope.Text(op.Subject)
		if err != nil {
			return nil, fmt.Errorf("%s: row %s: %w", row.Pos, row.ID, err)
		}
		kind := jwt.ExportType(jwt.Stream)
		if op.Type == "service" {
			kind = jwt.Service
		}
		from := t.Account(row.ID, op.From)
		for _, to := range op.To {
			if importer := t.Account(row.ID, to); importer != from { // within one account no export is needed
				out = append(out, Passage{row.ID, from, importer, jwt.Subject(text), kind})
			}
		}
	}
	return out, nil
}
