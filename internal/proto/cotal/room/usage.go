package room

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// recordBytes is what a server stores for a message besides its subject, headers and payload.
const recordBytes = 34

// message is what the keeper remembers of a stored message.
type message struct {
	seq          uint64
	at           int64 // in epoch milliseconds
	size, header int32
}

// holdings has stored messages by subject, oldest first. A subject has one sender and one destination.
type holdings map[string][]message

func bytesOf(messages []message) (sum int64) {
	for _, m := range messages {
		sum += int64(m.size)
	}
	return sum
}

func (h holdings) bySender() map[string]int64 {
	used := map[string]int64{}
	for subject, messages := range h {
		used[routeOf(subject).sender] += bytesOf(messages)
	}
	return used
}

// route is what a subject says of its messages.
type route struct {
	sender string // owner.actor
	to     string // #channel, @owner.actor or %role
}

// routeOf returns the zero route for a subject that no member may publish on. It does not validate names, because junk takes room too.
func routeOf(subject string) route {
	t := strings.Split(subject, ".")
	switch {
	case len(t) >= 6 && t[2] == "chat":
		return route{t[3] + "." + t[4], "#" + strings.Join(t[5:], ".")}
	case len(t) == 7 && t[2] == "inst":
		return route{t[5] + "." + t[6], "@" + t[3] + "." + t[4]}
	case len(t) == 6 && t[2] == "svc":
		return route{t[4] + "." + t[5], "%" + t[3]}
	}
	return route{}
}

// literal reports whether a purge of the subject removes nothing else. A publisher may use the token "*", which a filter takes for a wildcard.
func literal(subject string) bool { return !strings.ContainsAny(subject, "*>") }

// filterOf returns the narrowest filter for a subject. As a wildcard, the token ">" would cover those that name the sender.
func filterOf(subject string) string {
	tokens := strings.Split(subject, ".")
	for i, token := range tokens {
		if token == ">" {
			tokens[i] = "*"
		}
	}
	return strings.Join(tokens, ".")
}

// level returns the highest amount to which the largest users can be cut, so that all fit into room.
func level(used map[string]int64, room int64) int64 {
	amounts := slices.Sorted(maps.Values(used))
	for i, amount := range amounts {
		if share := room / int64(len(amounts)-i); amount > share {
			return share
		}
		room -= amount
	}
	return slices.Max(append(amounts, 0))
}

// beyond returns the messages that must go so that no sender keeps more than most. They are the oldest of its largest subjects.
func (h holdings) beyond(most int64) holdings {
	subjects := map[string]map[string]int64{}
	for subject, messages := range h {
		sender := routeOf(subject).sender
		if subjects[sender] == nil {
			subjects[sender] = map[string]int64{}
		}
		subjects[sender][subject] = bytesOf(messages)
	}
	excess := holdings{}
	for _, used := range subjects {
		each, spare := level(used, most), most
		var cut []string
		for subject, left := range used {
			for n := 0; left > each; n++ {
				left -= int64(h[subject][n].size)
				excess[subject] = h[subject][:n+1]
			}
			if excess[subject] != nil {
				cut = append(cut, subject)
			}
			spare -= left
		}
		excess.reprieve(cut, spare)
	}
	return excess
}

// reprieve takes the last message of subjects out again, the newest first, as far as they fit into spare. Whole messages go, so a cut
// overshoots: with one message in each subject it would take all.
func (h holdings) reprieve(subjects []string, spare int64) {
	last := func(subject string) message { return h[subject][len(h[subject])-1] }
	slices.SortFunc(subjects, func(a, b string) int { return cmp.Compare(last(b).seq, last(a).seq) })
	for _, subject := range subjects {
		if size := int64(last(subject).size); size <= spare {
			spare -= size
			h[subject] = h[subject][:len(h[subject])-1]
		}
		if len(h[subject]) == 0 {
			delete(h, subject)
		}
	}
}

// usage is the keeper's copy of what a stream holds. It is read only when the stream is large or somebody asks, and then only what is new.
type usage struct {
	mu      sync.Mutex
	held    holdings
	scanned uint64    // the last sequence that was read
	created time.Time // of the stream, which a restore replaces
}

// refresh brings a usage of CHAT or DM up to date. The caller holds its lock.
func (k *Keeper) refresh(ctx context.Context, u *usage, stream string) error {
	info, err := countSubjects(ctx, k.inspector, k.name.Stream(stream), ">")
	unlisted := errors.Is(err, jsapi.ErrManySubjects)
	if err != nil && !unlisted {
		return err
	}
	if u.held == nil || !info.Created.Equal(u.created) || info.State.LastSeq < u.scanned {
		u.held, u.scanned, u.created = holdings{}, 0, info.Created
	}
	if u.scanned < info.State.LastSeq {
		if err := k.scan(ctx, u, stream, info.State.LastSeq); err != nil {
			return err
		}
	}
	if !unlisted {
		u.held.keepNewest(info.State.Subjects)
		return nil
	}
	var known uint64
	for _, messages := range u.held {
		known += uint64(len(messages))
	}
	if known <= info.State.Msgs {
		return nil
	}
	u.held = holdings{} // nothing tells which were removed
	u.scanned = 0
	return k.scan(ctx, u, stream, info.State.LastSeq)
}

