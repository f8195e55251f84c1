package evidence

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// Options configures Fetch and Check.
type Options struct {
	// Anchor is Result.Latest from an earlier run. The chain of receipts must include it, and Fetch begins after it.
	Anchor *Receipt
	// All makes Fetch include the retained data before the anchor.
	All bool
	// ReceiptsOnly makes Fetch skip the records, and Check accept their absence.
	ReceiptsOnly bool
	// Patience is how long Fetch waits for one receipt or record. 0 is 30 s.
	Patience time.Duration
}

// A checker holds the state of one Check. Its methods return a *cbqs.Fault.
type checker struct {
	Options
	snapshot *cbqs.Snapshot
	header   header
	anchors  []*Receipt // the anchors of Options and of the file
	result   Result

	verifier    *cbqs.Verifier // nil before the first receipt
	unfilled    cbqs.Verifier  // a copy of verifier, made before the records of the receipt last were read
	last        *Receipt
	records     uint64 // number of records read for the receipt last
	floor       uint64
	withoutData bool // true if a batch that should be retained came without its records
}

// Check verifies an evidence file against a snapshot, which must come from the chain and should be newer than the file. Faults in the
// evidence are reported in the Result. An error means that the check could not run.
func Check(file io.Reader, s *cbqs.Snapshot, o Options) (*Result, error) {
	lines, h, err := readHeader(file)
	if err != nil {
		return nil, err
	}
	if h.Stream != s.Stream.StreamID {
		return nil, fmt.Errorf("the evidence is for the stream %s, not %s", h.Stream, s.Stream.StreamID)
	}
	c := &checker{Options: o, snapshot: s, header: h, floor: h.Floor, result: Result{Stream: h.Stream, Height: s.Height, Gaps: []Gap{}}}
	if o.Anchor != nil {
		if !c.genuine(o.Anchor) {
			return nil, errors.New("the anchor is not a receipt that the provider signed for this stream")
		}
		c.anchors = append(c.anchors, o.Anchor)
	}
	err = c.read(lines)
	var fault *cbqs.Fault
	if err != nil && !errors.As(err, &fault) {
		return nil, err
	}
	c.conclude(fault)
	return &c.result, nil
}

func (c *checker) genuine(r *Receipt) bool {
	return r.StreamID == c.header.Stream && r.Verify(&c.snapshot.Provider) != cbqs.Invalid
}

func sourceFault(sequence uint64, format string, args ...any) error {
	return &cbqs.Fault{Blame: cbqs.BlameSource, Sequence: sequence, Reason: fmt.Sprintf(format, args...)}
}

func (c *checker) read(lines *bufio.Scanner) error {
	if a := c.header.Anchor; a != nil {
		if !c.genuine(a) {
			return sourceFault(0, "the anchor in the file is not a receipt that the provider signed for this stream")
		}
		c.anchors = append(c.anchors, a)
	}
	ended, n := false, 2
	for ; lines.Scan(); n++ {
		if ended && len(lines.Bytes()) == 0 {
			continue
		}
		l, ok := parseLine(lines.Bytes())
		if !ok && lines.Err() != nil {
			break // a failed read cut the line
		}
		if !ok || ended {
			return sourceFault(0, "line %d of the file is damaged", n)
		}
		if err := c.take(l); err != nil {
			return err
		}
		ended = l.End
	}
	switch err := lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return sourceFault(0, "line %d of the file is too long", n)
	case err != nil:
		return err
	case !ended:
		return sourceFault(0, "the file is cut off after line %d", n-1)
	}
	return nil
}

func (c *checker) take(l line) error {
	switch {
	case l.Receipt != nil:
		return c.receipt(l.Receipt)
	case l.End:
		return c.end()
	case c.verifier == nil:
		return sourceFault(0, "the file does not begin with a receipt")
	case l.Record != nil:
		c.records++
		return c.verifier.Record(l.Record.Sequence, cbqs.RecordHeader{StreamID: c.header.Stream, LaneID: l.Record.Lane}, l.Record.Payload)
	}
	c.floor = max(c.floor, l.Floor)
	if next := c.last.FirstSequence + c.records; next <= c.last.LastSequence && next < c.floor {
		*c.verifier, c.records = c.unfilled, 0 // retention dropped records of this batch during the fetch
	}
	return nil
}

func (c *checker) receipt(r *Receipt) error {
	first, before := c.verifier == nil, c.last
	if first {
		before = c.begin(r)
	}
	c.endBatch()
	if err := c.verifier.Receipt(&r.Receipt); err != nil {
		c.last = nil
		return c.prove(err, before, r)
	}
	if first {
		c.result.First = r.FirstSequence
	}
	c.last, c.records, c.unfilled = r, 0, *c.verifier
	for _, a := range c.anchors {
		if err := c.compare(a, r); err != nil {
			return err
		}
	}
	if first {
		return c.explainStart(r.FirstSequence)
	}
	return nil
}

