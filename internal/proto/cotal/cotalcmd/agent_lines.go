package cotalcmd

import (
	"cmp"
	"errors"
	"strings"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const agentSchema = "cotalctl/agent/v1"

// agentOrder is an input line from the program. It sets exactly one of channel, to, toService, status, join, leave, ack, nak and roster.
type agentOrder struct {
	Tag string `json:"tag"` // echoed in the reply

	Channel   string      `json:"channel"`
	To        string      `json:"to"`
	ToService string      `json:"toService"`
	Text      string      `json:"text"`
	Parts     []wire.Part `json:"parts"`
	Mentions  []string    `json:"mentions"`
	ReplyTo   string      `json:"replyTo"`
	ContextID string      `json:"contextId"`
	Resend    string      `json:"resend"`

	Status   wire.PresenceStatus `json:"status"`
	Activity string              `json:"activity"`
	Join     string              `json:"join"`
	Leave    string              `json:"leave"`
	Ack      uint64              `json:"ack"`
	Nak      uint64              `json:"nak"`
	Roster   bool                `json:"roster"`
}

// agentEvent is a line to the program, other than a message.
type agentEvent struct {
	Schema   string          `json:"schema"`
	Event    string          `json:"event"` // ready, warning, or the answer to an input line: done or error
	Tag      string          `json:"tag,omitzero"`
	ID       string          `json:"id,omitzero"`
	Self     string          `json:"self,omitzero"`
	Channels []string        `json:"channels,omitzero"`
	Roster   []wire.Presence `json:"roster,omitzero"`
	Error    *cotal.Error    `json:"error,omitzero"`
}

func (r *agentRun) obey(line []byte) {
	var o agentOrder
	err, done := ep.UnmarshalClosed(line, &o), agentEvent{Schema: agentSchema, Event: "done"}
	if done.Tag = o.Tag; err != nil {
		var rest struct { // the tag may come after the invalid member
			Tag string `json:"tag"`
		}
		_ = ep.Unmarshal(line, &rest)
		done.Tag, err = rest.Tag, ep.Refuse(ep.BadRequest, "the line is unreadable: %s", ep.Unreadable(err))
	} else {
		err = r.carryOut(o, &done)
	}
	if err != nil {
		done.Event, done.Error = "error", codedError(err)
		r.mu.Lock()
		r.failure = err
		r.mu.Unlock()
	}
	_ = r.print(app.JSONLine(done)) // a failed write is reported with the next message
}

func (r *agentRun) carryOut(o agentOrder, done *agentEvent) (err error) {
	given := 0
	for _, set := range []bool{o.Channel != "", o.To != "", o.ToService != "", o.Status != "", o.Join != "", o.Leave != "", o.Ack != 0, o.Nak != 0, o.Roster} {
		if set {
			given++
		}
	}
	ctx, cancel := r.bounded(r.app)
	defer cancel()
	switch {
	case given != 1:
		return ep.Refuse(ep.BadRequest, "a line must have exactly one of channel, to, toService, status, join, leave, ack, nak and roster")
	case o.Status != "":
		if err = r.conn.SetStatus(ctx, o.Status, o.Activity); err == nil {
			r.status = o
		}
		return err
	case o.Join != "":
		return r.join(o.Join)
	case o.Leave != "":
		r.channels[o.Leave] = false
		return r.conn.Leave(ctx, o.Leave)
	case o.Ack != 0:
		return r.answerHeld(o.Ack, true)
	case o.Nak != 0:
		return r.answerHeld(o.Nak, false)
	case o.Roster:
		done.Roster, err = r.conn.Roster(ctx)
		return err
	case o.Text == "" && len(o.Parts) == 0:
		return ep.Refuse(ep.BadRequest, "a message needs text or parts")
	}
	done.ID, err = r.post(draft{channel: o.Channel, peer: strings.TrimPrefix(o.To, "@"), role: o.ToService, text: o.Text, mentions: o.Mentions,
		resend: o.Resend, options: []cotal.SendOption{cotal.Parts(o.Parts...), cotal.ReplyTo(o.ReplyTo), cotal.InContext(o.ContextID)}})
	return err
}

// codedError converts err to a cotal.Error with the code and outcome of its cause, and the full text of err.
func codedError(err error) *cotal.Error {
	coded, _ := errors.AsType[*cotal.Error](err)
	if coded != err {
		cause := cmp.Or(coded, &cotal.Error{Code: ep.Internal})
		return ep.Errorf(cause.Code, cause.Outcome, "%v", err)
	}
	return coded
}
