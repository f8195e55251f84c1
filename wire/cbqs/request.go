package cbqs

// RequestBody is a pointer to one of the requests of §11.1. Methods lists them.
type RequestBody interface{ codeRequest(*coder) }

// Append stores a record. A retry stores a second one.
type Append struct {
	LaneID  uint64
	Payload []byte
}

func (r *Append) codeRequest(c *coder) {
	c.u64(&r.LaneID)
	c.payload(&r.Payload)
}

// CreateLane asks for a new lane.
type CreateLane struct{}

func (*CreateLane) codeRequest(*coder) {}

// CloseLane closes a lane to further appends.
type CloseLane struct{ LaneID uint64 }

func (r *CloseLane) codeRequest(c *coder) { c.u64(&r.LaneID) }

// ListLanes asks for a page of lanes.
type ListLanes struct {
	AfterLaneID *uint64
	Limit       uint32
}

func (r *ListLanes) codeRequest(c *coder) {
	option(c, &r.AfterLaneID, c.u64)
	c.u32(&r.Limit)
}

// CreateGroup asks for a new consumer group.
type CreateGroup struct{ Config GroupConfig }

func (r *CreateGroup) codeRequest(c *coder) { r.Config.code(c) }

// UpdateGroup changes a group's configuration.
type UpdateGroup struct{ Config GroupConfig }

func (r *UpdateGroup) codeRequest(c *coder) { r.Config.code(c) }

// DeleteGroup drops a group with its leases and subscriptions.
type DeleteGroup struct {
	LaneID  uint64
	GroupID uint64
}

func (r *DeleteGroup) codeRequest(c *coder) {
	c.u64(&r.LaneID)
	c.u64(&r.GroupID)
}

// CloseSubscription ends a subscription.
type CloseSubscription struct{ SubscriptionID ID }

func (r *CloseSubscription) codeRequest(c *coder) { c.id(&r.SubscriptionID) }

// Credit lets the broker send more bytes of Delivery frames.
type Credit struct {
	SubscriptionID ID
	Bytes          uint32
}

func (r *Credit) codeRequest(c *coder) {
	c.id(&r.SubscriptionID)
	c.u32(&r.Bytes)
}

// Ack marks a leased record as done.
type Ack struct{ Lease ID }

func (r *Ack) codeRequest(c *coder) { c.id(&r.Lease) }

// Nack gives a record back for another attempt.
type Nack struct{ Lease ID }

func (r *Nack) codeRequest(c *coder) { c.id(&r.Lease) }

// Extend prolongs a lease.
type Extend struct {
	Lease    ID
	ExtendMS uint64
}

func (r *Extend) codeRequest(c *coder) {
	c.id(&r.Lease)
	c.u64(&r.ExtendMS)
}

// Reject gives up on a leased record, so that it is not delivered again.
type Reject struct{ Lease ID }

func (r *Reject) codeRequest(c *coder) { c.id(&r.Lease) }

// SetStreamSettings replaces the stream's settings.
type SetStreamSettings struct{ Settings StreamSettings }

func (r *SetStreamSettings) codeRequest(c *coder) { r.Settings.code(c) }

// GetStreamSettings asks for the stream's settings.
type GetStreamSettings struct{}

func (*GetStreamSettings) codeRequest(*coder) {}

// GetCheckpoint asks for the receipt with CheckpointID, or for the latest receipt if that is nil.
type GetCheckpoint struct{ CheckpointID *ID }

func (r *GetCheckpoint) codeRequest(c *coder) { option(c, &r.CheckpointID, c.id) }

// GetGroup asks for a group's configuration.
type GetGroup struct {
	LaneID  uint64
	GroupID uint64
}

func (r *GetGroup) codeRequest(c *coder) {
	c.u64(&r.LaneID)
	c.u64(&r.GroupID)
}

// GetBacklog asks what a group has yet to deliver, and whether it can. It is an extension of cotalctl.
type GetBacklog struct {
	LaneID  uint64
	GroupID uint64
}

func (r *GetBacklog) codeRequest(c *coder) {
	c.u64(&r.LaneID)
	c.u64(&r.GroupID)
}

// GetCursorProgress asks how far a cursor has scanned.
type GetCursorProgress struct{ SubscriptionID ID }

func (r *GetCursorProgress) codeRequest(c *coder) { c.id(&r.SubscriptionID) }

// OpenSubscription starts deliveries from one source: exactly one of Cursor and Group is set (§11.2).
type OpenSubscription struct {
	SubscriptionID ID
	Cursor         *CursorSource
	Group          *GroupSource
}

// CursorSource delivers the records of some lanes in order, without leases.
type CursorSource struct {
	Lanes Scope
	Start Start
}

// GroupSource delivers the records of a group under leases.
type GroupSource struct{ LaneID, GroupID uint64 }

func (r *OpenSubscription) codeRequest(c *coder) {
	c.id(&r.SubscriptionID)
	group := r.Group != nil
	if c.either("source", &group, 1); c.reading && group {
		r.Group = new(GroupSource)
	} else if c.reading {
		r.Cursor = new(CursorSource)
	}
	switch {
	case group == (r.Cursor != nil):
		c.fail(MalformedFrame, "a subscription needs either a cursor or a group")
	case group:
		c.u64(&r.Group.LaneID)
		c.u64(&r.Group.GroupID)
	default:
		if c.scope(&r.Cursor.Lanes, Set); !r.Cursor.Lanes.canonical() {
			c.fail(MalformedFrame, "a set of lanes needs two or more ids, sorted and unique")
		}
		c.start(&r.Cursor.Start)
	}
}

// verbs returns the verbs that permit this subscription. The grant needs at least one of them.
func (r *OpenSubscription) verbs() Verbs {
	switch {
	case r.Group != nil:
		return VerbConsume
	case r.Cursor != nil && !r.Cursor.Start.At:
		return VerbConsume | VerbReplay
	}
	return VerbReplay
}
