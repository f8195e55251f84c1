package compile_test

import (
	"fmt"
	"log"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/matrix"
)

func Example() {
	policy, err := matrix.ParsePolicy("policy.yaml", []byte(`
policy: shop
profiles:
  web: {subscribe: "orders.{user}.>"}
`))
	if err != nil {
		log.Fatal(err)
	}
	topology, _ := policy.Topology("")
	values := map[string]any{compile.SpaceParam: policy.Name, "user": "alice"}
	scope, err := compile.NewScope(policy, topology, policy.Profiles["web"], compile.Input{Values: values})
	if err != nil {
		log.Fatal(err)
	}
	set, err := compile.Compile(scope, "")
	if err != nil {
		log.Fatal(err)
	}
	for _, entry := range set.Sub.Allow {
		fmt.Println(entry.Pattern)
	}
	// Output:
	// _INBOX_web.alice.>
	// orders.alice.>
}
