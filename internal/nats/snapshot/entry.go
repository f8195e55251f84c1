package snapshot

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

// Entries are the subjects of all key-value entries.
const Entries = "$KV.>"

// Editing returns the subjects of [Client.SetField].
func Editing() []string { return []string{"$JS.API.STREAM.MSG.GET.*", Entries} }

// SetField sets a field of the JSON object under a key, and reports whether it had another value. Anything but an object is replaced.
// A missing key is written only with create.
func (c *Client) SetField(ctx context.Context, bucket, key, field, value string, create bool) (changed bool, err error) {
	subject := "$KV." + bucket + "." + key
	var last struct{ Message struct{ Data []byte } }
	err = c.request(ctx, "STREAM.MSG.GET.KV_"+bucket, map[string]string{"last_by_subj": subject}, &last, c.Timeout)
	if err != nil && jsapi.CodeOf(err) != jsapi.CodeNoMessage {
		return false, err
	}
	if err != nil && !create {
		return false, nil
	}
	var fields map[string]json.RawMessage
	if json.Unmarshal(last.Message.Data, &fields) != nil || fields == nil {
		fields = map[string]json.RawMessage{}
	}
	quoted, _ := json.Marshal(value) // a string always encodes
	if bytes.Equal(fields[field], quoted) {
		return false, nil
	}
	fields[field] = quoted
	data, _ := json.Marshal(fields) // they have just been parsed
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	answer, err := c.Conn.RequestWithContext(ctx, c.Prefix+subject, data)
	if err != nil {
		return false, err
	}
	var ack struct{ Seq uint64 }
	if json.Unmarshal(answer.Data, &ack) != nil || ack.Seq == 0 {
		return false, fmt.Errorf("the server answered %.200s", answer.Data)
	}
	return true, nil
}
