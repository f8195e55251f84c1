package audit_test

import (
	"testing"

	"github.com/cotalctl/cotalctl/audit"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

// Every row declares exactly the deputy powers that it gives, in its residuals.
func TestDeputiesAreDeclared(t *testing.T) {
	for _, c := range Shipped(t) {
		for _, topology := range c.Topologies {
			r := JudgedContract(t, audit.Config{Contract: c, Topology: topology.Name})
			for _, f := range r.Findings {
				if f.Code == "A070" || f.Code == "A071" {
					t.Errorf("%s %s: %s %s %s: %s", c.Name, topology.Name, f.Code, f.Subject, f.Rows, f.Message)
				}
			}
			if len(r.Deputies) == 0 {
				t.Errorf("%s %s: nothing computed", c.Name, topology.Name)
			}
			for _, d := range r.Deputies {
				if len(d.Residuals) == 0 || len(d.Rows) == 0 {
					t.Errorf("%s %s: %+v has no row or residual", c.Name, topology.Name, d)
				}
			}
		}
	}
}
