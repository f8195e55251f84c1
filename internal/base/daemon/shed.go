package daemon

import (
	"container/list"
	"net"
	"net/http"
	"sync"
	"time"
)

// maxWaiting limits how many connections of a server may be waiting for a request.
const maxWaiting = 2048

// Shed returns a ConnState hook for a server with the given connection limit. If too many connections have not sent a request, it closes the
// one that has waited longest, so that idle peers cannot keep others out.
func Shed(connections int) func(net.Conn, http.ConnState) {
	var mu sync.Mutex
	var waiting list.List
	places := map[net.Conn]*list.Element{}
	forget := func(c net.Conn) {
		if place := places[c]; place != nil {
			waiting.Remove(place)
			delete(places, c)
		}
	}
	return func(c net.Conn, state http.ConnState) {
		mu.Lock()
		defer mu.Unlock()
		if forget(c); state == http.StateNew || state == http.StateIdle {
			places[c] = waiting.PushBack(c)
		}
		if waiting.Len() > min(maxWaiting, (connections+1)/2) {
			oldest := waiting.Front().Value.(net.Conn)
			forget(oldest)
			go oldest.Close() // with TLS, Close can wait for the peer
		}
	}
}

// SkipBody keeps the server from waiting for a request's body. Reading it then fails, and the connection ends after the answer.
func SkipBody(w http.ResponseWriter, r *http.Request) {
	if r.ContentLength != 0 {
		w.Header().Set("Connection", "close")
		_ = http.NewResponseController(w).SetReadDeadline(time.Now()) // fails only if the connection is gone
	}
}
