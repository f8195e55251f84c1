//go:build integration

package claim_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/cotal/claim"
	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/spacetest"
)

const active, revoked = `{"state":"active"}`, `{"state":"revoked"}`

// fill stores n rows below a subject.
func (r *rig) fill(subject string, n int, value string) {
	for i := range n {
		must.Get(r.js.PublishAsync(fmt.Sprintf("%s.%05d", subject, i), []byte(value), nats.StallWait(spacetest.Patience)))
	}
	<-r.js.PublishAsyncComplete()
}

func (r *rig) wantRows(scan func(context.Context, string) ([]ledger.Row, error), pattern string, n int) []ledger.Row {
	r.Helper()
	found, err := scan(r.Context(), pattern)
	if err != nil || len(found) != n {
		r.Errorf("%s: got %d rows and %v, want %d", pattern, len(found), err, n)
	}
	return found
}

func (r *rig) wantNoConsumer(stream, name string) {
	r.Helper()
	_, err := r.js.ConsumerInfo(stream, name)
	r.want(err, nats.ErrConsumerNotFound)
}

func TestForcedConsumer(t *testing.T) {
	r := single(t)
	p := r.holder()
	for _, c := range []struct {
		bucket, name, family string
		scan                 func(context.Context, string) ([]ledger.Row, error)
	}{{"cotal_auth_main", scanName, "cred", p.ScanLedger}, {"cotal_records_main", "cotal-records-scan", "oblig", p.ScanRecords}} {
		stream, prefix := "KV_"+c.bucket, "$KV."+c.bucket+"."+c.family
		r.fill(prefix+".a", 3, active)
		r.fill(prefix+".b", 1, active)
		must.Get(r.js.AddConsumer(stream, &nats.ConsumerConfig{Durable: c.name, DeliverSubject: "left.over"}))
		var seen atomic.Pointer[nats.ConsumerInfo]
		p.before(1, "MSG.NEXT", func() { seen.Store(must.Get(r.js.ConsumerInfo(stream, c.name))) })
		r.wantRows(c.scan, c.family+".a.>", 3)
		got := seen.Load().Config
		want := nats.ConsumerConfig{Name: c.name, FilterSubject: prefix + ".a.>", DeliverPolicy: nats.DeliverLastPerSubjectPolicy,
			AckPolicy: nats.AckNonePolicy, MemoryStorage: true, InactiveThreshold: time.Minute,
			MaxDeliver: -1, MaxWaiting: got.MaxWaiting, Metadata: got.Metadata}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
		r.wantNoConsumer(stream, c.name)
	}
}

func TestTamperedConsumer(t *testing.T) {
	r := single(t)
	p := r.holder()
	r.fill(authPrefix+"cred.a", 5, active)
	remove := func() { must.Get(0, r.js.DeleteConsumer(authStream, scanName)) }
	replace := func(change func(*nats.ConsumerConfig)) func() {
		return func() {
			config := must.Get(r.js.ConsumerInfo(authStream, scanName)).Config
			change(&config)
			remove()
			must.Get(r.js.AddConsumer(authStream, &config))
		}
	}
	narrow := replace(func(c *nats.ConsumerConfig) { c.FilterSubject = authPrefix + "cred.a.00004" })
	pull := func(n int) func() {
		return func() {
			for range n {
				must.Get(r.admin.Request("$JS.API.CONSUMER.MSG.NEXT."+authStream+"."+scanName, nil, spacetest.Patience))
			}
		}
	}
	for _, c := range []struct {
		before, want string
		tamper       func()
	}{
		{"CREATE", "already exists", func() { must.Get(r.js.AddConsumer(authStream, &nats.ConsumerConfig{Name: scanName})) }},
		{"INFO", "changed", replace(func(c *nats.ConsumerConfig) { c.Durable = scanName })},
		{"INFO", "changed", replace(func(c *nats.ConsumerConfig) { c.DeliverSubject, c.MaxWaiting = "elsewhere", 0 })},
		{"INFO", "changed", replace(func(c *nats.ConsumerConfig) { c.DeliverPolicy = nats.DeliverNewPolicy })},
		{"INFO", "changed", replace(func(c *nats.ConsumerConfig) { c.HeadersOnly = true })},
		{"INFO", "changed", replace(func(c *nats.ConsumerConfig) { c.Metadata["scan"] = "another" })},
		{"INFO", "changed", narrow},
		{"MSG.NEXT", "changed", narrow},
		{"INFO", "not found", remove},
		{"MSG.NEXT", "delivery 2 does not follow delivery 0", pull(1)},
		{"MSG.NEXT", "delivered 5 entries, but 0 arrived", pull(5)},
	} {
		p.before(1, "CONSUMER."+c.before, c.tamper)
		found, err := p.ScanLedger(t.Context(), "cred.>")
		if r.want(err, claim.ErrScan, c.want); found != nil {
			t.Errorf("%s: got rows", c.want)
		}
		r.wantNoConsumer(authStream, scanName)
		r.wantRows(p.ScanLedger, "cred.>", 5)
	}
}