// keepNewest forgets what the stream has removed. Limits and purges remove the oldest messages of a subject.
func (h holdings) keepNewest(counts map[string]uint64) {
	for subject, messages := range h {
		h[subject] = messages[max(len(messages)-int(counts[subject]), 0):]
		if len(h[subject]) == 0 {
			delete(h, subject)
		}
	}
}

// scan reads the headers of the messages up to last. It reads no payload.
func (k *Keeper) scan(ctx context.Context, u *usage, stream string, last uint64) error {
	reader := &store.Durable{Conn: k.watcher, Stream: k.name.Stream(stream), Name: "room_" + rand.Text(), MustAnswer: true}
	defer reader.Close()
	config := nats.ConsumerConfig{Name: reader.Name, HeadersOnly: true, DeliverPolicy: nats.DeliverByStartSequencePolicy,
		OptStartSeq: u.scanned + 1, AckPolicy: nats.AckNonePolicy, InactiveThreshold: 10 * time.Second, MemoryStorage: true, Replicas: 1}
	body, _ := json.Marshal(map[string]any{"stream_name": reader.Stream, "config": config}) // cannot fail: plain values
	name := reader.Stream + "." + reader.Name
	if err := store.Request(ctx, k.watcher, &nats.Msg{Subject: "$JS.API.CONSUMER.CREATE." + name, Data: body}, nil); err != nil {
		return err
	}
	defer func() { _ = store.Request(ctx, k.watcher, &nats.Msg{Subject: "$JS.API.CONSUMER.DELETE." + name}, nil) }() // or it expires
	for delivered := uint64(0); u.scanned < last; {
		batch, err := reader.Fetch(ctx, store.MaxBatch, 0)
		if err != nil || len(batch) == 0 {
			return err
		}
		for _, m := range batch {
			delivered++
			if m.ConsumerSeq != delivered {
				return errors.New("a part of " + reader.Stream + " was lost on its way")
			}
			u.scanned = min(m.Seq, last)
			if m.Seq <= last {
				u.held[m.Subject] = append(u.held[m.Subject], k.describe(m))
			}
		}
	}
	return nil
}

// describe reads a delivery without its payload. The server adds the size as the last header. If the sender's headers hide it, the message
// counts as the largest possible.
func (k *Keeper) describe(m *store.Delivery) message {
	payload, added := k.watcher.MaxPayload(), 0
	if sizes := m.Header.Values(nats.MsgSize); len(sizes) > 0 {
		stated := sizes[len(sizes)-1]
		if n, err := strconv.ParseUint(stated, 10, 30); err == nil {
			payload, added = int64(n), len(nats.MsgSize+": \r\n")+len(stated)
		}
	}
	header := m.Size() - len(m.Subject) - len(m.Reply) - added
	return message{seq: m.Seq, at: m.Time.UnixMilli(), header: int32(header), size: int32(payload) + int32(header+len(m.Subject)+recordBytes)}
}

// sizeOf is what a message with its payload takes in a stream.
func sizeOf(m *nats.Msg) int32 { return int32(m.Size() - len(m.Reply) + recordBytes) }

// after returns the messages with a higher sequence.
func after(messages []message, seq uint64) []message {
	i, _ := slices.BinarySearchFunc(messages, seq+1, func(m message, seq uint64) int { return cmp.Compare(m.seq, seq) })
	return messages[i:]
}

// drop records messages of CHAT or DM as dropped, and then purges them.
func (k *Keeper) drop(ctx context.Context, stream string, all, excess holdings) error {
	last := map[string]uint64{}
	// A subject without a sender has no filter that is safe. Only an unrestricted user can publish there.
	maps.DeleteFunc(excess, func(subject string, _ []message) bool { return routeOf(subject) == route{} })
	for subject, messages := range excess {
		filter := filterOf(subject)
		last[filter] = max(last[filter], messages[len(messages)-1].seq)
	}
	for filter, seq := range last {
		if !literal(filter) {
			excess.addMatches(all, filter, seq)
		}
	}
	k.record(excess)
	_, err := k.purgeUpTo(ctx, stream, last)
	return err
}

// addMatches adds what a purge removes besides the subject that it is meant for. These are of the same sender, whose name is no wildcard.
func (h holdings) addMatches(all holdings, filter string, last uint64) {
	for subject, messages := range all {
		n := len(messages) - len(after(messages, last))
		if n > len(h[subject]) && ep.Covers(filter, filterOf(subject)) {
			h[subject] = messages[:n]
		}
	}
}
