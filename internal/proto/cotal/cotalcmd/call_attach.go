package cotalcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/session"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// attach opens the session that a command offers, and connects it to the standard streams until it ends or Ctrl-C is pressed.
func (c *CallCmd) attach(ctx context.Context, a *app.App, e *cotal.Endpoint, args any, options []cotal.CallOption) error {
	s, err := e.Session(ctx, c.Command, args, options...)
	if err != nil {
		return clientError(err)
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(a.Ctx), c.Timeout.Duration())
		defer cancel()
		_ = s.Close(ctx) // the plane ends a session that nobody has closed
	}()
	if err := s.Send(session.Frame{Kind: session.Ready}); err != nil {
		return clientError(err)
	}
	go forwardInput(a, s)
	for {
		switch f, err := s.Receive(a.Ctx); {
		case a.Ctx.Err() != nil, errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return clientError(err)
		case f.Kind == session.Drop:
			fmt.Fprintf(a.Stderr, "cotalctl: warning: %d bytes of output were lost\n", f.Bytes)
		case f.Kind == session.End && f.Reason != wire.EndClosed && f.Reason != wire.EndProcessExit:
			return exit.Failed(fmt.Errorf("the session has ended: %s", textfmt.Escape(f.Reason)), "")
		case f.Kind == session.End:
			return nil
		default:
			if _, err := a.Stdout.Write(f.Data); err != nil {
				return err
			}
		}
	}
}

// forwardInput waits while the window is full, so that no input is lost. The end of the input does not end the session.
func forwardInput(a *app.App, s *session.Session) {
	for buffer := make([]byte, session.MaxData); ; {
		n, ended := a.Stdin.Read(buffer)
		for n > 0 {
			if err := s.Send(session.Frame{Kind: session.Data, Data: buffer[:n]}); err == nil {
				break
			} else if ep.CodeOf(err) != ep.ResourceExhausted || retry.Sleep(a.Ctx, 10*time.Millisecond) != nil {
				return
			}
		}
		if ended != nil {
			return
		}
	}
}
