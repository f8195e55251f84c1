package evidence

import (
	"context"
	"errors"
	"os"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// A stack reverses the order of the receipts, which arrive newest first. It keeps them in a temporary file.
type stack struct {
	file  *os.File
	size  int64 // size of one encoded receipt
	count int64
}

func newStack() (*stack, error) {
	file, err := os.CreateTemp("", "cbqs-receipts-")
	return &stack{file: file}, err
}

func (s *stack) push(r *cbqs.Receipt) error {
	data, err := cbqs.Encode(r)
	if err == nil {
		_, err = s.file.Write(data)
	}
	s.size = int64(len(data))
	s.count++
	return err
}

func (s *stack) pop() (*Receipt, error) {
	s.count--
	data := make([]byte, s.size)
	if _, err := s.file.ReadAt(data, s.count*s.size); err != nil {
		return nil, err
	}
	var r Receipt
	return &r, cbqs.Decode(data, &r.Receipt)
}

func (s *stack) close() {
	s.file.Close()
	os.Remove(s.file.Name())
}

// maxEarlyBytes limits the out-of-order records that a cursor buffers.
const maxEarlyBytes = 64 << 20

// A cursor returns records in sequence order. A broker guarantees order only within each lane (§11.3).
type cursor struct {
	sub   *client.Subscription
	last  uint64 // later records have no receipt in this fetch
	early map[uint64]*cbqs.Delivery
	bytes int // total size of the records in early
}

func weight(d *cbqs.Delivery) int { return len(d.Payload) + 256 }

func (c *cursor) get(ctx context.Context, sequence uint64) (*cbqs.Delivery, error) {
	if d := c.early[sequence]; d != nil {
		delete(c.early, sequence)
		c.bytes -= weight(d)
		return d, nil
	}
	for c.bytes <= maxEarlyBytes {
		d, err := c.sub.Next(ctx)
		switch {
		case err != nil || d.Sequence == sequence:
			return d, err
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case d.Sequence > sequence && d.Sequence <= c.last && c.early[d.Sequence] == nil:
			c.early[d.Sequence] = d
			c.bytes += weight(d)
		}
	}
	return nil, errors.New("the broker sent 64 MiB of later records, but not this one")
}
