package claim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/ledger"
)

// These limits on one pull keep the connection from becoming a slow consumer, which would cost the plane its claim.
const (
	batchRows  = 1024
	batchBytes = 16 << 20
)

// scan is the state of one enumeration.
type scan struct {
	*scanner
	config   consumerConfig
	rows     map[string]ledger.Row
	received uint64 // number of deliveries so far
	last     uint64 // revision of the last delivered entry
}

// enumerate deletes any consumer left by an earlier scan, reads the entries through a new one, and then deletes the new one.
func (s *scanner) enumerate(ctx context.Context, pattern string) ([]ledger.Row, error) {
	run := scan{scanner: s, config: s.forced(pattern), rows: map[string]ledger.Row{}}
	// Wait for the reply to each consumer change even if ctx ends. A change that arrived late would disturb the next scan.
	steady := context.WithoutCancel(ctx)
	err := s.remove(steady)
	if err == nil {
		if err = s.create(steady, run.config); err == nil {
			err = run.drain(ctx)
		}
		err = cmp.Or(err, s.remove(steady))
	}
	if err == nil {
		err = run.catchUp(ctx, pattern)
	}
	switch {
	case errors.Is(err, ledger.ErrMarker):
		return nil, err
	case err != nil:
		return nil, fmt.Errorf("%s in %s: %w: %w", pattern, s.bucket, ErrScan, err)
	}
	return slices.SortedFunc(maps.Values(run.rows), func(a, b ledger.Row) int { return cmp.Compare(a.Key, b.Key) }), nil
}

// drain pulls until the server says that nothing is pending.
func (s *scan) drain(ctx context.Context) error {
	for progress := time.Now(); time.Since(progress) < answerWait; {
		before := s.received
		pending, err := s.verify(ctx, s.config, before)
		if err != nil || pending == 0 {
			return err
		}
		// In a cluster, the scanner's server learns of a new consumer with a short delay.
		if err := s.pull(ctx); err != nil && !errors.Is(err, nats.ErrNoResponders) {
			return err
		}
		if s.received > before {
			progress = time.Now()
		} else {
			time.Sleep(retryPause)
		}
	}
	return errors.New("the consumer does not deliver its pending entries")
}

func (s *scan) pull(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	inbox, err := s.conn.SubscribeSync(s.conn.NewInbox())
	if err != nil {
		return err
	}
	defer func() { _ = inbox.Unsubscribe() }() // fails only on a closed connection
	request := fmt.Appendf(nil, `{"batch":%d,"max_bytes":%d,"no_wait":true}`, batchRows, batchBytes)
	if err := s.conn.PublishRequest(s.subject("MSG.NEXT"), inbox.Subject, request); err != nil {
		return err
	}
	for range batchRows {
		msg, err := inbox.NextMsgWithContext(ctx)
		if err != nil || msg.Subject == inbox.Subject { // a status ends the batch; entries keep their own subject
			return err
		}
		if err := s.accept(msg); err != nil {
			return err
		}
	}
	return nil
}

// accept stores a delivered entry. A gap in the sequence means that an entry was lost or went to another reader.
func (s *scan) accept(msg *nats.Msg) error {
	meta, err := msg.Metadata()
	key, inBucket := strings.CutPrefix(msg.Subject, s.prefix())
	switch {
	case err != nil || !inBucket || meta.Stream != s.stream() || meta.Consumer != s.consumer:
		return errors.New("a message is not from the scan's consumer")
	case meta.Sequence.Consumer != s.received+1 || meta.Sequence.Stream <= s.last:
		return fmt.Errorf("delivery %d does not follow delivery %d", meta.Sequence.Consumer, s.received)
	}
	for name := range msg.Header {
		if strings.EqualFold(name, "KV-Operation") || strings.EqualFold(name, "Nats-Marker-Reason") {
			return fmt.Errorf("%s in %s: %w", key, s.bucket, ledger.ErrMarker)
		}
	}
	s.received, s.last = meta.Sequence.Consumer, meta.Sequence.Stream
	s.rows[key] = ledger.Row{Key: key, Value: msg.Data, Revision: s.last, Time: meta.Timestamp.UTC()}
	return nil
}

// catchUp reads the entries after the last delivery from the leader. The consumer may have run on a lagging replica, and its pending count can
// briefly be zero while an entry is being replaced.
func (s *scan) catchUp(ctx context.Context, pattern string) error {
	for row, err := range s.store.ListAfter(ctx, pattern, s.last) {
		if err != nil {
			return err
		}
		s.rows[row.Key] = row
	}
	return nil
}
