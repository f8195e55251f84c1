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
	"github.com/nats-io/nats.go/jetstream"
)

func testBrowser(t *testing.T, e *example) {
	chat, alice := e.connect(t, "chat"), e.connectTo(t, e.urls[1], "browser", "user=alice", "room=lobby")
	chat.serve(t, "chat.say.*.*", func(m *nats.Msg) error {
		return chat.Publish(strings.Replace(m.Subject, "chat.say", "rooms", 1), m.Data)
	})
	room := alice.listen(t, "rooms.lobby.>")
	equal(t, "answer", alice.ask(t, "chat.say.lobby.alice", "hello"), "ok")
	equal(t, "message", receive(t, room), "rooms.lobby.alice hello")

	alice.cannotSubscribe(t, "rooms.staff.>", "_INBOX_browser.lobby.bob.>")
	alice.cannotPublish(t, "rooms.lobby.alice", "chat.say.lobby.bob", "chat.say.staff.alice")
	e.refusesStandard(t, "browser.creds")
	equal(t, "answer to 4 KiB", alice.ask(t, "chat.say.lobby.alice", strings.Repeat("x", 4096)), "ok")
	equal(t, "one byte more", alice.Publish("chat.say.lobby.alice", make([]byte, 4097)), nats.ErrMaxPayload)

	bob := e.connectTo(t, e.urls[1], "browser", "user=bob", "room=lobby")
	for range 20 {
		bob.listen(t, "rooms.lobby.>")
	}
	check(t, bob.LastError())
	must(bob.SubscribeSync("rooms.lobby.>"))(t)
	equal(t, "subscription 21", receive(t, bob.errs), nats.ErrMaxSubscriptionsExceeded)
}

func testMQTTDevices(t *testing.T, e *example) {
	backend := e.connect(t, "backend")
	readings := must(backend.js.CreateConsumer(t.Context(), "READINGS", jetstream.ConsumerConfig{Durable: "backend"}))(t)
	password := strings.Split(string(must(os.ReadFile(filepath.Join(e.home, "pump1.creds")))(t)), "\n")[1]
	for qos := range byte(3) {
		t.Run(fmt.Sprint("QoS ", qos), func(t *testing.T) {
			pump := mqtt.NewClient(mqtt.NewClientOptions().AddBroker(e.urls[1]).SetClientID(fmt.Sprint("pump1-", qos)).
				SetUsername("pump1").SetPassword(password).SetAutoReconnect(false))
			completed(t, pump.Connect())
			defer pump.Disconnect(100)
			commands := make(chan string, 4)
			const refusal = 0x80
			for topic, want := range map[string]byte{"devices/pump1/down/#": qos, "devices/pump2/down/#": refusal, "#": refusal} {
				token := pump.Subscribe(topic, qos, func(_ mqtt.Client, m mqtt.Message) { commands <- m.Topic() })
				completed(t, token)
				equal(t, "return code for "+topic, token.(*mqtt.SubscribeToken).Result()[topic], want)
			}
			// MQTT 3.1.1 cannot report a refused publish. The neighbour's message goes first, so it would arrive first.
			for _, device := range []string{"pump2", "pump1"} {
				check(t, backend.Publish("devices."+device+".down.stop", nil))
				completed(t, pump.Publish("devices/"+device+"/up/temperature", qos, false, "21"))
			}
			equal(t, "first command", receive(t, commands), "devices/pump1/down/stop")
			reading := must(readings.Next())(t)
			equal(t, "first reading", reading.Subject(), "devices.pump1.up.temperature")
			check(t, reading.DoubleAck(t.Context()))
		})
	}
	backend.cannotPublish(t, "devices.pump1.up.temperature")
	e.refusesStandard(t, "pump1.creds")
}

func completed(t *testing.T, token mqtt.Token) {
	t.Helper()
	receive(t, token.Done())
	check(t, token.Error())
}

func testLeafNode(t *testing.T, e *example) {
	const config = "listen: \"127.0.0.1:-1\"\nleafnodes { remotes: [{url: %q, credentials: %q}] }\n"
	site := dial(t, serve(t, e.built.server, fmt.Sprintf(config, e.urls[1], filepath.Join(e.home, "oslo.creds"))))
	center := e.connect(t, "center")
	onlyOsloCrosses(t, site, center, "up")
	onlyOsloCrosses(t, center, site, "down")
	e.refusesStandard(t, "oslo.creds")
}

// onlyOsloCrosses sends messages for two sites in turn until two arrive: the link and the subscription take a moment to come up.
// A message for Rome is sent between any two for Oslo.
func onlyOsloCrosses(t *testing.T, from, to *client, direction string) {
	t.Helper()
	got, tick, deadline := to.listen(t, "sites.*."+direction+".>"), time.Tick(10*time.Millisecond), time.After(patience)
	for arrived := 0; arrived < 2; {
		select {
		case <-tick:
			check(t, from.Publish("sites.rome."+direction+".status", []byte("x")))
			check(t, from.Publish("sites.oslo."+direction+".status", []byte("x")))
		case m := <-got:
			equal(t, "message over the link", m, "sites.oslo."+direction+".status x")
			arrived++
		case <-deadline:
			t.Fatalf("no message went %s in %v", direction, patience)
		}
	}
}
