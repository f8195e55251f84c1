package plane

import (
	"context"
	"errors"
	"time"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/services/commit"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/room"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// droppedName is the file in the plane's folder that counts the dropped messages.
const droppedName = "dropped.json"

// openRoom comes before the claim, which may need room.
func (s *Server) openRoom(ctx context.Context) (err error) {
	s.room, err = room.Open(ctx, room.Config{Space: s.space, Dial: s.dial, File: s.path(droppedName), Log: s.log, Gone: s.gone})
	if err == nil {
		s.onClose(s.room.Close)
	}
	return err
}

// startRoom learns the bounds before the services ask for them. A server that is slow to answer does not hold up the start.
func (s *Server) startRoom(ctx context.Context) error {
	brief, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_ = s.room.Measure(brief) // the sweep tries again, and reports a failure
	return s.room.TakeOverBound(ctx)
}

// sweepStorage repeats startRoom, which may have failed to read the bounds.
func (s *Server) sweepStorage(ctx context.Context) error {
	return errors.Join(s.room.Measure(ctx), s.room.TakeOverBound(ctx))
}

// withRoom repeats a write that finds the store full, for as long as the plane can make room.
func (s *Server) withRoom(ctx context.Context, write func() error) (err error) {
	s.room.WithRoom(ctx, func() bool {
		err = write()
		return (cotal.NoRoom(err) || store.IsFull(err)) && !errors.As(err, new(unissued))
	})
	return err
}

// onReserve returns a handler of a revocation that may spend the reserve.
func onReserve[In, Out any](s *Server, handle func(context.Context, In) (Out, error)) func(context.Context, In) (Out, error) {
	return func(ctx context.Context, in In) (out Out, err error) {
		err = s.withRoom(ctx, func() (err error) {
			out, err = handle(ctx, in)
			return err
		})
		return out, err
	}
}

func (s *Server) gone(ctx context.Context, who wire.Principal) bool {
	if s.plane == nil { // the claim is not taken yet
		return false
	}
	status, err := s.plane.Show(ctx, who)
	return cotal.CodeOf(err) == cotal.NotFound || cotal.CodeOf(err) == cotal.BadRequest || status.State == retired
}

func (s *Server) serveRoom(mux *api.Mux, admit func(context.Context) error) {
	api.RoomBound.Handle(mux, behind(admit, func(context.Context, api.Done) (int64, error) { return s.room.Bound(), nil }))
	api.RoomAllowance.Handle(mux, behind(admit, s.room.Allow))
	api.RoomDropped.Handle(mux, behind(admit, func(context.Context, api.Done) ([]ep.Dropped, error) { return s.room.Dropped(), nil }))
}

func (s *Server) ownAllowance(ctx context.Context, want ep.Want) (none ep.Allowance, err error) {
	const mostMessages, mostBytes = 64, 64 << 20
	act, err := s.presenter(ctx)
	if err != nil {
		return none, err
	}
	subject, err := wire.ParseSubject(want.Subject)
	if err != nil || subject.Kind == wire.KindChat || subject.Sender.Dot() != act.holder().Dot() {
		return none, api.Errorf(api.PermissionDenied, "", "the subject must be that of a direct message or a task of the caller")
	}
	want.Messages = min(max(want.Messages, 1), mostMessages)
	want.Bytes = min(max(want.Bytes, 0), mostBytes)
	return s.room.Allow(ctx, want)
}

func (s *Server) showRoom(ctx context.Context, _ api.Done) (api.Room, error) {
	return s.room.Report(ctx)
}

// purge removes the mail of a retired principal, and cancels the work that it has submitted.
func (s *Server) purge(ctx context.Context, in api.Operation) (none api.Purged, err error) {
	frontier, err := s.room.Frontier(ctx) // first, so that it has nothing of a successor
	if err != nil {
		return none, err
	}
	h, status, err := s.find(ctx, in)
	if err != nil {
		return none, err
	}
	if status.State != retired {
		return none, api.Errorf(api.FailedPrecondition, "", "%s is not retired", h.Principal)
	}
	purged, err := s.room.Purge(ctx, h.Principal, frontier)
	if err != nil {
		return none, err
	}
	endpoints, err := s.registrar.Heads(ctx) // also removed ones, which may be added again
	for _, e := range endpoints {
		cancelled, begun, failed := s.abandon(ctx, e.Endpoint, ep.Caller{ID: h.Dot(), UID: h.LifecycleUID})
		purged.Submissions += cancelled
		purged.Begun += begun
		err = errors.Join(err, failed)
	}
	return purged, err
}

func (s *Server) abandon(ctx context.Context, endpoint string, caller ep.Caller) (cancelled, begun int, _ error) {
	nc, err := s.connect(ctx, "commit", cotal.Params{"endpoint": endpoint})
	if err != nil {
		return 0, 0, err
	}
	defer nc.Close()
	return commit.Abandon(ctx, nc, ep.Work{Space: ep.Space(s.space.Name), Endpoint: endpoint, Caller: caller}, s.config.Env.Now)
}
