package cbqs

// This file has cotalctl's extensions about the attempts of a record. A client that sends none gets the behaviour of §9.2.

// DeferAttempts makes the later leases of a group's subscription cost an attempt only once they get a [Hold] or a [Nack].
type DeferAttempts struct{ SubscriptionID ID }

func (r *DeferAttempts) codeRequest(c *coder) { c.id(&r.SubscriptionID) }

// Hold says that a worker is busy with a leased record. The lease starts anew, within the same attempt.
type Hold struct{ Lease ID }

func (r *Hold) codeRequest(c *coder) { c.id(&r.Lease) }

// GiveBack says that a worker could not begin with a leased record. The lease ends, and costs no attempt.
type GiveBack struct{ Lease ID }

func (r *GiveBack) codeRequest(c *coder) { c.id(&r.Lease) }

// Run is the sequences from First to Last.
type Run struct {
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
}

func (r *Run) code(c *coder) {
	c.u64(&r.First)
	c.u64(&r.Last)
}

// ListGivenUp asks for the records from a sequence on whose delivery has ended without an [Ack].
type ListGivenUp struct{ LaneID, GroupID, From uint64 }

func (r *ListGivenUp) codeRequest(c *coder) {
	c.u64(&r.LaneID)
	c.u64(&r.GroupID)
	c.u64(&r.From)
}

// MaxRuns is the most runs in one [GivenUp].
const MaxRuns = 1024

// GivenUp answers ListGivenUp. Its numbers are those of the whole group.
type GivenUp struct {
	Listed     uint64 // records that can be delivered again
	Gone       uint64 // further ones that cannot
	Unfinished bool   // the broker has not read all records that may be past their deadline; ask again while the numbers grow
	Runs       []Run
}

func (r *GivenUp) codeResponse(c *coder) {
	c.u64(&r.Listed)
	c.u64(&r.Gone)
	c.bool(&r.Unfinished)
	vector(c, &r.Runs, bound{"runs", MaxRuns, 16, MalformedFrame}, func(run *Run) { run.code(c) })
}

// Redeliver has a group deliver given-up records again.
type Redeliver struct {
	LaneID, GroupID uint64
	Among           Run
}

func (r *Redeliver) codeRequest(c *coder) {
	c.u64(&r.LaneID)
	c.u64(&r.GroupID)
	r.Among.code(c)
}

// Redelivered answers Redeliver. Unless Records is 0, there may be more after the sequence Last.
type Redelivered struct{ Records, Last uint64 }

func (r *Redelivered) codeResponse(c *coder) {
	c.u64(&r.Records)
	c.u64(&r.Last)
}
