package socket

import "github.com/cotalctl/cotalctl/wire/cbqs"

// call is a request on an open session that has not been answered yet.
type call struct {
	conn     *conn
	session  *session
	snapshot *cbqs.Snapshot // used for every decision about this request (§3)
	id       cbqs.ID
	weight   int64
	written  chan<- struct{}
}

// request starts a request, and does not wait for a commit.
func (c *conn) request(f *cbqs.Request, weight int64) {
	call := c.begin(f, weight)
	if call == nil {
		return
	}
	switch r := f.Body.(type) {
	case *cbqs.OpenSubscription:
		call.answer(&cbqs.OK{}, c.subscribe(call, r))
	case *cbqs.CloseSubscription:
		call.answer(&cbqs.OK{}, c.unsubscribe(call, r))
	case *cbqs.Credit:
		call.answer(&cbqs.OK{}, c.credit(call, r))
	case *cbqs.DeferAttempts:
		call.answer(&cbqs.OK{}, c.deferAttempts(call, r))
	case *cbqs.GetCursorProgress:
		call.answer(c.progress(call, r))
	default:
		call.session.queue.Do(c.ctx, &call.session.Grant, call.snapshot, r, call.answer)
	}
}

// begin binds a request to its session, or refuses it and returns nil.
func (c *conn) begin(f *cbqs.Request, weight int64) *call {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.bySession[f.SessionID]
	if s != nil {
		if snapshot := c.check(s); snapshot != nil {
			s.running++
			return &call{conn: c, session: s, snapshot: snapshot, id: f.RequestID, weight: weight}
		}
	}
	refusal := item{frame: cbqs.Refuse(new(f.RequestID), errNotOpen), payer: s, weight: weight}
	if s != nil {
		s.last = append(s.last, refusal)
		c.sendLast(s)
	} else {
		c.send(refusal)
	}
	return nil
}

// answer queues the error, or else the response. It does not block.
func (r *call) answer(body cbqs.ResponseBody, err error) {
	c, it := r.conn, item{payer: r.session, weight: r.weight, written: r.written}
	if err != nil {
		it.frame = c.refusal(&r.id, err)
	} else {
		it.frame = &cbqs.Response{RequestID: r.id, Body: body}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.send(it)
	r.session.running--
	c.sendLast(r.session)
}
