package record

import (
	"fmt"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/matrix"
)

// Stores are compared by their names on the servers, however the contract spells them.
func TestStrandedStores(t *testing.T) {
	const stores = `
streams:
  ORDERS: {name: "%[1]s_orders", subjects: ["shop.{space}.order"]}
buckets:
  stock: {name: "%[1]s_stock"}
`
	load := func(symbol, prefix string) *contract.Contract {
		return must.Get(matrix.Load(fstest.MapFS{
			"contract.yaml":     {Data: fmt.Appendf(nil, "contract: shop\nsubjects: {N: %q}\n", symbol)},
			"resources.yaml":    {Data: fmt.Appendf(nil, stores, prefix)},
			"profiles/all.yaml": {Data: []byte("clerk: {trust: single-purpose}\n")},
			"rows.yaml":         {Data: []byte("- {id: NEWS, profile: clerk, publish: news}\n")},
		}, "."))
	}
	was := load("shop_{space}", "{N}")
	for _, tt := range []struct {
		name, symbol, prefix string
		want                 []string
	}{
		{"unchanged", "shop_{space}", "{N}", []string{}},
		{"spelled out", "shop_{space}", "shop_{space}", []string{}},
		{"renamed by the symbol", "mall_{space}", "{N}", []string{"stream shop_east_orders in account main", "bucket shop_east_stock in account main"}},
	} {
		next := load(tt.symbol, tt.prefix)
		s := Loaded{Name: "east", Contract: next, Topology: next.Topologies[0]}
		if diff := cmp.Diff(tt.want, s.StrandedStores(was, was.Topologies[0])); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}
