// Package registration registers the instances of endpoints (§13.7). It runs in the process of the authority plane, because a registration
// freezes the gates of its instances. register.go plans a registration, and intent.go carries it out.
//
// A registration first stores its intent in a field (the slot) of the endpoint's governance record (the head), and clears it at the end. So
// [Registrar.Resume] can finish it from any point. See docs/design/cotal.md#registration.
package registration

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"
	"golang.org/x/sync/semaphore"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Services is the principal of the trusted services. It serves the endpoints whose names have no dot.
var Services = wire.Principal{Owner: wire.OpenOwner, Actor: "manager"}

// Hosts is the principal under which the ledger has the credentials of host profiles. Its takeover revokes them all.
var Hosts = wire.Principal{Owner: wire.OpenOwner, Actor: "host_credentials"}

// Own reports whether the plane activates a principal by itself.
func Own(who wire.Principal) bool { return who == Services || who == Hosts }

// Durables creates and removes the durables of a user with the profile endpoint-serve. All methods must be idempotent.
type Durables interface {
	Check(params cotal.Params) error
	Provision(ctx context.Context, params cotal.Params) error
	Remove(ctx context.Context, params cotal.Params) error
}

// Registrar is the only writer of a space's registry. It is safe for concurrent use.
type Registrar struct {
	Space    ep.Space
	Plane    *cotal.Plane
	By       string // the principal of the plane's own connections
	Now      func() time.Time
	Registry *duty.Registry // used for all reads
	// Connect opens a connection with a new credential of a profile, in the profile's own account.
	Connect func(ctx context.Context, profile string, params cotal.Params) (*nats.Conn, error)

	OfEndpoint, OfInstance Durables // all durables that an instance needs, and the subset that belongs to it alone
	// Drain returns when no obligation of the endpoint is unresolved (§13.8). It is called while a new policy is staged.
	Drain func(ctx context.Context, endpoint string) error
	// TraitKey returns a key of the space's trait authority. The same generation must always give the same key.
	TraitKey func(generation int) (nkeys.KeyPair, error)

	domains sync.Map // maps a domain to its *semaphore.Weighted
	resumed uint64   // Resume has finished all registrations stored up to this revision
}

// Refusal is a permanent error: retrying does not change it.
type Refusal struct {
	Code          ep.Code
	Message, Hint string
}

func (r *Refusal) Error() string { return r.Message }

func refuse(code ep.Code, hint, format string, args ...any) error {
	return &Refusal{code, fmt.Sprintf(format, args...), hint}
}

// Weights of a domain's lock: exclusive for a registration, shared for takeovers and removals.
const exclusive, shared = 1 << 20, 1

func (r *Registrar) lock(ctx context.Context, endpoint string, weight int64) (unlock func(), err error) {
	stored, _ := r.domains.LoadOrStore(Domain(endpoint), semaphore.NewWeighted(exclusive))
	turn := stored.(*semaphore.Weighted)
	return func() { turn.Release(weight) }, turn.Acquire(ctx, weight)
}

// Head reads the governance record of an endpoint. It is the zero value if there is none.
func (r *Registrar) Head(ctx context.Context, endpoint string) (head ep.Govern, err error) {
	if !wire.ValidEndpoint(endpoint) {
		return head, refuse(ep.BadRequest, "", "the endpoint must be a name such as com.acme.dice, not %.80q", endpoint)
	}
	_, err = duty.Read(ctx, r.Registry.Records, ep.GovernKey(endpoint), &head)
	return head, err
}

// Heads returns all governance records, sorted by name. Those that only record a domain's owner have no contract.
func (r *Registrar) Heads(ctx context.Context) ([]ep.Govern, error) {
	heads, _, err := r.headsAfter(ctx, 0)
	return heads, err
}

