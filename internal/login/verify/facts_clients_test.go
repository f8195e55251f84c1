package verify_test

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// listening starts a server in operator mode with all listeners, and a profile with these connection types.
func listening(t *testing.T, types string) (*rig, *instance) {
	r := newRig(t, operator)
	r.policy += "    connection_types: [" + types + "]\n"
	r.app.Limits.JetStreamLimits = jwt.JetStreamLimits{MemoryStorage: -1, DiskStorage: -1, Streams: -1, Consumer: -1}
	r.sentinel.BearerToken = true
	r.defaultSentinel(0)
	r.conf += fmt.Sprintf(`jetstream {store_dir: %q}
		websocket {listen: "127.0.0.1:-1", no_tls: true}
		mqtt {listen: "127.0.0.1:-1"}
		leafnodes {listen: "127.0.0.1:-1"}`, t.TempDir())
	return r, r.start().serve()
}

// mqtt reports whether an MQTT 3.1.1 client is admitted.
func (r *rig) mqtt(password string) bool {
	conn := must.Get(net.Dial("tcp", fmt.Sprint("127.0.0.1:", must.Get(r.server.Varz(nil)).MQTT.Port)))
	defer conn.Close()
	must.OK(conn.SetDeadline(time.Now().Add(patience)))
	body := []byte("\x00\x04MQTT\x04\xc2\x00\x00") // CONNECT header with the flags for user, password and clean session
	for _, field := range []string{"device", connID, password} {
		body = append(binary.BigEndian.AppendUint16(body, uint16(len(field))), field...)
	}
	must.Get(conn.Write(append(binary.AppendUvarint([]byte{0x10}, uint64(len(body))), body...)))
	ack := make([]byte, 4)
	must.Get(io.ReadFull(conn, ack))
	return ack[3] == 0
}

func (r *rig) leaf() {
	creds := r.file(must.Get(jwt.FormatUserConfig(r.Sentinel, []byte(r.sentinelKey.seed))))
	r.run("leaf", fmt.Sprintf(`leafnodes {reconnect: 60, remotes: [{url: "nats://%s:%s@127.0.0.1:%d", credentials: %q}]}`,
		connID, token, must.Get(r.server.Varz(nil)).LeafNode.Port, creds))
}

func TestClientTypesOfACallout(t *testing.T) {
	t.Parallel()
	r, service := listening(t, "standard, websocket")
	equal(t, "TCP", "", r.login(token))
	must.Get(r.dial(r.server.WebsocketURL(), r.client(token)...))
	equal(t, "MQTT outside the profile", false, r.mqtt(token))
	service.refused("connection_type")

	r, service = listening(t, "mqtt")
	equal(t, "MQTT with default_sentinel", true, r.mqtt(token))
	equal(t, "MQTT with the sentinel as password, and so no token", false, r.mqtt(r.Sentinel))
	service.refused("no_identity")
	r.leaf()
	service.refused("connection_type")
	equal(t, "leaf nodes outside the profile", 0, r.server.NumLeafNodes())

	r, _ = listening(t, "leafnode")
	r.leaf()
	r.await("the leaf node", func() bool { return r.server.NumLeafNodes() == 1 })
}
