package inbox

import (
	"context"
	"errors"
	"net/http"

	"github.com/cotalctl/cotalctl/broker/aep/control"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
)

var (
	errUnknown   = &Problem{"unknown", "This is not known here, or your login may not see it."}
	errForbidden = &Problem{"forbidden", "Your login may not do this."}
	errClosed    = &Problem{"closed", "The request no longer waits. Your answer was not used."}
	errChanged   = &Problem{"changed", "The command is not the one that was shown."}
)

func (p *Problem) Error() string { return p.Code + ": " + p.Detail }

func (p *Problem) status() int {
	switch p.Code {
	case "invalid":
		return http.StatusBadRequest
	case "unknown":
		return http.StatusNotFound
	case "closed", "changed", control.NoRoute, control.Unsupported, control.Ambiguous:
		return http.StatusConflict
	case "busy":
		return http.StatusTooManyRequests
	case "unavailable":
		return http.StatusServiceUnavailable
	}
	return http.StatusForbidden
}

// problem converts an error to a Problem for the page.
func (h *Inbox) problem(err error) *Problem {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p
	}
	if refusal, ok := errors.AsType[*control.Refusal](err); ok {
		switch refusal.Code {
		case control.NoRoute:
			return &Problem{refusal.Code, "The agent is gone. Your answer started nothing."}
		case control.Unsupported:
			return &Problem{refusal.Code, "The agent does not take this command."}
		case control.Ambiguous:
			return &Problem{refusal.Code, "More than one agent claims this session. Nothing was sent."}
		}
		return errForbidden
	}
	if errors.Is(err, eventlog.ErrForbidden) {
		return errForbidden
	}
	if !errors.Is(err, context.Canceled) {
		h.c.Logger.Warn("the inbox could not serve a request", "error", err)
	}
	return &Problem{"unavailable", "The broker did not answer. Try again."}
}
