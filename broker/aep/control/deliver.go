package control

import (
	"context"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
)

// deliver passes each command in entries to its link, if the link is on this instance.
func (r *Router) deliver(entries []*eventlog.Entry) {
	for _, e := range entries {
		if !e.IsCommand() || IsRule(e.Event) {
			continue
		}
		if l := r.target(e); l != nil && !l.offer(e) {
			r.cfg.Logger.Warn("closing a connection that does not read its commands", "party", e.Owner)
			go l.Close() // Close publishes, which may block
		}
	}
}

// target returns the local link that gets the command, or nil.
func (r *Router) target(e *eventlog.Entry) *Link {
	claims, _ := r.claimants(e.Session, e.Owner)
	claims = slices.DeleteFunc(claims, func(c *Claim) bool { return e.Link != "" && c.Link != e.Link })
	if len(claims) != 1 {
		return nil
	}
	l := claims[0].local
	if l == nil || !l.takesCommands() {
		return nil
	}
	// A command that names this link was sent after the link was created, so its age needs no check.
	if e.Link == "" && !(l.existedBefore(e) && r.first(e, l)) {
		return nil
	}
	return l
}

// first reports whether l gets a command that names no link. Links on two instances may both claim the session, so the log picks one.
func (r *Router) first(e *eventlog.Entry, l *Link) bool {
	ctx, cancel := context.WithTimeout(r.ctx, brokerTimeout)
	defer cancel()
	winner, err := r.cfg.Log.First(ctx, fmt.Sprintf("command %d %d", e.Stored, e.At.UnixNano()), l.id)
	if err != nil {
		r.cfg.Logger.Warn("a command was not delivered; its sender may retry", "party", e.By, "error", err)
	}
	return err == nil && winner == l.id
}
