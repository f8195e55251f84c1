package delivery

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/internal/fair"
	"github.com/cotalctl/cotalctl/cotal/backlog"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// maxWaiting is how many copies may wait for one member. A principal that only posts never reads its own.
var maxWaiting uint64 = 100_000

// copyBytes is about what a stored copy takes besides its payload.
const copyBytes = 400

type amount struct{ count, bytes int64 }

func (a amount) plus(count, bytes int64) amount { return amount{a.count + count, a.bytes + bytes} }

// pile is what waits for one member. The broker tells only how many copies that is, so the fan-out remembers those that it has made.
type pile struct {
	copies  []copyOf // oldest first
	senders map[string]amount
	bytes   int64
	earlier amount // made before this process started; their bytes are an estimate
}

type copyOf struct {
	sender string
	bytes  int64
}

func (p *pile) count() uint64 { return uint64(len(p.copies)) + uint64(p.earlier.count) }

// budget decides which copies fit DLV. The lock copying guards it.
type budget struct {
	bound, used int64 // bytes; a bound of 0 is none
	members     int64
	shared      bool
	tight       bool // somebody may be at a limit, so the piles have been compared with the stream

	piles   map[string]*pile // by subject
	senders map[string]int64 // bytes
	known   amount
}

func (b *budget) pileOf(subject string) *pile {
	if b.piles[subject] == nil {
		b.piles[subject] = &pile{senders: map[string]amount{}}
	}
	return b.piles[subject]
}

// change adds a copy to the sums, or with the sign -1 takes it out.
func (b *budget) change(p *pile, c copyOf, sign int64) {
	b.known = b.known.plus(sign, sign*c.bytes)
	p.bytes += sign * c.bytes
	p.senders[c.sender] = p.senders[c.sender].plus(sign, sign*c.bytes)
	b.senders[c.sender] += sign * c.bytes
	if p.senders[c.sender].count == 0 {
		delete(p.senders, c.sender)
	}
	if b.senders[c.sender] == 0 {
		delete(b.senders, c.sender)
	}
}

func (b *budget) add(p *pile, c copyOf) {
	p.copies = append(p.copies, c)
	b.change(p, c, 1)
	b.used += c.bytes
}

// fits reports whether there is room for a copy. A sender may use half as much as is still free, and a member as much. Beyond that, a member
// still gets a little of each sender. So neither a flood nor a member that is away takes the room of the others.
func (b *budget) fits(p *pile, c copyOf) bool {
	own, free := p.senders[c.sender], b.bound-b.used-c.bytes
	switch {
	case !b.tight:
		return true
	case p.count() >= maxWaiting, b.shared && p.count()+uint64(own.count) >= maxWaiting:
		return false
	case b.bound == 0:
		return true
	case own.bytes+c.bytes <= free/(4*b.members), p.count() == 0 && free >= b.bound/4:
		return true
	}
	senderFits := !b.shared || b.senders[c.sender]+c.bytes <= free/2
	return senderFits && p.bytes+p.earlier.bytes+c.bytes <= free
}

// settle forgets the copies that are gone. Members read the oldest first.
func (b *budget) settle(state nats.StreamState) {
	for subject, p := range b.piles {
		gone := max(len(p.copies)-int(state.Subjects[subject]), 0)
		for _, c := range p.copies[:gone] {
			b.change(p, c, -1)
		}
		p.copies = p.copies[gone:]
		if state.Subjects[subject] == 0 {
			delete(b.piles, subject)
		}
	}
	each := max(int64(state.Bytes)-b.known.bytes, 0) / max(int64(state.Msgs)-b.known.count, 1)
	for subject, count := range state.Subjects {
		p := b.pileOf(subject)
		earlier := int64(count) - int64(len(p.copies))
		p.earlier = amount{earlier, earlier * each}
	}
}

// measure reads how full DLV is before some copies are stored. It asks what waits for each member only if that can matter.
func (s *service) measure(ctx context.Context, adding amount, gaps map[string]duty.Gap) error {
	var info nats.StreamInfo
	request := &nats.Msg{Subject: "$JS.API.STREAM.INFO." + s.Space.Stream("DLV")}
	if err := store.Request(ctx, s.conn, request, &info); err != nil {
		return err
	}
	b := &s.budget
	b.bound = s.shares.Bound(ctx)
	b.shared = b.bound > 0
	if info.Config.MaxBytes > 0 {
		b.bound = info.Config.MaxBytes
	}
	b.used, b.members = int64(info.State.Bytes), int64(max(info.State.Consumers, 1))
	large := b.bound > 0 && b.used+adding.bytes > b.bound/3
	b.tight = large || info.State.Msgs+uint64(adding.count) > maxWaiting/2 || anyUntold(gaps)
	outdated := b.known.count > 2*int64(info.State.Msgs)+4096
	if !b.tight && !outdated {
		return nil
	}
	lister := jsapi.NewLister(s.conn, s.Space.Stream("DLV"), store.Request)
	lister.Short = true
	info, err := lister.Subjects(ctx, ">")
	if errors.Is(err, jsapi.ErrManySubjects) { // the pile of any other member counts from its next copy on
		info.State.Subjects, err = lister.InParts(ctx, sorted.Keys(b.piles))
	}
	if err != nil {
		return err
	}
	b.settle(info.State)
	return nil
}

func anyUntold(gaps map[string]duty.Gap) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(gaps)), func(g duty.Gap) bool { return g.Untold > 0 })
}

// allowPosts holds a sender back until the fan-out has nearly caught up. Posts are copied in order, so a backlog delays those of everybody.
func (s *service) allowPosts(ctx context.Context, _ ep.Caller, want ep.Want) (ep.Allowance, error) {
	const patience = 250 * time.Millisecond
	lead := uint64(fanOutBatch / 2 / fair.Weight(want.Bytes))
	frontier, err := backlog.Frontier(ctx, s.conn, s.Space)
	for began := time.Now(); err == nil && s.reached.Load()+lead < frontier; {
		if time.Since(began) > patience {
			return ep.Allowance{Messages: min(want.Messages, fanOutBatch/4)}, nil
		}
		err = retry.Sleep(ctx, 2*time.Millisecond)
	}
	return ep.Allowance{Messages: want.Messages}, err
}
