package provision

import (
	"cmp"
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// batchSize is how many stores and consumers one credential of the built-in provisioner covers. With ordinary names, such a credential
// fits the default max_control_line of a server.
const batchSize = 8

// batches splits the rows of the built-in provisioner in one account, so that the size of a credential does not limit the number of
// stores. Names are those of an [Action].
type batches struct {
	common   []*contract.Row // about the account as a whole
	rows     [][]*contract.Row
	position map[string]int // in rows, by name
}

// Batched reports whether a contract has more stores and consumers than one credential of the built-in provisioner covers.
func Batched(c *contract.Contract) bool { return len(c.Resources)+len(c.Consumers) > batchSize }

// splitRows returns the batches of each account.
func (sp *Space) splitRows(scope *compile.Scope) (map[string]*batches, error) {
	all, everywhere := map[string]*batches{}, []*contract.Row(nil)
	for _, account := range sp.Topology.Accounts {
		all[account] = &batches{position: map[string]int{}}
	}
	for row := range sp.Contract.RowsOf(sp.Contract.Roles[contract.RoleProvision]) {
		store, name, err := sp.subjectOf(scope, row)
		switch {
		case err != nil:
			return nil, err
		case store != "":
			all[scope.Account(store)].add(name, row)
		case row.Account == "":
			everywhere = append(everywhere, row)
		default:
			b := all[sp.Topology.Account(row.ID, row.Account)]
			b.common = append(b.common, row)
		}
	}
	for _, b := range all {
		b.common = append(b.common, everywhere...)
	}
	return all, nil
}

// subjectOf returns the id of the store that a row is about, and the name of that store or of its consumer. Both are "" for any other row.
func (sp *Space) subjectOf(scope *compile.Scope, row *contract.Row) (store, name string, err error) {
	var consumer string
	if d := sp.Contract.Consumers[row.Op.Consumer]; d != nil {
		consumer, err = scope.Text(d.Name)
		store, consumer = d.Resource, "/"+consumer
	}
	if store = cmp.Or(store, row.Op.Resource); store == "" || err != nil {
		return "", "", err
	}
	name, err = scope.StreamName(store)
	return store, name + consumer, err
}

func (b *batches) add(name string, row *contract.Row) {
	if _, known := b.position[name]; !known {
		b.position[name], b.rows = len(b.rows), append(b.rows, nil)
	}
	b.rows[b.position[name]] = append(b.rows[b.position[name]], row)
}

// of returns the rows of a batch, which is given by its number.
func (b *batches) of(batch int) []*contract.Row {
	return slices.Concat(b.common, slices.Concat(b.rows[batch*batchSize:min(len(b.rows), (batch+1)*batchSize)]...))
}
