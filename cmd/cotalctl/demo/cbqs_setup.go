package demo

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"path/filepath"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/chain"
	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/broker/cbqs/refchain"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
	"github.com/cotalctl/cotalctl/internal/proto/cbqs/cbqsd"
	"github.com/cotalctl/cotalctl/wire/cbqs"
	"github.com/cotalctl/cotalctl/wire/cbqs/dial"
)

func newKey() ed25519.PrivateKey {
	_, key, _ := ed25519.GenerateKey(nil) // the system's randomness never fails
	return key
}

func addressOf(key ed25519.PrivateKey) cbqs.Address { return refchain.AddressOf(cbqs.KeyOf(key)) }

func (d *cbqsDemo) startProvider(ctx context.Context) (err error) {
	d.step("1. Run a provider and a chain in " + filepath.Dir(d.dir))
	config := cbqsd.Config{Provider: addressOf(d.provider), Keys: []ed25519.PrivateKey{d.provider}, Takeover: time.Second}
	if config.Servers, err = d.startServers(); err != nil {
		return err
	}
	if config.Chain, err = d.startChain(); err != nil {
		return err
	}
	if config.TLS, err = d.certify(); err != nil {
		return err
	}
	if d.writer, err = d.startInstance(ctx, config, cbqsd.Writer); err != nil {
		return err
	}
	if d.standby, err = d.startInstance(ctx, config, cbqsd.Standby); err != nil {
		return err
	}
	if err := d.chain.Provide(addressOf(d.provider), cbqs.KeyOf(d.provider), d.writer.Endpoint, d.standby.Endpoint); err != nil {
		return err
	}
	d.accepted("start a NATS server, a writer and a standby, and register them on the chain", d.writer.Endpoint+" and "+d.standby.Endpoint, nil)
	return nil
}

func (d *cbqsDemo) startServers() (cbqsd.Servers, error) {
	req := space.Request{Dir: d.dir, Name: "main", Choice: record.Choice{Contract: cbqsd.Contract}, Timeout: 10 * time.Second}
	if _, err := d.provisionSpace(req); err != nil {
		return cbqsd.Servers{}, err
	}
	if err := d.startBroker(); err != nil {
		return cbqsd.Servers{}, err
	}
	req.Server = d.broker.ClientURL()
	resident, err := servicehandle.Open(d.env, req)
	if err != nil {
		return cbqsd.Servers{}, err
	}
	return cbqsd.FromDir(resident), nil
}

func (d *cbqsDemo) startChain() (source chain.Source, err error) {
	if d.chain, err = refchain.Serve(refchain.Config{File: filepath.Join(filepath.Dir(d.dir), "chain.json"), BlockTime: time.Second}); err != nil {
		return nil, err
	}
	d.cleanups = append(d.cleanups, d.chain.Close)
	if err := d.chain.SetParam("cbqs.snapshot_refresh_ms", 100); err != nil { // makes the revocation take effect quickly
		return nil, err
	}
	return chain.Open(d.chain.URL)
}

// certify returns the provider's TLS configuration, and makes the holders trust its certificate.
func (d *cbqsDemo) certify() (*tls.Config, error) {
	ca, err := local.NewCA("demo", d.env.Now())
	if err != nil {
		return nil, err
	}
	leaf, err := ca.Issue(x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}})
	if err != nil {
		return nil, err
	}
	d.policy = dial.Policy{AllowLoopback: true, TLS: &tls.Config{RootCAs: x509.NewCertPool()}}
	d.policy.TLS.RootCAs.AppendCertsFromPEM(ca.PEM)
	pair, err := tls.X509KeyPair(leaf.PEM, leaf.KeyPEM)
	return &tls.Config{Certificates: []tls.Certificate{pair}}, err
}

func (d *cbqsDemo) startInstance(ctx context.Context, config cbqsd.Config, role cbqsd.Role) (*cbqsd.Instance, error) {
	i, err := cbqsd.Start(context.Background(), config)
	if err != nil {
		return nil, err
	}
	d.cleanups = append(d.cleanups, i.Stop)
	return i, awaitRole(ctx, i, role)
}

func awaitRole(ctx context.Context, i *cbqsd.Instance, role cbqsd.Role) error {
	for i.Role() != role {
		moment, cancel := context.WithTimeout(ctx, 5*time.Millisecond)
		err := cmp.Or(i.Wait(moment), ctx.Err())
		cancel()
		if err != nil {
			return fmt.Errorf("the instance did not become the %s: %w", role, err)
		}
	}
	return nil
}

func (d *cbqsDemo) createStream() error {
	owner, provider := addressOf(d.admin), addressOf(d.provider)
	d.stream = cbqs.StreamID(d.chain.Info().ChainInstanceID, owner, 0)
	d.chain.Fund(owner, refchain.TrialFunds)
	return cmp.Or(d.chain.Submit(owner, &cbqs.TopUpAccount{Owner: owner, Provider: provider, Amount: refchain.Nano(refchain.MinTopUp)}).Err,
		d.chain.Submit(owner, &cbqs.CreateStream{Provider: provider, AdminKey: cbqs.KeyOf(d.admin)}).Err)
}

// grant signs a grant for ten minutes.
func (d *cbqsDemo) grant(holder ed25519.PrivateKey, verbs cbqs.Verbs, lanes cbqs.Scope) (*cbqs.Grant, *cbqs.Snapshot, error) {
	s, err := d.chain.Snapshot(d.stream)
	if err != nil {
		return nil, nil, err
	}
	now := uint64(d.env.Now().UnixMilli())
	g := &cbqs.Grant{ChainInstanceID: s.ChainInstanceID, StreamID: d.stream, AuthorizationGeneration: s.Stream.AuthorizationGeneration,
		HolderKey: cbqs.KeyOf(holder), Verbs: verbs, Lanes: lanes, Groups: cbqs.AnyScope(), NotBeforeMS: now, ExpiresAtMS: now + 600_000,
		MaxMessageBytes: 1024, MaxAppendBytesPerSec: s.Params.MaxAppendBytesPerSec}
	return g, s, g.Sign(d.admin)
}

// open gives a new holder a grant for all lanes, and opens its session at the endpoints that the chain names.
func (d *cbqsDemo) open(ctx context.Context, verbs cbqs.Verbs) (*client.Session, error) {
	holder := newKey()
	g, s, err := d.grant(holder, verbs, cbqs.AnyScope())
	if err != nil {
		return nil, err
	}
	conn, err := client.DialAny(ctx, s.Provider.Endpoints, client.Options{Policy: d.policy})
	if err != nil {
		return nil, err
	}
	d.cleanups = append(d.cleanups, conn.Close)
	return conn.Open(ctx, g, holder)
}
