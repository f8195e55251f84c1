package demo

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/evictord"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
)

const (
	nodes       = 3
	clusterWait = time.Minute
)

var commands = wire.Registry{
	"com.acme.deploy": {"status": {Class: wire.ClassEphemeral, Rails: []string{"one"}, Targets: []string{"untargeted"}}},
}

// joinEverywhere joins a channel and waits until every server knows of the subscription; a flush proves that only for the client's server.
// It probes a new inbox, since routes keep subscriptions in order. Probing the channel would prove nothing: the stream subscribes to it too.
func (d *demo) joinEverywhere(c *participant, channel string) (*nats.Subscription, error) {
	sub, err := c.join(channel)
	if err != nil || d.cluster == nil {
		return sub, err
	}
	account, err := d.trust.Account("main", "")
	if err != nil {
		return nil, err
	}
	marker := c.nc.NewInbox()
	if d.cluster.Interested(account.Public, marker) {
		return nil, errors.New("a new inbox already has a subscriber")
	}
	if _, err := c.nc.SubscribeSync(marker); err != nil {
		return nil, err
	}
	return sub, retry.For(d.env.Context, answerWait, 10*time.Millisecond, func() (again bool, err error) {
		if !d.cluster.Interested(account.Public, marker) {
			return true, errors.New("the subscription has not reached every server")
		}
		return false, nil
	})
}

func (d *planeDemo) startCluster() error {
	d.step("1. Start three servers, the evictor and the plane, and activate the principals")
	d.space = space.Request{Dir: d.dir, Name: "main", Choice: record.Choice{Contract: "cotal-v0.5"}, Timeout: clusterWait}
	keys, err := space.Open(d.env, d.space, space.ToProvision) // makes the directory that the servers trust
	if err != nil {
		return err
	}
	keys.Close()
	if d.trust, err = keydir.Open(d.dir); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(d.env.Context, clusterWait)
	defer cancel()
	if d.cluster, err = embedded.StartCluster(ctx, d.trust, filepath.Dir(d.dir), nodes); err != nil {
		return err
	}
	d.cleanups, d.urls = append(d.cleanups, d.cluster.Shutdown), d.cluster.URLs()
	d.space.Server, d.space.Replicas = strings.Join(d.urls, ","), nodes
	change, err := d.provisionSpace(d.space)
	if err == nil {
		d.accepted("provision space main with three replicas", fmt.Sprintf("%d changes", change.Plan.Pending()), nil)
	}
	return err
}

func (d *planeDemo) startEvictor() error {
	evictor, err := evictord.New(evictord.Config{Dir: d.dir, Timeout: answerWait, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(d.env.Context)
	ended := make(chan struct{})
	go func() {
		stop(evictor.Run(ctx, d.space.Server))
		close(ended)
	}()
	d.cleanups = append(d.cleanups, func() { stop(nil); <-ended })
	for deadline := time.After(clusterWait); !evictor.Ready(); {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-deadline:
			return errors.New("the evictor did not get ready")
		case <-time.After(20 * time.Millisecond):
		}
	}
	return nil
}

func (d *planeDemo) startPlane() (err error) {
	if d.issuer, err = local.Start(); err != nil {
		return err
	}
	d.cleanups = append(d.cleanups, d.issuer.Close)
	d.plane, err = plane.Start(plane.Config{Env: d.env, Space: d.space, Web: plane.Web{Address: "127.0.0.1:0"},
		People: new(d.issuer.Issuer("sso")), Log: slog.New(slog.NewJSONHandler(d.log, &slog.HandlerOptions{Level: slog.LevelWarn})),
		Commands: commands})
	if err != nil {
		return err
	}
	d.cleanups = append(d.cleanups, func() { _ = d.plane.Close() }) // the plane's claim disappears with the servers
	d.operator = api.Operator(d.dir, "main")
	for _, p := range cast() {
		if err := d.activate(p); err != nil {
			return err
		}
	}
	return nil
}

// activate activates a principal and gets its owner, UID and login token. The reviewers are managed agents; the others are people.
func (d *planeDemo) activate(p principal) error {
	var in api.Activation
	in.Params = map[string]any{"allowSubscribe": append([]any{}, p.read...), "allowPublish": append([]any{}, p.post...)}
	if in.Name = p.actor; p.role != "" {
		in.Params["role"] = p.role
	}
	claims, proof := d.issuer.Keycloak(p.actor, nil, time.Now(), time.Hour), "a secret"
	if in.Secret = p.role == "reviewer"; !in.Secret {
		in.Subject, proof = fmt.Sprint(claims["sub"]), "an OIDC token"
	}
	out, err := api.Activate.Call(d.env.Context, d.operator, in)
	if err != nil {
		return fmt.Errorf("activate %s: %w", p.actor, err)
	}
	p.owner, p.uid = strings.TrimSuffix(out.Principal.Principal, "."+p.actor), out.Principal.UID
	d.version.identify(&p, "")
	d.accepted("activate "+p.actor+", who logs in with "+proof, p.id+", lifecycle "+p.uid, nil)
	if d.proofs[p.actor] = out.Secret; !in.Secret {
		d.proofs[p.actor], err = d.issuer.Sign(claims)
	}
	if err == nil {
		d.bearers[p.actor], err = ask(d, api.Exchange, d.proofs[p.actor], api.Login{})
	}
	d.enrolled[p.actor] = p.with(d.bearers[p.actor])
	return err
}

// ask calls the plane and authenticates with a token.
func ask[In any](d *planeDemo, route api.Route[In, api.Bearer], token string, in In) (api.Bearer, error) {
	client, err := api.Holder(d.plane.URL(), token, nil)
	if err != nil {
		return api.Bearer{}, err
	}
	return route.Call(d.env.Context, client, in)
}

// with returns a copy of the principal that is set up to connect once with the login token.
func (p principal) with(bearer api.Bearer) principal {
	p.inbox, p.login = bearer.Login()
	p.login = append(p.login, nats.NoReconnect(), nats.Timeout(answerWait))
	return p
}
