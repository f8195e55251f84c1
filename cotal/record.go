package cotal

import (
	"context"
	"encoding/json"
	"iter"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// Record is the spec and the status stored under one key. A missing half is nil and has revision 0.
type Record struct {
	Spec, Status                 json.RawMessage
	SpecRevision, StatusRevision uint64
}

// Record reads the record of a key such as svc.<endpoint>.<instance>. Its status may lag behind its spec, but is never ahead.
func (c *Conn) Record(ctx context.Context, key string) (Record, error) {
	const rereads = 4
	for range rereads {
		page, err := c.Read(ctx, ep.Query{Of: ep.OfRecord, Name: key + ".spec"})
		var r Record
		if err == nil && len(page.Items) > 0 {
			r.Spec, r.SpecRevision = page.Items[0].Data, page.Items[0].Seq
		}
		if err == nil {
			r.StatusRevision, err = c.readOne(ctx, ep.OfRecord, key+".status", &r.Status)
		}
		var status struct {
			Observed uint64 `json:"observedSpecRevision"`
		}
		if _ = ep.Unmarshal(r.Status, &status); err != nil || status.Observed <= r.SpecRevision {
			return r, err
		}
	}
	return Record{}, declined(ep.Conflict, "the status of %s is ahead of its spec", key)
}

// WatchRecord yields a record as soon as it exists, and again after each change. It rereads both halves each time, so a slow loop skips
// values but never gets a stale one. It retries while the services are down. The last value is always an error.
func (c *Conn) WatchRecord(ctx context.Context, key string) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		for after := uint64(0); ; {
			var r Record
			page, err := c.awaitPage(ctx, ep.Query{Of: ep.OfRecord, Name: key + ".*", After: after, Max: 1})
			if err == nil {
				err = c.retry(ctx, 0, func(ctx context.Context) (err error) { r, err = c.Record(ctx, key); return err })
			}
			if err != nil {
				yield(Record{}, err)
				return
			}
			latest := max(r.SpecRevision, r.StatusRevision)
			if latest > after && !yield(r, nil) {
				return
			}
			after = max(latest, page.Items[0].Seq)
		}
	}
}
