//go:build integration

package advice

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nats.go/micro"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// What the administrator prepares.

func orders(r *run) {
	must.Get(r.adminJS.CreateStream(r.ctx, jetstream.StreamConfig{Name: "ORDERS", Subjects: []string{"orders.>"},
		Storage: jetstream.MemoryStorage, MaxMsgs: int64(r.limit), Discard: jetstream.DiscardNew}))
	must.Get(r.adminJS.Publish(r.ctx, "orders.new", nil))
}

func ordersWithMail(r *run) {
	orders(r)
	must.Get(r.adminJS.CreateConsumer(r.ctx, "ORDERS", jetstream.ConsumerConfig{Durable: "mail"}))
}

func bucket(name, key string) func(*run) {
	return func(r *run) {
		kv := must.Get(r.adminJS.CreateKeyValue(r.ctx, jetstream.KeyValueConfig{Bucket: name, Storage: jetstream.MemoryStorage}))
		must.Get(kv.PutString(r.ctx, key, "1"))
	}
}

func objects(name string, size int) func(*run) {
	return func(r *run) {
		store := must.Get(r.adminJS.CreateObjectStore(r.ctx, jetstream.ObjectStoreConfig{Bucket: name, Storage: jetstream.MemoryStorage}))
		must.Get(store.PutBytes(r.ctx, "big", make([]byte, size)))
	}
}

func service(subject string) func(*run) {
	return func(r *run) { must.Get(r.admin.Subscribe(subject, func(m *nats.Msg) { _ = m.Respond(nil) })) }
}

func onlyAdmin(*run) {}

var calloutKey = must.Get(nkeys.CreateAccount())

func calloutService(r *run) {
	must.Get(r.admin.Subscribe("$SYS.REQ.USER.AUTH", func(m *nats.Msg) {
		request := must.Get(jwt.DecodeAuthorizationRequestClaims(string(m.Data)))
		response, user := jwt.NewAuthorizationResponseClaims(request.UserNkey), jwt.NewUserClaims(request.UserNkey)
		if response.Audience, user.Audience = request.Server.ID, "APP"; r.serviceWorks {
			response.Jwt = must.Get(user.Encode(calloutKey))
		} else {
			response.Error = "user app is locked"
		}
		_ = m.Respond([]byte(must.Get(response.Encode(calloutKey))))
	}))
}

// The user's calls. Those of other clients are made with the subjects that these clients use.

func errorOf[T any](_ T, err error) error { return err }

func publish(subjects ...string) func(*run) error {
	return func(r *run) (err error) {
		for _, s := range subjects {
			err = errors.Join(err, r.nc.Publish(s, nil))
		}
		return err
	}
}

func subscribe(subject, queue string) func(*run) error {
	return func(r *run) error { return errorOf(r.nc.QueueSubscribeSync(subject, queue)) }
}

func request(subject string) func(*run) error {
	return func(r *run) error { return errorOf(r.nc.RequestWithContext(r.ctx, subject, nil)) }
}

func store(r *run) error { return errorOf(r.js.Publish(r.ctx, cmp.Or(r.name, "orders.new"), nil)) }

func streamInfo(r *run) error { return errorOf(r.js.Stream(r.ctx, "ORDERS")) }

func accountInfo(r *run) error { return errorOf(r.js.AccountInfo(r.ctx)) }

func inBucket(name string, do func(*run, jetstream.KeyValue) error) func(*run) error {
	return func(r *run) error {
		kv, err := r.js.KeyValue(r.ctx, name)
		if err != nil || do == nil {
			return err
		}
		return do(r, kv)
	}
}

func inObjects(name string, do func(*run, jetstream.ObjectStore) error) func(*run) error {
	return func(r *run) error {
		store, err := r.js.ObjectStore(r.ctx, name)
		if err != nil {
			return err
		}
		return do(r, store)
	}
}

// getByStream reads a key as nats.js does.
func getByStream(r *run) error {
	m, err := r.nc.RequestWithContext(r.ctx, "$JS.API.STREAM.MSG.GET.KV_profiles", []byte(`{"last_by_subj": "$KV.profiles.alice"}`))
	if err == nil && bytes.Contains(m.Data, []byte(`"error"`)) {
		return errors.New(string(m.Data))
	}
	return err
}

