package session

import (
	"cmp"
	"crypto/rand"
	"log/slog"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	defaultWindow, maxWindow = 64, 1024
	defaultTTL               = time.Hour
	clockSlack               = 30 * time.Second // how far the plane's clock may lag behind the signer's
)

// Grant is a signed session grant. It can be marshalled as JSON in an answer, but its content is hidden when printed or logged (§13.6).
type Grant struct{ signed []byte }

// MarshalJSON writes the grant.
func (g Grant) MarshalJSON() ([]byte, error) { return g.signed, nil }

// UnmarshalJSON stores the grant without checking it. The plane checks it when the session is opened.
func (g *Grant) UnmarshalJSON(data []byte) error { g.signed = append([]byte(nil), data...); return nil }

func (g Grant) String() string { return "session grant" }

// GoString returns the same text as String.
func (g Grant) GoString() string { return g.String() }

// LogValue returns the same text as String.
func (g Grant) LogValue() slog.Value { return slog.StringValue(g.String()) }

// Claims reads the grant, and does not check its signature.
func (g Grant) Claims() (*wire.SessionGrant, error) {
	claims, err := wire.ParseSessionGrant(g.signed)
	if err != nil {
		return nil, ep.AsReceived(ep.Refuse(ep.ContractInvalid, "session grant: %v", err))
	} else if claims.Window > maxWindow {
		return nil, ep.AsReceived(ep.Refuse(ep.ResourceExhausted, "session grant: window is %d; the limit is %d", claims.Window, maxWindow))
	}
	return claims, nil
}

// Limits bound a session.
type Limits struct {
	Window uint16        // frames in flight in each direction; 64 if 0, at most 1,024
	TTL    time.Duration // an hour if 0; at most 23 hours
}

// Terms are the contents of a grant.
type Terms struct {
	Limits
	Space    ep.Space
	Endpoint string
	Serving  ep.Incarnation
	Holder   ep.Mapping // the holder's current mapping
	Target   *ep.Target // may be nil
}

// Sign signs the grant of a new session. The grant names the public key of key as its trust anchor.
func (t Terms) Sign(key nkeys.KeyPair, now time.Time) (Grant, error) {
	type object = map[string]any
	keyID, err := key.PublicKey()
	if err != nil {
		return Grant{}, err
	} else if t.Holder.State != "active" {
		return Grant{}, ep.AsReceived(ep.Refuse(ep.FailedPrecondition, "a session needs a caller that the authority plane has activated"))
	}
	id := rand.Text()
	in, out := (&wire.SessionGrant{Space: string(t.Space), Endpoint: t.Endpoint, ID: id, Epoch: int64(t.Serving.Epoch)}).Subjects()
	claims := object{"v": 1, "space": t.Space, "issuer": object{"keyId": keyID}, "sessionId": id, "nonce": rand.Text(),
		"holder":   object{"id": t.Holder.Owner + "." + t.Holder.Actor, "lifecycleUid": t.Holder.UID, "processEpoch": t.Holder.Epoch},
		"endpoint": t.Endpoint, "serving": t.Serving, "subjects": object{"in": in, "out": out}, "window": cmp.Or(t.Window, defaultWindow),
		"iat": now.Add(-clockSlack).UnixMilli(), "exp": (now.Add(cmp.Or(t.TTL, defaultTTL)).Unix() + 1) * 1000} // login tokens use whole seconds
	if t.Target != nil {
		claims["target"] = t.Target.Caller()
	}
	var g Grant
	if g.signed, err = ep.Marshal(claims); err != nil {
		return Grant{}, err
	} else if g.signed, err = wire.Sign(g.signed, key); err != nil {
		return Grant{}, err
	}
	_, err = g.Claims()
	return g, err
}
