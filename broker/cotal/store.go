package cotal

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/wire"
)

// get reads and parses an entry. The revision of an absent entry is 0.
func get[T rows.Value](ctx context.Context, s *ledger.Store, key string) (v T, revision uint64, err error) {
	r, err := s.Get(ctx, key)
	if errors.Is(err, ledger.ErrAbsent) {
		return v, 0, nil
	} else if err != nil {
		return v, 0, err
	}
	v, err = rows.Parse[T](r)
	return v, r.Revision, err
}

// require is get for an entry that must exist. A missing entry is [ledger.ErrCorrupt].
func require[T rows.Value](ctx context.Context, s *ledger.Store, key string) (T, error) {
	v, revision, err := get[T](ctx, s, key)
	if err == nil && revision == 0 {
		err = fmt.Errorf("%s: %w: it is missing", key, ledger.ErrCorrupt)
	}
	return v, err
}

// list reads all entries that match, in the order of their keys. One damaged entry fails the whole list.
func list[T rows.Value](ctx context.Context, s *ledger.Store, pattern string) (all []T, err error) {
	found := map[string]T{}
	for r, err := range s.List(ctx, pattern) {
		if err != nil {
			return nil, err
		}
		if found[r.Key], err = rows.Parse[T](r); err != nil {
			return nil, err
		}
	}
	for _, key := range slices.Sorted(maps.Keys(found)) {
		all = append(all, found[key])
	}
	return all, nil
}

// edit changes an entry in place and reports whether to write it. An absent entry is the zero value at revision 0.
type edit[T rows.Value] func(v *T, revision uint64) (write bool, err error)

func (e edit[T]) apply(r ledger.Row, v *T) (next []byte, err error) {
	if *v = *new(T); r.Revision != 0 {
		if *v, err = rows.Parse[T](r); err != nil {
			return nil, err
		}
	}
	if write, err := e(v, r.Revision); err != nil || !write {
		return nil, err
	}
	return json.Marshal(v)
}

// ifAbsent creates an entry and leaves an existing one as it is.
func ifAbsent[T rows.Value](value T) edit[T] {
	return func(v *T, revision uint64) (bool, error) {
		if revision == 0 {
			*v = value
		}
		return revision == 0, nil
	}
}

// update edits an entry of the auth bucket by compare-and-set, and returns the entry as stored afterwards.
func update[T rows.Value](ctx context.Context, p *Plane, key string, e edit[T], options ...ledger.Option) (v T, err error) {
	_, err = p.auth.Update(ctx, key, func(r ledger.Row) ([]byte, error) {
		if err := p.checkClaim(); err != nil {
			return nil, err
		}
		return e.apply(r, &v)
	}, options...)
	return v, err
}

// writer is a profile that may write an entry of the records bucket.
type writer struct {
	profile string
	params  Params
}

func minter(h wire.Holder, retirement bool) writer {
	return writer{"lifecycle-minter", Params{"owner": h.Owner, "actor": h.Actor, "uid": h.LifecycleUID, "retirement": retirement}}
}

// updateRecord is update for the records bucket. It connects as w only if there is something to write.
func updateRecord[T rows.Value](ctx context.Context, p *Plane, w writer, key string, e edit[T]) (v T, err error) {
	const attempts = 3
	for range attempts {
		// Update is used only to read the entry and to serialize callers. Its connection may not write, so putRecord makes the write.
		_, err = p.records.Update(ctx, key, func(r ledger.Row) (_ []byte, err error) {
			if r.Value, err = e.apply(r, &v); r.Value == nil {
				return nil, err
			}
			return nil, p.putRecord(ctx, w, r)
		})
		if !errors.Is(err, ledger.ErrLost) {
			break
		}
	}
	return v, err
}

func (p *Plane) putRecord(ctx context.Context, w writer, r ledger.Row) error {
	nc, err := p.connect(ctx, w.profile, w.params)
	if err != nil {
		return err
	}
	defer nc.Close()
	if err := p.checkClaim(); err != nil {
		return err
	}
	_, err = p.records.Writer(nc).Put(ctx, r)
	return err
}
