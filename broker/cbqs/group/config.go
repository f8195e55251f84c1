package group

import "github.com/cotalctl/cotalctl/wire/cbqs"

// Ceilings returns the parameters that bound a configuration.
func Ceilings(p *cbqs.Params) cbqs.GroupCeilings {
	return cbqs.GroupCeilings{MaxVisibilityMS: p.VisibilityMS, MaxAttempts: uint16(p.MaxAttempts), MaxInFlight: uint32(p.MaxInFlightPerGroup)}
}

// CheckNew applies the rules of §9.2 to the configuration of a CreateGroup, except the rule about the start position.
func CheckNew(c cbqs.GroupConfig, ceilings cbqs.GroupCeilings, retentionMS uint64) error {
	var assigned error
	if c.GroupID != 0 {
		assigned = invalid("group_id", "it must be 0, not %d, because the broker assigns it", c.GroupID)
	}
	return cbqs.Answer(assigned, checkMutable(c, ceilings, retentionMS),
		within("max_in_flight_per_holder", c.MaxInFlightPerHolder, c.MaxInFlight))
}

// CheckUpdate applies the rules of §9.2 to the configuration of an UpdateGroup.
func (g *Group) CheckUpdate(c cbqs.GroupConfig, ceilings cbqs.GroupCeilings, retentionMS uint64) error {
	return cbqs.Answer(
		same("group_id", c.GroupID, g.config.GroupID),
		same("lane_id", c.LaneID, g.config.LaneID),
		same("start", c.Start, g.config.Start),
		same("max_in_flight_per_holder", c.MaxInFlightPerHolder, g.config.MaxInFlightPerHolder),
		checkMutable(c, ceilings, retentionMS))
}

// checkMutable checks the fields that an update may change. Each limit comes before the field that it limits, so that the error names the
// cause.
func checkMutable(c cbqs.GroupConfig, ceilings cbqs.GroupCeilings, retentionMS uint64) error {
	return cbqs.Answer(
		within("max_visibility_ms", c.MaxVisibilityMS, ceilings.MaxVisibilityMS),
		within("visibility_timeout_ms", c.VisibilityTimeoutMS, c.MaxVisibilityMS),
		within("max_in_flight", c.MaxInFlight, ceilings.MaxInFlight),
		within("max_attempts", c.MaxAttempts, ceilings.MaxAttempts),
		within("record_deadline_ms", c.RecordDeadlineMS, retentionMS))
}

func within[T uint16 | uint32 | uint64](field string, value, limit T) error {
	if value == 0 || value > limit {
		return invalid(field, "it must be 1 to %d, not %d", limit, value)
	}
	return nil
}

func same[T comparable](field string, got, stored T) error {
	if got != stored {
		return invalid(field, "it cannot change; GetGroup returns the stored value")
	}
	return nil
}

func invalid(field, format string, args ...any) error {
	err := cbqs.Errorf(cbqs.GroupConfigInvalid, field+": "+format, args...)
	err.Details = []byte(field)
	return err
}
