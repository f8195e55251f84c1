package tracelog

import (
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

// payload completes the operation that waits for it. The text follows the opening quote.
func (c *conn) payload(in bool, text []byte) {
	switch r := c.reader; {
	case !in:
		c.flushMsg(r.decode(text, c.msg, record.HeadBytes))
	case record.WantsBody(c.pub.subject):
		c.flushPub(r.decode(text, c.pub, record.MaxBody))
	default:
		if c.pub.size > 0 && c.pub.header == 0 {
			r.guard.measure(text, c.pub.size)
		}
		c.flushPub(nil)
	}
}

// decode returns the header of a message and about limit bytes of its body, as far as the log has them. Three trailing dots are treated as
// the server's truncation mark, since JSON cannot end that way.
func (r *Reader) decode(text []byte, h pending, limit int) []byte {
	if hasSuffix(text, cutMark) {
		text = text[:len(text)-len(cutMark)]
	} else if endsPayload(text) {
		text = text[:len(text)-2]
	}
	r.scratch = unquote(r.scratch[:0], text, min(h.size, h.header+limit))
	return r.scratch
}

func (c *conn) flushPub(data []byte) {
	r, h := c.reader, c.pub
	if c.pub = (pending{}); h.subject == "" || !valid(h.subject) {
		return
	}
	var body []byte
	if len(data) >= h.size {
		body = data[h.header:]
	} else if record.WantsBody(h.subject) {
		r.count(&r.cutBodies)
	}
	r.summary.Traced++
	c.to.Pub(h.subject, h.reply, body)
}

func (c *conn) flushMsg(data []byte) {
	const version = "NATS/1.0 "
	h := c.msg
	if c.msg = (pending{}); h.subject == "" {
		return
	}
	m := record.Message{Subject: h.subject, SID: h.sid, Reply: h.reply, Head: data[min(len(data), h.header):]}
	m.Cut = len(m.Head) < h.size-h.header
	if h.header > 0 && len(data) >= len(version)+3 && hasPrefix(data, version) {
		m.Status, _ = strconv.Atoi(string(data[len(version):][:3])) // 0 if the text is not a status
	}
	if m.Cut && len(m.Head) < len(`{"stream":`) && strings.HasPrefix(h.subject, "_INBOX") {
		c.reader.summary.CutAnswers = true
	}
	c.to.Msg(m)
}
