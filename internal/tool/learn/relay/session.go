package relay

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const useLog = "learn from the server's log (cotalctl learn FILE)"

// linger is how long one side may go on after the other has finished sending.
const linger = 30 * time.Second

// serve relays one connection until both sides have finished.
func (r *Relay) serve(client net.Conn) {
	defer client.Close()
	server, info, err := r.upstream.dial(r.ctx)
	if err != nil {
		r.partial(err.Error())
		return
	}
	defer server.Close()
	defer context.AfterFunc(r.ctx, func() { _, _ = client.Close(), server.Close() })()
	t := &tap{record: r.options.Record}
	defer t.close()
	var clientDone atomic.Bool
	var both sync.WaitGroup
	r.open.Add(1)
	both.Go(func() {
		understood := r.fromClient(t, newStream(client, server))
		clientDone.Store(true)
		r.open.Add(-1)
		if !understood {
			_ = server.Close()
		}
		halfClose(server)
	})
	down := newStream(server, client)
	down.write(info)
	err = t.fromServer(down)
	switch {
	case errors.Is(err, errProtocol):
		r.partial("the server sent something that is not the NATS protocol")
	case t.conn.Load() == nil:
	case t.fatal != "":
		r.partial("the server closed a connection: " + t.fatal)
	case !clientDone.Load():
		r.partial("the connection to the server was lost")
	}
	_ = server.Close()
	halfClose(client)
	both.Wait()
}

// fromClient relays what the client sends, and reports whether it was the NATS protocol.
func (r *Relay) fromClient(t *tap, s *stream) bool {
	first, err := s.in.Peek(1)
	if err != nil { // health checks also connect and hang up, so do not mark the record partial
		r.note("a client disconnected before it logged in. If it requires TLS, turn that off: the relay speaks TLS to the server for it")
		return true
	}
	switch first[0] {
	case 0x16:
		r.partial("a client requires TLS, which the relay cannot read: turn it off in the client, or " + useLog)
	case 'G':
		r.partial("a client speaks WebSocket or HTTP, which the relay cannot read: " + useLog)
	case 0x10:
		r.partial("a client speaks MQTT, which the relay cannot read: " + useLog)
	default:
		if !errors.Is(t.fromClient(s), errProtocol) {
			return true
		}
		r.partial("a client sent something that is not the NATS client protocol, and was disconnected")
	}
	return false
}

// halfClose tells the peer that nothing more comes. Closing at once could discard what it has not yet read.
func halfClose(conn net.Conn) {
	if half, ok := conn.(interface{ CloseWrite() error }); !ok || half.CloseWrite() != nil {
		_ = conn.SetReadDeadline(time.Now().Add(time.Second))
		return
	}
	_ = conn.SetReadDeadline(time.Now().Add(linger))
}
