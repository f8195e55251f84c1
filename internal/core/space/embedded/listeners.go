package embedded

import (
	"fmt"
	"net"
	"strconv"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// Listeners are the URLs at which clients on this machine reach the optional listeners; "" where one is not open.
type Listeners struct{ WebSocket, MQTT, LeafNodes string }

// Listeners returns the addresses that were bound.
func (s *Server) Listeners() (Listeners, error) {
	v, err := natsServer(s).Varz(nil)
	if err != nil {
		return Listeners{}, fmt.Errorf("listeners: %w", err)
	}
	return Listeners{
		WebSocket: localURL(s.scheme("ws", "wss"), v.Websocket.Host, v.Websocket.Port),
		MQTT:      localURL(s.scheme("mqtt", "mqtts"), v.MQTT.Host, v.MQTT.Port),
		LeafNodes: localURL(s.scheme("nats-leaf", "tls"), v.LeafNode.Host, v.LeafNode.Port),
	}, nil
}

func (s *Server) scheme(plain, secure string) string {
	if s.pin != "" {
		return secure
	}
	return plain
}

func localURL(scheme, host string, port int) string {
	if port == 0 {
		return ""
	}
	if net.ParseIP(host).IsUnspecified() {
		host = keydir.DefaultHost
	}
	return scheme + "://" + net.JoinHostPort(host, strconv.Itoa(port))
}
