package plane

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/cotal/evictor"
	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/signer"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// metrics are the plane's metrics. A client cannot choose the value of any label.
type metrics struct {
	calls    *prometheus.CounterVec
	duration *prometheus.HistogramVec
	failing  *prometheus.GaugeVec
}

func newMetrics(registry prometheus.Registerer) metrics {
	add := promauto.With(prometheus.WrapRegistererWithPrefix("cotalctl_plane_", registry))
	return metrics{
		add.NewCounterVec(prometheus.CounterOpts{Name: "calls_total", Help: "Answered calls."}, []string{"route", "code"}),
		add.NewHistogramVec(prometheus.HistogramOpts{Name: "duration_seconds", Help: "Time from a call to its answer."}, []string{"route"}),
		add.NewGaugeVec(prometheus.GaugeOpts{Name: "sweep_failing", Help: "1 if the last sweep left work unfinished."}, []string{"sweep"}),
	}
}

// call describes one request. Handlers get it from their context.
type call struct {
	route string
	token string // the caller's token or secret
	proof string // alternatively, the caller's signature over body
	body  []byte
	attrs []any // attributes for the call's log line
}

type callKey struct{}

func callOf(ctx context.Context) *call { return ctx.Value(callKey{}).(*call) }

// note adds attributes to the call's log line.
func note(ctx context.Context, attrs ...any) { callOf(ctx).attrs = append(callOf(ctx).attrs, attrs...) }

// answer runs a call, logs it and counts it. The call continues even if the client disconnects.
func (s *Server) answer(c *call, handle func(context.Context) error) (failure *api.Error) {
	if !s.calls.TryRLock() {
		return &api.Error{Code: api.Unavailable, Message: "the plane is stopping"}
	}
	defer s.calls.RUnlock()
	ctx, cancel := context.WithTimeout(context.WithValue(s.life, callKey{}, c), api.CallTime)
	defer cancel()
	began, level, message, code := time.Now(), slog.LevelInfo, "answered", "ok"
	if strings.HasPrefix(c.route, api.RoomRoutes) || c.route == string(api.OwnAllowance) { // members' messages cause these
		level = slog.LevelDebug
	}
	err := ctx.Err()
	if err == nil {
		err = handle(ctx)
	}
	if err != nil {
		failure = failureOf(err)
		if ctx.Err() != nil && !undecided(failure) { // a read that the refusal rests on may have been cut short
			failure = &api.Error{Code: api.Unavailable, Message: "the plane was interrupted: " + failure.Message, Hint: "run this again"}
		}
		level, message, code = slog.LevelWarn, "declined", failure.Code
		note(ctx, "code", code, "detail", fmt.Sprintf("%.2048s", problem.Redact(err.Error())))
	}
	took := time.Since(began)
	s.metrics.calls.WithLabelValues(c.route, code).Inc()
	s.metrics.duration.WithLabelValues(c.route).Observe(took.Seconds())
	s.log.Log(ctx, level, message, append([]any{"route", c.route, "took_us", took.Microseconds()}, c.attrs...)...)
	return failure
}

func (s *Server) asOperator(r *http.Request, handle func(context.Context) error) *api.Error {
	if strings.HasPrefix(r.URL.Path, "/v1/endpoint/") {
		defer s.noteRegistration()
	}
	return s.answer(&call{route: r.URL.Path}, handle)
}

// Registered returns a channel that is closed after the operator's next call about endpoints, or a registration that was resumed.
func (s *Server) Registered() <-chan struct{} { return *s.registered.Load() }

func (s *Server) resumeRegistrations(ctx context.Context) error {
	before := s.registrar.Resumed()
	err := s.registrar.Resume(ctx)
	if err != nil || s.registrar.Resumed() != before {
		s.noteRegistration()
	}
	return err
}

func (s *Server) noteRegistration() {
	if old := s.registered.Swap(new(make(chan struct{}))); old != nil {
		close(*old)
	}
}

func (s *Server) asHolder(r *http.Request, handle func(context.Context) error) *api.Error {
	failure := s.answer(callFrom(r), handle)
	if failure != nil && failure.Status() >= http.StatusInternalServerError { // hide the text, which may name servers and files
		return &api.Error{Code: failure.Code, Message: "the plane cannot finish this now", Hint: "try again; the plane's log has the cause"}
	}
	return failure
}

// failureOf converts an error into an API error with a code and a hint.
func failureOf(err error) *api.Error {
	if failure, ok := errors.AsType[*api.Error](err); ok {
		return failure
	}
	if refusal, ok := errors.AsType[*identity.Refusal](err); ok { // the details of a refusal go only to the log
		code := map[string]string{identity.Expired: api.Expired, identity.KeysUnavailable: api.Unavailable}[refusal.Reason]
		return &api.Error{Code: cmp.Or(code, api.Unauthenticated), Message: "the token is refused: " + refusal.Reason,
			Hint: "get a new one; the plane's log has the details"}
	}
	if refusal, ok := errors.AsType[*registration.Refusal](err); ok {
		return &api.Error{Code: string(refusal.Code), Message: err.Error(), Hint: refusal.Hint}
	}
	if refusal, ok := errors.AsType[*ep.Error](err); ok {
		return &api.Error{Code: string(refusal.Code), Message: refusal.Message}
	}
	failure := &api.Error{Code: string(cotal.CodeOf(err)), Message: err.Error(), Hint: cotal.HintOf(err)}
	switch {
	case errors.Is(err, evictor.ErrUnavailable):
		failure.Hint = "start cotalctl plane evictor; the plane then finishes the operation by itself"
	case errors.Is(err, cotal.ErrUnfinished):
		failure.Hint = cmp.Or(failure.Hint, "the plane keeps trying; every server must answer, which cotalctl doctor checks")
	}
	if errors.Is(err, context.Canceled) {
		failure.Code, failure.Hint = api.Unavailable, "the plane is stopping; run this again when it is back"
	}
	return failure
}

// undecided reports whether an error says only that the plane could not find out. Nothing may be concluded from it.
func undecided(err error) bool {
	return err != nil && failureOf(err).Status() >= http.StatusInternalServerError
}

// badRequest converts an error of the compiler or the minter into a bad request, and keeps its hint. A key that cannot be read or used
// is no fault of the request.
func badRequest(err error) error {
	_, unsigned := errors.AsType[*signer.AgentError](err)
	_, unread := errors.AsType[*fs.PathError](err)
	if unsigned || unread {
		return api.Errorf(api.Unavailable, exit.Advice(err), "%v", err)
	}
	hint := ""
	var problems problem.Problems
	var hinted interface{ Hint() string }
	if errors.As(err, &problems) {
		hint = problems[0].Hint
	} else if errors.As(err, &hinted) {
		hint = hinted.Hint()
	}
	return api.Errorf(api.BadRequest, hint, "%v", err)
}

// callFrom extracts a caller's token or proof from a request. The body remains readable.
func callFrom(r *http.Request) *call {
	c := &call{route: r.URL.Path, attrs: []any{"from", r.RemoteAddr}}
	if scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") {
		c.token = token
	} else if strings.EqualFold(scheme, exchange.ProofScheme) {
		c.proof = token
		c.body, _ = io.ReadAll(io.LimitReader(r.Body, api.MaxRequest+1)) // a truncated body fails the signature check
		r.Body = io.NopCloser(bytes.NewReader(c.body))
	}
	return c
}
