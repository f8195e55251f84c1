package hooks

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/oklog/ulid/v2"

	"github.com/cotalctl/cotalctl/wire/aep"
)

// record stores the events for a hook (AEP-0002 Annex A). A permission request is stored later, by ask. update may call record again, so
// the event whose duplicate cannot be detected is emitted last.
func (w *writer) record(h *hook) {
	w.startSession(h)
	w.closeRequests(h)
	switch h.eventName() {
	case "SessionEnd":
		w.endSession()
	case "UserPromptSubmit":
		w.startRun(h, object{"trigger": "user", "prompt": w.at("run.started").text(h.Prompt)})
	case "Stop", "StopFailure", "Interrupt":
		w.stop(h)
	case "PreToolUse":
		w.emit(w.toolEvent("tool.requested", h), w.at("tool.requested").value(toolData(h), "args", h.Input, "{"))
	case "PostToolUse", "PostToolUseFailure", "PermissionDenied":
		w.endTool(h)
	case "Notification":
		w.notify(h)
	case "Elicitation":
		w.elicit(h)
	case "SubagentStart", "SubagentStop":
		eventType := map[string]string{"SubagentStart": "delegation.subagent.started", "SubagentStop": "delegation.subagent.stopped"}[h.Event]
		w.emit(w.event(eventType, h.subagent(), h), object{"child": object{"agent": h.subagent()}, "agent_type": identifier(h.AgentType)})
	case "TaskCreated", "TaskCompleted":
		eventType := map[string]string{"TaskCreated": "progress.task.planned", "TaskCompleted": "progress.task.completed"}[h.Event]
		id := identifier(h.TaskID)
		w.emit(w.event(eventType, id, h), object{"task": object{"id": id, "title": w.at(eventType).text(h.Task)}})
	case "PostCompact":
		w.emit(w.event("session.compacted", "", h), object{"trigger": identifier(h.Trigger)})
	}
}

func (w *writer) event(eventType, subject string, h *hook) aep.Event {
	e := aep.Event{Type: eventType, Subject: subject, Extensions: object{extSubagent: h.subagent()}}
	if w.run != nil {
		e.Run = w.run.id
	}
	return e
}

// startSession emits session.started on a session's first hook of any kind, because Claude Code sends no SessionStart over HTTP.
func (w *writer) startSession(h *hook) {
	if w.begun {
		return
	}
	c := w.at("session.started")
	label, _, _ := strings.Cut(strings.TrimSpace(c.text(cmp.Or(h.Title, h.Prompt))), "\n")
	w.emit(aep.Event{Type: "session.started"}, object{
		"label": clip(label, 120), "cwd": c.text(h.Cwd), "client": object{"name": string(h.agent)}, "gen_ai.request.model": identifier(h.Model),
	})
}

func (w *writer) endSession() {
	if !w.ended.IsZero() { // Gemini CLI sends SessionEnd twice
		return
	}
	w.endRun("run.cancelled", "", object{"by": "shutdown"})
	data := object{"reason": "normal"}
	if !w.started.IsZero() {
		data["duration_ms"] = since(w.started)
	}
	w.emit(aep.Event{Type: "session.ended"}, data)
}

// startRun starts a run. It first ends any run that is still open, because Claude Code and Gemini CLI report no end after an interrupt.
func (w *writer) startRun(h *hook, data object) {
	id := h.run()
	if h.subagent() != "" || w.run != nil && w.run.id == id {
		return
	}
	w.endRun("run.cancelled", "", object{"by": "user"})
	if id == "" || slices.Contains(w.endedRuns, id) {
		id = ulid.Make().String()
	}
	w.emit(aep.Event{Type: "run.started", Run: id}, data)
}

func (w *writer) stop(h *hook) {
	switch {
	case h.subagent() != "":
	case h.Event == "Interrupt":
		w.endRun("run.cancelled", "", object{"by": "user"})
	case h.Event == "StopFailure":
		failure := object{"type": identifier(h.Error), "message": w.at("run.failed").text(h.ErrorDetail)}
		w.endRun("run.failed", "", object{"reason": "error", "error": failure})
	default:
		w.endRun("run.finished", "", object{"summary": w.at("run.finished").text(cmp.Or(h.Reply, h.GeminiReply))})
	}
}

func (w *writer) endRun(eventType, cause string, data object) {
	if w.run != nil {
		data["duration_ms"] = since(w.run.started)
		w.emit(aep.Event{Type: eventType, Run: w.run.id, Cause: cmp.Or(cause, w.run.event), Severity: severity(eventType)}, data)
	}
}

func severity(eventType string) aep.Severity {
	return map[string]aep.Severity{
		"run.failed": aep.Error, "tool.failed": aep.Warning, "tool.denied": aep.Notice, "attention.requested": aep.Notice,
	}[eventType]
}

func toolData(h *hook) object {
	return object{"tool": object{"name": h.tool(), "call_id": identifier(h.CallID)}}
}

func (w *writer) toolEvent(eventType string, h *hook) aep.Event {
	e := w.event(eventType, h.tool(), h)
	e.Severity, e.Extensions[extCall], e.Extensions[extCallID] = severity(eventType), h.call(), identifier(h.CallID)
	return e
}

