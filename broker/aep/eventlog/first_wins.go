package eventlog

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

const (
	knownSources = 100_000
	knownFor     = time.Hour // cache lifetime; the stream expires bindings too, so an active source must be bound again
)

// firsts is a stream of keys in which the first write wins. It is in a separate account, so that an emitter cannot trick the broker into
// writing there.
type firsts struct {
	conn           *nats.Conn
	stream, prefix string

	mu      sync.Mutex
	parties map[[sha256.Size]byte]string // cache: the owner of each source
	since   time.Time
}

func (f *firsts) get(ctx context.Context, subject string) (message, error) {
	return getMessage(ctx, f.conn, f.stream, jsapi.Query{LastFor: subject})
}

// First stores a short value under key, unless the key already has one. It returns the stored value, which is the same on every instance.
func (l *Log) First(ctx context.Context, key, value string) (string, error) {
	return l.firsts.first(ctx, sha256.Sum256([]byte("key "+key)), value)
}

func (f *firsts) first(ctx context.Context, key [sha256.Size]byte, value string) (string, error) {
	subject := f.prefix + hex.EncodeToString(key[:16])
	for range 20 {
		_, err := store(ctx, f.conn, &nats.Msg{Subject: subject, Data: []byte(value), Header: nats.Header{jetstream.ExpectedLastSubjSeqHeader: {"0"}}})
		if err == nil {
			return value, nil
		} else if !isBehind(err) {
			return "", fmt.Errorf("stream %s: %w", f.stream, err)
		}
		m, err := f.get(ctx, subject)
		if err != nil || m.stored > 0 {
			return string(m.body), err
		}
		time.Sleep(10 * time.Millisecond) // the first value is still being replicated
	}
	return "", errors.New("stream " + f.stream + " refuses the value, but has no earlier one")
}

// bind assigns a source to the first party that uses it. Consumers drop duplicates by (source, id), so an attacker who could use another
// party's source could suppress its events.
func (f *firsts) bind(ctx context.Context, source, party string) (err error) {
	if party == relayParty { // the relay is trusted, so its sources are neither bound nor checked
		return nil
	}
	key := sha256.Sum256([]byte("source " + source))
	f.mu.Lock()
	if len(f.parties) >= knownSources || time.Since(f.since) > knownFor {
		f.parties, f.since = map[[sha256.Size]byte]string{}, time.Now()
	}
	first, known := f.parties[key]
	f.mu.Unlock()
	if !known {
		if first, err = f.first(ctx, key, party); err != nil {
			return err
		}
		f.mu.Lock()
		f.parties[key] = first
		f.mu.Unlock()
	}
	if first != party {
		return ErrForeignSource
	}
	return nil
}
