package planetest

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/broker/callout"
	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// Callout starts an auth callout that admits what p verifies, and returns the function that logs in through it. The token
// is the unsigned credential, and the user gets no permissions. The rig must use the topology "split".
func (r *Rig) Callout(t testing.TB, p *Process) (login func(cotal.Credential) (*nats.Conn, error)) {
	t.Helper()
	account, curve := r.accounts["callout"], natstest.Must(nkeys.CreateCurveKeys())(t)
	service := natstest.Must(r.sign("callout", "callout", "callout", nil, r.began))(t)
	token := account.Sign(t, time.Now(), func(c *jwt.AccountClaims) {
		c.Authorization = jwt.ExternalAuthorization{AuthUsers: []string{service.PublicKey}, XKey: natstest.Must(curve.PublicKey())(t),
			AllowedAccounts: []string{r.accounts["space"].PublicKey()}}
	})
	natstest.OK(t, r.link(r.standing(contract.SystemAccount, "claims-pusher", nil)).Push(t.Context(), token))
	natstest.Must(callout.Start(natstest.Must(r.Connect(service))(t), callout.Config{Account: account.PublicKey(), Timeout: time.Minute,
		Handler:    r.admit(p),
		SignerSeed: natstest.Must(account.Key.Seed())(t), CurveSeed: natstest.Must(curve.Seed())(t)}))(t)
	sentinel := natstest.Must(r.sign("sentinel", "callout", "sentinel", nil, r.began))(t)
	return func(c cotal.Credential) (*nats.Conn, error) {
		bearer, err := json.Marshal(c)
		if err != nil {
			return nil, err
		}
		return natstest.Dial(r.URL, append(optionsOf(sentinel), nats.Token(string(bearer)))...)
	}
}

func (r *Rig) admit(p *Process) callout.Handler {
	return func(ctx context.Context, request *jwt.AuthorizationRequest) (g callout.Grant, err error) {
		var c cotal.Credential
		if err := json.Unmarshal([]byte(request.ConnectOptions.Token), &c); err != nil {
			return g, err
		}
		if c, err = p.Verify(ctx, c); err != nil {
			return g, err
		}
		user := jwt.NewUserClaims(request.UserNkey)
		user.Name, user.Tags = c.Principal, []string{"principal:" + c.Principal, "uid:" + c.LifecycleUID, "credential:" + c.ID}
		user.Pub.Deny, user.Sub.Deny = []string{">"}, []string{">"}
		g.JWT, err = user.Encode(r.accounts["space"].Key)
		return g, err
	}
}
