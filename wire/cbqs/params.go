package cbqs

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/go-json-experiment/json"
)

// Params are the values of the governance parameters (§15). In JSON they are an object of names and decimal strings.
type Params struct {
	StreamRatePerBlock            uint64
	MaxStreamsPerAccount          uint64
	MaxProviderEndpoints          uint64
	MaxProviderEndpointURIBytes   uint64
	SnapshotRefreshMS             uint64
	MaxSnapshotAgeBlocks          uint64
	MaxClockSkewMS                uint64
	MaxGrantTTLMS                 uint64
	SessionHandshakeTimeoutMS     uint64
	MaxSessionsPerConnection      uint64
	MaxMessageBytes               uint64
	MaxRetainedBytesPerStream     uint64
	MaxAppendBytesPerSec          uint64
	MaxDeliveredBytesPerSec       uint64
	RetentionMS                   uint64
	VisibilityMS                  uint64
	MaxAttempts                   uint64
	MaxInFlightPerGroup           uint64
	MaxGroupsPerStream            uint64
	MaxLanesPerStream             uint64
	MaxLaneIDsPerGrant            uint64
	MaxLaneCreatesPerMin          uint64
	MaxGroupCreatesPerMin         uint64
	MaxLaneListPage               uint64
	MaxSubscriptionsPerConnection uint64
	MaxSubscriptionCreditBytes    uint64
	MaxWireFrameBytes             uint64
	MaxErrorMessageBytes          uint64
	SlowConsumerTimeoutMS         uint64
	CommitBatchMaxMS              uint64
	CommitBatchMaxRecords         uint64
}

// Class says when a parameter is read.
type Class string

// The classes of §15.
const (
	ClassAdmission Class = "Admission" // read when an instruction or a request is admitted
	ClassCeiling   Class = "Ceiling"   // read when a setting or a group is written
	ClassRuntime   Class = "Runtime"   // all the time, from the latest snapshot
	ClassCodec     Class = "Codec"     // read by a decoder; governance cannot change it
)

// Param describes one parameter.
type Param struct {
	Name              string
	Class             Class
	Default, Min, Max uint64
}

type paramRow struct {
	Param
	value *uint64
}

func (p *Params) rows() []paramRow {
	return []paramRow{
		{Param{"cbqs.stream_rate_per_block", ClassAdmission, 80_000, 10_000, 10_000_000}, &p.StreamRatePerBlock},
		{Param{"cbqs.max_streams_per_account", ClassAdmission, 1024, 0, 16_384}, &p.MaxStreamsPerAccount},
		{Param{"cbqs.max_provider_endpoints", ClassAdmission, 4, 0, MaxEndpoints}, &p.MaxProviderEndpoints},
		{Param{"cbqs.max_provider_endpoint_uri_bytes", ClassCodec, MaxEndpointBytes, MaxEndpointBytes, MaxEndpointBytes}, &p.MaxProviderEndpointURIBytes},
		{Param{"cbqs.snapshot_refresh_ms", ClassRuntime, 2000, 1, 60_000}, &p.SnapshotRefreshMS},
		{Param{"cbqs.max_snapshot_age_blocks", ClassRuntime, 300, 0, 3000}, &p.MaxSnapshotAgeBlocks},
		{Param{"cbqs.max_clock_skew_ms", ClassAdmission, 60_000, 0, 300_000}, &p.MaxClockSkewMS},
		{Param{"cbqs.max_grant_ttl_ms", ClassAdmission, 86_400_000, 1, 604_800_000}, &p.MaxGrantTTLMS},
		{Param{"cbqs.session_handshake_timeout_ms", ClassRuntime, 10_000, 1, 60_000}, &p.SessionHandshakeTimeoutMS},
		{Param{"cbqs.max_sessions_per_connection", ClassRuntime, 64, 0, 1024}, &p.MaxSessionsPerConnection},
		{Param{"cbqs.max_message_bytes", ClassCeiling, 262_144, 1, MaxPayloadBytes}, &p.MaxMessageBytes},
		{Param{"cbqs.max_retained_bytes_per_stream", ClassCeiling, 1_073_741_824, 1, 1_099_511_627_776}, &p.MaxRetainedBytesPerStream},
		{Param{"cbqs.max_append_bytes_per_sec", ClassCeiling, 1_048_576, 1, 1_073_741_824}, &p.MaxAppendBytesPerSec},
		{Param{"cbqs.max_delivered_bytes_per_sec", ClassCeiling, 4_194_304, 1, 4_294_967_296}, &p.MaxDeliveredBytesPerSec},
		{Param{"cbqs.retention_ms", ClassCeiling, 604_800_000, 1, 2_592_000_000}, &p.RetentionMS},
		{Param{"cbqs.visibility_ms", ClassCeiling, 30_000, 1, 900_000}, &p.VisibilityMS},
		{Param{"cbqs.max_attempts", ClassCeiling, 10, 1, 100}, &p.MaxAttempts},
		{Param{"cbqs.max_in_flight_per_group", ClassCeiling, 4096, 1, 65_536}, &p.MaxInFlightPerGroup},
		{Param{"cbqs.max_groups_per_stream", ClassAdmission, 4096, 0, 65_536}, &p.MaxGroupsPerStream},
		{Param{"cbqs.max_lanes_per_stream", ClassAdmission, 16_384, 0, 65_536}, &p.MaxLanesPerStream},
		{Param{"cbqs.max_lane_ids_per_grant", ClassCodec, MaxLaneIDs, MaxLaneIDs, MaxLaneIDs}, &p.MaxLaneIDsPerGrant},
		{Param{"cbqs.max_lane_creates_per_min", ClassRuntime, 256, 0, 4096}, &p.MaxLaneCreatesPerMin},
		{Param{"cbqs.max_group_creates_per_min", ClassRuntime, 64, 0, 1024}, &p.MaxGroupCreatesPerMin},
		{Param{"cbqs.max_lane_list_page", ClassAdmission, 256, 1, MaxLanePage}, &p.MaxLaneListPage},
		{Param{"cbqs.max_subscriptions_per_connection", ClassRuntime, 256, 0, 4096}, &p.MaxSubscriptionsPerConnection},
		{Param{"cbqs.max_subscription_credit_bytes", ClassRuntime, 67_108_864, 0, 4_294_967_296}, &p.MaxSubscriptionCreditBytes},
		{Param{"cbqs.max_wire_frame_bytes", ClassCodec, MaxFrameBytes, MaxFrameBytes, MaxFrameBytes}, &p.MaxWireFrameBytes},
		{Param{"cbqs.max_error_message_bytes", ClassCodec, MaxErrorMessageBytes, MaxErrorMessageBytes, MaxErrorMessageBytes}, &p.MaxErrorMessageBytes},
		{Param{"cbqs.slow_consumer_timeout_ms", ClassRuntime, 60_000, 1, 900_000}, &p.SlowConsumerTimeoutMS},
		{Param{"cbqs.commit_batch_max_ms", ClassRuntime, 20, 1, 1000}, &p.CommitBatchMaxMS},
		{Param{"cbqs.commit_batch_max_records", ClassRuntime, 1024, 1, 65_536}, &p.CommitBatchMaxRecords},
	}
}

