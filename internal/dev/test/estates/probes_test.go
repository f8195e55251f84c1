package estates_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// probe tries one thing on the server and returns why it failed. Most probes read VERB USER [SUBJECT [ARGUMENT]].
// USER is a name, NAME:PASSWORD, "token=" for a login by token, or "-" for no credentials.
func (e *estate) probe(words ...string) (err error) {
	words = append(words, "", "", "")
	verb, user, subject, arg := words[0], words[1], words[2], words[3]
	if verb == "start" || e.startErr != nil {
		return e.startErr
	}
	switch verb {
	case "push": // push ACCOUNT
		return e.server.AccountResolver().Store(e.accountKey(words[1]), e.jwts[words[1]])
	case "remote": // remote SUBJECT
		return e.publishFromHub(words[1])
	case "route":
		return e.link(e.opts.Cluster.Port, user, map[string]any{"cluster": e.opts.Cluster.Name}, "")
	case "gateway":
		return e.link(e.opts.Gateway.Port, user, map[string]any{"gateway": "west"}, "")
	case "leaf":
		return e.leaf(user, subject)
	case "mqtt":
		return e.mqtt("sub", user, subject)
	case "websocket":
		_, err = e.dial("ws://"+address(e.opts.Websocket.Port), e.credentials(user))
	case "bearer": // the JWT without its seed
		_, err = e.dial(e.server.ClientURL(), e.userJWT(user, func([]byte) ([]byte, error) { return nil, nil }))
	case "certificate":
		_, err = e.dial(e.server.ClientURL(), nats.ClientCert(filepath.Join(e.scratch, "cert.pem"), filepath.Join(e.scratch, "key.pem")))
	default:
		var c *client
		if c, err = e.connect(user); err == nil {
			err = e.call(c, verb, subject, arg)
			c.Close()
		}
	}
	return err
}

// call runs the probes that use a nats.go connection.
func (e *estate) call(c *client, verb, subject, arg string) error {
	switch verb {
	case "login":
		return nil
	case "pub":
		return c.settle(c.Publish(subject, nil))
	case "sub": // arg is a queue group
		_, err := c.QueueSubscribeSync(subject, arg)
		return c.settle(err)
	case "deliver": // the peer receives the message on arg
		return e.peerHears(arg, func() error { return c.settle(c.Publish(subject, nil)) })
	case "request": // the peer answers
		peer := must.Get(e.connect("peer"))
		_, err := peer.Subscribe(subject, func(m *nats.Msg) { _ = m.Respond(nil) })
		e.check(peer.settle(err))
		return c.ask(subject, e.wait)
	case "ask": // the server answers
		return c.ask(subject, e.wait)
	case "open", "get", "put":
		return c.settle(c.useBucket(verb))
	case "fetch", "ack":
		return c.settle(c.consume(verb))
	}
	panic("unknown probe " + verb)
}

// client is a connection whose context ends at the first permission violation, so that a refused call does not wait for a timeout.
type client struct {
	*nats.Conn
	ctx context.Context
}

func (e *estate) dial(url string, opts ...nats.Option) (*client, error) {
	ctx, cancel := context.WithTimeout(e.t.Context(), patience)
	e.t.Cleanup(cancel)
	if strings.HasPrefix(url, "tls:") {
		opts = append(opts, nats.RootCAs(filepath.Join(e.scratch, "cert.pem")))
	}
	opts = append(opts, nats.NoReconnect(), nats.Timeout(patience),
		nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) { cancel() }))
	nc, err := natstest.Dial(url, opts...)
	if err != nil {
		return nil, err
	}
	e.t.Cleanup(nc.Close)
	return &client{nc, ctx}, nil
}

