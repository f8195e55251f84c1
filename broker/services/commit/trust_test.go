//go:build integration

package commit_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// These tests cover the signed artifacts: handles, traits, guards, payments and receipts.

func TestBeforeTheEffect(t *testing.T) {
	inOneSpace(t, map[string]func(*testing.T, *cotaltest.Space){"a handle narrows": testAttenuation,
		"a guard must allow": testGuardAnswers, "a payment is verified and used once": testPayments})
}

// declare changes the declarations of some commands.
func declare(change func(*ep.Declaration), commands ...string) func(*ep.Definition) {
	return func(def *ep.Definition) {
		for i := range def.Commands {
			for _, name := range commands {
				if def.Commands[i].Name == name {
					change(&def.Commands[i].Declaration)
				}
			}
		}
	}
}

func priced(commands ...string) func(*ep.Definition) {
	return declare(func(d *ep.Declaration) { d.Priced = true }, commands...)
}

// counter counts effects.
type counter struct{ atomic.Int32 }

func (c *counter) handle(ctx context.Context, r *cotal.Request) (any, error) {
	c.Add(1)
	return double(ctx, r)
}

func (c *counter) all() handlers {
	return handlers{"build": c.handle, "coach": c.handle, "note": c.handle, "job": c.handle, "ping": c.handle}
}

// gives checks the code and outcome of err, or "ok", and the number of effects since the last check.
func (c *counter) gives(t *testing.T, what string, err error, want string) {
	t.Helper()
	got := verdictOf(err)
	if effects := c.Swap(0); got != want || (effects == 1) != (want == "ok") || effects > 1 {
		t.Errorf("%s: got %s (%v) and %d effects, want %s", what, got, err, effects, want)
	}
}

func verdictOf(err error) string {
	if failure, ok := errors.AsType[*cotal.Error](err); ok {
		return fmt.Sprint(failure.Code, " ", failure.Outcome)
	} else if err != nil {
		return err.Error()
	}
	return "ok"
}

const denied = "permission-denied not-executed"

// try runs a command of any class to its end.
func (w *world) try(command string, opts ...cotal.CallOption) error {
	if command == "ping" {
		return w.e.Call(w.ctx, command, 2, nil, opts...)
	}
	s, err := w.e.Submit(w.ctx, command, 2, opts...)
	if err != nil {
		return err
	}
	return s.Result(w.ctx, nil)
}

// acceptPaid accepts proofs of the form "paid:<payment>", ignoring case.
func acceptPaid(_ context.Context, _ *cotal.Request, proof string) (string, error) {
	if payment, ok := strings.CutPrefix(strings.ToLower(proof), "paid:"); ok {
		return payment, nil
	}
	return "", errors.New("the bank does not know it")
}

func (w *world) sell(creds []byte, all handlers, opts ...cotal.Option) *instance {
	w.t.Helper()
	i := w.open(creds, all, opts...)
	i.VerifyPayments(acceptPaid)
	return w.run(i)
}
