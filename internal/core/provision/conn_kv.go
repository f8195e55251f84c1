package provision

import (
	"bytes"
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
	resent := false
	err := c.call(ctx, m.Subject, func(js jsapi.Client) error {
		js.MayBeOff = false        // this server may not have heard of a new bucket yet
		if jsapi.Clustered(c.nc) { // an election drops a write, and its condition keeps it from being stored twice
			js.Resend, js.Wait, js.MaxWait = true, jsapi.ResendWrite, 2*jsapi.ResendWrite
		}
		_, err := js.Publish(ctx, "KV_"+bucket, m)
		resent = jsapi.Unanswered(err)
		return err
	})
	if resent && jsapi.CodeOf(err) == jsapi.CodeWrongSequence { // only the answer to an earlier attempt may have been lost
		now, _ := c.get(ctx, bucket, key) // if that fails, the refusal stands
		if now != nil && bytes.Equal(now.value, value) && now.deleted == (header.Get(headerOperation) != "") {
			return nil
		}
	}
	return err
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
	var m jsapi.Message
	err := c.call(ctx, "$JS.API.STREAM.MSG.GET.KV_"+bucket, func(js jsapi.Client) (err error) {
		m, err = js.Get(ctx, "KV_"+bucket, jsapi.Query{LastFor: "$KV." + bucket + "." + key})
		return err
	})
	if err != nil || m.Seq == 0 {
		return nil, err
	}
	return &row{value: m.Data, deleted: m.IsMarker(), seq: m.Seq}, nil
}
