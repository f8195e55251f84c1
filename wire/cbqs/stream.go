package cbqs

// Lane is a LaneRecordV2 (§8).
type Lane struct {
	StreamID ID
	LaneID   uint64
	Status   Status
}

func (l *Lane) code(c *coder) {
	c.version()
	c.id(&l.StreamID)
	c.u64(&l.LaneID)
	c.status(&l.Status)
}

// RecordHeader is a RecordHeaderV2 (§9).
type RecordHeader struct {
	StreamID ID
	LaneID   uint64
}

func (h *RecordHeader) code(c *coder) {
	c.version()
	c.id(&h.StreamID)
	c.u64(&h.LaneID)
}

func (c *coder) payload(v *[]byte) { c.bytes(v, bound{"payload", MaxPayloadBytes, 1, MessageTooLarge}) }

// Start is where a cursor or a group begins. The zero value is Head: records that are committed later.
type Start struct {
	At       bool
	Sequence uint64 // the first sequence to deliver, if At is set
}

// At returns the start at a sequence, inclusive.
func At(sequence uint64) Start { return Start{true, sequence} }

func (c *coder) start(s *Start) {
	switch c.either("start", &s.At, 1); {
	case s.At:
		c.u64(&s.Sequence)
	case c.reading:
		s.Sequence = 0
	case s.Sequence != 0:
		c.fail(MalformedFrame, "a start at the head cannot have a sequence")
	}
}

// GroupConfig is a GroupConfigV2 (§9.2).
type GroupConfig struct {
	GroupID              uint64 // 0 in CreateGroup, because the broker assigns the id
	LaneID               uint64
	Start                Start
	VisibilityTimeoutMS  uint64
	MaxVisibilityMS      uint64
	MaxInFlight          uint32
	MaxInFlightPerHolder uint32
	MaxAttempts          uint16
	RecordDeadlineMS     uint64
}

func (g *GroupConfig) code(c *coder) {
	c.version()
	c.u64(&g.GroupID)
	c.u64(&g.LaneID)
	c.start(&g.Start)
	c.u64(&g.VisibilityTimeoutMS)
	c.u64(&g.MaxVisibilityMS)
	c.u32(&g.MaxInFlight)
	c.u32(&g.MaxInFlightPerHolder)
	c.u16(&g.MaxAttempts)
	c.u64(&g.RecordDeadlineMS)
}

// GroupCeilings is a GroupCeilingsV2 (§11.1): the parameters that bound a GroupConfig.
type GroupCeilings struct {
	MaxVisibilityMS uint64
	MaxAttempts     uint16
	MaxInFlight     uint32
}

func (g *GroupCeilings) code(c *coder) {
	c.u64(&g.MaxVisibilityMS)
	c.u16(&g.MaxAttempts)
	c.u32(&g.MaxInFlight)
}

// StreamSettings is a StreamSettingsV2 (§13).
type StreamSettings struct {
	RetentionMS             uint64
	RetainedBytesLimit      uint64
	MaxMessageBytes         uint32
	MaxAppendBytesPerSec    uint64
	MaxDeliveredBytesPerSec uint64
}

func (s *StreamSettings) code(c *coder) {
	c.version()
	c.u64(&s.RetentionMS)
	c.u64(&s.RetainedBytesLimit)
	c.u32(&s.MaxMessageBytes)
	c.u64(&s.MaxAppendBytesPerSec)
	c.u64(&s.MaxDeliveredBytesPerSec)
}

// Settings returns the settings for a stream that has none of its own. They are also the highest values that a stream may set.
func (p Params) Settings() StreamSettings {
	return StreamSettings{p.RetentionMS, p.MaxRetainedBytesPerStream, uint32(p.MaxMessageBytes), p.MaxAppendBytesPerSec, p.MaxDeliveredBytesPerSec}
}

// Check returns SettingsInvalid for the first setting that is zero or above the maximum in p. The error's Details name the setting.
func (s StreamSettings) Check(p Params) error {
	for _, f := range []struct {
		name           string
		value, ceiling uint64
	}{
		{"retention_ms", s.RetentionMS, p.RetentionMS},
		{"retained_bytes_limit", s.RetainedBytesLimit, p.MaxRetainedBytesPerStream},
		{"max_message_bytes", uint64(s.MaxMessageBytes), p.MaxMessageBytes},
		{"max_append_bytes_per_sec", s.MaxAppendBytesPerSec, p.MaxAppendBytesPerSec},
		{"max_delivered_bytes_per_sec", s.MaxDeliveredBytesPerSec, p.MaxDeliveredBytesPerSec},
	} {
		if f.value == 0 || f.value > f.ceiling {
			err := Errorf(SettingsInvalid, "%s must be 1 to %d, not %d", f.name, f.ceiling, f.value)
			err.Details = []byte(f.name)
			return err
		}
	}
	return nil
}
