package conf

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// device is an MQTT client with a session that outlasts its connection.
type device struct {
	*fixture
	conn net.Conn
	in   *bufio.Reader
}

func mqttText(s string) string { return string(binary.BigEndian.AppendUint16(nil, uint16(len(s)))) + s }

func (f *fixture) device(user, password string) device {
	port := natstest.Must(f.servers[0].Varz(nil))(f).MQTT.Port
	conn := natstest.Must(net.Dial("tcp", fmt.Sprint("127.0.0.1:", port)))(f)
	f.Cleanup(func() { _ = conn.Close() })
	f.check(conn.SetDeadline(time.Now().Add(patience)))
	d := device{f, conn, bufio.NewReader(conn)}
	d.send(0x10, mqttText("MQTT")+"\x04\xc0\x00\x00"+mqttText(user[:3])+mqttText(user)+mqttText(password))
	f.equal(d.next()[1:], "\x00")
	return d
}

func (d device) send(kind byte, body string) {
	natstest.Must(d.conn.Write(append(binary.AppendUvarint([]byte{kind}, uint64(len(body))), body...)))(d)
}

func (d device) next() string {
	natstest.Must(d.in.ReadByte())(d)
	body := make([]byte, natstest.Must(binary.ReadUvarint(d.in))(d))
	natstest.Must(io.ReadFull(d.in, body))(d)
	return string(body)
}

func (d device) publish(topic string) {
	d.send(0x32, mqttText(topic)+"\x00\x01")
	d.equal(d.next(), "\x00\x01")
}

func TestMQTTClientWithARemovedTopicIsNamed(t *testing.T) {
	t.Parallel()
	f := running(t, "server_name: n1\n"+jetstream+"mqtt {"+listen+"}\n"+twoUsers)
	policy := func(topics string) string {
		return "profiles: {dev: {subscribe: [" + topics + "], connection_types: mqtt}}\nusers: {dev: [d]}"
	}
	f.apply(policy("news, pay, unused"))
	password := strings.TrimSpace(f.read("creds/dev.d.password"))
	sender, d := f.device("admin", "pw"), f.device("dev.d", password)
	d.send(0x82, "\x00\x01"+mqttText("pay")+"\x01"+mqttText("news")+"\x01")
	f.equal(d.next(), "\x00\x01\x01\x01")
	f.apply(policy("news, pay"))

	f.says(f.plan(policy("news")), "dev.d: its MQTT client gets pay with QoS 1 or 2 until it reconnects")
	for range 2 {
		f.refused("not to the MQTT sessions of dev.d", policy("news"))
	}
	sender.publish("pay")
	f.matches(d.next(), "pay")

	clients := f.servers[0].GlobalAccount().NumLocalConnections
	f.check(d.conn.Close())
	natstest.Until(t, "the end of the connection", func() bool { return clients() == 1 })
	d = f.device("dev.d", password)
	f.apply(policy("news"))
	sender.publish("pay")
	sender.publish("news")
	f.matches(d.next(), "news")
}