func TestOverwriteIsSeen(t *testing.T) {
	r := single(t)
	p := r.holder()
	const n = 1100 // two batches
	r.fill(authPrefix+"cred.a", n, active)
	for i, step := range []string{"CONSUMER.INFO", "CONSUMER.MSG.NEXT", "CONSUMER.DELETE"} {
		p.before(2, step, func() { // rewrite one row that was delivered, and one in the last batch
			r.put(fmt.Sprintf("cred.a.%05d", i), revoked)
			r.put(fmt.Sprintf("cred.a.%05d", n-1-i), revoked)
		})
		if found := r.wantRows(p.ScanLedger, "cred.a.>", n); string(found[i].Value) != revoked || string(found[n-1-i].Value) != revoked {
			t.Errorf("before %s: got %s and %s", step, found[i].Value, found[n-1-i].Value)
		}
	}
}

func TestScansTakeTurns(t *testing.T) {
	r := single(t)
	p := r.holder()
	r.fill(authPrefix+"cred.a", 20, active)
	r.fill("$KV.cotal_records_main.oblig.a", 30, active)
	var group sync.WaitGroup
	for range 16 {
		group.Go(func() { r.wantRows(p.ScanLedger, "cred.*.*", 20) })
		group.Go(func() { r.wantRows(p.ScanRecords, "oblig.a.>", 30) })
	}
	group.Wait()
}

func TestClaimIsReadAroundScans(t *testing.T) {
	r := single(t)
	r.fill(authPrefix+"cred.a", 3, active)
	r.fill("$KV.cotal_records_main.oblig.a", 3, active)
	for _, c := range []struct {
		change        func(*rows.Plane)
		scan          func(*claim.Claim, context.Context, string) ([]ledger.Row, error)
		pattern, want string
	}{
		{func(p *rows.Plane) { p.Records.CID++ }, (*claim.Claim).ScanLedger, "cred.>", "rewritten"},
		{func(p *rows.Plane) { p.Ledger.CID++ }, (*claim.Claim).ScanRecords, "oblig.>", "rewritten"},
		{func(p *rows.Plane) { p.Generation++ }, (*claim.Claim).ScanLedger, "cred.>", "rewritten"},
		{func(p *rows.Plane) { p.State = rows.Released }, (*claim.Claim).ScanRecords, "oblig.>", "rewritten"},
		{func(p *rows.Plane) { p.ClaimID = "other" }, (*claim.Claim).ScanLedger, "cred.>", "another plane"},
	} {
		for _, during := range []bool{false, true} {
			r.put("plane", repaired)
			p := r.holder()
			if found, err := c.scan(p.Claim, t.Context(), c.pattern); len(found) != 3 {
				t.Fatalf("with its claim: got %d rows and %v, want 3", len(found), err)
			}
			swapped := r.stored()
			c.change(&swapped)
			rewrite := func() { r.put("plane", string(ledger.Row{}.With(swapped).Value)) }
			if p.before(1, "MSG.NEXT", rewrite); !during {
				p.before(1, "CONSUMER", func() { t.Error("it scans without its claim") })
				rewrite()
			}
			found, err := c.scan(p.Claim, t.Context(), c.pattern)
			if r.want(err, claim.ErrFenced, c.want); found != nil {
				t.Error("the rows were not discarded")
			}
		}
	}
}

func TestScanRefuses(t *testing.T) {
	r := single(t)
	p := r.holder()
	for _, pattern := range []string{"", ">", "*.a", "plane", "oblig.>", "cred", "cred.", "cred..a", "cred.>.a", "cred.a b", "cred.a\n"} {
		_, err := p.ScanLedger(t.Context(), pattern)
		r.want(err, ledger.ErrKey)
	}
	_, err := p.ScanRecords(t.Context(), "lifecycle.>")
	r.want(err, ledger.ErrKey)

	r.put("cred.a.b", active)
	r.mark("cred.b.c", "DEL")
	_, err = p.ScanLedger(t.Context(), "cred.>")
	r.want(err, ledger.ErrMarker, "cred.b.c")

	ctx, cancel := context.WithCancel(t.Context())
	p.before(1, "CONSUMER.CREATE", cancel)
	_, err = p.ScanLedger(ctx, "cred.a.>")
	r.want(err, context.Canceled)
	r.wantNoConsumer(authStream, scanName)
	r.wantRows(p.ScanLedger, "cred.a.>", 1)
}

func TestScannerIsBonded(t *testing.T) {
	r := single(t)
	if _, err := new(claim.Claim).ScanRecords(t.Context(), "oblig.>"); err == nil {
		t.Error("a claim that was not taken scans")
	}
	_, err := cotal.Open(t.Context(), cotal.Config{Space: "other", Claim: r.holder().Claim,
		Evictor: struct{ cotal.Evictor }{}, Provisioner: struct{ cotal.Provisioner }{},
		Connect: func(context.Context, string, cotal.Params) (*nats.Conn, error) { return nil, nats.ErrNoServers }})
	if err == nil || !strings.Contains(err.Error(), "the claim is for space main") {
		t.Errorf("got %v", err)
	}
}
