// Package journal stores the state of a workflow run on the broker (§14): its record, its journal of steps, and its answers, notices
// and migrations. Entries are opaque JSON, so the caller chooses the workflow language.
//
// [Open] needs a connection with the profile run-records, and [Run.Activate] one with run-driver. Every call waits for an unreachable
// broker, so give each context a deadline.
package journal

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Errors that callers branch on.
var (
	ErrNotFound   = errors.New("there is no such record")
	ErrConflict   = errors.New("a different record is already stored")
	ErrPins       = errors.New("the run is pinned to other values")
	ErrCorrupt    = errors.New("the stored data is corrupt")
	ErrTruncated  = errors.New("the journal has lost its tail")
	ErrFinished   = errors.New("the run has finished")
	ErrLive       = errors.New("the run has not finished")
	ErrLease      = errors.New("the lease is not the run's newest")
	ErrStale      = errors.New("the replay is stale: forget its records and replay again")
	ErrSuperseded = errors.New("another driver has taken over")
	ErrStopped    = errors.New("the driver has stopped")
)

var (
	// An id has no '_', which separates the run from the takeover in the name of the replay's durable.
	idForm       = lazy.Regexp(`^[A-Za-z0-9-]{1,64}$`)
	endpointForm = lazy.Regexp(`^[a-z0-9-]+(\.[a-z0-9-]+)*$`)
)

// NewTakeoverID returns a new takeover id, for the service that issues a driver's lease and credential.
func NewTakeoverID() string { return rand.Text() }

func now() int64 { return time.Now().UnixMilli() }

// Records are the records of one endpoint's runs.
type Records struct {
	space    ep.Space
	endpoint string // in the form of [ep.Token]
	bucket   store.Store
}

// Open returns the records of an endpoint. nc must have the profile run-records for that endpoint. Open does not contact the broker.
func Open(nc *nats.Conn, space ep.Space, endpoint string) (*Records, error) {
	if !endpointForm().MatchString(endpoint) {
		return nil, fmt.Errorf("%.80q is not the name of an endpoint", endpoint)
	}
	return &Records{space, ep.Token(endpoint), store.Bucket(nc, space.Bucket("records"))}, nil
}

// Pins are the settings that decide which effects a run performs (§14.3). Each is an explicit value; none means "use the default".
type Pins struct {
	Seed            string `json:"seed"`
	StartedAt       int64  `json:"startedAt"`
	YieldEvery      uint64 `json:"yieldEvery"`
	StepBudget      uint64 `json:"stepBudget"`
	EffectCeiling   uint64 `json:"effectCeiling"`
	LanguageVersion string `json:"languageVersion"`
}

func (p Pins) admit(want Pins) bool {
	return p.LanguageVersion == want.LanguageVersion && agrees(p.Seed, want.Seed) && agrees(p.StartedAt, want.StartedAt) &&
		agrees(p.YieldEvery, want.YieldEvery) && agrees(p.StepBudget, want.StepBudget) && agrees(p.EffectCeiling, want.EffectCeiling)
}

func agrees[T comparable](pinned, want T) bool {
	var none T
	return want == none || want == pinned
}

type runSpec struct {
	V         int    `json:"v"`
	Run       string `json:"run"`
	Pins      Pins   `json:"pins"`
	CreatedAt int64  `json:"createdAt"`
}

// Run is a run whose spec is stored.
type Run struct {
	records  *Records
	spec     runSpec
	revision uint64 // revision of the spec record
}

// ID returns the id that [Records.Start] has minted.
func (r *Run) ID() string { return r.spec.Run }

// Pins returns the stored pins, which the program must run under.
func (r *Run) Pins() Pins { return r.spec.Pins }

func (r *Run) key(kind string, more ...string) string {
	return ep.Join(append([]string{kind, r.records.endpoint, r.ID()}, more...)...)
}

func (r *Run) subject() string { return r.records.space.Subject("wfj", r.ID()) }