// addBucket creates a bucket and shows it, as the nats command does.
func addBucket(r *run) error {
	kv, err := r.js.CreateKeyValue(r.ctx, jetstream.KeyValueConfig{Bucket: "sessions"})
	if err != nil {
		return err
	}
	return errorOf(kv.Status(r.ctx))
}

func watch(keys string) func(*run, jetstream.KeyValue) error {
	return func(r *run, kv jetstream.KeyValue) error {
		w, err := kv.Watch(r.ctx, keys)
		if err != nil {
			return err
		}
		select {
		case entry := <-w.Updates():
			if entry != nil {
				return w.Stop()
			}
		case <-r.ctx.Done():
		}
		return errors.New("no update")
	}
}

func pushSubscribe(r *run) error {
	sub, err := must.Get(natstest.LegacyJetStream(r.nc)).SubscribeSync("orders.new", nats.Durable("mail"))
	if err != nil {
		return err
	}
	m, err := sub.NextMsgWithContext(r.ctx)
	if err != nil {
		return err
	}
	return m.AckSync()
}

func consume(r *run) error {
	c, err := r.js.Consumer(r.ctx, cmp.Or(r.name, "ORDERS"), "mail")
	if err != nil {
		return err
	}
	m, err := c.Next()
	if err != nil {
		return err
	}
	return m.DoubleAck(r.ctx)
}

// respond answers one request of the administrator several times.
func respond(subject string, times int) func(*run) error {
	return func(r *run) error {
		inbox := nats.NewInbox()
		requests, err := r.nc.SubscribeSync(subject)
		replies, err2 := r.admin.SubscribeSync(inbox)
		if err := errors.Join(err, err2, r.nc.Flush(), r.admin.PublishRequest(subject, inbox, nil)); err != nil {
			return err
		}
		m, err := requests.NextMsgWithContext(r.ctx)
		for i := 0; err == nil && i < times; i++ {
			err = errors.Join(m.Respond(nil), errorOf(replies.NextMsgWithContext(r.ctx)))
		}
		return err
	}
}

func discoverable(r *run) error {
	_, err := micro.AddService(r.nc, micro.Config{Name: "price", Version: "1.0.0",
		Endpoint: &micro.EndpointConfig{Subject: "price.get", Handler: micro.HandlerFunc(func(micro.Request) {})}})
	return errors.Join(err, r.nc.Flush(), errorOf(r.admin.RequestWithContext(r.ctx, "$SRV.PING.price", nil)))
}

// outlive stays connected until the credential expires, if that is soon.
func outlive(r *run) error {
	if time.Until(time.Unix(r.trust.user.Expires, 0)) < time.Minute {
		select {
		case err := <-r.reported:
			return err
		case <-r.ctx.Done():
		}
	}
	return nil
}

func manySubscriptions(r *run) (err error) {
	for i := 0; i < 11 && err == nil; i++ {
		err = errorOf(r.nc.SubscribeSync(fmt.Sprint("tick.", i)))
	}
	return err
}

func fallBehind(r *run) error {
	sub, err := r.nc.SubscribeSync("tick.>")
	if err != nil {
		return err
	}
	return errors.Join(sub.SetPendingLimits(r.limit, -1), publish("tick.1", "tick.2", "tick.3")(r))
}

// connectMQTT logs in with the JWT as the password.
func connectMQTT(r *run) error {
	conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", must.Get(r.hub.Varz(nil)).MQTT.Port))
	if err != nil {
		return err
	}
	defer conn.Close()
	text := func(s string) string { return string([]byte{byte(len(s) >> 8), byte(len(s))}) + s }
	body := text("MQTT") + "\x04\xc2\x00\x3c" + text("c1") + text("any") + text(r.trust.userJWT)
	ack := make([]byte, 4)
	err = errors.Join(conn.SetDeadline(time.Now().Add(generous)),
		errorOf(conn.Write(append([]byte{0x10, byte(len(body)) | 0x80, byte(len(body) >> 7)}, body...))), errorOf(io.ReadFull(conn, ack)))
	if err == nil && ack[3] != 0 {
		return fmt.Errorf("CONNACK %d", ack[3])
	}
	return err
}
