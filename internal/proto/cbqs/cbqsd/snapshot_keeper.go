package cbqsd

import (
	"context"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

// keeper is a chain.Keeper that stores snapshots in a KV bucket, under snapshot.<name>.
type keeper struct {
	conn   *nats.Conn
	bucket string
}

func (k keeper) subject(name string) string { return "$KV." + k.bucket + ".snapshot." + name }

// Load reads from the stream's leader. The library's Get may read from a lagging replica, which could miss a revocation.
func (k keeper) Load(ctx context.Context, name string) ([]byte, error) {
	m, err := jsapi.Once(k.conn, 0).Get(ctx, "KV_"+k.bucket, jsapi.Query{LastFor: k.subject(name)})
	return m.Data, err // a deleted key has no data
}

func (k keeper) Save(ctx context.Context, name string, data []byte) error {
	js, err := jetstream.New(k.conn)
	if err == nil {
		_, err = js.Publish(ctx, k.subject(name), data)
	}
	return err
}
