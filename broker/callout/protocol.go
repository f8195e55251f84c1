package callout

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"
)

const (
	xkeyHeader      = "Nats-Server-Xkey"
	requestAudience = "nats-authorization-request"
	maxSkew         = time.Minute
)

// codec reads requests and writes answers.
type codec struct {
	signer        nkeys.KeyPair
	curve         *curveKey
	subject       string // the JWT subject that requests for this callout must have
	issuerAccount string // set if signer is a signing key
}

func newCodec(c Config) (*codec, error) {
	signer, err := newSigningKey(c.SignerSeed)
	if err != nil {
		return nil, fmt.Errorf("signer seed: %w", err)
	}
	public, err := signer.PublicKey()
	if err != nil || !nkeys.IsValidPublicAccountKey(public) {
		return nil, errors.New("signer seed: not the seed of an account key")
	}
	curve, err := newCurveKey(c.CurveSeed)
	if err != nil {
		return nil, fmt.Errorf("curve seed: %w", err)
	}
	k := &codec{signer: signer, curve: curve, subject: cmp.Or(c.Account, public)}
	if !nkeys.IsValidPublicAccountKey(k.subject) {
		return nil, errors.New("account: not a public account key")
	}
	if k.subject != public {
		k.issuerAccount = c.Account
	}
	return k, nil
}

func refuse(reason, format string, args ...any) *Refusal {
	return &Refusal{Reason: reason, Err: fmt.Errorf(format, args...)}
}

// isServerInbox reports whether a subject has the form $SYS._INBOX.<server>.<request>.
func isServerInbox(subject string) bool {
	rest, ok := strings.CutPrefix(subject, replyPrefix)
	server, request, _ := strings.Cut(rest, ".")
	return ok && server != "" && request != "" && !strings.ContainsAny(server+request, ".*>")
}

// open decrypts and checks a request. Its errors never quote the message, which contains a client's secrets.
func (k *codec) open(msg *nats.Msg) (*jwt.AuthorizationRequestClaims, *Refusal) {
	if !isServerInbox(msg.Reply) {
		return nil, refuse(ReasonBadRequest, "the reply subject is not a server's")
	}
	if len(msg.Data) > jwt.MaxTokenSize {
		return nil, refuse(ReasonTooLarge, "the request with the client's token has %d bytes; the limit is %d", len(msg.Data), jwt.MaxTokenSize)
	}
	sender := msg.Header.Get(xkeyHeader)
	if sender == "" {
		return nil, refuse(ReasonWrongKey, "the request is not encrypted")
	}
	plain, err := k.curve.open(msg.Data, sender)
	if err != nil {
		return nil, refuse(ReasonWrongKey, "the request is not encrypted to the xkey of this service")
	}
	claims, err := jwt.DecodeAuthorizationRequestClaims(string(plain))
	switch {
	case err != nil || claims.Audience != requestAudience || !nkeys.IsValidPublicUserKey(claims.UserNkey):
		return nil, refuse(ReasonBadRequest, "the message is not a signed authorization request")
	case !nkeys.IsValidPublicServerKey(claims.Issuer) || claims.Issuer != claims.Server.ID || claims.Server.XKey != sender:
		return nil, refuse(ReasonBadRequest, "the request is not signed and encrypted by the server that it names")
	case claims.Subject != k.subject:
		return nil, refuse(ReasonBadRequest, "the request is for another account or issuer than %s", k.subject)
	}
	return claims, nil
}

// seal signs and encrypts an answer.
func (k *codec) seal(request *jwt.AuthorizationRequest, response jwt.AuthorizationResponse) ([]byte, error) {
	claims := jwt.NewAuthorizationResponseClaims(request.UserNkey)
	claims.AuthorizationResponse = response
	claims.Audience, claims.IssuerAccount = request.Server.ID, k.issuerAccount
	token, err := claims.Encode(k.signer)
	if err != nil {
		return nil, err
	}
	return k.curve.seal([]byte(token), request.Server.XKey)
}

// checkClock refuses a login if the clocks of server and service differ too much to agree on when a JWT expires.
func checkClock(claims *jwt.AuthorizationRequestClaims, now time.Time) *Refusal {
	if skew := now.Sub(time.Unix(claims.IssuedAt, 0)).Abs(); skew > maxSkew {
		return refuse(ReasonClock, "the time of the request differs from the service's clock by %s", skew.Round(time.Second))
	}
	return nil
}

// serverBudget returns three quarters of the server's auth timeout. The request gives the timeout in whole seconds, as expiry minus issue
// time, so the service's clock does not matter.
func serverBudget(claims *jwt.AuthorizationRequestClaims) time.Duration {
	return max(time.Duration(claims.Expires-claims.IssuedAt)*time.Second*3/4, time.Second/4)
}
