//go:build integration && unix

package processes

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func startCBQS(t *testing.T, s setup) *cluster {
	space := cbqstest.New(t, cbqstest.Options{Servers: s.servers, Processes: true})
	c := newCluster(t, space.Dir, space.Processes)
	grant, holder := space.Stream(t).Grant()
	address := freeAddress(t)
	p := c.add(onCBQS)
	space.URL = p.balancer.url
	c.launch(p, "'"+strings.Join(space.ServeArgs(), "' '")+"' --listen "+address, "^writer of")
	store := func(ctx context.Context, id string) error {
		conn, err := client.Dial(ctx, "wss://"+address+"/ws", client.Options{Policy: space.Policy})
		if err != nil {
			return err
		}
		defer conn.Close()
		session, err := conn.Open(ctx, grant, holder)
		if err != nil {
			return err
		}
		_, err = session.Append(ctx, 0, []byte(id))
		if refusal, ok := errors.AsType[*cbqs.Error](err); ok && refusal.Code != cbqs.Internal {
			return fmt.Errorf("%w: %v", errNotExecuted, err)
		}
		return err
	}
	p.jobs = []*job{{name: "appends", do: store, effects: c.messagesOf("LOG_main")}}
	return c
}
