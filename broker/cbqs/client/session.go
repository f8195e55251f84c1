package client

import (
	"context"
	"crypto/ed25519"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// A Session acts under one grant. It is safe for concurrent use.
type Session struct {
	conn  *Conn
	id    cbqs.ID
	grant cbqs.Grant
	life  context.Context
}

// Open presents a grant and proves the holder's key (§7). The protocol has no way
// to close a session except by closing its connection.
func (c *Conn) Open(ctx context.Context, g *cbqs.Grant, holder ed25519.PrivateKey) (*Session, error) {
	open := c.newCall(nil)
	if err := c.send(ctx, open.id, &cbqs.OpenSession{RequestID: open.id, Grant: *g}, open.once); err != nil {
		return nil, err
	}
	challenge, err := await[*cbqs.SessionChallenge](ctx, open)
	if err != nil {
		return nil, err
	}
	proof, err := g.Prove(holder, challenge)
	if err != nil {
		return nil, err
	}

	life, end := context.WithCancelCause(c.life)
	complete := c.newCall(nil)
	var opened *cbqs.SessionOpened
	err = c.send(ctx, complete.id, &cbqs.CompleteSession{RequestID: complete.id, Proof: proof}, complete.lasting(end))
	if err == nil {
		opened, err = await[*cbqs.SessionOpened](ctx, complete)
	}
	if err == nil && opened.SessionID != challenge.SessionID {
		err = complete.wrongAnswer("another session")
	}
	if err != nil {
		end(err)
		return nil, err
	}
	return &Session{conn: c, id: opened.SessionID, grant: *g, life: life}, nil
}

// Grant returns the grant of the session. Do not change it.
func (s *Session) Grant() *cbqs.Grant { return &s.grant }

// Conn returns the connection of the session.
func (s *Session) Conn() *Conn { return s.conn }

// Done is closed when the broker has ended the session, or the connection has ended.
func (s *Session) Done() <-chan struct{} { return s.life.Done() }

// Err says why the session has ended, or is nil.
func (s *Session) Err() error { return context.Cause(s.life) }

// Send starts a request and does not wait for its answer. Requests reach the broker in the
// order in which Send returns. After an error nothing was sent. The caller may reuse request once Send returns.
func (s *Session) Send(ctx context.Context, request cbqs.RequestBody) (*Call, error) {
	call := s.conn.newCall(request)
	if err := s.send(ctx, call.id, request, call.once); err != nil {
		return nil, err
	}
	return call, nil
}

func (s *Session) send(ctx context.Context, id cbqs.ID, request cbqs.RequestBody, h handler) error {
	if err := s.Err(); err != nil {
		return err
	}
	return s.conn.send(ctx, id, &cbqs.Request{RequestID: id, SessionID: s.id, Body: request}, h)
}

// Do makes a request and returns its response, whose type matches the request's.
func (s *Session) Do(ctx context.Context, request cbqs.RequestBody) (cbqs.ResponseBody, error) {
	call, err := s.Send(ctx, request)
	if err != nil {
		return nil, err
	}
	return call.Wait(ctx)
}

// Append stores a record and returns its sequence.
func (s *Session) Append(ctx context.Context, lane uint64, payload []byte) (uint64, error) {
	response, err := s.Do(ctx, &cbqs.Append{LaneID: lane, Payload: payload})
	if err != nil {
		return 0, err
	}
	return response.(*cbqs.Appended).Sequence, nil
}

// Checkpoint returns the receipt with that id, or the latest receipt if id is nil. It does not verify the receipt.
func (s *Session) Checkpoint(ctx context.Context, id *cbqs.ID) (*cbqs.Receipt, error) {
	response, err := s.Do(ctx, &cbqs.GetCheckpoint{CheckpointID: id})
	if err != nil {
		return nil, err
	}
	return &response.(*cbqs.Checkpoint).Receipt, nil
}
