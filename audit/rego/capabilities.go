package rego

import (
	"slices"
	"strings"
	"sync"

	"github.com/open-policy-agent/opa/v1/ast"
)

// impure lists the builtins (or prefixes) that are forbidden in addition to those that OPA marks nondeterministic. They depend on the
// network, the process, the clock, the time zone, certificates or randomness. Rules get the time from input.now.
var impure = []string{
	"crypto.x509.", "http.", "io.jwt.", "net.lookup_ip_addr", "opa.runtime", "providers.aws.", "rand.", "rego.parse_module",
	"time.clock", "time.date", "time.diff", "time.format", "time.now_ns", "time.weekday", "trace", "uuid.",
}

// capabilities allows OPA's pure builtins and the subject builtins.
var capabilities = sync.OnceValue(func() *ast.Capabilities {
	c := ast.CapabilitiesForThisVersion()
	c.AllowNet = []string{}
	c.Builtins = slices.DeleteFunc(slices.Clone(c.Builtins), func(b *ast.Builtin) bool {
		return b.IsNondeterministic() || slices.ContainsFunc(impure, func(name string) bool {
			return b.Name == name || strings.HasSuffix(name, ".") && strings.HasPrefix(b.Name, name)
		})
	})
	for _, b := range builtins() {
		c.Builtins = append(c.Builtins, b.decl())
	}
	return c
})
