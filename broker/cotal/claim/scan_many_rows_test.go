//go:build integration && long

package claim_test

import (
	"strings"
	"testing"
	"time"
)

func TestLongScan(t *testing.T) {
	r := single(t)
	p := r.holder()
	r.fill(authPrefix+"cred.a", 20_000, active)
	start := time.Now()
	r.wantRows(p.ScanLedger, "cred.>", 20_000)
	t.Logf("20,000 rows in %s", time.Since(start))
	r.fill(authPrefix+"stage.a", 1100, strings.Repeat("x", 60_000)) // more than a connection may have pending
	r.wantRows(p.ScanLedger, "stage.>", 1100)
}
