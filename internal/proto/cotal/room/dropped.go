package room

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	droppedSchema = "cotalctl/dropped/v1"

	// maxDestinations bounds the entries and notices for one sender. Its further destinations share an entry, such as #>.
	maxDestinations = 100
)

// dropped counts the messages that the keeper has removed before their time. It is a file, because the store may be full.
type dropped struct {
	mu      sync.Mutex
	entries map[route]ep.Dropped
	bound   int64 // the default bound that the file has
	logged  time.Time
}

type droppedFile struct {
	Schema  string       `json:"schema"`
	Bound   int64        `json:"bound,omitzero"`
	Dropped []ep.Dropped `json:"dropped"`
}

// loadDropped does not fail, because a plane must start in order to revoke.
func (k *Keeper) loadDropped() {
	k.dropped.entries = map[route]ep.Dropped{}
	var file droppedFile
	text, err := source.ReadFileUpTo(k.File, 64<<20)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err != nil || json.Unmarshal(text, &file) != nil || file.Schema != droppedSchema {
		k.Log.Error("the count of dropped messages is unreadable, and starts again", "file", k.File)
		return
	}
	for _, d := range file.Dropped {
		k.dropped.entries[route{d.Sender, d.To}] = d
	}
	if file.Bound >= leastBound {
		k.dropped.bound = file.Bound
		k.storage.bound.Store(file.Bound)
	}
}

func (k *Keeper) saveBound(bound int64) {
	k.dropped.mu.Lock()
	defer k.dropped.mu.Unlock()
	if k.dropped.bound != bound {
		k.dropped.bound = bound
		k.save()
	}
}

// save writes the file. The caller holds the lock of k.dropped.
func (k *Keeper) save() {
	text, _ := json.Marshal(droppedFile{droppedSchema, k.dropped.bound, k.dropped.list()}) // cannot fail: strings and numbers
	if err := files.Replace(k.File, text); err != nil {
		k.Log.Error("the count of dropped messages is not saved", "error", err.Error())
	}
}

// Dropped returns all that was ever dropped, by sender and destination.
func (k *Keeper) Dropped() []ep.Dropped {
	k.dropped.mu.Lock()
	defer k.dropped.mu.Unlock()
	return k.dropped.list()
}

func (d *dropped) list() []ep.Dropped {
	return slices.SortedFunc(maps.Values(d.entries), func(a, b ep.Dropped) int {
		return cmp.Or(cmp.Compare(a.Sender, b.Sender), cmp.Compare(a.To, b.To))
	})
}

// record counts messages as dropped. On a full disk they must go although the file cannot be written; the next write has them.
func (k *Keeper) record(gone holdings) {
	if len(gone) == 0 {
		return
	}
	d := &k.dropped
	d.mu.Lock()
	defer d.mu.Unlock()
	destinations := map[string]int{}
	for r := range d.entries {
		destinations[r.sender]++
	}
	for _, subject := range sorted.Keys(gone) {
		r, messages := routeOf(subject), gone[subject]
		if _, known := d.entries[r]; !known {
			destinations[r.sender]++
			if destinations[r.sender] > maxDestinations {
				r.to = r.to[:1] + ">"
			}
		}
		was := d.entries[r]
		d.entries[r] = ep.Dropped{Sender: r.sender, To: r.to, Messages: was.Messages + uint64(len(messages)),
			Until: max(was.Until, messages[len(messages)-1].at)}
	}
	k.save()
	if time.Since(d.logged) > time.Minute {
		d.logged = time.Now()
		k.Log.Warn("messages beyond their senders' shares are dropped", "senders", textfmt.Some(sorted.Keys(gone.bySender()), 3),
			"hint", "cotalctl status shows who uses the room")
	}
}

// ShortName shortens a principal, or the destination @owner.actor, for people.
func ShortName(name string) string {
	if peer, is := strings.CutPrefix(name, "@"); is {
		return "@" + wire.ShortID(peer)
	}
	return wire.ShortID(name)
}

// tell sends a direct message to the sender of dropped messages, and to their recipient. The broker drops its repetitions for two minutes.
func (k *Keeper) tell(ctx context.Context, gone holdings) error {
	if len(gone) == 0 {
		return nil
	}
	nc, err := k.dial(ctx, "storage-notifier", "DM", map[string]any{"owner": Self.Owner, "actor": Self.Actor})
	if err != nil {
		return err
	}
	defer nc.Close()
	for _, subject := range sorted.Keys(gone)[:min(len(gone), maxDestinations)] {
		r := routeOf(subject)
		text := fmt.Sprintf("Dropped: at least %s from %s to %s, because that sender has more than its share of the space. "+
			"The operator's status has the whole count.", textfmt.Count(len(gone[subject]), "unread message"), ShortName(r.sender), ShortName(r.to))
		err = errors.Join(err, k.notify(ctx, nc, r.sender, subject, text))
		if peer, direct := strings.CutPrefix(r.to, "@"); direct {
			err = errors.Join(err, k.notify(ctx, nc, peer, subject, text))
		}
	}
	return err
}

func (k *Keeper) notify(ctx context.Context, nc *nats.Conn, to, about, text string) error {
	now := time.Now()
	notice := wire.CotalMessage{ID: fmt.Sprint("dropped-", now.UnixNano()), TS: float64(now.UnixMilli()), Space: string(k.name),
		From: wire.EndpointRef{ID: Self.Dot(), Name: Self.Actor}, To: to, Parts: []wire.Part{wire.TextPart(text)}}
	subject, err := notice.Subject()
	data, unfit := ep.Marshal(notice)
	if err != nil || unfit != nil || to == Self.Dot() { // a sender can name a recipient that cannot exist
		return nil
	}
	once := nats.Header{nats.MsgIdHdr: {ep.Digest([]byte(to + " " + about))}}
	_, err = store.Stream(nc, k.name.Stream("DM")).Append(ctx, subject.String(), data, once)
	return err
}
