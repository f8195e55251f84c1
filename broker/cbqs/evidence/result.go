package evidence

import "github.com/cotalctl/cotalctl/wire/cbqs"

// maxGaps limits Result.Gaps. The counts in a Result stay exact.
const maxGaps = 32

// A Result is the outcome of checking one evidence file.
type Result struct {
	Verdict cbqs.Verdict `json:"verdict"`
	Stream  cbqs.ID      `json:"stream"`
	Height  uint64       `json:"snapshot_height"` // height of the snapshot that supplied the keys

	// Reason explains a verdict other than valid. An invalid verdict also sets Blame, and usually the Sequence of the fault.
	Reason   string     `json:"reason,omitzero"`
	Blame    cbqs.Blame `json:"blame,omitzero"`
	Sequence uint64     `json:"sequence,omitzero"`
	Proof    []Receipt  `json:"proof,omitzero"` // signed receipts that prove the provider's fault

	// The range and counts that were read before any fault.
	First     uint64 `json:"first_sequence"`
	Last      uint64 `json:"last_sequence"`
	Receipts  uint64 `json:"receipts"`
	Records   uint64 `json:"records"`           // records that match their receipt
	Unchecked uint64 `json:"unchecked_records"` // between First and Last
	Gaps      []Gap  `json:"not_checked"`

	Anchored bool     `json:"anchored"`        // the chain of receipts includes Options.Anchor
	Latest   *Receipt `json:"latest,omitzero"` // last receipt of a valid chain; the anchor for the next run
}

// A Gap is a range of records that were not checked.
type Gap struct {
	First uint64 `json:"first_sequence"`
	Last  uint64 `json:"last_sequence"`
	Cause Cause  `json:"cause"`
}

// A Cause says why records were not checked.
type Cause string

// The causes.
const (
	BeforeAnchor Cause = "before_anchor" // the run began after an anchor
	NotRetained  Cause = "not_retained"  // the provider says that retention dropped them
	SplitBatch   Cause = "split_batch"   // retention dropped part of their batch, and the digest needs the whole batch
	NotFetched   Cause = "not_fetched"   // the file has only their receipts
)

func (r *Result) gap(first, last uint64, cause Cause) {
	n := len(r.Gaps)
	switch {
	case first > last:
	case n > 0 && r.Gaps[n-1].Cause == cause && r.Gaps[n-1].Last+1 == first:
		r.Gaps[n-1].Last = last
	case n < maxGaps:
		r.Gaps = append(r.Gaps, Gap{first, last, cause})
	}
}
