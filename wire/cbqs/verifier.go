package cbqs

import (
	"fmt"
	"hash"
	"math"
)

// Blame says who caused a Fault, as far as signatures prove it.
type Blame string

// Who can be to blame.
const (
	BlameProvider Blame = "provider" // the provider's own signatures prove the fault
	BlameSource   Blame = "source"   // the supplier of the data changed, reordered or omitted some of it
	BlameUnknown  Blame = "unknown"  // the snapshot lacks the key needed to decide
)

// Fault describes the first defect in a chain of receipts.
type Fault struct {
	Blame      Blame
	Checkpoint ID     // the id of the receipt; zero if there is none
	Sequence   uint64 // the first sequence of that receipt
	Reason     string
}

// Error says where the fault is, what it is, and who is to blame.
func (f *Fault) Error() string {
	return fmt.Sprintf("sequence %d: %s (to blame: %s)", f.Sequence, f.Reason, f.Blame)
}

// Anchor is the end of a chain of receipts that was verified earlier. The time and the height may be 0 if they are not known.
type Anchor struct {
	Checkpoint     ID
	LastSequence   uint64
	CommittedAtMS  uint64
	SnapshotHeight uint64
}

// Report sums up a chain of receipts.
type Report struct {
	Verdict      Verdict // Invalid after a Fault, else Unverifiable if any receipt is, else Valid
	Receipts     uint64
	Unverifiable uint64 // receipts whose key the chain no longer has
	Records      uint64 // records that match their receipt
	Unchecked    uint64 // records that a receipt attests and that were not supplied
	End          Anchor // the last receipt; a later run may start there if the verdict is Valid
}

// Verifier checks a chain of receipts, oldest first, in constant memory. Follow each receipt with all of its records or with none. Every
// error is a *Fault, and the first one is kept. Receipts missing at the end go undetected: compare Report.End with the expected end.
type Verifier struct {
	snapshot *Snapshot
	report   Report
	last     Receipt   // the latest receipt; at the start it has only the anchor's sequence
	signed   bool      // whether last has a valid signature or is the anchor
	batch    hash.Hash // running digest of the records of last
	seen     uint64    // records in batch
	fault    error
}

// NewVerifier starts after the anchor, or at the stream's first record if after is nil. It takes the stream and the provider's keys
// from the snapshot, which the caller must get from the chain and not from the provider.
func NewVerifier(s *Snapshot, after *Anchor) *Verifier {
	if after == nil {
		after = &Anchor{Checkpoint: Genesis(s.ChainInstanceID, s.Stream.StreamID)}
	}
	last := Receipt{FirstSequence: after.LastSequence, LastSequence: after.LastSequence}
	return &Verifier{snapshot: s, report: Report{End: *after}, last: last, signed: true}
}

// Receipt takes the next receipt.
func (v *Verifier) Receipt(r *Receipt) error {
	if v.endBatch() != nil {
		return v.fault
	}
	verdict := r.Verify(&v.snapshot.Provider)
	if v.fault = v.checkAlone(r, verdict); v.fault != nil {
		return v.fault
	}
	if v.fault = v.checkLink(r, verdict == Valid); v.fault != nil {
		return v.fault
	}
	v.last, v.signed, v.batch, v.seen = *r, verdict == Valid, batchHash(uint32(r.count())), 0
	v.report.Receipts++
	v.report.Unchecked += r.count()
	v.report.End = Anchor{r.ID(), r.LastSequence, r.CommittedAtMS, r.SnapshotHeight}
	if verdict == Unverifiable {
		v.report.Unverifiable++
	}
	return nil
}

func (r *Receipt) count() uint64 { return r.LastSequence - r.FirstSequence + 1 }

func (r *Receipt) fault(blame Blame, format string, args ...any) error {
	return &Fault{blame, r.ID(), r.FirstSequence, fmt.Sprintf(format, args...)}
}

// ifSigned returns blame if signed is true, and BlameUnknown otherwise.
func ifSigned(signed bool, blame Blame) Blame {
	if signed {
		return blame
	}
	return BlameUnknown
}