func (r *Registrar) headsAfter(ctx context.Context, after uint64) (_ []ep.Govern, last uint64, err error) {
	heads := map[string]ep.Govern{}
	for e, err := range r.Registry.Records.List(ctx, "govern.*", after) {
		var head ep.Govern
		if err != nil {
			return nil, 0, err
		} else if err := ep.Unmarshal(e.Data, &head); err != nil {
			return nil, 0, fmt.Errorf("%s is damaged: %w", e.Key, err)
		}
		heads[e.Key], after = head, e.Seq
	}
	return slices.SortedFunc(maps.Values(heads), func(a, b ep.Govern) int { return strings.Compare(a.Endpoint, b.Endpoint) }), after, nil
}

// Resume finishes the registrations that were interrupted. Do not call it concurrently with itself.
func (r *Registrar) Resume(ctx context.Context) error {
	heads, last, err := r.headsAfter(ctx, r.resumed)
	for _, head := range heads {
		if head.Slot != nil {
			err = errors.Join(err, r.finishPending(ctx, head.Endpoint))
		}
	}
	if err == nil {
		r.resumed = last
	}
	return err
}

// Resumed returns the revision up to which [Registrar.Resume] has finished the registrations. Do not call the two concurrently.
func (r *Registrar) Resumed() uint64 { return r.resumed }

func (r *Registrar) finishPending(ctx context.Context, endpoint string) error {
	unlock, err := r.lock(ctx, endpoint, exclusive)
	if err != nil {
		return err
	}
	defer unlock()
	_, err = r.settledHead(ctx, endpoint)
	return err
}

// settledHead finishes any pending registration, and then returns the governance record. The caller must hold the domain's exclusive lock.
func (r *Registrar) settledHead(ctx context.Context, endpoint string) (ep.Govern, error) {
	head, err := r.Head(ctx, endpoint)
	if err != nil || head.Slot == nil {
		return head, err
	}
	var in intent
	if err := ep.UnmarshalClosed(head.Slot, &in); err != nil {
		return head, fmt.Errorf("the slot of %s is damaged: %w", ep.GovernKey(endpoint), err)
	}
	if err := r.carryOut(ctx, in); err != nil {
		return head, fmt.Errorf("the registration of %s is unfinished: %w", endpoint, err)
	}
	return r.Head(ctx, endpoint)
}

// noInstance is the placeholder id for a credential that writes no instance's record.
const noInstance = "00000000000000000000000000"

// write calls do with a connection that may write only the records of the endpoint and of that instance.
func (r *Registrar) write(ctx context.Context, endpoint, instance string, do func(records store.Store) error) error {
	nc, err := r.Connect(ctx, "registration", cotal.Params{"endpoint": endpoint, "instance": instance})
	if err != nil {
		return err
	}
	defer nc.Close()
	return do(store.Bucket(nc, r.Space.Bucket("records")))
}

// editHead applies change to an endpoint's governance record, and writes the record if it has changed.
func (r *Registrar) editHead(ctx context.Context, endpoint string, change func(*ep.Govern) error) error {
	return r.write(ctx, endpoint, noInstance, func(records store.Store) error {
		_, err := records.Edit(ctx, ep.GovernKey(endpoint), func(old store.Entry) ([]byte, error) {
			head := ep.Govern{Endpoint: endpoint}
			if old.Seq != 0 {
				if err := ep.Unmarshal(old.Data, &head); err != nil {
					return nil, fmt.Errorf("%s is damaged: %w", old.Key, err)
				}
			}
			if err := change(&head); err != nil {
				return nil, err
			}
			data, err := ep.Marshal(head)
			if slices.Equal(data, old.Data) {
				return nil, err
			}
			return data, err
		})
		return err
	})
}

// share locks an endpoint's domain in shared mode, finishes any pending registration of the endpoint, and returns its governance record.
func (r *Registrar) share(ctx context.Context, endpoint string) (head ep.Govern, unlock func(), err error) {
	for {
		if unlock, err = r.lock(ctx, endpoint, shared); err != nil {
			return head, nil, err
		}
		if head, err = r.Head(ctx, endpoint); err == nil && head.Slot == nil {
			return head, unlock, nil
		}
		if unlock(); err == nil {
			err = r.finishPending(ctx, endpoint)
		}
		if err != nil {
			return head, nil, err
		}
	}
}
