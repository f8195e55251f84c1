package session

import (
	"slices"

	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// MaxData is the maximum number of data bytes in one frame.
const MaxData = 32 << 10

// Kind is the type of a frame.
type Kind string

// The kinds (§13.6).
const (
	Data   Kind = "data"
	Ready  Kind = "ready"  // the holder asks for the target's screen, and then for its output
	Resize Kind = "resize" // the holder's terminal has a new size
	End    Kind = "end"    // the last frame
	Drop   Kind = "drop"   // frames are missing here
)

var reasons = []string{wire.EndClosed, wire.EndExpired, wire.EndProcessExit, wire.EndTargetDespawn, wire.EndManagerRestart}

// Frame is one message of a session. Only the fields of its kind are set.
type Frame struct {
	Kind   Kind   `json:"k"`
	Data   []byte `json:"b,omitzero"`
	Cols   uint16 `json:"cols,omitzero"`
	Rows   uint16 `json:"rows,omitzero"`
	Reason string `json:"reason,omitzero"` // the reason of an End frame, such as [wire.EndClosed]
	Bytes  uint64 `json:"bytes,omitzero"`  // the bytes of data that a Drop frame reports lost; 0 if only other frames were lost
}

func (f Frame) valid() bool {
	var has Frame
	switch f.Kind {
	case Data, Ready:
	case Resize:
		has.Cols, has.Rows = max(f.Cols, 1), max(f.Rows, 1)
	case End:
		if has.Reason = f.Reason; !slices.Contains(reasons, f.Reason) {
			return false
		}
	case Drop:
		has.Bytes = min(max(f.Bytes, 1), ep.MaxInteger)
	default:
		return false
	}
	return (f.Kind == Data) == (len(f.Data) > 0) && len(f.Data) <= MaxData &&
		has.Cols == f.Cols && has.Rows == f.Rows && has.Reason == f.Reason && has.Bytes == f.Bytes
}

// parseFrame returns the zero value for a frame that is invalid or unreadable.
func parseFrame(payload []byte) (f Frame) {
	if len(payload) > 2*MaxData || ep.Unmarshal(payload, &f) != nil || !f.valid() {
		return Frame{}
	}
	return f
}
