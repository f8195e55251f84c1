//go:build integration

package layouts

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// A network has a relay before each route and gateway listener. Unlike that of natstest.Servers, it cuts between any two sets of servers.
type network struct {
	opened chan struct{} // nothing passes until this is closed

	mu    sync.Mutex
	ids   map[string]int
	apart side
	conns map[net.Conn][2]int // the servers at both ends
}

func newNetwork() *network {
	return &network{opened: make(chan struct{}), ids: map[string]int{}, conns: map[net.Conn][2]int{}}
}

// listen starts the relay of a listener of the server to. greets says that the listener speaks first, as that of a gateway does.
func (n *network) listen(t *testing.T, to int, greets bool) listener {
	ports := natstest.FreePorts(t, 2)
	relay := natstest.Must(net.Listen("tcp", fmt.Sprint("127.0.0.1:", ports[1])))(t)
	t.Cleanup(func() { relay.Close() })
	go func() {
		for {
			conn, err := relay.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				select {
				case <-n.opened:
					n.relay(conn, to, ports[0], greets)
				case <-t.Context().Done():
				}
			}()
		}
	}()
	return listener{port: ports[0], dialled: ports[1]}
}

// gossip is the part of a gateway's greeting that must not cross a cut, because the dialer would forget the addresses that it lacks.
var gossip = regexp.MustCompile(`,"gateway_urls":\[[^\]]*\]`)

// relay learns who dials from the CONNECT line. A dialer that may pass then gets the greeting again, with its gossip.
func (n *network) relay(conn net.Conn, to, port int, greets bool) {
	server, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		return
	}
	defer server.Close()
	answers := bufio.NewReader(server)
	var info string
	if greets {
		info, _ = answers.ReadString('\n')
		_, _ = io.WriteString(conn, gossip.ReplaceAllString(info, "")) // a failure shows in the next read
	}
	requests := bufio.NewReader(conn)
	line, _ := requests.ReadString('\n')
	var dialer struct{ Name string }
	err = json.Unmarshal([]byte(strings.TrimPrefix(line, "CONNECT ")), &dialer)
	if err != nil || !n.admit(conn, dialer.Name, to) {
		return
	}
	go func() {
		_, _ = io.Copy(conn, io.MultiReader(strings.NewReader(info), answers)) // either side may hang up
		conn.Close()
	}()
	_, _ = io.Copy(server, io.MultiReader(strings.NewReader(line), requests))
}

func (n *network) admit(conn net.Conn, id string, to int) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	from, known := n.ids[id]
	if !known || n.apart.has(from) != n.apart.has(to) {
		return false
	}
	n.conns[conn] = [2]int{from, to}
	return true
}

// open lets the servers connect, with one side apart from the rest.
func (n *network) open(servers []*natstest.Server, apart side) {
	for i, s := range servers {
		n.ids[s.ID()] = i
	}
	n.cut(apart)
	close(n.opened)
}

// cut parts a side from the rest, in place of any earlier cut.
func (n *network) cut(apart side) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.apart = apart
	for conn, ends := range n.conns {
		if apart.has(ends[0]) != apart.has(ends[1]) {
			conn.Close()
		}
	}
}

func (n *network) mend() { n.cut(0) }
