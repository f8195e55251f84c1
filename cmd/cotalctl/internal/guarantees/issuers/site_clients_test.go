//go:build integration && unix

package issuers

import (
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/natserr"
)

// loginOptions present one credential. They are nil if the issuer has given none.
type loginOptions []nats.Option

// person is a user of the profile under test.
type person struct {
	id   string // as the identity provider has it
	name string // as a revocation takes it

	basic, extra string // subjects to publish to
	replies      string // the subject of an agent's replies

	held  []loginOptions
	files []string            // of the credentials from mint
	fetch func() loginOptions // returns what the person can get now without an administrator; may be nil
}

// credentials returns all that a person can try, with the newest last.
func (p *person) credentials() []loginOptions {
	all := slices.Clone(p.held)
	if p.fetch == nil {
		return all
	}
	if fetched := p.fetch(); fetched != nil {
		all = append(all, fetched)
	}
	return all
}

func (s *site) credsIn(file string) loginOptions {
	return loginOptions{nats.UserCredentialBytes([]byte(s.read(file)))}
}

// identityToken returns a token of the identity provider.
func (s *site) identityToken(id string) string {
	claims := s.sso.Keycloak(id, nil, time.Now(), time.Hour)
	claims["sub"] = id
	return natstest.Must(s.sso.Sign(claims))(s.t)
}

// logIn tries one server, and returns nil if that refuses. On a busy machine a callout can run out of time, which the client cannot tell
// from a refusal. So a slow refusal counts only the second time.
func (s *site) logIn(at *node, with loginOptions) *nats.Conn {
	s.t.Helper()
	return s.logInAt(at.URL(), with)
}

func (s *site) logInAt(url string, with loginOptions) *nats.Conn {
	s.t.Helper()
	options := append(loginOptions{nats.NoReconnect(), nats.IgnoreDiscoveredServers(), connect.Quiet()}, with...)
	began := time.Now()
	nc, err := natstest.Dial(url, options...)
	if err != nil && time.Since(began) > time.Second {
		nc, err = natstest.Dial(url, options...)
	}
	refused := err != nil && (natserr.Is(err, nats.ErrAuthorization) || natserr.SlowLogin(err))
	if refused {
		return nil
	}
	natstest.OK(s.t, err)
	s.t.Cleanup(nc.Close)
	return nc
}

// logInAll returns a connection for each of a person's credentials that a server admits.
func (s *site) logInAll(at *node, p *person) []*nats.Conn {
	all := slice.Map(p.credentials(), func(with loginOptions) *nats.Conn { return s.logIn(at, with) })
	return slice.Filter(all, func(nc *nats.Conn) bool { return nc != nil })
}

// session is an open connection of a person.
type session struct {
	*nats.Conn
	at *node
}

// enter is the positive control: each credential of the person logs in at each of the servers, and has the basic grant.
func (s *site) enter(p *person, nodes ...*node) (sessions []session) {
	s.t.Helper()
	for _, with := range p.credentials() {
		for _, at := range nodes {
			var nc *nats.Conn
			natstest.Until(s.t, p.id+" logs in at "+at.place.Name, func() bool {
				nc = s.logIn(at, with)
				return nc != nil
			})
			if !mayPublish(nc, p.basic) {
				s.t.Fatalf("%s cannot publish to %s: %v", p.id, p.basic, nc.LastError())
			}
			sessions = append(sessions, session{nc, at})
		}
	}
	if len(sessions) == 0 {
		s.t.Fatalf("%s has no credential", p.id)
	}
	return sessions
}

func connected(nc *nats.Conn) bool { return nc.FlushTimeout(natstest.Patience) == nil }

// mayPublish reports whether a connection is open, and the server takes its message.
func mayPublish(nc *nats.Conn, subject string) bool {
	return nc.Publish(subject, nil) == nil && connected(nc) && nc.LastError() == nil
}

// withExtra counts the sessions that have the extra grant.
func withExtra(p *person, sessions []session) int {
	return len(slice.Filter(sessions, func(open session) bool { return mayPublish(open.Conn, p.extra) }))
}
