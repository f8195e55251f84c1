package journal

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Answer is the payload of an answer to a checkpoint (§14.5). [Records.FileAnswer] sets V, ID and At.
type Answer struct {
	V        int             `json:"v"`
	Token    string          `json:"token"`
	ID       string          `json:"answerId"`
	Value    json.RawMessage `json:"value,omitzero"`
	Artifact string          `json:"artifact,omitzero"`
	By       string          `json:"by"` // the answerer, who may differ from the driver that presents the token
	At       int64           `json:"at"`
}

func (a Answer) id() (string, error) {
	named := map[string]any{"token": a.Token, "by": a.By, "value": a.Value, "artifact": nil}
	if a.Artifact != "" {
		named["artifact"] = a.Artifact
	}
	return digestID(named)
}

// FileAnswer stores an answer and returns its id. Call it before resuming the checkpoint with its token. A retry changes nothing.
func (s *Records) FileAnswer(ctx context.Context, a Answer) (id string, err error) {
	if !ep.ValidID(a.Token) || a.By == "" {
		return "", errors.New("an answer needs a checkpoint's token and an answerer")
	}
	a.V, a.At = 1, now()
	if a.ID, err = a.id(); err != nil {
		return "", err
	}
	stands, err := create(ctx, s, ep.Join("answer", s.endpoint, a.Token, a.ID), a)
	if err != nil {
		return "", err
	}
	return a.ID, stands.is(a.Token, a.ID)
}

// Answer reads the answer that a resumed checkpoint refers to. An empty id is an error.
func (s *Records) Answer(ctx context.Context, token, answerID string) (Answer, error) {
	if !ep.ValidID(token) || !ep.ValidID(answerID) {
		return Answer{}, errors.New("the settlement of a run's checkpoint must name its token and its answer")
	}
	a, _, err := get[Answer](ctx, s, ep.Join("answer", s.endpoint, token, answerID))
	if err != nil {
		return Answer{}, err
	}
	return a, a.is(token, answerID)
}

func (a Answer) is(token, id string) error {
	if derived, err := a.id(); err != nil || derived != id || a.ID != id || a.Token != token {
		return fmt.Errorf("answer %s: %w: its content does not match its id", id, ErrCorrupt)
	}
	return nil
}

// Notice is a fact that waits for the next turn of an agent.
type Notice struct {
	Step, Addressee string
	Fact            json.RawMessage
	At              int64

	key      string // without the suffix "spec" or "status"
	revision uint64
}

type noticeSpec struct {
	V         int             `json:"v"`
	Run       string          `json:"run"`
	Step      string          `json:"step"`
	Addressee string          `json:"addressee"`
	Fact      json.RawMessage `json:"fact"`
	At        int64           `json:"at"`
}

type consumption struct {
	V                    int    `json:"v"`
	ConsumedAt           int64  `json:"consumedAt"`
	By                   string `json:"by"`
	ObservedSpecRevision uint64 `json:"observedSpecRevision"`
}

// Notification is one notify step of a program.
type Notification struct {
	RequestID, Step string
	Addressees      []string
	Fact            json.RawMessage
	Bound           ep.Size // the language's bound on the fact
}

// Notify files one notice for each addressee, or none if the fact exceeds its bound. A retry files only the missing notices.
func (r *Run) Notify(ctx context.Context, n Notification) error {
	if size, err := ep.Measure(n.Fact); err != nil {
		return fmt.Errorf("the fact: %w", err)
	} else if !size.Within(n.Bound) {
		return fmt.Errorf("the fact has %s; the limit is %s", size, n.Bound)
	} else if n.RequestID == "" || slices.Contains(n.Addressees, "") {
		return errors.New("a notice needs a request id and an addressee")
	}
	for _, to := range n.Addressees {
		if err := r.notify(ctx, n, to); err != nil {
			return err
		}
	}
	return nil
}

func (r *Run) notify(ctx context.Context, n Notification, to string) error {
	id, err := digestID(map[string]string{"requestId": n.RequestID, "addressee": to})
	if err != nil {
		return err
	}
	key, err := r.noticeKey(to, id)
	if err != nil {
		return err
	}
	spec := noticeSpec{1, r.ID(), n.Step, to, n.Fact, now()}
	stands, err := create(ctx, r.records, key, spec)
	if stands.At = spec.At; err == nil && !same(stands, spec) {
		return fmt.Errorf("%s: %w", key, ErrConflict)
	}
	return err
}

func (r *Run) noticeKey(addressee, id string) (string, error) {
	to, err := digestID(map[string]string{"agent": addressee})
	return r.key("notice", to, id, "spec"), err
}

func same(a, b any) bool {
	x, errA := digestID(a)
	y, errB := digestID(b)
	return errA == nil && errB == nil && x == y
}

// Unconsumed yields the addressee's notices that no turn has consumed, oldest first. It stops after an error.
func (r *Run) Unconsumed(ctx context.Context, addressee string) iter.Seq2[Notice, error] {
	return func(yield func(Notice, error) bool) {
		pattern, err := r.noticeKey(addressee, "*")
		if err != nil {
			yield(Notice{}, err)
			return
		}
		for e, err := range r.records.bucket.List(ctx, pattern, 0) {
			n, consumed := Notice{}, false
			if err == nil {
				n, consumed, err = r.notice(ctx, e, addressee)
			}
			if !consumed && !yield(n, err) || err != nil {
				return
			}
		}
	}
}

func (r *Run) notice(ctx context.Context, e store.Entry, addressee string) (n Notice, consumed bool, err error) {
	spec, err := decodeEntry[noticeSpec](e)
	if err != nil {
		return n, false, err
	} else if spec.Run != r.ID() || spec.Addressee != addressee {
		return n, false, fmt.Errorf("%s: %w: it names another run or addressee", e.Key, ErrCorrupt)
	}
	n = Notice{spec.Step, spec.Addressee, spec.Fact, spec.At, strings.TrimSuffix(e.Key, ".spec"), e.Seq}
	if _, _, err = get[consumption](ctx, r.records, n.key+".status"); errors.Is(err, ErrNotFound) {
		return n, false, nil
	}
	return n, err == nil, err
}

// Consume records that the agent's turn by has consumed a notice from [Run.Unconsumed]. It returns [ErrConflict] if another turn did so
// first.
func (r *Run) Consume(ctx context.Context, n Notice, by string) error {
	if by == "" || !strings.HasPrefix(n.key, r.key("notice")+".") {
		return errors.New("consuming a notice needs a turn, and a notice from Unconsumed of this run")
	}
	stands, err := create(ctx, r.records, n.key+".status", consumption{1, now(), by, n.revision})
	if err == nil && stands.By != by {
		return fmt.Errorf("%w: %.80q has consumed the notice", ErrConflict, stands.By)
	}
	return err
}
