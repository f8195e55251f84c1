package callout_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/broker/callout"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func publicKey(prefix nkeys.PrefixByte) string {
	return must.Get(must.Get(nkeys.CreatePair(prefix)).PublicKey())
}

// draft is a request before it is signed and encrypted.
type draft struct {
	*jwt.AuthorizationRequestClaims
	signer           nkeys.KeyPair
	reply, recipient string
}

func (r *rig) request(edit func(*draft)) *nats.Msg {
	curve := must.Get(nkeys.CreateCurveKeys())
	d := draft{jwt.NewAuthorizationRequestClaims(r.Keys.Callout.Account), must.Get(nkeys.CreateServer()), "$SYS._INBOX.a.b",
		must.Get(must.Get(nkeys.FromSeed([]byte(r.Keys.Curve))).PublicKey())}
	d.Audience, d.UserNkey, d.Expires = server.AuthRequestSubject, publicKey(nkeys.PrefixByteUser), time.Now().Unix()+2
	d.Server = jwt.ServerID{ID: must.Get(d.signer.PublicKey()), XKey: must.Get(curve.PublicKey())}
	header, _, _ := strings.Cut(must.Get(d.Encode(d.signer)), ".")
	edit(&d)
	text := header + "." + base64.RawURLEncoding.EncodeToString(must.Get(json.Marshal(d.AuthorizationRequestClaims)))
	text += "." + base64.RawURLEncoding.EncodeToString(must.Get(d.signer.Sign([]byte(text))))
	msg := &nats.Msg{Subject: callout.Subject, Reply: d.reply, Data: []byte(text), Header: nats.Header{}}
	if d.recipient != "" {
		msg.Data = must.Get(curve.Seal(msg.Data, d.recipient))
		msg.Header.Set(server.AuthRequestXKeyHeader, must.Get(curve.PublicKey()))
	}
	return msg
}

var requests = []struct {
	name, reason string
	edit         func(*draft)
}{
	{"as a server sends it", "", func(*draft) {}},
	{"reply to a client", "bad_request", func(d *draft) { d.reply = "_INBOX.a.b" }},
	{"no reply", "bad_request", func(d *draft) { d.reply = "" }},
	{"not encrypted", "wrong_xkey", func(d *draft) { d.recipient = "" }},
	{"for another xkey", "wrong_xkey", func(d *draft) { d.recipient = publicKey(nkeys.PrefixByteCurve) }},
	{"bad signature", "bad_request", func(d *draft) { d.signer = must.Get(nkeys.CreateServer()) }},
	{"names another server", "bad_request", func(d *draft) { d.Server.ID = publicKey(nkeys.PrefixByteServer) }},
	{"answer to another xkey", "bad_request", func(d *draft) { d.Server.XKey = publicKey(nkeys.PrefixByteCurve) }},
	{"for another callout", "bad_request", func(d *draft) { d.Subject = publicKey(nkeys.PrefixByteAccount) }},
	{"another audience", "bad_request", func(d *draft) { d.Audience = "x" }},
	{"no user key", "bad_request", func(d *draft) { d.UserNkey = "" }},
	{"clock behind", "clock_skew", func(d *draft) { d.IssuedAt -= 300; d.Expires -= 300 }},
	{"clock ahead", "clock_skew", func(d *draft) { d.IssuedAt += 300; d.Expires += 300 }},
}

// The service listens in an account without a callout here, because only there can a client send it a request.
func TestBadRequests(t *testing.T) {
	r := newRig(t, true)
	conn := must.Get(natstest.Dial(r.server.ClientURL(), r.System))
	defer conn.Close()
	inbox := must.Get(conn.SubscribeSync("_INBOX.>"))
	var calls atomic.Int32
	counting := func(ctx context.Context, q *jwt.AuthorizationRequest) (callout.Grant, error) {
		calls.Add(1)
		return r.admit(ctx, q)
	}
	s := must.Get(callout.Start(conn, r.config(callout.Config{Handler: counting})))
	for _, tt := range requests {
		if err := conn.PublishMsg(r.request(tt.edit)); err != nil {
			t.Fatal(err)
		}
		if got := next(t, r.reasons); got != tt.reason {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.reason)
		}
	}
	r.drain(s)
	if answers, _, _ := inbox.Pending(); answers != 0 || calls.Load() != 1 {
		t.Errorf("got %d answers to a client and %d calls of the handler, want 0 and 1", answers, calls.Load())
	}
}

func TestClientsCannotSendRequests(t *testing.T) {
	bothModes(t, func(t *testing.T, r *rig) {
		s, own := r.serve(callout.Config{}), r.connect()
		admitted := must.Get(r.Login(r.server.ClientURL(), "good"))
		defer admitted.Close()
		next(t, r.reasons)
		for _, conn := range []*nats.Conn{own, admitted} {
			if err := errors.Join(conn.PublishMsg(r.request(func(*draft) {})), conn.Flush()); err != nil {
				t.Fatal(err)
			}
		}
		if err := own.LastError(); !errors.Is(err, nats.ErrPermissionViolation) {
			t.Errorf("the service's own user: got %v, want a permission violation", err)
		}
		r.drain(s) // fails if the service received a request
	})
}

// answerByHand answers with the fault that the client's token names.
func (r *rig) answerByHand(msg *nats.Msg) {
	curve, signer := must.Get(nkeys.FromSeed([]byte(r.Keys.Curve))), must.Get(nkeys.FromSeed([]byte(r.Keys.Callout.Seed)))
	q := must.Get(jwt.DecodeAuthorizationRequestClaims(string(must.Get(curve.Open(msg.Data, msg.Header.Get(server.AuthRequestXKeyHeader))))))
	user, answer := jwt.NewUserClaims(q.UserNkey), jwt.NewAuthorizationResponseClaims(q.UserNkey)
	answer.Audience = q.Server.ID
	switch q.ConnectOptions.Token {
	case "junk first":
		_ = msg.Respond([]byte("junk"))
	case "junk second":
		defer msg.Respond([]byte("junk"))
	case "another key":
		answer.Subject = publicKey(nkeys.PrefixByteUser)
	case "another server":
		answer.Audience = publicKey(nkeys.PrefixByteServer)
	case "expired":
		answer.Expires = 1
	case "foreign signer":
		signer = must.Get(nkeys.CreateAccount())
	case "connection type":
		user.AllowedConnectionTypes.Add(jwt.ConnectionTypeWebsocket)
	case "source network":
		user.Src.Add("192.0.2.0/24")
	}
	answer.Jwt = r.sign(user)
	_ = msg.Respond(must.Get(curve.Seal([]byte(must.Get(answer.Encode(signer))), q.Server.XKey)))
}

func TestWhatTheServerAccepts(t *testing.T) {
	bothModes(t, func(t *testing.T, r *rig) {
		conn := r.connect()
		must.Get(conn.Subscribe(callout.Subject, r.answerByHand))
		must.Get(conn.RTT())
		for fault, want := range map[string]bool{"none": true, "junk second": true, "foreign signer": true, "junk first": false,
			"another key": false, "another server": false, "expired": false, "connection type": false, "source network": false} {
			if err := r.login(fault); (err == nil) != want {
				t.Errorf("%s: got %v, want admitted %t", fault, err, want)
			}
		}
	})
}
