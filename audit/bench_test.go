package audit_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/audit/rego"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/matrix"
)

// rulers returns the benchmark variants: the built-in checks alone, and with one Rego rule.
func rulers(b *testing.B) []struct {
	name string
	audit.Ruler
} {
	dir := b.TempDir()
	text := "# METADATA\n# title: R001\n# description: x\n# custom:\n#   severity: error\npackage r\n\nimport data.audit.lib\n\n" +
		"findings contains f if {\n\tsome p in input.principals\n\tsome e in lib.allows(p.pub)\n\tw := lib.publishes(p, e, \"secret.>\", [])\n" +
		"\tf := {\"principal\": p.id, \"entry\": e.text, \"witness\": w, \"message\": \"x\"}\n}\n"
	Must(b, os.WriteFile(filepath.Join(dir, "r.rego"), []byte(text), 0o600))
	one, err := rego.New(b.Context(), rego.Config{Dirs: []string{dir}})
	Must(b, err)
	return []struct {
		name string
		audit.Ruler
	}{{"checks", nil}, {"rule", one}}
}

// BenchmarkShipped audits the shipped contract in each topology.
func BenchmarkShipped(b *testing.B) {
	c, err := matrix.Embedded("cotal-v0.5")
	Must(b, err)
	for _, topology := range c.Topologies {
		for _, r := range rulers(b) {
			b.Run(topology.Name+"/"+r.name, func(b *testing.B) {
				for b.Loop() {
					if report, err := audit.Contract(audit.Config{Contract: c, Topology: topology.Name, Now: Now(), Rules: r.Ruler}); err != nil ||
						report.Errors() > 0 {
						b.Fatal(err)
					}
				}
			})
		}
	}
}

// BenchmarkThousandHolders audits 1,000 credentials of one profile, each with a capability of many rows. One operation audits all of them.
func BenchmarkThousandHolders(b *testing.B) {
	const holders = 1000
	cfg, files := mintHolders(b, holders)
	dir := b.TempDir()
	for i, data := range files {
		Must(b, os.WriteFile(filepath.Join(dir, fmt.Sprintf("%d.jwt", i)), data, 0o600))
	}
	for _, r := range rulers(b) {
		b.Run(r.name, func(b *testing.B) {
			own := cfg
			own.Rules = r.Ruler
			for b.Loop() {
				if report, err := audit.Paths(own, []string{dir}); err != nil || report.Errors() > 0 || report.Checked.Files != holders {
					b.Fatal(err)
				}
			}
		})
	}
}

// mintHolders mints n credentials of one profile, each with a capability of many rows. It also returns the configuration to audit them
// with.
func mintHolders(b testing.TB, n int) (audit.Config, [][]byte) {
	m, values := newMinter(b)
	capabilities := values["capabilities"].([]any)
	files := make([][]byte, n)
	for i := range files {
		own := maps.Clone(values)
		own["space"], own["actor"], own["capabilities"] = "main", fmt.Sprintf("actor_%d", i), capabilities[i%len(capabilities):][:1]
		files[i] = m.mint(b, own)
	}
	return m.cfg, files
}
