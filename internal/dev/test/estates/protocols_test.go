package estates_test

import (
	"bufio"
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

func (e *estate) socket(port int) net.Conn {
	if port <= 0 {
		e.t.Fatal("the configuration has no listener for this probe")
	}
	conn := must.Get(net.Dial("tcp", address(port)))
	e.check(conn.SetDeadline(time.Now().Add(patience)))
	return conn
}

// link logs in on a route, gateway or leaf node port as another server would, sends ops and waits for the server to read them.
func (e *estate) link(port int, user string, connect map[string]any, ops string) error {
	conn := e.socket(port)
	defer conn.Close()
	in := bufio.NewReader(conn)
	var info server.Info
	e.check(json.Unmarshal([]byte(strings.TrimPrefix(must.Get(in.ReadString('\n')), "INFO ")), &info))
	connect["name"] = conn.LocalAddr().String()
	if token := e.jwts[user]; token != "" {
		connect["jwt"], connect["sig"] = token, base64.RawURLEncoding.EncodeToString(must.Get(e.keys[user].Sign([]byte(info.Nonce))))
	} else {
		connect["user"], connect["pass"] = e.login(user)
	}
	must.Get(fmt.Fprintf(conn, "CONNECT %s\r\n%sPING\r\n", must.Get(json.Marshal(connect)), ops))
	for {
		line, err := in.ReadString('\n')
		if err != nil || line == "PONG\r\n" {
			return err
		}
		if strings.HasPrefix(line, "-ERR") {
			return errors.New(strings.TrimSpace(line))
		}
	}
}

// leaf connects as a leaf node and, if there is a subject, sends the peer a message.
func (e *estate) leaf(user, subject string) error {
	if subject == "" {
		return e.link(e.opts.LeafNode.Port, user, map[string]any{}, "")
	}
	return e.peerHears(subject, func() error {
		return e.link(e.opts.LeafNode.Port, user, map[string]any{}, "LMSG "+subject+" 0\r\n\r\n")
	})
}

// mqtt logs in with MQTT 3.1.1 and subscribes to a topic ("sub") or sends the peer a message on it ("pub"), with QoS 0.
func (e *estate) mqtt(dir, user, topic string) error {
	conn := e.socket(e.opts.MQTT.Port)
	defer conn.Close()
	flags, login := "\x02", "" // clean session
	if name, secret := e.login(user); name != "" {
		flags, login = "\xc2", mqttString(name)+mqttString(cmp.Or(e.jwts[user], secret))
	}
	if err := mqttExchange(conn, 0x10, mqttString("MQTT")+"\x04"+flags+"\x00\x00"+mqttString("")+login, 4); err != nil {
		return err
	}
	if dir == "pub" {
		return e.peerHears(strings.ReplaceAll(topic, "/", "."), func() error {
			mqttSend(conn, 0x30, mqttString(topic))
			return mqttExchange(conn, 0xc0, "", 2) // ping
		})
	}
	return mqttExchange(conn, 0x82, "\x00\x01"+mqttString(topic)+"\x00", 5)
}

func mqttString(s string) string {
	return string(binary.BigEndian.AppendUint16(nil, uint16(len(s)))) + s
}

func mqttSend(conn net.Conn, kind byte, body string) {
	must.Get(conn.Write(append(binary.AppendUvarint([]byte{kind}, uint64(len(body))), body...)))
}

// mqttExchange sends a packet and reads its acknowledgement, whose last byte is the return code.
func mqttExchange(conn net.Conn, kind byte, body string, ackSize int) error {
	mqttSend(conn, kind, body)
	ack := make([]byte, ackSize)
	if _, err := io.ReadFull(conn, ack); err != nil {
		return err
	}
	if code := ack[ackSize-1]; code != 0 {
		return fmt.Errorf("MQTT return code %#x", code)
	}
	return nil
}