func (v *Verifier) checkAlone(r *Receipt, verdict Verdict) error {
	s := v.snapshot
	switch {
	case r.ChainInstanceID != s.ChainInstanceID || r.StreamID != s.Stream.StreamID:
		return r.fault(BlameSource, "the receipt belongs to another stream or chain")
	case r.Provider != s.Stream.Provider:
		return r.fault(BlameSource, "the receipt names the provider %s, not %s", r.Provider, s.Stream.Provider)
	case verdict == Invalid && r.SnapshotHeight > s.Height:
		return r.fault(BlameUnknown, "the signature is invalid, but the receipt is newer than the snapshot; try a newer snapshot")
	case verdict == Invalid:
		return r.fault(BlameSource, "the signature is invalid")
	case r.FirstSequence == 0 || r.LastSequence < r.FirstSequence || r.count() > math.MaxUint32:
		return r.fault(ifSigned(verdict == Valid, BlameProvider), "no batch has the sequences %d to %d", r.FirstSequence, r.LastSequence)
	}
	return nil
}

// checkLink checks that r follows the previous receipt. If r names that receipt, a valid signature on r is enough to blame the provider
// for a mismatch. Otherwise both receipts must have valid signatures.
func (v *Verifier) checkLink(r *Receipt, signed bool) error {
	end := v.report.End
	follows := r.FirstSequence-1 == end.LastSequence
	if r.PreviousCheckpoint != end.Checkpoint {
		switch {
		case r.ID() == end.Checkpoint:
			return r.fault(BlameSource, "the receipt appears twice")
		case follows:
			return r.fault(ifSigned(signed && v.signed, BlameProvider), "the chain forks: the receipt does not name the one before it")
		case r.FirstSequence > end.LastSequence:
			return r.fault(BlameSource, "the receipts for the sequences %d to %d are missing", end.LastSequence+1, r.FirstSequence-1)
		case r.LastSequence >= v.last.FirstSequence:
			return r.fault(ifSigned(signed && v.signed, BlameProvider), "the chain forks: two receipts attest one sequence")
		}
		return r.fault(BlameSource, "the receipt is out of order")
	}
	blame := ifSigned(signed, BlameProvider)
	switch {
	case !follows:
		return r.fault(blame, "the receipt does not start right after its predecessor, which ends at the sequence %d", end.LastSequence)
	case r.CommittedAtMS < end.CommittedAtMS:
		return r.fault(blame, "the commit time goes back from %d to %d", end.CommittedAtMS, r.CommittedAtMS)
	case r.SnapshotHeight < end.SnapshotHeight:
		return r.fault(blame, "the snapshot height goes back from %d to %d", end.SnapshotHeight, r.SnapshotHeight)
	}
	return nil
}

// Record adds the next record of the latest receipt. The records of a batch are verified only when its last record is added.
func (v *Verifier) Record(sequence uint64, h RecordHeader, payload []byte) error {
	r := &v.last
	switch {
	case v.fault != nil:
	case v.batch == nil || v.seen == r.count():
		v.fault = &Fault{Blame: BlameSource, Sequence: sequence, Reason: "the record has no receipt"}
	case sequence != r.FirstSequence+v.seen:
		v.fault = r.fault(BlameSource, "the record %d is in the place of the record %d", sequence, r.FirstSequence+v.seen)
	case h.StreamID != r.StreamID:
		v.fault = r.fault(BlameSource, "the record %d belongs to another stream", sequence)
	default:
		v.add(RecordDigest(h, payload))
	}
	return v.fault
}

func (v *Verifier) add(record ID) {
	v.batch.Write(record[:])
	if v.seen++; v.seen < v.last.count() {
		return
	}
	if ID(v.batch.Sum(nil)) != v.last.RecordsDigest {
		v.fault = v.last.fault(ifSigned(v.signed, BlameSource), "the records up to %d are not those that the receipt attests", v.last.LastSequence)
		return
	}
	v.report.Records += v.seen
	v.report.Unchecked -= v.seen
}

func (v *Verifier) endBatch() error {
	if v.fault == nil && v.seen > 0 && v.seen < v.last.count() {
		v.fault = v.last.fault(BlameSource, "the records %d to %d are missing", v.last.FirstSequence+v.seen, v.last.LastSequence)
	}
	return v.fault
}

// Close ends the chain and returns the report. An empty chain is a Fault. An Unverifiable chain is not an error, so check the verdict too.
func (v *Verifier) Close() (Report, error) {
	if v.endBatch() == nil && v.report.Receipts == 0 {
		v.fault = &Fault{Blame: BlameSource, Sequence: v.report.End.LastSequence + 1, Reason: "there is no receipt"}
	}
	switch {
	case v.fault != nil:
		v.report.Verdict = Invalid
	case v.report.Unverifiable > 0:
		v.report.Verdict = Unverifiable
	default:
		v.report.Verdict = Valid
	}
	return v.report, v.fault
}
