//go:build integration

package plane

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// fault is what happens to a request in place of its delivery.
type fault string

const (
	noResponders fault = "no responders"
	storeError   fault = "JetStream error" // one that no client repeats; only for JetStream's subjects
	interrupted  fault = "interrupted"     // no answer comes, and the plane's context ends
)

// faultyRelay passes the plane's connections to the broker. It lists their requests, and can fail one.
type faultyRelay struct {
	url string

	mu        sync.Mutex
	requests  []string // their subjects
	failing   int      // counted from 1; 0 for none
	fault     fault
	interrupt func()
}

func startFaultyRelay(t *testing.T, broker string) *faultyRelay {
	listener := natstest.Must(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { listener.Close() })
	f := &faultyRelay{url: "nats://" + listener.Addr().String()}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go f.relay(client, strings.TrimPrefix(broker, "nats://"))
		}
	}()
	return f
}

// arm makes the n-th request from now fail. It returns the requests since its last call.
func (f *faultyRelay) arm(n int, with fault, interrupt func()) []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	earlier := f.requests
	f.requests = nil
	f.failing = n
	f.fault = with
	f.interrupt = interrupt
	return earlier
}

// judge counts a request, and returns its fault or "".
func (f *faultyRelay) judge(subject string) fault {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.requests = append(f.requests, subject)
	if len(f.requests) != f.failing {
		return ""
	}
	if f.fault == interrupted {
		f.interrupt()
	}
	if f.fault == storeError && !strings.HasPrefix(subject, "$JS.") && !strings.HasPrefix(subject, "$KV.") {
		return noResponders
	}
	return f.fault
}

// relay writes only whole operations to the client, so that its own answers fit between those of the broker.
func (f *faultyRelay) relay(client net.Conn, address string) {
	defer client.Close()
	broker, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer broker.Close()
	go func() {
		defer client.Close()
		eachOperation(broker, func(_ []string, whole []byte) { client.Write(whole) })
	}()
	subscriptions := map[string]string{} // subjects by id
	eachOperation(client, func(words []string, whole []byte) {
		var with fault
		switch {
		case words[0] == "SUB":
			subscriptions[words[len(words)-1]] = words[1]
		case words[0] == "PUB" && len(words) == 4, words[0] == "HPUB" && len(words) == 5:
			with = f.judge(words[1])
		}
		if with == "" {
			broker.Write(whole)
			return
		}
		for id, subject := range subscriptions {
			if server.SubjectsCollide(subject, words[2]) {
				io.WriteString(client, with.answer(words[1], words[2], id))
			}
		}
	})
}

// answer has the form that a server would use. The answer to some requests is a stored message, so their errors are in the header.
func (f fault) answer(subject, inbox, id string) string {
	const refusal = `{"error":{"code":500,"err_code":10051,"description":"the store has failed"}}`
	status := "NATS/1.0 503\r\n\r\n"
	switch {
	case f == interrupted:
		return ""
	case f == noResponders:
	case strings.Contains(subject, ".DIRECT.GET.") || strings.Contains(subject, ".CONSUMER.MSG.NEXT."):
		status = "NATS/1.0 500 The store has failed\r\n\r\n"
	default:
		return fmt.Sprintf("MSG %s %s %d\r\n%s\r\n", inbox, id, len(refusal), refusal)
	}
	return fmt.Sprintf("HMSG %s %s %d %[3]d\r\n%s\r\n", inbox, id, len(status), status)
}

// eachOperation reads the NATS protocol until the connection ends. It passes the words of each control line, and the line with its payload.
func eachOperation(conn net.Conn, pass func(words []string, whole []byte)) {
	for reader := bufio.NewReader(conn); ; {
		whole, err := reader.ReadBytes('\n')
		words := strings.Fields(string(whole))
		if err != nil || len(words) == 0 {
			return
		}
		if strings.HasSuffix(words[0], "PUB") || strings.HasSuffix(words[0], "MSG") {
			size, _ := strconv.Atoi(words[len(words)-1]) // both ends are well-behaved
			payload := make([]byte, size+len("\r\n"))
			_, err = io.ReadFull(reader, payload)
			whole = append(whole, payload...)
		}
		if err != nil {
			return
		}
		pass(words, whole)
	}
}