// ParamTable returns all parameters in the order of §15.
func ParamTable() []Param {
	var table []Param
	for _, r := range new(Params).rows() {
		table = append(table, r.Param)
	}
	return table
}

// DefaultParams returns the parameters that a new chain starts with.
func DefaultParams() (p Params) {
	for _, r := range p.rows() {
		*r.value = r.Default
	}
	return p
}

// Set changes one parameter, as the chain's governance would. It refuses an unknown name, a value out of bounds and a parameter of ClassCodec.
func (p *Params) Set(name string, value uint64) error {
	r, err := p.admit(name, value)
	if err != nil {
		return err
	}
	if r.Class == ClassCodec {
		return fmt.Errorf("%s is a decode bound and cannot be changed", name)
	}
	*r.value = value
	return nil
}

// admit returns the row of a parameter, or an error if the name is unknown or the value is not allowed.
func (p *Params) admit(name string, value uint64) (paramRow, error) {
	for _, r := range p.rows() {
		switch {
		case r.Name != name:
		case value < r.Min || value > r.Max:
			return r, fmt.Errorf("%s must be %d to %d, not %d", name, r.Min, r.Max, value)
		case r.value == &p.StreamRatePerBlock && value%10 != 0:
			return r, fmt.Errorf("%s must be a multiple of 10, not %d", name, value)
		default:
			return r, nil
		}
	}
	return paramRow{}, fmt.Errorf("unknown parameter %.64q", name)
}

// Check reports every parameter that is out of bounds.
func (p Params) Check() error {
	var errs []error
	for _, r := range p.rows() {
		_, err := p.admit(r.Name, *r.value)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// MarshalJSON writes all parameters, sorted by name.
func (p Params) MarshalJSON() ([]byte, error) {
	texts := map[string]string{}
	for _, r := range p.rows() {
		texts[r.Name] = strconv.FormatUint(*r.value, 10)
	}
	return json.Marshal(texts, json.Deterministic(true))
}

// UnmarshalJSON gives a missing parameter its default. It refuses unknown names and values out of bounds.
func (p *Params) UnmarshalJSON(data []byte) error {
	var texts map[string]string
	if err := json.Unmarshal(data, &texts); err != nil {
		return err
	}
	read := DefaultParams()
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		value, err := strconv.ParseUint(texts[name], 10, 64)
		if err != nil {
			return fmt.Errorf("parameter %.64q must be a decimal number, not %.24q", name, texts[name])
		}
		r, err := read.admit(name, value)
		if err != nil {
			return err
		}
		*r.value = value
	}
	*p = read
	return nil
}
