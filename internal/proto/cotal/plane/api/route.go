// Package api has the routes of a running authority plane and their client. It is JSON over HTTP: the operator uses a socket in the space
// directory, and users use HTTPS. Start in route.go.
package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
)

// MaxRequest bounds the body of a request, in bytes.
const MaxRequest = 1 << 20

// Route is the path of a POST request, with the types of its body and its answer.
type Route[In, Out any] string

// Codes of §13.3 that the transport and the process use themselves.
const (
	BadRequest         = "bad-request"
	Unauthenticated    = "unauthenticated"
	PermissionDenied   = "permission-denied"
	NotFound           = "not-found"
	Conflict           = "conflict"
	Expired            = "expired"
	FailedPrecondition = "failed-precondition"
	Unavailable        = "unavailable"
	Internal           = "internal"
)

// Error is the body of every answer whose status is not 200.
type Error struct {
	Code    string `json:"code"`
	Message string `json:"message"`
	Hint    string `json:"hint,omitempty"`
}

// Errorf makes an *Error.
func Errorf(code, hint, format string, args ...any) error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...), Hint: hint}
}

func (e *Error) Error() string { return e.Code + ": " + e.Message }

// Status is the HTTP status of the answer.
func (e *Error) Status() int {
	switch e.Code {
	case BadRequest:
		return http.StatusBadRequest
	case Unauthenticated:
		return http.StatusUnauthorized
	case NotFound:
		return http.StatusNotFound
	case Conflict, FailedPrecondition, "already-exists":
		return http.StatusConflict
	case Unavailable, "deadline-exceeded", "cancelled":
		return http.StatusServiceUnavailable
	case Internal:
		return http.StatusInternalServerError
	}
	return http.StatusForbidden
}

// Mux serves routes.
type Mux struct {
	http.ServeMux
	// Around runs each call: it authenticates, logs, and turns the error into the answer.
	Around func(r *http.Request, call func(context.Context) error) *Error
}

// Handle serves the route. A body with an unknown field is refused.
func (route Route[In, Out]) Handle(mux *Mux, handler func(context.Context, In) (Out, error)) {
	mux.HandleFunc("POST "+string(route), func(w http.ResponseWriter, r *http.Request) {
		var answer any
		failure := mux.Around(r, func(ctx context.Context) (err error) {
			var in In
			if err := Decode(http.MaxBytesReader(w, r.Body, MaxRequest), &in); err != nil {
				return Errorf(BadRequest, "send one JSON object", "the body: %.200v", err)
			}
			answer, err = handler(ctx, in)
			return err
		})
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		if failure != nil {
			w.WriteHeader(failure.Status())
			answer = failure
		}
		_ = json.NewEncoder(w).Encode(answer) // fails only if the client has disconnected
	})
}

// Decode reads one JSON object without unknown fields. An empty body is an empty object.
func Decode(body io.Reader, into any) error {
	decoder := json.NewDecoder(body)
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(into); err != nil && err != io.EOF {
		return err
	}
	if _, err := decoder.Token(); err != io.EOF {
		return errors.New("there is more text after the JSON object")
	}
	return nil
}
