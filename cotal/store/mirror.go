package store

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"sync"
)

// maxRefresh bounds the changes that one refresh reads, so that it ends while others keep writing.
const maxRefresh = 100_000

// Mirror is an in-memory copy of a bucket, for profiles that may not watch the bucket. It is safe for concurrent use.
type Mirror[T any] struct {
	Store Store
	Parse func(Entry) (T, bool) // an entry for which Parse returns false counts as absent
	Stale func(T) bool          // optional: reports entries that the bucket has expired without a marker

	Pattern string // optional: only the keys that match it; then a refresh reads all changes

	mu   sync.Mutex
	seen uint64
	rows map[string]T
}

// Rows reads the changes since the last call, and returns all entries that the leader had during this call.
func (m *Mirror[T]) Rows(ctx context.Context) (map[string]T, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.rows == nil {
		m.rows = map[string]T{}
	}
	read := 0
	for e, err := range m.Store.List(ctx, cmp.Or(m.Pattern, ">"), m.seen) {
		if e.Seq == 0 {
			return nil, err
		}
		delete(m.rows, e.Key)
		if row, ok := m.Parse(e); ok && err == nil {
			m.rows[e.Key] = row
		}
		if m.seen, read = e.Seq, read+1; read == maxRefresh && m.Pattern == "" {
			break
		}
	}
	if m.Stale != nil {
		maps.DeleteFunc(m.rows, func(_ string, row T) bool { return m.Stale(row) })
	}
	return maps.Clone(m.rows), nil
}

// Cache caches the requested keys of a bucket. One [Cache.Refresh] makes all of them as fresh as a read from the leader. The bucket must
// remove keys only through delete markers. A Cache is safe for concurrent use.
type Cache[T any] struct {
	Store   Store
	Pattern string        // must match every key
	Parse   func(Entry) T // a deleted key has no data; an absent key has no sequence either

	mu   sync.Mutex
	seen uint64
	rows map[string]T
}

// Refresh forgets the keys that have changed. Call it before the first [Cache.Get].
func (c *Cache[T]) Refresh(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.rows == nil || len(c.rows) > maxRefresh {
		last, err := c.Store.Get(ctx, c.Pattern)
		if err != nil && !errors.Is(err, ErrMarker) {
			return err
		}
		c.rows, c.seen = map[string]T{}, last.Seq
		return nil
	}
	for e, err := range c.Store.List(ctx, c.Pattern, c.seen) {
		if e.Seq == 0 {
			return err
		}
		c.seen = e.Seq
		delete(c.rows, e.Key)
	}
	return nil
}

// Get returns a key as it was at the last refresh, or later.
func (c *Cache[T]) Get(ctx context.Context, key string) (T, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	row, ok := c.rows[key]
	if ok {
		return row, nil
	}
	e, err := c.Store.Get(ctx, key)
	if errors.Is(err, ErrMarker) {
		e.Data = nil
	} else if err != nil {
		return row, err
	}
	c.rows[key] = c.Parse(e)
	return c.rows[key], nil
}
