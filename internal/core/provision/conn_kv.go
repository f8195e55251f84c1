package provision

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/nats-io/nats.go"
)

// Headers of a KV write.
const (
	headerExpected  = "Nats-Expected-Last-Subject-Sequence"
	headerOperation = "KV-Operation"
)

// put writes a KV row if it is still as it was read in over (nil for no row), and waits for the bucket's acknowledgement. If another writer
// came first, the broker refuses with error 10071.
func (c *Conn) put(ctx context.Context, bucket, key string, value []byte, over *row) error {
	return c.write(ctx, bucket, key, value, nats.Header{headerExpected: {over.sequence()}})
}

// del marks a KV row as deleted, on the same condition as put.
func (c *Conn) del(ctx context.Context, bucket, key string, over *row) error {
	return c.write(ctx, bucket, key, nil, nats.Header{headerExpected: {over.sequence()}, headerOperation: {"DEL"}})
}

func (c *Conn) write(ctx context.Context, bucket, key string, value []byte, header nats.Header) error {
	subject := "$KV." + bucket + "." + key
	var reply *nats.Msg
	err := c.retry(ctx, func(ctx context.Context) (again bool, err error) {
		reply, err = c.request(ctx, &nats.Msg{Subject: subject, Data: value, Header: header})
		return errors.Is(err, nats.ErrNoResponders), err // this server may not have heard of a new bucket yet
	})
	if err != nil {
		return err
	}
	var ack struct {
		Stream string `json:"stream"`
		Error  *struct {
			ErrCode     int    `json:"err_code"`
			Description string `json:"description"`
		} `json:"error"`
	}
	if err := json.Unmarshal(reply.Data, &ack); err != nil {
		return fmt.Errorf("%s: acknowledgement is not JSON: %w", subject, err)
	}
	if ack.Error != nil {
		return &APIError{Subject: subject, ErrCode: ack.Error.ErrCode, Description: ack.Error.Description}
	}
	if ack.Stream != "KV_"+bucket {
		return fmt.Errorf("%s: acknowledged by stream %q, want %q", subject, ack.Stream, "KV_"+bucket)
	}
	return nil
}

// row is a KV row as read through STREAM.MSG.GET.
type row struct {
	value   []byte
	deleted bool
	seq     uint64
}

// exists reports whether there is a row, and not only its deletion marker.
func (r *row) exists() bool { return r != nil && !r.deleted }

// sequence returns the row's stream sequence, or "0" for no row.
func (r *row) sequence() string {
	if r == nil {
		return "0"
	}
	return strconv.FormatUint(r.seq, 10)
}

// get reads the last value of a KV row; a missing one is (nil, nil).
func (c *Conn) get(ctx context.Context, bucket, key string) (*row, error) {
	var out struct {
		Message struct {
			Seq     uint64 `json:"seq"`
			Data    []byte `json:"data"`
			Headers []byte `json:"hdrs"`
		} `json:"message"`
	}
	err := c.api(ctx, "STREAM.MSG.GET.KV_"+bucket, map[string]any{"last_by_subj": "$KV." + bucket + "." + key}, &out)
	switch {
	case isCode(err, codeMessageNotFound):
		return nil, nil
	case err != nil:
		return nil, err
	}
	h, err := nats.DecodeHeadersMsg(out.Message.Headers)
	if err != nil && len(out.Message.Headers) > 0 {
		return nil, fmt.Errorf("row %s of %s: headers do not parse: %w", key, bucket, err)
	}
	op := h.Get(headerOperation)
	return &row{value: out.Message.Data, deleted: op == "DEL" || op == "PURGE", seq: out.Message.Seq}, nil
}
