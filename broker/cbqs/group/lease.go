package group

import "github.com/cotalctl/cotalctl/wire/cbqs"

// Lease names one attempt at one record.
type Lease struct {
	Group    uint64
	Sequence uint64
	Attempt  uint16 // the first attempt is 1
	Holder   cbqs.Key
}

// These errors have fixed texts, so that they reveal nothing beyond their code.
var (
	errBackpressure = cbqs.Errorf(cbqs.Backpressure, "the group has reached max_in_flight")
	errHolderLimit  = cbqs.Errorf(cbqs.HolderInFlightLimitExceeded, "the holder has reached max_in_flight_per_holder")
	errNotYours     = cbqs.Errorf(cbqs.LeaseNotYours, "the lease was issued to another holder")
	errTerminal     = cbqs.Errorf(cbqs.DeliveryTerminal, "the delivery has ended")

	// ErrStale is returned for a handle that does not name a current lease.
	ErrStale error = cbqs.Errorf(cbqs.LeaseStale, "the lease is unknown or has ended")
)

// Room returns an error if the group or the holder has reached its limit of leases.
func (g *Group) Room(at Moment, holder cbqs.Key) error {
	g.Sweep(at)
	switch {
	case uint64(g.leased) >= uint64(g.config.MaxInFlight):
		return errBackpressure
	case g.holders[holder] >= g.config.MaxInFlightPerHolder:
		return errHolderLimit
	}
	return nil
}

// Retry returns the record with the lowest sequence that is ready for another attempt. Retries come before new records.
func (g *Group) Retry(at Moment) (Record, bool) {
	if g.Sweep(at); len(g.ready) == 0 {
		return Record{}, false
	}
	return g.ready[0].Record, true
}

// Skip checks r, the lane's next record at the frontier. If r is below the floor or past its deadline, Skip moves the frontier past it and
// reports true. It also reports true if the frontier has passed r meanwhile.
func (g *Group) Skip(at Moment, r Record) bool {
	if r.Sequence < g.frontier.Sequence {
		return true
	}
	if g.Wants(at)(r) {
		return false
	}
	g.noteGivenUp(r.Sequence)
	g.givenUp.forgetBelow(at.Floor)
	g.pass(r)
	return true
}

// Wants returns a function that reports whether Skip would keep a record at this moment. The function does not use the group.
func (g *Group) Wants(at Moment) func(Record) bool {
	lapsed, deadlineMS := g.lapsed, g.config.RecordDeadlineMS
	return func(r Record) bool {
		return r.Sequence >= at.Floor && at.NowMS < r.CommittedAtMS+deadlineMS &&
			(r.Sequence >= lapsed.Sequence || r.CommittedAtMS > lapsed.CommittedAtMS)
	}
}

// Lease leases r to a holder. At the same Moment, Room must have returned nil, and r must come from Retry or be a record that Skip did not
// skip.
func (g *Group) Lease(at Moment, r Record, holder cbqs.Key) Lease {
	return g.lease(at, r, holder, false)
}

// Lend is Lease, but the lease costs an attempt only once it gets a Hold or a Nack.
func (g *Group) Lend(at Moment, r Record, holder cbqs.Key) Lease { return g.lease(at, r, holder, true) }

func (g *Group) lease(at Moment, r Record, holder cbqs.Key, deferred bool) Lease {
	expiry := at.NowMS + g.config.VisibilityTimeoutMS
	s := state{Record: r, phase: leased, attempt: 1, dueMS: expiry, holder: holder, issuedMS: at.NowMS, visibleMS: expiry, deferred: deferred}
	if c := g.cycles[r.Sequence]; c != nil {
		s.attempt, s.free, s.revived = c.attempt+1, c.free, c.revived
	} else {
		g.pass(r)
	}
	if deferred {
		s.free++
	}
	g.change(s)
	return Lease{Group: g.config.GroupID, Sequence: r.Sequence, Attempt: s.attempt, Holder: holder}
}

// Check returns LeaseStale or DeliveryTerminal if a lease is no longer current.
func (g *Group) Check(at Moment, l Lease) error {
	_, err := g.current(at, l)
	return err
}

func (g *Group) current(at Moment, l Lease) (*cycle, error) {
	g.Sweep(at)
	switch c := g.cycles[l.Sequence]; {
	case l.Sequence < at.Floor || l.Sequence >= g.frontier.Sequence:
		return nil, ErrStale
	case c == nil:
		return nil, errTerminal
	case c.phase != leased || c.attempt != l.Attempt || c.holder != l.Holder:
		return nil, ErrStale
	default:
		return c, nil
	}
}

// Ack ends the cycle as done.
func (g *Group) Ack(at Moment, l Lease) error {
	c, err := g.current(at, l)
	if err == nil {
		g.end(c)
	}
	return err
}

// Reject ends the cycle without another attempt.
func (g *Group) Reject(at Moment, l Lease) error {
	err := g.Ack(at, l)
	if err == nil {
		g.noteGivenUp(l.Sequence)
	}
	return err
}

// Nack frees the lease's slot at once. The record is ready again when the lease would have expired without any Extend.
func (g *Group) Nack(at Moment, l Lease) error {
	c, err := g.current(at, l)
	switch {
	case err != nil:
		return err
	case g.exhausted(c.charged()):
		return g.Reject(at, l)
	}
	g.change(c.charged().next(resting, c.visibleMS))
	return nil
}

// Hold starts a lease anew, within the same attempt. Only the record's deadline limits that.
func (g *Group) Hold(at Moment, l Lease) error {
	c, err := g.current(at, l)
	if err != nil {
		return err
	}
	s := c.charged()
	s.issuedMS, s.visibleMS = at.NowMS, at.NowMS+g.config.VisibilityTimeoutMS
	s.dueMS = s.visibleMS
	g.change(s)
	return nil
}

// GiveBack ends a lease, and returns its attempt.
func (g *Group) GiveBack(at Moment, l Lease) error {
	c, err := g.current(at, l)
	if err != nil {
		return err
	}
	s := c.charged()
	s.free++
	s.deferred, s.dueMS = true, at.NowMS
	g.change(s)
	return nil
}

// Extend sets the lease's expiry to extendMS from now, which may be earlier than it was.
func (g *Group) Extend(at Moment, l Lease, extendMS uint64) error {
	c, err := g.current(at, l)
	if err != nil {
		return err
	}
	limit := c.issuedMS + g.config.MaxVisibilityMS
	if at.NowMS > limit || extendMS > limit-at.NowMS {
		return cbqs.Errorf(cbqs.DelayTooLarge, "the extension is %d ms, but max_visibility_ms leaves only %d ms", extendMS, limit-min(limit, at.NowMS))
	}
	s := c.state
	s.dueMS = at.NowMS + extendMS
	g.change(s)
	return nil
}
