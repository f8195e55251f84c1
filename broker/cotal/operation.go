package cotal

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/wire"
)

// Op identifies an operation. Asking again with the same Op and arguments continues it or repeats its answer.
type Op struct {
	ID string // drawn by whoever asks: 1 to 64 of A-Z a-z 0-9 _ -
	By string // who asks, as the caller has authenticated it. The id alone grants nothing: another By is refused.
}

// request is what an intent records of a call.
type request struct {
	By         string `json:"by"`
	Owner      string `json:"owner,omitempty"`
	Actor      string `json:"actor,omitempty"`
	UID        string `json:"lifecycleUid,omitempty"`
	Endpoint   string `json:"endpoint,omitempty"`
	Instance   string `json:"instanceId,omitempty"`
	Credential string `json:"credential,omitempty"` // the key of its row
	Handle     string `json:"handle,omitempty"`     // <issuerKeyId>.<id>
	Grants     Params `json:"grants,omitempty"`
}

func about(h wire.Holder) request {
	return request{Owner: h.Owner, Actor: h.Actor, UID: h.LifecycleUID}
}

// basis is what an operation found before its first write. Every attempt builds on it.
type basis struct {
	UID          string    `json:"lifecycleUid,omitempty"` // drawn by an activation
	HeadRevision uint64    `json:"headRevision,omitempty"` // of an activation's predecessor
	Generation   uint64    `json:"generation,omitempty"`
	Epoch        uint64    `json:"processEpoch,omitempty"`
	Revisions    Revisions `json:"revisions,omitzero"` // before a registration
}

// operation is one attempt at an intent.
type operation struct {
	p *Plane
	request
	id, kind string
	basis    basis
}

// Kinds of intent, beside those that gates name.
const (
	kindRevocation         = "revocation"
	kindInstanceTakeover   = "instance-" + rows.Takeover
	kindInstanceRetirement = "instance-" + rows.Retirement
)

func (p *Plane) kinds() map[string]ledger.Kind {
	return map[string]ledger.Kind{
		rows.Activation:        p.kind((*operation).beginActivation, (*operation).activation),
		rows.Takeover:          p.kind((*operation).beginTakeover, (*operation).takeover),
		rows.Retirement:        p.kind((*operation).beginRetirement, (*operation).retirement),
		kindRevocation:         p.kind((*operation).beginRevocation, (*operation).revocation),
		kindHandleRevocation:   p.kind((*operation).beginHandleRevocation, (*operation).handleRevocation),
		rows.Registration:      p.kind((*operation).beginRegistration, (*operation).registration),
		kindInstanceTakeover:   p.kind((*operation).beginInstance, (*operation).instanceTakeover),
		kindInstanceRetirement: p.kind((*operation).beginInstance, (*operation).instanceRetirement),
	}
}

// kind joins the two halves of an operation. begin refuses it or fills in its basis, and writes nothing.
func (p *Plane) kind(begin func(*operation, context.Context) error, steps func(*operation) []ledger.Step) ledger.Kind {
	return ledger.Kind{
		Begin: func(ctx context.Context, in ledger.Intent) (any, error) {
			o, err := p.operation(rows.Intent(in))
			if err == nil {
				err = begin(o, ctx)
			}
			if err != nil {
				return nil, notBegun{err}
			}
			return o.basis, nil
		},
		Steps: func(_ context.Context, in ledger.Intent) ([]ledger.Step, error) {
			o, err := p.operation(rows.Intent(in))
			if err != nil {
				return nil, err
			}
			return steps(o), nil
		},
	}
}

// notBegun marks the refusal of an operation that has written nothing.
type notBegun struct{ error }

func (n notBegun) Unwrap() error { return n.error }

func (p *Plane) operation(in rows.Intent) (*operation, error) {
	o := &operation{p: p, id: in.ID, kind: in.Kind}
	err := json.Unmarshal(in.Args, &o.request)
	if err == nil && in.Basis != nil {
		err = json.Unmarshal(in.Basis, &o.basis)
	}
	if err != nil {
		return nil, fmt.Errorf("intent %s: %w: %w", in.ID, ledger.ErrCorrupt, err)
	}
	return o, nil
}

// load reads the operation with that id.
func (p *Plane) load(ctx context.Context, id string) (*operation, error) {
	in, revision, err := get[rows.Intent](ctx, p.auth, "stage."+id+".intent")
	if err != nil {
		return nil, explain(err)
	} else if revision == 0 {
		return nil, refuse(NotFound, "there is no operation %s", id)
	}
	return p.operation(in)
}

// run starts or continues an operation.
func (p *Plane) run(ctx context.Context, op Op, kind string, r request) error {
	if !rows.ValidID(op.ID) {
		return refuse(BadRequest, "operation id, got %.80q, want 1 to 64 of A-Z a-z 0-9 _ -", op.ID)
	}
	if op.By == "" || len(op.By) > 256 {
		return refuse(BadRequest, "an operation must say who asks, in at most 256 bytes")
	}
	if err := p.held(); err != nil {
		return explain(err)
	}
	r.By = op.By
	err := p.ops.Run(ctx, op.ID, kind, r)
	if errors.Is(err, ledger.ErrFenced) {
		p.config.Claim.Fence(err)
	}
	if err == nil || errors.As(err, new(notBegun)) || errors.Is(err, ledger.ErrAbandoned) || errors.Is(err, ledger.ErrConflict) {
		return explain(err)
	}
	return explain(fmt.Errorf("%w: %w", ErrUnfinished, err))
}

func (o *operation) resume(ctx context.Context) error {
	return o.p.run(ctx, Op{o.id, o.By}, o.kind, o.request)
}

// lost ends an operation for good.
func lost(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ledger.ErrAbandoned, fmt.Sprintf(format, args...))
}

// parallel bounds the operations that are resumed, and the principals that are evicted, at one time. Each waits for seconds.
const parallel = 16

// Resume continues every unfinished operation, except registrations that wait for their executor. The error names those
// that still cannot finish. The plane is usable all the same; call Resume again later.
//
// It also proves the shape of both buckets again. After a failed proof the plane refuses until the shape is right.
func (p *Plane) Resume(ctx context.Context) error {
	if err := errors.Join(p.auth.Prove(ctx), p.records.Prove(ctx)); err != nil {
		return explain(err)
	}
	intents, err := p.config.Claim.ScanLedger(ctx, rows.Intents)
	if err != nil {
		return explain(fmt.Errorf("find unfinished operations: %w", err))
	}
	errs := make([]error, len(intents))
	var g errgroup.Group
	g.SetLimit(parallel)
	for i, r := range intents {
		g.Go(func() error {
			if err := p.resumeRow(ctx, r); !errors.Is(err, ledger.ErrAbandoned) {
				errs[i] = err
			}
			return nil
		})
	}
	return explain(errors.Join(g.Wait(), errors.Join(errs...)))
}

func (p *Plane) resumeRow(ctx context.Context, r ledger.Row) error {
	in, err := rows.Parse[rows.Intent](r)
	if err != nil || in.State == ledger.Done || in.State == ledger.Lost {
		return err
	}
	o, err := p.operation(in)
	if err != nil {
		return err
	}
	if waits, err := o.waitsForExecutor(ctx); err != nil || waits {
		return err
	}
	return o.resume(ctx)
}
