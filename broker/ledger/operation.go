package ledger

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// The states of an [Intent].
const (
	Running = "running"
	Done    = "done"
	Lost    = "lost"
)

// Intent is the entry that records an operation. The operation's first write creates it, and the last write sets its final state.
type Intent struct {
	ID     string          `json:"opId"`
	State  string          `json:"state"`
	Kind   string          `json:"kind"`
	Args   json.RawMessage `json:"args"`             // the arguments of Run
	Basis  json.RawMessage `json:"basis,omitempty"`  // the result of Kind.Begin
	Reason string          `json:"reason,omitempty"` // in the state Lost, the error that ended the operation
}

// Intents returns the [Family] for intents whose keys match pattern. Add it to the store's table.
func Intents(pattern string) Family {
	return Family{Pattern: pattern, Born: []string{Running}, Moves: map[string][]string{Running: {Done, Lost}}, Expires: true}
}

// Step is one part of an operation. Progress is not recorded: every attempt runs all steps in order, and each step checks the entries to see
// whether its work is already done.
type Step struct {
	Name string
	Done func(context.Context) (bool, error) // reports whether to skip Do; nil if Do is idempotent
	Do   func(context.Context) error
}

// Kind is one kind of operation. If Steps or a step returns an error that wraps [ErrAbandoned], the operation ends in the state Lost.
// After any other error the operation stays in the running state.
type Kind struct {
	// Begin, if set, runs before the intent is created and must not write. It can reject the operation, or return state that all attempts
	// share, such as a revision.
	Begin func(context.Context, Intent) (basis any, err error)
	// Steps is called once for each attempt.
	Steps func(context.Context, Intent) ([]Step, error)
}

// Operations runs multi-write operations so that they can be finished after a crash. It is safe for concurrent use.
type Operations struct {
	Store   *Store
	Pattern string // the keys of intents, with one * for the id, such as "stage.*.intent"
	Kinds   map[string]Kind
	Fence   *Row          // if set, every write of an intent carries this [Fence]
	Keep    time.Duration // how long a finished intent is kept, and so how long its id is recognized; 0 means forever
}

// Run starts or continues the operation with that id, and returns nil once it is done. Reusing an id with another kind or other arguments
// is [ErrConflict].
func (o *Operations) Run(ctx context.Context, id, kind string, args any) error {
	if !validToken(id) || strings.Count(o.Pattern, "*") != 1 {
		return fmt.Errorf("%w: the id %.80q does not fit %s", ErrKey, id, o.Pattern)
	}
	if o.Kinds[kind].Steps == nil {
		return fmt.Errorf("operation %s: unknown kind %q", id, kind)
	}
	encoded, err := json.Marshal(args)
	if err != nil {
		return fmt.Errorf("operation %s: %w", id, err)
	}
	return o.attempt(ctx, strings.Replace(o.Pattern, "*", id, 1), &Intent{ID: id, State: Running, Kind: kind, Args: encoded})
}

// Resume continues every running operation, oldest first. A failure does not stop the others. The error lists the operations that are still
// running and the intents that cannot be read.
func (o *Operations) Resume(ctx context.Context) error {
	var keys []string
	var errs []error
	for r, err := range o.Store.List(ctx, o.Pattern) {
		var in Intent
		if err == nil {
			err = r.Decode(&in)
		}
		if err != nil {
			errs = append(errs, err)
		} else if in.State == Running && !slices.Contains(keys, r.Key) {
			keys = append(keys, r.Key)
		}
	}
	for _, key := range keys {
		err := o.attempt(ctx, key, nil)
		if !errors.Is(err, ErrAbandoned) {
			errs = append(errs, err)
		}
		if errors.Is(err, ErrFenced) {
			break
		}
	}
	return errors.Join(errs...)
}

// attempt runs the operation at key. If asked is nil, it only resumes an existing one.
func (o *Operations) attempt(ctx context.Context, key string, asked *Intent) error {
	_, release, err := o.Store.turns.take(ctx, "operation "+key)
	if err != nil {
		return o.Store.fail(key, ErrUnavailable, err)
	}
	defer release()
	r, err := o.Store.update(ctx, key, func(r Row) ([]byte, error) {
		if r.Revision != 0 || asked == nil {
			return nil, nil
		}
		return o.begin(ctx, *asked)
	}, o.options(0)...)
	if err != nil && asked != nil && !errors.Is(err, ErrUnknown) {
		return unstored{err}
	} else if err != nil || r.Revision == 0 {
		return err
	}
	var in Intent
	switch err := r.Decode(&in); {
	case err != nil:
		return err
	case asked != nil && (in.Kind != asked.Kind || !bytes.Equal(in.Args, asked.Args)):
		return o.Store.fail(key, ErrConflict, nil)
	case in.State == Done:
		return nil
	case in.State == Lost:
		return abandoned(in.Reason)
	}
	return o.finish(ctx, r, in)
}

// unstored is the error of an attempt that has failed before its first write.
type unstored struct{ error }

func (u unstored) Unwrap() error      { return u.error }
func (unstored) Is(target error) bool { return target == ErrNotBegun }

// abandoned is the stored error of a lost operation.
type abandoned string

func (a abandoned) Error() string { return string(a) }
func (abandoned) Unwrap() error   { return ErrAbandoned }

func (o *Operations) begin(ctx context.Context, in Intent) ([]byte, error) {
	if begin := o.Kinds[in.Kind].Begin; begin != nil {
		basis, err := begin(ctx, in)
		if err != nil {
			return nil, err
		}
		if in.Basis, err = json.Marshal(basis); err != nil {
			return nil, err
		}
	}
	return json.Marshal(in)
}

func (o *Operations) finish(ctx context.Context, r Row, in Intent) error {
	result := o.steps(ctx, in)
	in.State = Done
	if result != nil {
		result = fmt.Errorf("%s %s: %w", in.Kind, in.ID, result)
		if !errors.Is(result, ErrAbandoned) {
			return result
		}
		in.State, in.Reason = Lost, result.Error()
	}
	if _, err := o.Store.Put(ctx, r.With(in), o.options(o.Keep)...); err != nil {
		return err
	}
	return result
}

func (o *Operations) steps(ctx context.Context, in Intent) error {
	plan := o.Kinds[in.Kind].Steps
	if plan == nil {
		return errors.New("this program does not know that kind of operation")
	}
	if o.Fence != nil { // check the fence by a read, because a resumed operation has made no fenced write yet
		if _, err := o.Store.current(ctx, *o.Fence); errors.Is(err, ErrLost) {
			return o.Store.fail(o.Fence.Key, ErrFenced, nil)
		} else if err != nil {
			return err
		}
	}
	steps, err := plan(ctx, in)
	if err != nil {
		return err
	}
	for _, step := range steps {
		done, err := false, ctx.Err()
		if err == nil && step.Done != nil {
			done, err = step.Done(ctx)
		}
		if err == nil && !done {
			err = step.Do(ctx)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", step.Name, err)
		}
	}
	return nil
}

func (o *Operations) options(ttl time.Duration) (options []Option) {
	if o.Fence != nil {
		options = append(options, Fence(*o.Fence))
	}
	if ttl > 0 {
		options = append(options, TTL(ttl))
	}
	return options
}
