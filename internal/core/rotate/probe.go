package rotate

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

const hintAgain = "run it again: it continues where it stopped"

// keyProbe is a test user of one signing key, connected to every named server that admits the user. A server may store an account JWT without
// enforcing it, so only a closed connection proves that a key was removed.
type keyProbe struct {
	space     *space.Space
	key       *keyRotation
	public    string // the signing key under test
	conns     []*nats.Conn
	closed    []chan struct{} // closed[i] is closed when conns[i] closes
	refusedBy []string        // servers that refused the probe
}

func (p *keyProbe) close() {
	for _, nc := range p.conns {
		nc.Close()
	}
}

// newProbe connects a user of one of the account's signing keys. If the key's seed is gone, the probe has no connections.
func newProbe(s *space.Space, k *keyRotation, public string) (*keyProbe, error) {
	p := &keyProbe{space: s, key: k, public: public}
	hasSeed, err := s.Dir.HasSeed(public)
	if err != nil || !hasSeed {
		return p, err
	}
	agentKey, _ := keydir.AgentKey(s.Dir, public) // HasSeed has already read the key without an error
	oldKeyInAgent := agentKey != nil && public == k.rotation.Old
	if oldKeyInAgent && agentKey.Ready() != nil {
		fmt.Fprintf(s.Env.Notes, "cotalctl: note: the ssh-agent lacks the old key %s, so no login tests its removal\n", agentKey.Fingerprint())
		return p, nil
	}
	for _, url := range s.Servers.MemberURLs() {
		nc, closed, err := p.dial(url)
		switch {
		case errors.Is(err, nats.ErrAuthorization):
			p.refusedBy = append(p.refusedBy, url)
		case err != nil:
			p.close()
			return nil, err
		default:
			p.conns = append(p.conns, nc)
			p.closed = append(p.closed, closed)
		}
	}
	return p, nil
}

func (p *keyProbe) dial(url string) (*nats.Conn, chan struct{}, error) {
	s := p.space
	cred, err := p.mint()
	if err != nil {
		return nil, nil, err
	}
	opts, err := connect.User(cred)
	if err != nil {
		return nil, nil, err
	}
	closed := make(chan struct{})
	opts = append(append(opts, s.Servers.Options()...), nats.ClosedHandler(func(*nats.Conn) { close(closed) }))
	nc, err := connect.To(s.Env.Context, url, opts...)
	if err != nil && !errors.Is(err, nats.ErrAuthorization) {
		err = s.Servers.Unreachable(err, cred.ConnectBytes(space.ClientName))
	}
	return nc, closed, err
}

func (p *keyProbe) mint() (*mint.Credential, error) {
	s := p.space
	key, err := s.Dir.Key(p.key.account, p.public)
	if err != nil {
		return nil, err
	}
	defer key.Wipe()
	issuer, err := credential.IssuerFrom(key, p.key.account.Public)
	if err != nil {
		return nil, err
	}
	return space.MintProbe(s.Env, issuer, p.key.account)
}

// checkAdmits fails unless every named server admits a user of the key.
func checkAdmits(s *space.Space, k *keyRotation, public string) error {
	p, err := newProbe(s, k, public)
	if err != nil {
		return err
	}
	defer p.close()
	if len(p.refusedBy) > 0 || len(p.conns) == 0 {
		at := connect.Redacted(strings.Join(p.refusedBy, ","))
		return exit.Refused(fmt.Errorf("server %s rejects users of the new key %s of account %s", at, public, k.account.Name),
			"run cotalctl rotate signing-key again without --remove-old, and check with cotalctl doctor that all servers are one cluster")
	}
	return nil
}

// awaitDistrusted waits until every server has closed the probe's connection, and checks that no server admits a new user of the key.
func (p *keyProbe) awaitDistrusted() error {
	s := p.space
	timeoutMessage := fmt.Sprintf("account %s: a user of the old key %s is still connected", p.key.account.Name, p.public)
	if err := awaitClosed(s, timeoutMessage, p.closed...); err != nil {
		return err
	}
	again, err := newProbe(s, p.key, p.public)
	if err != nil {
		return err
	}
	defer again.close()
	if len(again.conns) > 0 {
		return exit.Failed(fmt.Errorf("account %s: a server still accepts users of the old key %s", p.key.account.Name, p.public), hintAgain)
	}
	return nil
}

// awaitClosed waits until the servers have closed the connections. On a timeout, it fails with timeoutMessage.
func awaitClosed(s *space.Space, timeoutMessage string, connections ...chan struct{}) error {
	timer := time.NewTimer(s.Servers.Timeout)
	defer timer.Stop()
	for _, closed := range connections {
		select {
		case <-closed:
		case <-s.Env.Context.Done():
			return s.Env.Context.Err()
		case <-timer.C:
			return exit.Failed(errors.New(timeoutMessage), hintAgain)
		}
	}
	return nil
}
