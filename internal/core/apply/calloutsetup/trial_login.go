package calloutsetup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"
)

const trialName = "cotalctl callout provision"

// Try logs in with an invalid token of the given size, and checks that the server sends a callout request for these keys. nc is a
// connection of the service's user, and dial connects to the same server. The service does not have to be running.
func (s *Secrets) Try(nc *nats.Conn, tokenBytes int, dial func(...nats.Option) (*nats.Conn, error)) error {
	sub, err := nc.SubscribeSync(Requests) // no queue group, so that it does not steal requests from the service
	if err := cmp.Or(err, nc.FlushTimeout(s.req.Timeout)); err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(s.req.Context)
	defer stop(nil)
	go func() {
		client, err := dial(nats.Name(trialName), nats.Token(strings.Repeat("x", tokenBytes)))
		client.Close()
		stop(cmp.Or(nc.FlushTimeout(s.req.Timeout), err, errors.New("it was admitted")))
	}()
	for {
		msg, err := sub.NextMsgWithContext(ctx)
		if err != nil {
			msg, err = sub.NextMsg(0) // a request may have arrived just before the login ended
		}
		if err != nil {
			return fmt.Errorf("a trial login with a token of %d bytes caused no request for these keys: %w",
				tokenBytes, cmp.Or(context.Cause(ctx), err))
		}
		if s.isTrial(msg) {
			return nil
		}
	}
}

func (s *Secrets) isTrial(msg *nats.Msg) bool {
	curve, err := nkeys.FromCurveSeed([]byte(s.keys.Curve))
	if err != nil {
		return false
	}
	plain, err := curve.Open(msg.Data, msg.Header.Get("Nats-Server-Xkey"))
	if err != nil {
		return false
	}
	c, err := jwt.DecodeAuthorizationRequestClaims(string(plain))
	return err == nil && c.Subject == s.Issuer() && c.ConnectOptions.Name == trialName
}
