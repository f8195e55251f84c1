package cotal

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// maxStrays limits the length of Unexpected, Duplicate and Late in [Gathered].
const maxStrays = 1024

// Answer is one incarnation's reply to a scatter: a result, or an error.
type Answer struct {
	By    ep.Incarnation  `json:"by"`
	Data  json.RawMessage `json:"data,omitzero"`
	Error *Error          `json:"error,omitzero"`
}

// Gathered is the result of a scatter (§13.5). Each expected instance is in one of Answers, Missing and Churned.
type Gathered struct {
	Answers []Answer         `json:"answers"` // sorted by instance, as are Missing and Churned
	Missing []ep.Incarnation `json:"missing"` // no answer in time
	Churned []ep.Incarnation `json:"churned"` // restarted or re-registered during the call, so it may have missed the request

	Unexpected []Answer `json:"unexpected"` // answers from instances that were not ready when the registry was read
	Duplicate  []Answer `json:"duplicate"`  // further answers from an incarnation that has already answered
	Late       []Answer `json:"late"`       // answers from missing instances, received while the registry was read again
}

// Complete reports whether every expected instance has answered. An answer may still be an error.
func (g *Gathered) Complete() bool { return len(g.Missing)+len(g.Churned) == 0 }

// Scatter calls every instance, and waits for those that the registry lists as ready. It reserves the last tenth of its time, at
// most a second, to read the registry again; if that fails, it returns what it has gathered together with an error.
func (e *Endpoint) Scatter(ctx context.Context, command string, args any, opts ...CallOption) (*Gathered, error) {
	call, c, err := e.prepareCall(command, args, opts)
	if err != nil {
		return nil, err
	} else if call.Instance != "" || call.Bind != nil {
		return nil, declined(ep.BadRequest, "a scatter cannot have an instance or a bind")
	}
	ctx, cancel := rail.Bounded(ctx)
	defer cancel()
	s := &scatter{command: c, answers: map[string]Answer{}, churned: map[string]bool{}, heard: map[ep.Incarnation]bool{}}
	if s.frozen, err = e.instances(ctx); err != nil {
		return nil, declined(ep.FailedPrecondition, "the registry of %s cannot be read: %v", e.Name, err)
	}
	if maps.DeleteFunc(s.frozen, func(_ string, i instance) bool { return !i.live }); len(s.frozen) == 0 {
		return nil, declined(ep.FailedPrecondition, "the registry has no instance of %s that is ready", e.Name)
	}
	call.Rail = ep.All
	g, err := s.run(ctx, e, call)
	return g, ep.AsReceived(err)
}

// scatter classifies the answers to one request.
type scatter struct {
	Gathered
	command *ep.Command
	frozen  map[string]instance
	answers map[string]Answer
	churned map[string]bool
	heard   map[ep.Incarnation]bool // expected incarnations that have answered
	closed  bool                    // once set, first answers count as late
}

func (s *scatter) run(ctx context.Context, e *Endpoint, call rail.Call) (*Gathered, error) {
	deadline, _ := ctx.Deadline()
	cutoff := time.After(time.Until(deadline) - min(time.Until(deadline)/10, time.Second))
	listening, stop := context.WithCancel(ctx)
	defer stop()
	answers, reread := e.gather(listening, call), make(chan error, 1)
	var now map[string]instance
	for over := false; ; {
		select {
		case a := <-answers:
			if a.By.Instance != "" {
				s.add(a)
			} else if over = true; a.Error.Outcome == ep.NotExecuted && a.Error.Code != ep.Unavailable {
				return nil, a.Error
			}
		case <-cutoff:
			over = true
		case err := <-reread:
			return s.result(now, err)
		}
		if !s.closed && (over || len(s.answers) == len(s.frozen)) {
			s.closed = true
			go func() {
				var err error
				now, err = e.instances(ctx)
				reread <- err
			}()
		}
	}
}

// gather sends the request and returns the answers. One with an empty By is the last, and says why no more can come.
func (e *Endpoint) gather(ctx context.Context, call rail.Call) <-chan Answer {
	answers := make(chan Answer)
	go func() {
		for answer, err := range e.conn.caller.Gather(ctx, call) {
			failure, _ := errors.AsType[*Error](err)
			select {
			case answers <- Answer{answer.By, answer.Data, cmp.Or(failure, answer.Error)}:
			case <-ctx.Done():
				return
			}
		}
	}()
	return answers
}

func (s *scatter) add(a Answer) {
	if a.Error == nil {
		a.Error, _ = errors.AsType[*Error](decodeResult(s.command, a.Data, nil))
	}
	if a.Error != nil {
		a.Data, a.Error.Received = nil, true
	}
	stray := func(list *[]Answer) {
		if len(*list) < maxStrays {
			*list = append(*list, a)
		}
	}
	switch want, expected := s.frozen[a.By.Instance]; {
	case !expected:
		stray(&s.Unexpected)
	case a.By.Epoch != want.epoch:
		s.churned[a.By.Instance] = true
	case s.heard[a.By]:
		stray(&s.Duplicate)
	case s.closed:
		s.heard[a.By] = true
		stray(&s.Late)
	default:
		s.heard[a.By], s.answers[a.By.Instance] = true, a
	}
}

// result compares the instances expected at the start with the current registry.
func (s *scatter) result(now map[string]instance, unreadable error) (*Gathered, error) {
	for _, id := range slices.Sorted(maps.Keys(s.frozen)) {
		was, is := s.frozen[id], now[id]
		answer, answered := s.answers[id]
		switch expected := (ep.Incarnation{Instance: id, Epoch: was.epoch}); {
		case is.revision > was.revision || !answered && (s.churned[id] || is.epoch > was.epoch):
			s.Churned = append(s.Churned, expected)
		case answered:
			s.Answers = append(s.Answers, answer)
		default:
			s.Missing = append(s.Missing, expected)
		}
	}
	if unreadable != nil {
		return &s.Gathered, ep.Errorf(ep.FailedPrecondition, ep.Unknown, "the registry cannot be read again, so a restart may go unnoticed: %v", unreadable)
	}
	return &s.Gathered, nil
}
