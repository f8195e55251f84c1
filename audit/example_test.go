package audit_test

import (
	"fmt"
	"log"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/matrix"
)

// A test can audit a server's configuration, an nsc store or credentials. [audit.Paths] reads them from files.
func Example() {
	report, err := audit.Bytes(audit.Config{}, "nats.conf", []byte(`authorization {users: [{user: old-laptop, password: $PASSWORD}]}`))
	if err == nil {
		err = report.Failed().Err() // what could not be checked
	}
	if err != nil {
		log.Fatal(err)
	}
	for _, f := range report.Findings {
		if f.Code == "A001" {
			fmt.Println(f.Severity, f.Subject, f.Message)
		}
	}
	fmt.Println("passes:", report.Errors() == 0)
	// Output:
	// error old-laptop may publish everything that is not denied: it has no allow list
	// error old-laptop may subscribe everything that is not denied: it has no allow list
	// passes: false
}

func ExampleContract() {
	policy, err := matrix.ParsePolicy("policy.yaml", []byte(`
policy: shop
profiles:
  web: {subscribe: "orders.{user}.>"}
`))
	if err != nil {
		log.Fatal(err)
	}
	report, err := audit.Contract(audit.Config{Contract: policy})
	if err == nil {
		err = report.Failed().Err()
	}
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(report.Errors(), "errors")
	// Output: 0 errors
}
