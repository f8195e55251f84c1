// Package sandbox runs the throwaway broker of cotalctl learn. It listens on loopback, accepts any credential, refuses nothing, and has
// the empty stores of a policy.
package sandbox

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/tempserver"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

const patience = 30 * time.Second

// Broker is a running sandbox.
type Broker struct {
	Skipped []string // the stores and consumers of the policy that could not be created, each with the reason

	server *tempserver.Server
}

// Start runs a broker for policy, which may be nil. All stores share one account; where their subjects overlap, those in the account of
// profile win. The caller closes the broker.
func Start(ctx context.Context, policy *contract.Contract, profile string) (_ *Broker, err error) {
	o := &server.Options{ServerName: record.EmbeddedBroker, JetStream: true, MaxControlLine: 1 << 20, MaxPayload: 8 << 20,
		AlwaysEnableNonce: true} // a client with an nkey fails if INFO has no nonce
	if policy != nil {
		for _, r := range sorted.Values(policy.Resources) {
			o.JetStreamDomain = cmp.Or(o.JetStreamDomain, r.Domain)
		}
	}
	b := &Broker{}
	if b.server, err = tempserver.Start(o, patience); err != nil {
		return nil, err
	}
	if policy != nil {
		if err := b.provision(ctx, policy, profile); err != nil {
			b.Close()
			return nil, err
		}
	}
	return b, nil
}

func (b *Broker) URL() string { return b.server.ClientURL() }

// Close stops the broker and removes its data.
func (b *Broker) Close() { b.server.Close() }

func (b *Broker) provision(ctx context.Context, policy *contract.Contract, profile string) error {
	topology, _ := policy.Topology("")
	space, err := resources.Declare(policy, topology, policy.Name, 1)
	if err != nil {
		return err
	}
	nc, err := nats.Connect(b.URL(), nats.Timeout(patience))
	if err != nil {
		return err
	}
	defer nc.Close()
	var own, others []resources.Stream
	for _, s := range space.Streams {
		if p := policy.Profiles[profile]; p != nil && p.Home == policy.Resources[s.ID].Home {
			own = append(own, s)
		} else {
			others = append(others, s)
		}
	}
	homes := map[string]string{} // this broker has one account, so the profile's stream hides others of its name
	for _, s := range slices.Concat(own, others) {
		if homes[s.Name] != "" {
			continue
		}
		homes[s.Name] = s.Account
		s.Config["num_replicas"] = 1
		delete(s.Config, "placement")
		delete(s.Config, "metadata") // otherwise a program that creates the same stream would get a conflict
		err := create(ctx, nc, "STREAM.CREATE."+s.Name, s.Config)
		if err != nil { // this machine may be too small for the storage that the stream reserves
			delete(s.Config, "max_bytes")
			err = create(ctx, nc, "STREAM.CREATE."+s.Name, s.Config)
		}
		b.skip(storeName(s.Name), err)
	}
	for _, d := range space.Durables {
		if homes[d.Stream] != d.Account {
			continue
		}
		b.skip("consumer "+d.Name, create(ctx, nc, "CONSUMER.CREATE."+d.Stream+"."+d.Name,
			map[string]any{"stream_name": d.Stream, "config": d.Config}))
	}
	return ctx.Err()
}

func (b *Broker) skip(what string, err error) {
	if err != nil {
		b.Skipped = append(b.Skipped, fmt.Sprintf("%s: %v", what, err))
	}
}

func create(ctx context.Context, nc *nats.Conn, call string, request any) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	msg, err := nc.RequestWithContext(ctx, "$JS.API."+call, body)
	if err != nil {
		return err
	}
	var answer server.ApiResponse
	if err := json.Unmarshal(msg.Data, &answer); err != nil {
		return err
	}
	return answer.ToError()
}
