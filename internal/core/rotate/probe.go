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

// keyProbe is a user of one signing key, connected to every named server that admits it. A server may store a JWT without enforcing it, so
// only a closed connection proves that a key was removed.
type keyProbe struct {
	work   *space.Space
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

// newProbe connects a user of one of the account's signing keys. If the key's seed is gone, the probe has no connections.
func newProbe(s *space.Space, k *keyRotation, public string) (*keyProbe, error) {
	p := &keyProbe{work: s, key: k, public: public}
	kept, err := s.Dir.HasSeed(public)
	if err != nil || !kept {
		return p, err
	}
	if held, _ := keydir.AgentKey(s.Dir, public); held != nil && public == k.rotation.Old && held.Ready() != nil { // HasSeed has read it
		fmt.Fprintf(s.Env.Notes, "cotalctl: note: the ssh-agent lacks the old key %s, so no login tests its removal\n", held.Fingerprint())
		return p, nil
	}
	for _, url := range s.Servers.MemberURLs() {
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
	opts = append(append(opts, w.Servers.Options()...), nats.ClosedHandler(func(*nats.Conn) { close(closed) }))
	nc, err := connect.To(w.Env.Context, url, opts...)
	if err != nil && !errors.Is(err, nats.ErrAuthorization) {
		err = w.Servers.Unreachable(err, cred.ConnectBytes(space.ClientName))
	}
	return nc, closed, err
}

func (p *keyProbe) mint() (*mint.Credential, error) {
	w := p.work
	key, err := w.Dir.Key(p.key.account, p.public)
	if err != nil {
		return nil, err
	}
	defer key.Wipe()
	issuer, err := credential.IssuerFrom(key, p.key.account.Public)
	if err != nil {
		return nil, err
	}
	return space.MintProbe(w.Env, issuer, p.key.account)
}

// checkAdmits fails unless every named server admits a user of the key.
func checkAdmits(s *space.Space, k *keyRotation, public string) error {
	p, err := newProbe(s, k, public)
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
	if err := awaitClosed(w, still, p.closed...); err != nil {
		return err
	}
	again, err := newProbe(w, p.key, p.public)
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
func awaitClosed(s *space.Space, still string, connections ...chan struct{}) error {
	end := time.NewTimer(s.Servers.Timeout)
	defer end.Stop()
	for _, closed := range connections {
		select {
		case <-closed:
		case <-s.Env.Context.Done():
			return s.Env.Context.Err()
		case <-end.C:
			return exit.Failed(errors.New(still), hintAgain)
		}
	}
	return nil
}
