package space

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/mint"
)

const hintAgain = "run it again: it continues where it stopped"

// probe is the profile of a user that tests whether a server trusts a key. It lasts a minute and has no permissions.
var probe = contract.Profile{Name: "signing-key-probe", Trust: contract.TrustSinglePurpose,
	Lifetime: contract.Lifetime{Class: contract.LifetimeOneShot, Default: time.Minute}}

// keyProbe is a user of one signing key, connected to every named server that admits it. A server may store a JWT without enforcing it, so
// only a closed connection proves that a key was removed.
type keyProbe struct {
	work   *Space
	key    *keyRotation
	public string
	conns  []*nats.Conn
	closed []chan struct{}
	absent []string // servers that refused the probe
}

func (p *keyProbe) close() {
	for _, nc := range p.conns {
		nc.Close()
	}
}

// probe connects a user of one of the account's signing keys. If the key's seed is gone, the probe has no connections.
func (s *Space) probe(k *keyRotation, public string) (*keyProbe, error) {
	p := &keyProbe{work: s, key: k, public: public}
	kept, err := s.dir.HasSeed(public)
	if err != nil || !kept {
		return p, err
	}
	if held, _ := keydir.AgentKey(s.dir, public); held != nil && public == k.rotation.Old && held.Ready() != nil { // HasSeed has read it
		fmt.Fprintf(s.env.Notes, "cotalctl: note: the ssh-agent lacks the old key %s, so no login tests its removal\n", held.Fingerprint())
		return p, nil
	}
	for _, url := range s.servers.memberURLs() {
		nc, closed, err := p.dial(url)
		switch {
		case errors.Is(err, nats.ErrAuthorization):
			p.absent = append(p.absent, url)
		case err != nil:
			p.close()
			return nil, err
		default:
			p.conns, p.closed = append(p.conns, nc), append(p.closed, closed)
		}
	}
	return p, nil
}

func (p *keyProbe) dial(url string) (*nats.Conn, chan struct{}, error) {
	w := p.work
	cred, err := p.mint()
	if err != nil {
		return nil, nil, err
	}
	opts, err := connect.User(cred)
	if err != nil {
		return nil, nil, err
	}
	closed := make(chan struct{})
	opts = append(append(opts, w.servers.options()...), nats.ClosedHandler(func(*nats.Conn) { close(closed) }))
	nc, err := connect.To(w.env.Context, url, opts...)
	if err != nil && !errors.Is(err, nats.ErrAuthorization) {
		err = w.servers.unreachable(err, cred.ConnectBytes(clientName))
	}
	return nc, closed, err
}

func (p *keyProbe) mint() (*mint.Credential, error) {
	w := p.work
	key, err := w.dir.Key(p.key.account, p.public)
	if err != nil {
		return nil, err
	}
	defer key.Wipe()
	issuer, err := credential.IssuerFrom(key, p.key.account.Public)
	if err != nil {
		return nil, err
	}
	return w.env.mintNone(issuer, p.key.account)
}

func (e *Env) mintNone(issuer *mint.Issuer, account *keydir.Account) (*mint.Credential, error) {
	now, err := e.Minter().IssueTime(account.Claims.Revocations[jwt.All])
	if err != nil {
		return nil, err
	}
	seed := make([]byte, 32)
	if _, err := io.ReadFull(e.Rand, seed); err != nil {
		return nil, fmt.Errorf("user key: %w", err)
	}
	return MintNone(issuer, seed, now)
}

// MintNone mints a one-minute user without permissions, to test whether a server trusts a key.
func MintNone(issuer *mint.Issuer, seed []byte, now time.Time) (*mint.Credential, error) {
	none := compile.List{Mode: compile.ModeNone}
	set := &compile.PermissionSet{Profile: probe.Name, Pub: none, Sub: none}
	return issuer.Mint(mint.Request{Set: set, Profile: &probe, Name: probe.Name, UserSeed: seed, Now: now})
}

// checkAdmits fails unless every named server admits a user of the key.
func (s *Space) checkAdmits(k *keyRotation, public string) error {
	p, err := s.probe(k, public)
	if err != nil {
		return err
	}
	defer p.close()
	if len(p.absent) > 0 || len(p.conns) == 0 {
		at := connect.Redacted(strings.Join(p.absent, ","))
		return exit.Refused(fmt.Errorf("server %s rejects users of the new key %s of account %s", at, public, k.account.Name),
			"run cotalctl rotate signing-key again without --remove-old, and check with cotalctl doctor that all servers are one cluster")
	}
	return nil
}

// awaitDistrusted waits until every server has closed the probe's connection, and checks that none admits it again.
func (p *keyProbe) awaitDistrusted() error {
	w := p.work
	still := fmt.Sprintf("account %s: a user of the old key %s is still connected", p.key.account.Name, p.public)
	if err := w.awaitClosed(still, p.closed...); err != nil {
		return err
	}
	again, err := w.probe(p.key, p.public)
	if err != nil {
		return err
	}
	defer again.close()
	if len(again.conns) > 0 {
		return exit.Failed(fmt.Errorf("account %s: a server still accepts users of the old key %s", p.key.account.Name, p.public), hintAgain)
	}
	return nil
}

// awaitClosed waits until the servers have closed the connections. On a timeout it fails with the message still.
func (s *Space) awaitClosed(still string, connections ...chan struct{}) error {
	end := time.NewTimer(s.servers.timeout)
	defer end.Stop()
	for _, closed := range connections {
		select {
		case <-closed:
		case <-s.env.Context.Done():
			return s.env.Context.Err()
		case <-end.C:
			return exit.Failed(errors.New(still), hintAgain)
		}
	}
	return nil
}
