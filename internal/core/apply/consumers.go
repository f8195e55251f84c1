package apply

import (
	"cmp"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Consumer is a consumer that a profile of a policy uses.
type Consumer struct {
	Profile  string
	Resource string
	Name     string   // "" if the client chooses it; it may have placeholders
	Filters  []string // empty for the whole stream
}

// Consumers lists the consumers of a policy, once for each line that uses one.
func Consumers(c *contract.Contract) (all []Consumer) {
	for _, p := range Profiles(c) {
		for row := range c.RowsOf(p.Name) {
			op := row.Op
			if op.Kind != contract.OpConsume || row.Deny {
				continue
			}
			declared := cmp.Or(c.Consumers[op.Consumer], &contract.Consumer{Resource: op.Resource, Name: op.Name})
			filters := declared.Filters
			if one := cmp.Or(op.Filter, declared.Filter); one != nil {
				filters = []contract.Template{*one}
			}
			all = append(all, Consumer{p.Name, declared.Resource, declared.Name.Source,
				slice.Map(filters, func(t contract.Template) string { return t.Source })})
		}
	}
	return all
}
