package cbqs_test

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

type record struct {
	sequence u64
	header   cbqs.RecordHeader
	payload  []byte
}

type batch struct {
	cbqs.Receipt
	records []record
}

func (b *batch) sign() {
	if b.Sign(provider); b.SnapshotHeight < 500 {
		b.Sign(oldProvider)
	}
}

// chain returns one batch of two records for each snapshot height.
func chain(heights ...u64) (batches []batch) {
	previous := cbqs.Genesis(id(0x11), id(0x5a))
	for i, height := range heights {
		b := batch{Receipt: cbqs.Receipt{ChainInstanceID: id(0x11), StreamID: id(0x5a), Provider: address(0xb2),
			FirstSequence: u64(2*i + 1), LastSequence: u64(2*i + 2), PreviousCheckpoint: previous, CommittedAtMS: now, SnapshotHeight: height}}
		var digests []cbqs.ID
		for n := b.FirstSequence; n <= b.LastSequence; n++ {
			r := record{n, cbqs.RecordHeader{StreamID: id(0x5a), LaneID: n % 2}, fmt.Append(nil, "job ", n)}
			b.records, digests = append(b.records, r), append(digests, cbqs.RecordDigest(r.header, r.payload))
		}
		b.RecordsDigest = cbqs.RecordsDigest(digests)
		b.sign()
		batches, previous = append(batches, b), b.ID()
	}
	return batches
}

// verify runs a Verifier over the batches. It ignores intermediate errors, to test that Close returns the first one.
func verify(after *cbqs.Anchor, batches []batch) (cbqs.Report, error) {
	v := cbqs.NewVerifier(snapshot(), after)
	for _, b := range batches {
		_ = v.Receipt(&b.Receipt)
		for _, r := range b.records {
			_ = v.Record(r.sequence, r.header, r.payload)
		}
	}
	return v.Close()
}

func TestVerdicts(t *testing.T) {
	p := &snapshot().Provider
	for height, want := range map[u64][2]cbqs.Verdict{ // signed by the current key, and by the previous one
		500: {cbqs.Valid, cbqs.Invalid}, 499: {cbqs.Invalid, cbqs.Valid}, 100: {cbqs.Invalid, cbqs.Valid}, 99: {cbqs.Unverifiable, cbqs.Unverifiable},
	} {
		current, previous := chain(height)[0], chain(height)[0]
		current.Sign(provider)
		previous.Sign(oldProvider)
		same(t, fmt.Sprint("height ", height), want, [2]cbqs.Verdict{current.Verify(p), previous.Verify(p)})
	}
	p.PreviousSigningKey = nil
	same(t, "no previous key", cbqs.Unverifiable, chain(499)[0].Verify(p))
	p.Provider[0]++
	same(t, "another provider", cbqs.Invalid, chain(500)[0].Verify(p))
}

func TestWholeChain(t *testing.T) {
	c := chain(99, 100, 500, 500)
	end := cbqs.Anchor{Checkpoint: c[3].ID(), LastSequence: 8, CommittedAtMS: now, SnapshotHeight: 500}
	same(t, "from genesis", cbqs.Report{Verdict: cbqs.Unverifiable, Receipts: 4, Unverifiable: 1, Records: 8, End: end}, must.Get(verify(nil, c)))
	c[1].records = nil
	same(t, "from an anchor", cbqs.Report{Verdict: cbqs.Valid, Receipts: 3, Records: 4, Unchecked: 2, End: end},
		must.Get(verify(&cbqs.Anchor{Checkpoint: c[0].ID(), LastSequence: 2}, c[1:])))
}

