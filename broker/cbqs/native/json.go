package native

import (
	"errors"

	"github.com/go-json-experiment/json"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// The bodies of requests and answers, with the field names of the specification.
type (
	pull struct {
		WaitMS   uint64 `json:"wait_ms"`
		MaxBytes uint64 `json:"max_bytes"`
	}
	leaseAction struct {
		Lease cbqs.ID `json:"lease"`
	}
	extend struct {
		Lease    cbqs.ID `json:"lease"`
		ExtendMS uint64  `json:"extend_ms"`
	}
	listLanes struct {
		AfterLaneID *uint64 `json:"after_lane_id"`
		Limit       uint32  `json:"limit"`
	}
	getCheckpoint struct {
		CheckpointID *cbqs.ID `json:"checkpoint_id"`
	}
	settings struct {
		RetentionMS             uint64 `json:"retention_ms"`
		RetainedBytesLimit      uint64 `json:"retained_bytes_limit"`
		MaxMessageBytes         uint32 `json:"max_message_bytes"`
		MaxAppendBytesPerSec    uint64 `json:"max_append_bytes_per_sec"`
		MaxDeliveredBytesPerSec uint64 `json:"max_delivered_bytes_per_sec"`
	}
	groupCeilings struct {
		MaxVisibilityMS uint64 `json:"max_visibility_ms"`
		MaxAttempts     uint16 `json:"max_attempts"`
		MaxInFlight     uint32 `json:"max_in_flight"`
	}
	groupConfig struct {
		GroupID              uint64  `json:"group_id"`
		LaneID               uint64  `json:"lane_id"`
		Start                *uint64 `json:"start,omitzero"` // nil means the head
		VisibilityTimeoutMS  uint64  `json:"visibility_timeout_ms"`
		MaxVisibilityMS      uint64  `json:"max_visibility_ms"`
		MaxInFlight          uint32  `json:"max_in_flight"`
		MaxInFlightPerHolder uint32  `json:"max_in_flight_per_holder"`
		MaxAttempts          uint16  `json:"max_attempts"`
		RecordDeadlineMS     uint64  `json:"record_deadline_ms"`
	}
)

func (in groupConfig) config() cbqs.GroupConfig {
	c := cbqs.GroupConfig{GroupID: in.GroupID, LaneID: in.LaneID, VisibilityTimeoutMS: in.VisibilityTimeoutMS, MaxVisibilityMS: in.MaxVisibilityMS,
		MaxInFlight: in.MaxInFlight, MaxInFlightPerHolder: in.MaxInFlightPerHolder, MaxAttempts: in.MaxAttempts, RecordDeadlineMS: in.RecordDeadlineMS}
	if in.Start != nil {
		c.Start = cbqs.At(*in.Start)
	}
	return c
}

func groupConfigOf(c cbqs.GroupConfig) groupConfig {
	out := groupConfig{c.GroupID, c.LaneID, nil, c.VisibilityTimeoutMS, c.MaxVisibilityMS, c.MaxInFlight, c.MaxInFlightPerHolder, c.MaxAttempts,
		c.RecordDeadlineMS}
	if c.Start.At {
		out.Start = &c.Start.Sequence
	}
	return out
}

// where returns ", at" and the JSON pointer of the invalid member, or "" if it is unknown.
func where(err error) string {
	if e, ok := errors.AsType[*json.SemanticError](err); ok && e.JSONPointer != "" {
		return ", at " + string(e.JSONPointer)
	}
	return ""
}
