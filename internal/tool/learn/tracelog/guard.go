package tracelog

import (
	"bytes"
	"errors"
)

const (
	payloadIn  = `<<- MSG_PAYLOAD: ["`
	payloadOut = `->> MSG_PAYLOAD: ["`
	cutMark    = `..."]`
	// maxMQTTPacket is the size to assume for a payload if the log does not give its size.
	maxMQTTPacket = 256 << 20
)

var errGarbled = errors.New(`a client has "%" in its name, which makes the server log payloads as if they were log lines; rename it`)

// guard tracks where a log line may begin with payload text. The server quotes payloads, which keeps them on one line,
// with three exceptions:
//   - A log collector splits a long line.
//   - The server does not quote an MQTT payload that it cuts at max_traced_msg_len.
//   - The server uses a client's name as part of a format string. A "%" in it can remove the quoting, for payloads of unknown length.
type guard struct {
	split   int  // quoted payloads that have not ended yet
	raw     int  // how many more bytes may belong to an unquoted payload
	garbled bool // nothing after this line can be trusted

	cutAt   int            // max_traced_msg_len, once a quoted payload has shown it
	sizes   map[string]int // the size of the next payload on each MQTT connection
	scratch []byte
}

// trusts reports whether a line is certainly not the continuation of a payload. Only the message counts towards the payload's length,
// because a log collector may have added the prefix.
func (g *guard) trusts(raw, message []byte) bool {
	if g.raw > 0 {
		if g.raw -= written(message) + 1; g.raw >= 0 {
			return false
		}
	}
	if g.split == 0 {
		return true
	}
	if i := closingQuote(message); i >= 0 && i < len(message)-2 { // inside a payload, quotes are escaped
		return true
	}
	if endsPayload(raw) {
		g.split--
	}
	return false
}

// written is the least number of bytes that the server wrote for b. A collector may have replaced invalid UTF-8.
func written(b []byte) int { return len(b) - 2*bytes.Count(b, []byte("\ufffd")) }

// inspect checks whether a trace line starts one of the three cases listed at guard. An untrusted line may still be real, so it can make
// the guard stricter.
func (g *guard) inspect(message []byte, l line, long, trusted bool) {
	text := l.text
	if l.id == nil { // routes and leaf nodes have payloads too
		if i := bytes.Index(message, []byte(payloadIn[3:])); i >= 3 {
			text = message[i-3:]
		}
	}
	switch {
	case trusted && (bytes.Contains(l.labels, []byte("%!")) || hasPrefix(text, "<<- %!") || hasPrefix(text, "->> %!")):
		g.garbled = true
	case l.mqtt && hasPrefix(text, "<<- [PUBLISH "):
		if g.sizes == nil || len(g.sizes) >= maxConns {
			g.sizes = map[string]int{}
		}
		if _, size, ok := mqttPublish(string(text[len("<<- [PUBLISH "):])); ok {
			g.sizes[string(l.id)] = max(size, g.sizes[string(l.id)])
		}
	case hasPrefix(text, payloadIn) && l.mqtt:
		g.mqttPayload(l, text[len(payloadIn):])
	case (hasPrefix(text, payloadIn) || hasPrefix(text, payloadOut)) && !long && !endsPayload(text[len(payloadIn):]):
		g.split++
	}
}

func (g *guard) mqttPayload(l line, text []byte) {
	size, known := g.sizes[string(l.id)]
	delete(g.sizes, string(l.id))
	if !known {
		size = maxMQTTPacket
	}
	if endsPayload(text) {
		if g.scratch = unquote(g.scratch[:0], text[:len(text)-2], size+1); len(g.scratch) == size && written(text) >= size {
			return // the whole payload is on this line
		}
	} else if g.cutAt == 0 || size <= g.cutAt {
		g.split++ // the payload may also be quoted and split across lines
	}
	if g.cutAt > 0 {
		size = min(size, g.cutAt)
	}
	g.raw = max(g.raw, size+len(cutMark)-written(text))
}

// measure learns max_traced_msg_len from a quoted payload without headers.
func (g *guard) measure(text []byte, size int) {
	if hasSuffix(text, cutMark) && len(text)-len(cutMark) > g.cutAt {
		if g.scratch = unquote(g.scratch[:0], text[:len(text)-len(cutMark)], size); len(g.scratch)+len("...") != size {
			g.cutAt = max(g.cutAt, len(g.scratch))
		}
	}
}
