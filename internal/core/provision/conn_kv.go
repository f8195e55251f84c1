package provision

import (
	"context"
	"strconv"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

// Headers of a KV write.
const (
	headerExpected  = "Nats-Expected-Last-Subject-Sequence"
	headerOperation = "KV-Operation"
)

// put writes a KV entry if it has not changed since it was read as over (nil: absent), and waits for the bucket's acknowledgement. If
// another writer came first, the broker refuses with error 10071.
func (c *Conn) put(ctx context.Context, bucket, key string, value []byte, over *row) error {
	return c.write(ctx, bucket, key, value, nats.Header{headerExpected: {over.sequence()}})
}

// del marks a KV entry as deleted, on the same condition as put.
func (c *Conn) del(ctx context.Context, bucket, key string, over *row) error {
	return c.write(ctx, bucket, key, nil, nats.Header{headerExpected: {over.sequence()}, headerOperation: {"DEL"}})
}

func (c *Conn) write(ctx context.Context, bucket, key string, value []byte, header nats.Header) error {
	m := &nats.Msg{Subject: "$KV." + bucket + "." + key, Data: value, Header: header}
	js := c.client()
	js.MayBeOff = false // this server may not have heard of a new bucket yet
	_, err := js.Publish(ctx, "KV_"+bucket, m)
	return refusedOn(m.Subject, err)
}

// row is a KV entry as read through STREAM.MSG.GET.
type row struct {
	value   []byte
	deleted bool
	seq     uint64
}

// exists reports whether there is an entry, and not only its deletion marker.
func (r *row) exists() bool { return r != nil && !r.deleted }

// sequence returns the entry's stream sequence, or "0" if there is no entry.
func (r *row) sequence() string {
	if r == nil {
		return "0"
	}
	return strconv.FormatUint(r.seq, 10)
}

// get reads the last value of a KV entry; a missing one is (nil, nil).
func (c *Conn) get(ctx context.Context, bucket, key string) (*row, error) {
	m, err := c.client().Get(ctx, "KV_"+bucket, jsapi.Query{LastFor: "$KV." + bucket + "." + key})
	if err != nil || m.Seq == 0 {
		return nil, refusedOn("$JS.API.STREAM.MSG.GET.KV_"+bucket, err)
	}
	return &row{value: m.Data, deleted: m.IsMarker(), seq: m.Seq}, nil
}
