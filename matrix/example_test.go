package matrix_test

import (
	"errors"
	"fmt"
	"log"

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
	web := policy.Profiles["web"]
	fmt.Println(policy.Name, web.Name, web.Params[0].Name)
	// Output: shop web user
}

// A faulty file gives all its problems, each with a position.
func ExampleProblems() {
	_, err := matrix.ParsePolicy("policy.yaml", []byte(`
policy: shop
profiles:
  web: {subscibe: orders.>}
`))
	if problems, ok := errors.AsType[matrix.Problems](err); ok {
		fmt.Println(problems[0].Pos, problems[0].Hint)
	}
	// Output: policy.yaml:4:9 did you mean "subscribe"?
}
