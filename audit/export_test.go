package audit

import (
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/invariants"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
)

// Helpers and unexported state for package audit_test.
var (
	BaselineText = baselineText
	States       = states
)

func (f *Finding) Key(dir string) known      { return f.known(dir) }
func (f *Finding) Fingerprint() string       { return f.fingerprint("") }
func (f *Finding) Limits() []string          { return f.limits() }
func (f *Finding) Residuals() []string       { return append(strings.Fields(f.declaredBy), f.residuals...) }
func (f *Finding) Holder() []any             { return []any{f.read, f.profile, f.identity, f.nonce} }
func (b *Baseline) Entries() []baselineEntry { return b.entries }

// MovedTo returns the baseline as if its file were in another directory.
func (b Baseline) MovedTo(dir string) *Baseline {
	b.dir = dir
	return &b
}

// BytesWithCaches is like Bytes, but also returns the run's per-space caches.
func BytesWithCaches(cfg Config, data []byte) (*Report, map[string]*invariants.Rules, *grantee.Contract, error) {
	r, err := newRun(cfg)
	if err != nil {
		return nil, nil, nil, err
	}
	report, err := r.estate(inventory.ReadBytes("x", data))
	return report, r.rules, r.Contract, err
}
