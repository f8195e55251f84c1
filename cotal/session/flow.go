package session

import "fmt"

// flowHeader is on every message, and holds a [flow]. The text leaves open how frames are numbered and confirmed (ADR 77).
const flowHeader = "Cotal-Flow"

// count is how much has been sent in one direction. Dropped bytes count too.
type count struct{ frames, bytes uint64 }

// flow is what the sender has sent, with this message, and how many frames of the other side it has taken.
type flow struct {
	sent  count
	taken uint64
}

func (f flow) String() string { return fmt.Sprintf("%d %d %d", f.sent.frames, f.sent.bytes, f.taken) }

func parseFlow(text string) (f flow, ok bool) {
	_, err := fmt.Sscanf(text, "%d %d %d", &f.sent.frames, &f.sent.bytes, &f.taken)
	return f, err == nil
}

// inbox holds the frames that have arrived and are not taken: at most the window, with a drop frame between any two.
type inbox struct {
	window uint64
	got    count
	queue  []queued
}

type queued struct {
	Frame
	after uint64 // the number of frames before it
}

// taken is how many frames need no room any more.
func (in *inbox) taken() uint64 {
	if len(in.queue) == 0 {
		return in.got.frames
	}
	return in.queue[0].after
}

// add takes a message whose sender has reached sent. A header alone has no payload. What is missing, for whatever reason,
// becomes a drop frame: the header says all that the sender's own drop frame does.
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
