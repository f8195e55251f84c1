package provision

import (
	"context"
	"reflect"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
)

// sharedConn has a credential that names no holder.
type sharedConn struct {
	grants *jwt.Permissions // nil: the profile cannot be compiled without a holder
	conn   *Conn
	opened time.Time
}

// sharedTime is how long a shared connection takes new holders: a one-time credential ends after a minute.
const sharedTime = 20 * time.Second

// ShareConnections has the holders of a session, which must be worked on one after the other, share a connection in each account where
// the contract does not pin the credential to its holder.
func (s *Session) ShareConnections() { s.shared = map[[2]string]*sharedConn{} }

// sharedConn returns nil where the holder needs a credential of its own.
func (l *lifecycle) sharedConn(ctx context.Context, account string) (_ *Conn, err error) {
	sp, key := l.session.space, [2]string{l.profile, account}
	if l.session.shared == nil {
		return nil, nil
	}
	nobody := sp.narrow(l.profile, compile.Input{})
	c := l.session.shared[key]
	if c == nil {
		c = &sharedConn{grants: sp.grants(l.profile, account, nobody)}
		l.session.shared[key] = c
	}
	if c.grants == nil || !reflect.DeepEqual(c.grants, sp.grants(l.profile, account, l.input)) {
		return nil, nil
	}
	if c.conn == nil || c.conn.nc.IsClosed() || time.Since(c.opened) > sharedTime {
		c.conn.Close()
		c.conn, err = sp.Connect(ctx, account, l.profile, nobody)
		c.opened = time.Now()
	}
	return c.conn, err
}

// grants compiles a profile with a placeholder for the user key. An error is left to whoever mints.
func (sp *Space) grants(profile, account string, in compile.Input) *jwt.Permissions {
	scope, err := compile.NewScope(sp.Contract, sp.Topology, sp.Contract.Profiles[profile], in)
	if err != nil {
		return nil
	}
	set, err := compile.Compile(scope, account)
	if err != nil {
		return nil
	}
	return new(set.JWT())
}
