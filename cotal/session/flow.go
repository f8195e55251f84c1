package session

import "fmt"

// flowHeader carries a [flow] on every message. The specification does not say how frames are numbered and confirmed, so a peer need not
// know it (docs/design/cotal.md#sessions).
const flowHeader = "Cotal-Flow"

// count is how much has been sent in one direction. Dropped bytes count too.
type count struct{ frames, bytes uint64 }

// flow is the sender's totals: what it has sent including this message, and how many of the peer's frames it has consumed.
type flow struct {
	sent  count
	taken uint64
}

func (f flow) String() string { return fmt.Sprintf("%d %d %d", f.sent.frames, f.sent.bytes, f.taken) }

func parseFlow(text string) (f flow, ok bool) {
	_, err := fmt.Sscanf(text, "%d %d %d", &f.sent.frames, &f.sent.bytes, &f.taken)
	return f, err == nil
}

// inbox buffers received frames: at most as many as the window allows, plus a drop frame between any two.
type inbox struct {
	window uint64
	got    count
	queue  []queued
}

type queued struct {
	Frame
	after uint64 // the number of earlier frames
}

// taken returns how many frames no longer occupy the window.
func (in *inbox) taken() uint64 {
	if len(in.queue) == 0 {
		return in.got.frames
	}
	return in.queue[0].after
}

// add buffers a message. sent is the sender's total, and payload is empty for a bare header. Any gap in the totals becomes a drop frame, so
// the sender's own drop frames add no information.
func (in *inbox) add(sent count, payload []byte) Frame {
	f := parseFrame(payload)
	if sent.frames <= in.got.frames || sent.bytes < in.got.bytes+uint64(len(f.Data)) {
		return f
	}
	missing := sent.frames-in.got.frames > uint64(min(len(payload), 1))
	keep := f.Kind == Data || f.Kind == Ready || f.Kind == Resize
	if keep && sent.frames-in.taken() > in.window { // the sender ignores the window
		f, keep, missing = Frame{}, false, true
	}
	if lost := sent.bytes - in.got.bytes - uint64(len(f.Data)); lost > 0 || missing {
		in.push(Frame{Kind: Drop, Bytes: lost})
	}
	if keep {
		in.push(f)
	}
	in.got = sent
	return f
}

func (in *inbox) push(f Frame) {
	if last := len(in.queue) - 1; f.Kind == Drop && last >= 0 && in.queue[last].Kind == Drop {
		in.queue[last].Bytes += f.Bytes
		return
	}
	in.queue = append(in.queue, queued{f, in.got.frames})
}

func (in *inbox) pop() (f Frame, ok bool) {
	if len(in.queue) == 0 {
		return f, false
	}
	f, in.queue[0] = in.queue[0].Frame, queued{}
	in.queue = in.queue[1:]
	return f, true
}