func (r *Run) stream() string { return r.records.space.Stream("WFJ") }

// Start mints a run id and stores the run's spec. A fork is started in the same way.
func (s *Records) Start(ctx context.Context, pins Pins) (*Run, error) {
	return s.start(ctx, rand.Text(), pins)
}

func (s *Records) start(ctx context.Context, id string, pins Pins) (*Run, error) {
	if pins.LanguageVersion == "" {
		return nil, errors.New("the pins have no language version")
	}
	r := &Run{records: s, spec: runSpec{1, id, pins, now()}}
	data, err := encode(r.spec)
	if err != nil {
		return nil, err
	}
	stands, err := s.bucket.Create(ctx, r.key("run", "spec"), data)
	if err != nil {
		return nil, err
	} else if !bytes.Equal(stands.Data, data) {
		return nil, fmt.Errorf("run %s: %w", id, ErrConflict)
	}
	r.revision = stands.Seq
	return r, nil
}

// Resume reads a run's spec. It returns [ErrPins] if want has another language version, or if one of its non-zero values differs.
func (s *Records) Resume(ctx context.Context, id string, want Pins) (*Run, error) {
	if !idForm().MatchString(id) {
		return nil, fmt.Errorf("%.80q is not a run id", id)
	}
	spec, revision, err := get[runSpec](ctx, s, ep.Join("run", s.endpoint, id, "spec"))
	switch {
	case err != nil:
		return nil, err
	case spec.Run != id:
		return nil, fmt.Errorf("run %s: %w: its spec names another run", id, ErrCorrupt)
	case !spec.Pins.admit(want):
		return nil, fmt.Errorf("run %s: %w", id, ErrPins)
	}
	return &Run{s, spec, revision}, nil
}

// State is what a run is doing.
type State string

// A released run has no result, and can be activated again. Completed and Failed are final.
const (
	Running   State = "running"
	Released  State = "released"
	Completed State = "completed"
	Failed    State = "failed"
)

func (s State) final() bool { return s == Completed || s == Failed }

// Status is the half of a run's record that its drivers write.
type Status struct {
	V                    int    `json:"v"`
	ObservedSpecRevision uint64 `json:"observedSpecRevision"`
	State                State  `json:"state"`
	Holder               string `json:"holder"`
	Epoch                uint64 `json:"epoch"`
	FencingToken         uint64 `json:"fencingToken"`
	JournalHigh          uint64 `json:"journalHigh"` // the highest ordinal that the journal is known to have reached
	At                   int64  `json:"at"`
}

// Status returns the run's status. It is zero until a driver has activated.
func (r *Run) Status(ctx context.Context) (Status, error) {
	e, err := r.records.bucket.Get(ctx, r.key("run", "status"))
	if err != nil {
		return Status{}, err
	}
	return r.parseStatus(e)
}

func (r *Run) parseStatus(e store.Entry) (Status, error) {
	if e.Seq == 0 {
		return Status{}, nil
	}
	s, err := decodeEntry[Status](e)
	if err == nil && (s.ObservedSpecRevision != r.revision || s.State != Running && s.State != Released && !s.State.final()) {
		return Status{}, fmt.Errorf("%s: %w: its state is unknown, or the spec was rewritten", e.Key, ErrCorrupt)
	}
	return s, err
}

// Purge removes the journal of a finished run, over a connection of the profile run-purger. The records stay.
func (r *Run) Purge(ctx context.Context, purger *nats.Conn) error {
	status, err := r.Status(ctx)
	if err != nil {
		return err
	} else if !status.State.final() {
		return fmt.Errorf("run %s: %w", r.ID(), ErrLive)
	}
	body := fmt.Appendf(nil, `{"filter":%q}`, r.subject())
	return store.Request(ctx, purger, &nats.Msg{Subject: "$JS.API.STREAM.PURGE." + r.stream(), Data: body}, nil)
}
