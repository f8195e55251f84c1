package cbqsd

import (
	"context"
	"encoding/json"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// keeper is a chain.Keeper that stores snapshots in a KV bucket, under snapshot.<name>.
type keeper struct {
	conn   *nats.Conn
	bucket string
}

func (k keeper) subject(name string) string { return "$KV." + k.bucket + ".snapshot." + name }

// Load reads from the stream's leader. The library's Get may read from a lagging replica, which could miss a revocation.
func (k keeper) Load(ctx context.Context, name string) ([]byte, error) {
	request, err := json.Marshal(map[string]string{"last_by_subj": k.subject(name)})
	if err != nil {
		return nil, err
	}
	reply, err := k.conn.RequestWithContext(ctx, "$JS.API.STREAM.MSG.GET.KV_"+k.bucket, request)
	if err != nil {
		return nil, err
	}
	var answer struct {
		Error   *jetstream.APIError
		Message struct{ Data []byte } // none if the key was deleted
	}
	if err := json.Unmarshal(reply.Data, &answer); err != nil {
		return nil, err
	}
	if answer.Error != nil && answer.Error.ErrorCode != jetstream.JSErrCodeMessageNotFound {
		return nil, answer.Error
	}
	return answer.Message.Data, nil
}

func (k keeper) Save(ctx context.Context, name string, data []byte) error {
	js, err := jetstream.New(k.conn)
	if err == nil {
		_, err = js.Publish(ctx, k.subject(name), data)
	}
	return err
}
