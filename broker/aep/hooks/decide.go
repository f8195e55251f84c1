package hooks

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/wire/aep"
)

// claimDelay is how long it may take to learn that another instance, at which a request waits, has claimed the session.
const claimDelay = 2 * time.Second

// rejection is the payload of control.rejected.
type rejection struct{ reason, detail string }

// settle brings a session up to date: it closes finished requests, and handles pending commands in stored order.
func (w *writer) settle() {
	w.finish()
	for _, c := range slices.Clone(w.commands) {
		if w.err == nil && slices.Contains(w.commands, c) {
			w.decide(c)
			w.finish()
		}
	}
	maps.DeleteFunc(w.waiters, func(id string, waiter *waiter) bool { return waiter.left() != "" && w.request(id) == nil })
}

// finish stores the closing events of decided requests and cancelled runs, even if another instance made the decision.
func (w *writer) finish() {
	for _, r := range slices.Clone(w.requests) {
		waiter := w.waiters[r.id]
		switch {
		case r.answered != "":
			w.resolve(r)
		case w.run != nil && w.run.cancel != nil && r.subagent == "":
			w.dismiss(r, whyCancelled, w.run.cancel.id)
		case waiter == nil:
			if w.isLost(r) {
				w.abandon(r, whyLost)
			}
		case waiter.left() != "":
			w.abandon(r, waiter.left())
		case waiter.rule != nil:
			w.answer(r, verdict{option: allow}, waiter.rule.By, waiter.rule.ID)
		case r.accepted != nil:
			if v, no := waiter.judge(r.accepted); no == nil { // validate again, because the agent's own login could have forged the acknowledgement
				w.answer(r, v, r.accepted.by, r.accepted.id)
			}
		}
	}
	if w.run != nil && w.run.cancel != nil {
		c := w.run.cancel
		w.endRun("run.cancelled", c.id, object{"by": "control", "reason": w.at("run.cancelled").text(text(c.text))})
	}
}

// isLost reports whether the instance at which r was waiting is gone. r must have no waiter on this instance.
func (w *writer) isLost(r *request) bool {
	switch {
	case r.holder == "":
		return false
	case r.holder == w.id || !r.expires.IsZero() && time.Since(r.expires) > claimDelay:
		return true
	}
	return time.Since(r.asked) > claimDelay && !w.config.Router.Claims(w.ctx, w.party, w.name, r.holder)
}

func (w *writer) abandon(r *request, why string) {
	if why == whyExpired || why == whyLost && !r.expires.IsZero() && time.Now().After(r.expires) {
		w.emit(r.event("attention.timeout", r.id), object{"after_ms": since(r.asked)})
	} else {
		w.dismiss(r, why, r.id)
	}
}

func (r *request) event(eventType, cause string) aep.Event {
	return aep.Event{Type: eventType, Subject: r.id, Run: r.run, Cause: cause, Extensions: object{extSubagent: r.subagent}}
}

func (w *writer) dismiss(r *request, why, cause string) {
	e := r.event("attention.resolved", cause)
	e.Extensions[ExtWhy] = why
	w.emit(e, object{"resolution": "dismissed", "latency_ms": since(r.asked)})
}

func (w *writer) resolve(r *request) {
	resolution, cause := "answered", r.answered
	if r.byRule {
		resolution = "auto"
	} else if r.accepted != nil && w.waiters[r.id].gave(r.answered) {
		cause = r.accepted.id
	}
	w.emit(r.event("attention.resolved", cause), object{"resolution": resolution, "latency_ms": since(r.asked)})
}

// answer stores the verdict of a person or a rule. The waiter uses the verdict only after seeing this event in the log.
func (w *writer) answer(r *request, v verdict, by, cause string) {
	waiter, e := w.waiters[r.id], r.event("attention.answered", cause)
	answer := object{"option": v.option, "text": w.at(e.Type).text(text(v.reason))}
	v.reason = cmp.Or(v.reason, "Denied by "+by+".")
	e.ID, waiter.offered = waiter.answerID, v
	if waiter.rule != nil {
		e.Extensions[ExtRule] = waiter.rule.ID
	}
	w.emit(e, object{"answer": answer, "by": by, "via": "control"})
	w.resolve(r)
}

// decide accepts or rejects a command, unless it concerns a request that waits on another instance.
func (w *writer) decide(c *command) {
	if ack := find(w.acks, func(ack *aep.Event) bool { return ack.Extensions[extCommand] == c.key }); ack != nil {
		w.send(ack) // AEP-0004 §3: "MUST re-emit the recorded ack Event byte-identically"
		return
	}
	no, mine := &rejection{"unsupported", "the hook receiver does not support this command for this agent"}, true
	switch {
	case c.kind == "control.attention.respond":
		no, mine = w.judgeAnswer(c)
	case c.kind == "control.cancel" && w.agent.canStop():
		no, mine = w.judgeCancel(c)
	}
	e := aep.Event{Type: "control.accepted", Subject: c.request, Cause: c.id, Extensions: object{extCommand: c.key}}
	switch {
	case !mine:
	case no == nil:
		w.emit(e, nil)
	default:
		e.Type = "control.rejected"
		w.emit(e, object{"reason": no.reason, "detail": w.at(e.Type).text(text(no.detail))})
	}
}

func (w *writer) judgeAnswer(c *command) (no *rejection, mine bool) {
	r, waiter := w.request(c.request), w.waiters[c.request]
	switch {
	case r == nil || r.accepted != nil:
		return &rejection{"invalid", "the request is already answered or closed, or it belongs to another session"}, true
	case r.holder == "":
		return &rejection{"refused", "this request is answered at the agent's terminal"}, true
	case waiter == nil:
		return nil, false
	}
	_, no = waiter.judge(c)
	return no, true
}

// judgeCancel accepts a cancel only while the main agent has a waiting request, because the hook's response is the only way to reach the
// agent.
func (w *writer) judgeCancel(c *command) (no *rejection, mine bool) {
	r := find(w.requests, func(r *request) bool { return r.holder != "" && r.subagent == "" })
	switch {
	case c.scope == "session":
		return &rejection{"refused", "a hook can stop a run, but cannot end a session"}, true
	case c.scope != "run":
		return &rejection{"invalid", "scope must be run or session"}, true
	case w.run == nil || c.run != "" && c.run != w.run.id:
		return &rejection{"invalid", "the run is not active"}, true
	case r == nil:
		return &rejection{"refused", "a run can be stopped only while it waits for a permission"}, true
	}
	return nil, w.waiters[r.id] != nil
}

// judge converts an answer command to a verdict. Text that names no option is a denial, with the text as its reason (AEP-0008).
func (w *waiter) judge(c *command) (verdict, *rejection) {
	v := verdict{option: c.option, reason: c.text}
	if word := strings.ToLower(strings.TrimSpace(c.text)); v.option == "" && word != "" {
		if v.option = deny; word == allow || word == deny {
			v = verdict{option: word}
		}
	}
	switch {
	case v.option != allow && v.option != deny:
		return v, &rejection{"invalid", "the answer must have the option allow or deny, or a text"}
	case c.seen != "" && c.seen != w.seen:
		return v, &rejection{"invalid", "the answer was given for a text that differs from the request's"}
	case v.option == allow && w.denyOnly != "":
		return v, &rejection{"refused", w.denyOnly}
	}
	return v, nil
}
