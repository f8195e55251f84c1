package claim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
)

const longestScan = 2 * time.Minute

var patternSyntax = lazy.Regexp(`^[a-z]+(\.([-/=\w]+|\*))*\.([-/=\w]+|\*|>)$`)

// scanner is the only connection that may enumerate a bucket.
type scanner struct {
	profile, bucket, consumer string
	families                  []string
	turn                      chan struct{} // held during a scan

	conn     *nats.Conn
	identity rows.Connection
	store    *ledger.Store // reads the same bucket from its leader
}

func newScanner(profile, bucket, consumer string, families ...string) *scanner {
	return &scanner{profile: profile, bucket: bucket, consumer: consumer, families: families, turn: make(chan struct{}, 1)}
}

func (s *scanner) connect(ctx context.Context, config Config) (err error) {
	if s.conn, err = config.Dial(ctx, s.profile, lasting.Options(s.seal)...); err != nil {
		return err
	}
	if s.conn.Opts.AllowReconnect || s.identity.UserNkey == "" {
		return errors.New("the connection has no user key or may reconnect; Config.Dial must apply the options that it is given last, and the server must be in operator mode")
	}
	s.identity.ServerID = s.conn.ConnectedServerId()
	if s.identity.CID, err = s.conn.GetClientID(); err == nil && !s.identity.Provable() {
		err = errors.New("the server did not identify the connection")
	}
	return err
}

// seal is a [nats.Option] that disables reconnects and records the user key of the connection.
func (s *scanner) seal(o *nats.Options) error {
	present := o.UserJWT
	if present == nil {
		return errors.New("a scanner needs a user JWT")
	}
	o.AllowReconnect = false
	o.RetryOnFailedConnect = false
	o.UserJWT = func() (string, error) {
		token, err := present()
		if err != nil {
			return "", err
		}
		claims, err := jwt.DecodeUserClaims(token)
		if err != nil || claims.Expires != 0 {
			return "", cmp.Or(err, errors.New("a scanner's credential must not expire"))
		}
		s.identity.UserNkey = claims.Subject
		return token, nil
	}
	return nil
}

// ScanLedger returns the current entries of the auth bucket that match a pattern below cred, epcred, bysrc, stage or session, sorted by
// key. It returns all of them or an error. An entry that is rewritten during the scan is never missing. A deletion marker is
// [ledger.ErrMarker]. Values are not validated.
func (c *Claim) ScanLedger(ctx context.Context, pattern string) ([]ledger.Row, error) {
	return c.scan(ctx, c.ledger, pattern)
}

// ScanRecords is [Claim.ScanLedger] for a pattern below oblig in the records bucket.
func (c *Claim) ScanRecords(ctx context.Context, pattern string) ([]ledger.Row, error) {
	return c.scan(ctx, c.records, pattern)
}

func (c *Claim) scan(ctx context.Context, s *scanner, pattern string) ([]ledger.Row, error) {
	if s == nil {
		return nil, errors.New("claim: only a claim from Take can scan")
	}
	family, _, _ := strings.Cut(pattern, ".")
	if !slices.Contains(s.families, family) || len(pattern) > 1024 || !patternSyntax().MatchString(pattern) {
		return nil, fmt.Errorf("%w %.80q: the %s takes a pattern below %s", ledger.ErrKey, pattern, s.profile, strings.Join(s.families, ", "))
	}
	ctx, cancel := context.WithTimeout(ctx, longestScan)
	defer cancel()
	defer context.AfterFunc(c.alive, cancel)()
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return nil, cmp.Or(c.Err(), ctx.Err())
	}
	if err := c.Check(ctx); err != nil {
		return nil, cmp.Or(c.Err(), err)
	}
	found, err := s.enumerate(ctx, pattern)
	after := c.Check(ctx)
	if err := cmp.Or(c.Err(), err, after); err != nil {
		return nil, err
	}
	return found, nil
}