// connect logs in. The inbox prefix is _INBOX_NAME if the row mentions such prefixes, else the default.
func (e *estate) connect(user string) (*client, error) {
	name, secret := e.login(user)
	prefix := "_INBOX"
	if strings.Contains(e.files["server.conf"]+e.files["claims.yaml"], "_INBOX_") {
		prefix += "_" + name
	}
	c, err := e.dial(e.server.ClientURL(), e.credentials(user), nats.CustomInboxPrefix(prefix))
	if err == nil {
		e.passwords[name] = secret
	}
	return c, err
}

func (e *estate) login(user string) (name, secret string) {
	if user == "-" {
		return "", ""
	}
	if name, secret, ok := strings.Cut(user, ":"); ok {
		return name, secret
	}
	if secret, ok := e.passwords[user]; ok {
		return user, secret
	}
	return user, password
}

func (e *estate) credentials(user string) nats.Option {
	switch key := e.keys[user]; {
	case e.jwts[user] != "":
		return e.userJWT(user, key.Sign)
	case key != nil:
		return nats.Nkey(must.Get(key.PublicKey()), key.Sign)
	case user == "token=":
		return nats.Token(password)
	}
	return nats.UserInfo(e.login(user))
}

func (e *estate) userJWT(user string, sign nats.SignatureHandler) nats.Option {
	return nats.UserJWT(func() (string, error) { return e.jwts[user], nil }, sign)
}

// settle waits until the server has read everything. It returns the server's error if there is one, else err.
func (c *client) settle(err error) error {
	flushErr := c.Flush()
	return cmp.Or(c.LastError(), err, flushErr)
}

// ask sends an empty request. An error in the answer is returned as a *jetstream.APIError.
func (c *client) ask(subject string, wait time.Duration) error {
	ctx, cancel := context.WithTimeout(c.ctx, wait)
	defer cancel()
	m, err := c.RequestWithContext(ctx, subject, nil)
	if err != nil {
		return c.settle(err)
	}
	var answer struct{ Error *jetstream.APIError }
	if json.Unmarshal(m.Data, &answer) == nil && answer.Error != nil {
		return answer.Error
	}
	if status := m.Header.Get("Status"); status != "" {
		return &jetstream.APIError{Description: fmt.Sprint("status ", status)}
	}
	return nil
}

func (c *client) useBucket(verb string) error {
	bucket, err := must.Get(natstest.JetStream(c.Conn)).KeyValue(c.ctx, "flags")
	if err == nil && verb == "get" {
		_, err = bucket.Get(c.ctx, "color")
	}
	if err == nil && verb == "put" {
		_, err = bucket.PutString(c.ctx, "color", "blue")
	}
	return err
}

func (c *client) consume(verb string) error {
	consumer, err := must.Get(natstest.JetStream(c.Conn)).Consumer(c.ctx, "ORDERS", "worker")
	if err != nil {
		return err
	}
	m, err := consumer.Next(jetstream.FetchContext(c.ctx))
	if err != nil || verb == "fetch" {
		return err
	}
	return m.DoubleAck(c.ctx)
}

// peerHears checks that the peer gets a message on the subject. send must return only after the server has read the message.
func (e *estate) peerHears(subject string, send func() error) error {
	peer := must.Get(e.connect("peer"))
	sub, err := peer.SubscribeSync(subject)
	e.check(peer.settle(err))
	if err := send(); err != nil {
		return err
	}
	e.check(peer.Flush())
	if n, _, _ := sub.Pending(); n == 0 {
		return errors.New("nothing was delivered")
	}
	return nil
}

// publishFromHub checks that a client of the remote server reaches the peer.
func (e *estate) publishFromHub(subject string) error {
	sub := must.Get(must.Get(e.connect("peer")).SubscribeSync(subject))
	natstest.Await(e.t, func() string {
		if e.hub.GlobalAccount().SubscriptionInterest(subject) {
			return ""
		}
		return "the peer's subscription on the hub"
	})
	e.check(must.Get(e.dial(e.hub.ClientURL())).Publish(subject, nil))
	_, err := sub.NextMsg(patience)
	return err
}
