//go:build integration

package changes

import (
	"bufio"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// deviceCmd resumes the persistent MQTT session of a user, does one of these things with QoS 1, and disconnects.
//
//	subscribe TOPIC…
//	publish TOPIC…
//	receive TOPIC…    the next messages have these topics; they stay unacknowledged
func deviceCmd(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 3 {
		ts.Fatalf("usage: device USER subscribe|publish|receive TOPIC...")
	}
	d, user := deploymentOf(ts), args[0]
	var password string
	if d.Kind == "conf" {
		password = strings.TrimSpace(ts.ReadFile("creds/" + user + ".password"))
	} else {
		password = strings.Split(ts.ReadFile("creds/"+user+".creds"), "\n")[1]
	}
	conn := natstest.Must(net.Dial("tcp", d.MQTT))(d)
	defer conn.Close()
	ts.Check(conn.SetDeadline(time.Now().Add(rig.Patience)))
	in := bufio.NewReader(conn)
	send := func(kind byte, parts ...[]byte) {
		body := slices.Concat(parts...)
		natstest.Must(conn.Write(append(binary.AppendUvarint([]byte{kind}, uint64(len(body))), body...)))(d)
	}
	expect := func(kind byte, start ...byte) []byte {
		got := natstest.Must(in.ReadByte())(d)
		body := make([]byte, natstest.Must(binary.ReadUvarint(in))(d))
		natstest.Must(io.ReadFull(in, body))(d)
		if got>>4 != kind>>4 || !strings.HasPrefix(string(body), string(start)) {
			ts.Fatalf("got the packet %#x %q, want %#x %q", got, body, kind, start)
		}
		return body
	}
	const login, loginAck, publish, publishAck, subscribe, subscribeAck, disconnect = 0x10, 0x20, 0x32, 0x40, 0x82, 0x90, 0xe0
	const version, userAndPassword, qos, packetID = 4, 0xc0, 1, 1
	session := strings.ReplaceAll(user, ".", "-")
	send(login, rig.LoginField("MQTT"), []byte{version, userAndPassword, 0, 0}, rig.LoginField(session), rig.LoginField(user), rig.LoginField(password))
	if code := expect(loginAck)[1]; code != 0 {
		ts.Fatalf("the login got the return code %d", code)
	}
	for _, topic := range args[2:] {
		switch args[1] {
		case "subscribe":
			send(subscribe, []byte{0, packetID}, rig.LoginField(topic), []byte{qos})
			expect(subscribeAck, 0, packetID, qos)
		case "publish":
			send(publish, rig.LoginField(topic), []byte{0, packetID})
			expect(publishAck, 0, packetID)
		case "receive":
			expect(publish, rig.LoginField(topic)...)
		default:
			ts.Fatalf("unknown verb %q", args[1])
		}
	}
	send(disconnect)
	natstest.Must(io.Copy(io.Discard, in))(d)
}
