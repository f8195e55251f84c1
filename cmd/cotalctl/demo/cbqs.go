package demo

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/broker/cbqs/refchain"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/proto/cbqs/cbqsd"
	"github.com/cotalctl/cotalctl/wire/cbqs"
	"github.com/cotalctl/cotalctl/wire/cbqs/dial"
)

// cbqsDemo has a provider with two instances, a chain, and one stream. Holders reach the provider only over the network.
type cbqsDemo struct {
	*demo
	chain           *refchain.Server
	writer, standby *cbqsd.Instance
	policy          dial.Policy
	provider, admin ed25519.PrivateKey
	stream          cbqs.ID
	last            uint64 // the last sequence that was acknowledged
	evidence        []byte
}

// RunCBQS is [Run] for the Cowboy Queue System.
func RunCBQS(env *space.Env, text io.Writer) (*Document, error) {
	return play(env, text, func(base *demo) error {
		d := &cbqsDemo{demo: base, provider: newKey(), admin: newKey()}
		ctx, cancel := context.WithTimeout(env.Context, time.Minute)
		defer cancel()
		if err := d.startProvider(ctx); err != nil {
			return err
		}
		return d.attempt(ctx, d.produce, d.produceOverNATS, d.work, d.takeOver, d.audit)
	})
}

// refusedBy records a request that the provider must refuse with the code want.
func (d *cbqsDemo) refusedBy(want cbqs.Code, tried string, err error) {
	d.line("refused", tried, cmp.Or(err, errors.New("it was accepted")).Error(), errors.Is(err, want))
}

// stored checks that an append got the next sequence.
func (d *cbqsDemo) stored(sequence uint64, err error) error {
	if d.last++; err == nil && sequence != d.last {
		return fmt.Errorf("the sequence is %d instead of %d", sequence, d.last)
	}
	return err
}

func (d *cbqsDemo) produce(ctx context.Context) error {
	d.step("2. An owner creates a stream and signs grants")
	if err := d.createStream(); err != nil {
		return err
	}
	producer, err := d.open(ctx, cbqs.VerbAppend)
	if err != nil {
		return err
	}
	for _, payload := range []string{"pay Alice 10", "pay Bob 20"} {
		if err := d.stored(producer.Append(ctx, 0, []byte(payload))); err != nil {
			return err
		}
	}
	d.accepted("a producer with the verb append proves its key and sends 2 records",
		fmt.Sprintf("the stream %.10s… holds the sequences 1 to %d", d.stream, d.last), nil)
	_, err = producer.Subscribe(ctx, cbqs.OpenSubscription{Cursor: &cbqs.CursorSource{Lanes: cbqs.AnyScope(), Start: cbqs.At(1)}})
	d.refusedBy(cbqs.VerbDenied, "the producer reads the stream", err)
	return nil
}

// worker takes one record of a group at a time.
type worker struct {
	*client.Session
	records *client.Subscription
}

func (d *cbqsDemo) hire(ctx context.Context, group uint64) (w worker, err error) {
	if w.Session, err = d.open(ctx, cbqs.VerbConsume|cbqs.VerbAcknowledge); err == nil {
		w.records, err = w.SubscribeWindow(ctx, cbqs.OpenSubscription{Group: &cbqs.GroupSource{GroupID: group}}, 0)
	}
	return w, err
}

func (w worker) finish(ctx context.Context, n uint64) (sequences []uint64, err error) {
	for range n {
		record, err := w.records.Next(ctx)
		if err == nil {
			_, err = w.Do(ctx, &cbqs.Ack{Lease: *record.Lease})
		}
		if err != nil {
			return nil, err
		}
		sequences = append(sequences, record.Sequence)
	}
	return sequences, nil
}

func (d *cbqsDemo) createGroup(ctx context.Context) (uint64, error) {
	admin, err := d.open(ctx, cbqs.VerbGroupAdmin)
	if err != nil {
		return 0, err
	}
	created, err := admin.Do(ctx, &cbqs.CreateGroup{Config: cbqs.GroupConfig{Start: cbqs.At(1), VisibilityTimeoutMS: 30_000,
		MaxVisibilityMS: 30_000, MaxInFlight: 8, MaxInFlightPerHolder: 1, MaxAttempts: 3, RecordDeadlineMS: 600_000}})
	if err != nil {
		return 0, err
	}
	return created.(*cbqs.GroupCreated).GroupID, nil
}

func (d *cbqsDemo) work(ctx context.Context) error {
	d.step("3. Two workers share a group")
	group, err := d.createGroup(ctx)
	if err != nil {
		return err
	}
	a, errA := d.hire(ctx, group)
	b, errB := d.hire(ctx, group)
	if err := cmp.Or(errA, errB); err != nil {
		return err
	}
	held, err := a.records.Next(ctx)
	if err != nil {
		return err
	}
	others, err := b.finish(ctx, d.last-1)
	d.accepted("A and B take records, and only B acknowledges", fmt.Sprintf("A holds the lease of %d; B has finished %v", held.Sequence, others),
		check(err, !slices.Contains(others, held.Sequence), "B got the record that A holds"))
	if _, err := a.Do(ctx, &cbqs.Extend{Lease: *held.Lease, ExtendMS: 200}); err != nil {
		return err
	}
	again, err := b.finish(ctx, 1)
	d.accepted("A sets its lease to 200 ms, and falls silent", fmt.Sprintf("the lease expires, and B finishes %v", again),
		check(err, slices.Contains(again, held.Sequence), "B got another record"))
	return nil
}

func (d *cbqsDemo) takeOver(ctx context.Context) error {
	d.step("4. The writer stops, and the owner revokes all grants")
	began := time.Now()
	d.writer.Stop()
	if err := awaitRole(ctx, d.standby, cbqsd.Writer); err != nil {
		return err
	}
	took := time.Since(began)
	holder, err := d.open(ctx, cbqs.VerbAppend|cbqs.VerbReplay)
	if err != nil {
		return err
	}
	err = d.stored(holder.Append(ctx, 0, []byte(lastPayload)))
	d.accepted("a holder finds the other endpoint on the chain, and appends",
		fmt.Sprintf("the standby took over in %d ms, and goes on with the sequence %d", took.Milliseconds(), d.last), err)
	if err := d.fetch(ctx, holder); err != nil {
		return err
	}
	if err := d.chain.Submit(addressOf(d.admin), &cbqs.UpdateStream{StreamID: d.stream, BumpAuthorizationGeneration: true}).Err; err != nil {
		return err
	}
	err = await(ctx, func() bool {
		_, err := holder.Checkpoint(ctx, nil)
		return err != nil
	})
	d.refusedBy(cbqs.AuthorizationGenerationStale, "the holder saves the receipts and records; after the revocation it asks again",
		cmp.Or(err, holder.Err()))
	return nil
}