func TestBlame(t *testing.T) {
	type edit = func([]batch) []batch
	changed := func(change func(*batch)) edit { return func(c []batch) []batch { change(&c[1]); return c } }
	signed := func(change func(*batch)) edit { return changed(func(b *batch) { change(b); b.sign() }) }
	for _, c := range []struct {
		blame  cbqs.Blame
		reason string
		edit   edit
	}{
		{cbqs.BlameSource, "no receipt", func([]batch) []batch { return nil }},
		{cbqs.BlameSource, "1 to 2 are missing", func(c []batch) []batch { return c[1:] }},
		{cbqs.BlameSource, "3 to 4 are missing", func(c []batch) []batch { return append(c[:1], c[2]) }},
		{cbqs.BlameSource, "twice", func(c []batch) []batch { return append(c, c[2]) }},
		{cbqs.BlameSource, "out of order", func(c []batch) []batch { return append(c, c[1]) }},
		{cbqs.BlameSource, "6 to 6 are missing", func(c []batch) []batch { c[2].records = c[2].records[:1]; return c }},
		{cbqs.BlameSource, "4 to 4 are missing", changed(func(b *batch) { b.records = b.records[:1] })},
		{cbqs.BlameSource, "has no receipt", changed(func(b *batch) { b.records = append(b.records, record{sequence: 5}) })},
		{cbqs.BlameSource, "in the place of the record 3", changed(func(b *batch) { b.records = b.records[1:] })},
		{cbqs.BlameSource, "not those", changed(func(b *batch) { b.records[0].payload[0]++ })},
		{cbqs.BlameSource, "not those", changed(func(b *batch) { b.records[1].header.LaneID++ })},
		{cbqs.BlameSource, "record 3 belongs to another stream", changed(func(b *batch) { b.records[0].header.StreamID[0]++ })},
		{cbqs.BlameSource, "signature is invalid", changed(func(b *batch) { b.LastSequence++ })},
		{cbqs.BlameSource, "another stream", signed(func(b *batch) { b.StreamID[0]++ })},
		{cbqs.BlameSource, "names the provider", signed(func(b *batch) { b.Provider[0]++ })},
		{cbqs.BlameProvider, "does not name", signed(func(b *batch) { b.PreviousCheckpoint[0]++ })},
		{cbqs.BlameProvider, "two receipts", signed(func(b *batch) { b.PreviousCheckpoint, b.FirstSequence = id(1), 2 })},
		{cbqs.BlameProvider, "ends at the sequence 2", signed(func(b *batch) { b.FirstSequence++ })},
		{cbqs.BlameProvider, "ends at the sequence 2", signed(func(b *batch) { b.FirstSequence-- })},
		{cbqs.BlameProvider, "no batch", signed(func(b *batch) { b.LastSequence = 2 })},
		{cbqs.BlameProvider, "no batch", signed(func(b *batch) { b.FirstSequence, b.LastSequence = 0, math.MaxUint64 })},
		{cbqs.BlameProvider, "no batch", signed(func(b *batch) { b.LastSequence = 1<<32 + 2 })},
		{cbqs.BlameProvider, "time goes back", signed(func(b *batch) { b.CommittedAtMS-- })},
		{cbqs.BlameProvider, "height goes back", signed(func(b *batch) { b.SnapshotHeight-- })},
		{cbqs.BlameUnknown, "newer than the snapshot", changed(func(b *batch) { b.SnapshotHeight = 1001 })},
		// Anyone can write an unverifiable receipt, so none may put the blame on the provider.
		{cbqs.BlameUnknown, "height goes back", changed(func(b *batch) { b.SnapshotHeight = 0 })},
		{cbqs.BlameUnknown, "does not name", func(c []batch) []batch { c[0].SnapshotHeight = 0; return c }},
	} {
		report, err := verify(nil, c.edit(chain(500, 500, 500)))
		f, ok := errors.AsType[*cbqs.Fault](err)
		if !ok || f.Blame != c.blame || !strings.Contains(f.Reason, c.reason) || report.Verdict != cbqs.Invalid {
			t.Errorf("got %s, %v; want %q, to blame: %s", report.Verdict, err, c.reason, c.blame)
		}
	}
}

// FuzzVerifier: without the provider's key, no change to a receipt passes as valid or puts the blame on the provider.
func FuzzVerifier(f *testing.F) {
	good := chain(100, 500, 500)
	f.Add(uint8(1), must.Get(cbqs.Encode(&good[2].Receipt)))
	f.Add(uint8(0), must.Get(cbqs.Encode(&chain(99)[0].Receipt)))
	f.Fuzz(func(t *testing.T, at uint8, b []byte) {
		c := append([]batch(nil), good...)
		if at %= 3; cbqs.Decode(b, &c[at].Receipt) != nil || c[at].Receipt == good[at].Receipt {
			return
		}
		report, err := verify(nil, c)
		if fault, ok := errors.AsType[*cbqs.Fault](err); report.Verdict == cbqs.Valid || ok && fault.Blame == cbqs.BlameProvider {
			t.Fatalf("got %s, %v", report.Verdict, err)
		}
	})
}