// begin creates the verifier. It starts at genesis, at an anchor, or at the predecessor that the first receipt names. It returns the anchor
// if it used one.
func (c *checker) begin(first *Receipt) *Receipt {
	for _, a := range c.anchors {
		if first.PreviousCheckpoint == a.ID() || first.FirstSequence == a.LastSequence+1 && c.signed(a) {
			c.verifier = cbqs.NewVerifier(c.snapshot, &cbqs.Anchor{
				Checkpoint: a.ID(), LastSequence: a.LastSequence, CommittedAtMS: a.CommittedAtMS, SnapshotHeight: a.SnapshotHeight,
			})
			return a
		}
	}
	var seam *cbqs.Anchor
	if first.FirstSequence > 1 && first.PreviousCheckpoint != cbqs.Genesis(c.snapshot.ChainInstanceID, c.header.Stream) {
		seam = &cbqs.Anchor{Checkpoint: first.PreviousCheckpoint, LastSequence: first.FirstSequence - 1}
	}
	c.verifier = cbqs.NewVerifier(c.snapshot, seam)
	return nil
}

func (c *checker) signed(r *Receipt) bool { return r.Verify(&c.snapshot.Provider) == cbqs.Valid }

// compare checks a receipt against an anchor that it overlaps or directly follows.
func (c *checker) compare(anchor, r *Receipt) error {
	var same bool
	switch {
	case r.FirstSequence == anchor.LastSequence+1:
		same = r.PreviousCheckpoint == anchor.ID()
	case r.FirstSequence <= anchor.LastSequence && anchor.FirstSequence <= r.LastSequence:
		same = r.ID() == anchor.ID()
	default:
		return nil
	}
	if same {
		c.result.Anchored = c.result.Anchored || anchor == c.Anchor
		return nil
	}
	fault := &cbqs.Fault{
		Blame: cbqs.BlameUnknown, Checkpoint: r.ID(), Sequence: max(r.FirstSequence, anchor.FirstSequence),
		Reason: "the chain forks: it does not pass through the anchor",
	}
	if c.signed(anchor) && c.signed(r) {
		fault.Blame = cbqs.BlameProvider
	}
	return c.prove(fault, anchor, r)
}

// prove adds the receipts to Result.Proof if the fault is the provider's.
func (c *checker) prove(err error, before, r *Receipt) error {
	if fault, ok := errors.AsType[*cbqs.Fault](err); ok && fault.Blame == cbqs.BlameProvider {
		if before != nil {
			c.result.Proof = append(c.result.Proof, *before)
		}
		c.result.Proof = append(c.result.Proof, *r)
	}
	return err
}

// explainStart records the sequences before the first receipt as gaps. It fails if their receipts should be present.
func (c *checker) explainStart(first uint64) error {
	from := uint64(1)
	if a := c.header.Anchor; a != nil && c.header.From > 1 {
		from = a.LastSequence + 1
	}
	if due := max(from, c.floor); c.floor > 0 && first > due {
		return sourceFault(due, "the receipts for the sequences %d to %d are missing, although their records are retained", due, first-1)
	}
	c.result.gap(1, min(from, first)-1, BeforeAnchor)
	c.result.gap(from, first-1, NotRetained)
	return nil
}

// endBatch records a gap if the last receipt came without records.
func (c *checker) endBatch() {
	switch r := c.last; {
	case r == nil || c.records > 0:
	case r.LastSequence < c.floor:
		c.result.gap(r.FirstSequence, r.LastSequence, NotRetained)
	case r.FirstSequence < c.floor:
		c.result.gap(r.FirstSequence, c.floor-1, NotRetained)
		c.result.gap(c.floor, r.LastSequence, SplitBatch)
	default:
		c.result.gap(r.FirstSequence, r.LastSequence, NotFetched)
		c.withoutData = true
	}
}

// end fails if the receipts stop before an anchor. For a file without receipts, it can detect this only if the floor is known.
func (c *checker) end() error {
	c.endBatch()
	next := c.floor
	if c.last != nil {
		if _, err := c.verifier.Close(); err != nil {
			return err
		}
		next = c.last.LastSequence + 1
	}
	for _, a := range c.anchors {
		if next > 0 && next <= a.LastSequence {
			return sourceFault(next, "the chain ends before the anchor: the sequences %d to %d were signed for and are missing", next, a.LastSequence)
		}
	}
	return nil
}

func (c *checker) conclude(fault *cbqs.Fault) {
	r := &c.result
	var report cbqs.Report
	if r.First > 0 {
		report, _ = c.verifier.Close() // take has already returned any fault
		r.Last, r.Receipts, r.Records, r.Unchecked = report.End.LastSequence, report.Receipts, report.Records, report.Unchecked
	}
	r.Verdict = cbqs.Unverifiable
	switch {
	case fault != nil:
		r.Verdict, r.Reason, r.Blame, r.Sequence = cbqs.Invalid, fault.Reason, fault.Blame, fault.Sequence
	case r.Receipts == 0:
		r.Reason = "there is no receipt: the stream is empty, or retention dropped all of it"
	case report.Unverifiable > 0:
		r.Reason = fmt.Sprintf("the chain no longer has the provider's key for %d of the receipts; an older snapshot has it", report.Unverifiable)
	case c.Anchor != nil && !r.Anchored:
		r.Reason = fmt.Sprintf("nothing links the anchor to these receipts: those for the sequences %d to %d are not there",
			c.Anchor.LastSequence+1, r.First-1)
	case !c.ReceiptsOnly && c.withoutData:
		r.Reason = "the receipts are valid, but some of their records are missing from the file"
	case !c.ReceiptsOnly && r.Records == 0:
		r.Reason = "the receipts are valid, but no batch is retained in full"
	default:
		r.Verdict, r.Latest = cbqs.Valid, c.last
	}
}