func (w *writer) endTool(h *hook) {
	var gemini struct {
		Error *struct {
			Type    text `json:"type"`
			Message text `json:"message"`
		} `json:"error"`
	}
	if h.agent == GeminiCLI {
		_ = json.Unmarshal(h.Response, &gemini) // an error of another shape is read as an empty error
	}
	eventType, data, c := "tool.failed", toolData(h), w.at("tool.failed")
	if ms, err := strconv.ParseUint(string(h.Duration), 10, 53); err == nil {
		data["duration_ms"] = ms
	}
	switch {
	case h.Event == "PermissionDenied":
		eventType, data["by"] = "tool.denied", "policy"
	case h.Event == "PostToolUseFailure":
		data["error"] = object{"message": c.text(h.Error)}
	case gemini.Error != nil:
		data["error"] = object{"type": identifier(gemini.Error.Type), "message": c.text(gemini.Error.Message)}
	default:
		eventType, data["status"] = "tool.completed", "success"
		w.at(eventType).value(data, "result", h.Response, `{"`)
	}
	e := w.toolEvent(eventType, h)
	if c := w.call(h.call(), identifier(h.CallID)); c != nil {
		e.Cause = c.event
	}
	w.emit(e, data)
}

// closeRequests closes the requests that h shows to be finished. Hooks of other tool calls or other subagents run concurrently and close
// nothing. Likewise, the main agent's prompts and stops do not close a background subagent's requests.
func (w *writer) closeRequests(h *hook) {
	eventName := h.eventName()
	if eventName == "PostToolUse" || eventName == "PostToolUseFailure" || eventName == "PermissionDenied" || eventName == "ElicitationResult" {
		w.closeCall(h)
	}
	turnOver := slices.Contains([]string{"UserPromptSubmit", "Stop", "StopFailure", "Interrupt", "PostToolBatch", "SubagentStop"}, eventName)
	for _, r := range slices.Clone(w.requests) {
		notified := r.what == "" && eventName != "Notification" // the request is known only from a Notification hook
		if eventName == "SessionEnd" || r.subagent == h.subagent() && (turnOver || notified) {
			w.dismiss(r, WhyNextEvent, r.id)
		}
	}
}

func (w *writer) closeCall(h *hook) {
	what, id, option := h.call(), identifier(h.CallID), allow
	if h.Event == "ElicitationResult" {
		what, option = h.form(), identifier(h.Action)
	}
	switch r := find(w.requests, func(r *request) bool { return sameCall(r.what, r.callID, what, id) }); {
	case r == nil || h.closedOne || h.agent == GeminiCLI && r.holder != "": // Gemini CLI cannot run a call whose hook is waiting, so h belongs to an identical call
	case h.Event == "PermissionDenied":
		w.dismiss(r, WhyNextEvent, r.id)
		h.closedOne = w.err == nil
	default:
		w.emit(r.event("attention.answered", r.id), object{"answer": object{"option": option}, "via": "oob"})
		h.closedOne = w.err == nil
		w.resolve(r)
	}
}

// notify records a Notification hook. A terminal prompt becomes a request, unless the session already has an open request.
func (w *writer) notify(h *hook) {
	subtype := identifier(h.Notification)
	kind := map[string]string{"permission_prompt": "permission", "elicitation_dialog": "input", "agent_needs_input": "input"}[subtype]
	if kind == "" || h.agent != ClaudeCode || len(w.requests) > 0 {
		w.emit(w.event("progress.status", "", h), object{"phase": subtype, "message": w.at("progress.status").text(h.Message)})
		return
	}
	e := w.event("attention.requested", subtype, h)
	w.raise(e, object{"kind": kind, "prompt": w.at(e.Type).prompt(h.Message, h.agent, kind, subtype), "respond_via": []string{"oob"}})
}

// prompt stores a permission request. If waiter is nil, the request can only be answered at the terminal.
func (w *writer) prompt(h *hook, s shown, waiter *waiter, o Options) {
	if w.run == nil {
		w.startRun(h, object{})
	}
	e := w.toolEvent("attention.requested", h)
	// Pick the newest matching call: an earlier identical call may have run without asking.
	for _, c := range slices.Backward(w.calls) {
		if c.what == h.call() && !c.asked {
			e.Cause, e.Extensions[extCallID] = c.event, c.id
			break
		}
	}
	if s.widens {
		e.Severity = aep.Warning
	}
	own := object{"shell": s.shell, "whole": s.lacks == "", "lacks": s.lacks, "hides": string(s.hides), "cwd": s.cwd, "says": s.says,
		"command_digest": s.commandDigest, "cwd_digest": s.cwdDigest}
	if w.source != "" && !strings.HasPrefix(w.source, "aep://"+w.host+"/") { // the source names the host of the session's first hook
		own["host"] = w.host
	}
	if s.mayWiden {
		own["unconfined"] = true
	}
	data := object{"kind": "permission", "prompt": s.prompt, "respond_via": []string{"oob"}, "cotalctl": own}
	if waiter != nil {
		e.ID, e.Extensions[extHolder], e.Extensions[ExtElse] = waiter.id, w.id, o.silence()
		data["options"] = []object{{"id": allow, "label": "Allow"}, {"id": deny, "label": "Deny"}}
		data["expires_at"], data["respond_via"] = timestamp(waiter.expires), []string{"control"}
		if h.agent == ClaudeCode && h.subagent() == "" { // other agents show their terminal prompt only after the hook returns
			data["respond_via"] = []string{"control", "oob"}
		}
		w.waiters[waiter.id] = waiter
	}
	w.raise(e, data)
}

// raise emits a request. At the limit it first dismisses the oldest terminal-only request, so that the state never drops an open request
// silently.
func (w *writer) raise(e aep.Event, data object) {
	if len(w.requests) == maxKept && w.err == nil {
		oldest := find(w.requests, func(r *request) bool { return r.holder == "" })
		if oldest == nil {
			w.err = errBusy
			return
		}
		w.dismiss(oldest, WhyNextEvent, oldest.id)
	}
	e.Severity = max(e.Severity, severity(e.Type))
	w.emit(e, data)
}
