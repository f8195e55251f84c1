package interop

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	mqtt "github.com/eclipse/paho.mqtt.golang"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"
)

// peer is a user connected over the type that its profile allows. Its methods return false if the server reports a refusal.
type peer struct {
	publish   func(subject, data string) bool
	subscribe func(subject, queue string) bool
	got       chan *nats.Msg
}

const peerBuffer = 1 << 16

func loginOption(t *testing.T, user, file string) nats.Option {
	switch filepath.Ext(file) {
	case ".nk":
		return must(nats.NkeyOptionFromSeed(file))(t)
	case ".password":
		return nats.UserInfo(user, secretIn(t, file))
	}
	return nats.UserCredentials(file)
}

// secretIn is the password or seed in a file, or the JWT of a credential.
func secretIn(t *testing.T, file string) string {
	return strings.TrimSpace(must(nkeys.ParseDecoratedJWT(must(os.ReadFile(file))(t)))(t))
}

func (d *deployment) peer(t *testing.T, user, file, connectionType string) peer {
	url := d.urls[connectionType]
	switch connectionType {
	case "mqtt":
		return mqttPeer(t, url, user, secretIn(t, file))
	case "leafnode":
		login := fmt.Sprintf("credentials: %q", file)
		if filepath.Ext(file) == ".nk" {
			login = fmt.Sprintf("nkey: %q", secretIn(t, file))
		}
		return natsPeer(t, serve(t, d.built.server, fmt.Sprintf("listen: \"127.0.0.1:-1\"\nleafnodes { remotes: [{url: %q, %s}] }\n", url, login)))
	}
	return natsPeer(t, url, loginOption(t, user, file))
}

func natsPeer(t *testing.T, url string, opts ...nats.Option) peer {
	nc := must(nats.Connect(url, append(opts, nats.NoReconnect(), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))...))(t)
	t.Cleanup(nc.Close)
	var last error
	admitted := func() bool {
		flush(t, nc)
		before := last
		last = nc.LastError()
		return last == before
	}
	p := peer{got: make(chan *nats.Msg, peerBuffer)}
	p.publish = func(subject, data string) bool {
		check(t, nc.Publish(subject, []byte(data)))
		return admitted()
	}
	p.subscribe = func(subject, queue string) bool {
		sub := must(nc.ChanQueueSubscribe(subject, queue, p.got))(t)
		if queue != "" { // the server would pick one member of the group at random
			check(t, sub.Unsubscribe())
		}
		return admitted()
	}
	return p
}

func mqttPeer(t *testing.T, url, user, password string) peer {
	p := peer{got: make(chan *nats.Msg, peerBuffer)}
	c := mqtt.NewClient(mqtt.NewClientOptions().AddBroker(url).SetClientID(strings.ReplaceAll(user, ".", "-")).SetAutoReconnect(false).
		SetUsername(user).SetPassword(password).SetDefaultPublishHandler(func(_ mqtt.Client, m mqtt.Message) {
		p.got <- &nats.Msg{Subject: m.Topic(), Data: m.Payload()}
	}))
	completed(t, c.Connect())
	t.Cleanup(func() { c.Disconnect(0) })
	topic := strings.NewReplacer(".", "/", "*", "+", ">", "#").Replace
	p.publish = func(subject, data string) bool {
		completed(t, c.Publish(topic(subject), 0, false, data))
		return true
	}
	p.subscribe = func(subject, _ string) bool {
		token := c.Subscribe(topic(subject), 0, nil)
		completed(t, token)
		return token.(*mqtt.SubscribeToken).Result()[topic(subject)] == 0
	}
	return p
}

// reach publishes a marker until the other peer receives it, which flushes all earlier messages. It returns those messages.
func (p peer) reach(t *testing.T, other peer, subject, mark string) (got []*nats.Msg) {
	t.Helper()
	other.subscribe(subject, "")
	for tick, deadline := time.Tick(10*time.Millisecond), time.After(patience); ; {
		select {
		case <-tick:
			p.publish(subject, mark)
		case m := <-other.got:
			if string(m.Data) == mark {
				return got
			}
			got = append(got, m)
		case <-deadline:
			t.Fatalf("nothing arrives on %s", subject)
		}
	}
}
