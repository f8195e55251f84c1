package cbqs

// ResponseBody is a pointer to one of the responses of §11.1.
type ResponseBody interface{ codeResponse(*coder) }

// laneBytes is the size of an encoded Lane.
const laneBytes = 42

// Appended says that a record is durable.
type Appended struct{ Sequence uint64 }

func (r *Appended) codeResponse(c *coder) { c.u64(&r.Sequence) }

// LaneCreated answers CreateLane.
type LaneCreated struct{ LaneID uint64 }

func (r *LaneCreated) codeResponse(c *coder) { c.u64(&r.LaneID) }

// Lanes answers ListLanes.
type Lanes struct {
	Lanes           []Lane
	NextAfterLaneID *uint64 // nil on the last page
}

func (r *Lanes) codeResponse(c *coder) {
	vector(c, &r.Lanes, bound{"lanes", MaxLanePage, laneBytes, MalformedFrame}, func(l *Lane) { l.code(c) })
	option(c, &r.NextAfterLaneID, c.u64)
}

// Settings answers GetStreamSettings.
type Settings struct {
	Settings      StreamSettings
	GroupCeilings GroupCeilings
}

func (r *Settings) codeResponse(c *coder) {
	r.Settings.code(c)
	r.GroupCeilings.code(c)
}

// Checkpoint answers GetCheckpoint.
type Checkpoint struct{ Receipt Receipt }

func (r *Checkpoint) codeResponse(c *coder) { r.Receipt.code(c) }

// Group answers GetGroup.
type Group struct{ Config GroupConfig }

func (r *Group) codeResponse(c *coder) { r.Config.code(c) }

// Backlog answers GetBacklog.
type Backlog struct {
	Waiting   uint64 // records that are ready for a lease
	Uncounted uint64 // later records of the stream, any number of which may wait too
	Leased    uint64
	Resting   uint64 // records that were given back, and are not ready yet
	Stalled   Code   // why the group gives this holder no lease now, or 0
	Cause     string // the same in words; it may contain any bytes
}

func (r *Backlog) codeResponse(c *coder) {
	c.u64(&r.Waiting)
	c.u64(&r.Uncounted)
	c.u64(&r.Leased)
	c.u64(&r.Resting)
	number(c, &r.Stalled, 2)
	c.text(&r.Cause, bound{"cause", MaxErrorMessageBytes, 1, MalformedFrame})
}

// GroupCreated answers CreateGroup.
type GroupCreated struct{ GroupID uint64 }

func (r *GroupCreated) codeResponse(c *coder) { c.u64(&r.GroupID) }

// OK answers a request that has no result.
type OK struct{}

func (*OK) codeResponse(*coder) {}

// CursorProgress answers GetCursorProgress.
type CursorProgress struct {
	SubscriptionID ID
	LaneID         uint64
	ScannedThrough uint64
}

func (r *CursorProgress) codeResponse(c *coder) {
	c.id(&r.SubscriptionID)
	c.u64(&r.LaneID)
	c.u64(&r.ScannedThrough)
}
