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
)

const (
	knownSources = 100_000
	knownFor     = time.Hour // the stream forgets too, and a source in use is then bound again
)

// firsts is the stream that says who came first. It stands in an account of its own, where no emitter can have the broker write.
type firsts struct {
	conn           *nats.Conn
	stream, prefix string

	mu      sync.Mutex
	parties map[[sha256.Size]byte]string // of sources
	since   time.Time
}

func (f *firsts) get(ctx context.Context, subject string) (message, error) {
	return getMessage(ctx, f.conn, f.stream, map[string]any{"last_by_subj": subject})
}

// First records a short value for a key unless the key has one, and returns the value that counts on every instance.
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
	return "", errors.New("stream " + f.stream + " neither takes a value nor has one")
}

// bind gives a source to the first party that uses it. Consumers drop the second event with a (source, id), so whoever could use
// another's source could silence it.
func (f *firsts) bind(ctx context.Context, source, party string) (err error) {
	if party == relayParty { // it takes no source from anybody, and nobody can take its own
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
