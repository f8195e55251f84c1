package provision

import (
	"context"
	"reflect"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
)

// sharedConn is a connection whose credential works for any user's lifecycle, so it can be reused.
type sharedConn struct {
	grants *jwt.Permissions // nil if the profile cannot be compiled without a holder
	conn   *Conn
	opened time.Time
}

// sharedTime is how long a shared connection is reused. Its one-time credential expires after a minute.
const sharedTime = 20 * time.Second

// ShareConnections lets the session provision all users over one connection per account, unless the contract limits the credential to one
// user. The caller must then process users one at a time.
func (s *Session) ShareConnections() { s.shared = map[[2]string]*sharedConn{} }

// sharedConn returns the shared connection to an account, or nil if provisioning this user needs a credential of its own.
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

// grants compiles a profile with a placeholder for the user key. It returns nil on error; minting reports the error later.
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
