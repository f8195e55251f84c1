//go:build integration

package traffic_test

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// message is a message that a client received.
type message struct {
	via     string // the subject of the subscription; a consumer delivers with the stored subject instead
	subject string
	reply   string
	header  string
	data    string
}

// client speaks the NATS protocol over a pipe. nats.go shares timers between its connections, which synctest bubbles do not allow.
type client struct {
	login
	conn  net.Conn
	out   bytes.Buffer
	pongs chan struct{} // closed with the connection

	mu            sync.Mutex
	subscriptions []string // by id
	received      []message
	refusals      int                // the operations that the server has refused
	handle        func(message) bool // reports whether it has dealt with the message; it runs in the reader's goroutine
}

// connect returns nil if the server refuses the login. The server gets the first messages in one read with the end of the login.
func connect(s *server.Server, l login, first ...message) *client {
	c := &client{login: l, conn: must.Get(s.InProcessConn()), pongs: make(chan struct{}, 1)}
	in := bufio.NewReader(c.conn)
	greeting, _ := in.ReadString('\n')
	var info struct{ Nonce string }
	must.OK(json.Unmarshal([]byte(strings.TrimPrefix(greeting, "INFO ")), &info))
	options := object{"verbose": false, "headers": true, "protocol": 1}
	switch {
	case l.key != nil:
		options["sig"] = base64.RawURLEncoding.EncodeToString(must.Get(l.key.Sign([]byte(info.Nonce))))
		if options["jwt"] = l.token; l.token == "" {
			options["nkey"] = must.Get(l.key.PublicKey())
		}
	case l.user != "":
		options["user"], options["pass"] = l.user, password
	}
	go c.read(in)
	fmt.Fprintf(&c.out, "CONNECT %s", toJSON(options))
	c.flush()
	c.out.WriteString("\r\n")
	for _, m := range first {
		c.publish(m.subject, m.reply, m.data)
	}
	if !c.ping() {
		return nil
	}
	return c
}

func (c *client) read(in *bufio.Reader) {
	defer close(c.pongs)
	defer c.conn.Close()
	for {
		line, err := in.ReadSlice('\n')
		switch {
		case err != nil:
			return
		case bytes.HasPrefix(line, []byte("PING")):
			go io.WriteString(c.conn, "PONG\r\n")
		case bytes.HasPrefix(line, []byte("PONG")):
			c.pongs <- struct{}{}
		case bytes.HasPrefix(line, []byte("-ERR 'Permissions Violation")):
			c.mu.Lock()
			c.refusals++
			c.mu.Unlock()
		case bytes.HasPrefix(line, []byte("MSG ")), bytes.HasPrefix(line, []byte("HMSG ")):
			c.readMessage(in, strings.Fields(string(line)))
		}
	}
}

// readMessage reads the body of "MSG subject id [reply] size" or "HMSG subject id [reply] header-size size".
func (c *client) readMessage(in io.Reader, fields []string) {
	number := func(i int) int { return must.Get(strconv.Atoi(fields[i])) }
	size, headerSize, sizes := number(len(fields)-1), 0, 1
	if fields[0] == "HMSG" {
		headerSize, sizes = number(len(fields)-2), 2
	}
	body := make([]byte, size+2)
	if _, err := io.ReadFull(in, body); err != nil {
		return
	}
	m := message{subject: fields[1], header: string(body[:headerSize]), data: string(body[headerSize:size])}
	if len(fields) > 3+sizes {
		m.reply = fields[3]
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if m.via = c.subscriptions[number(2)]; c.handle == nil || !c.handle(m) {
		c.received = append(c.received, m)
	}
}

func (c *client) setHandler(handle func(message) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.handle = handle
}

// take returns the messages that arrived since the last call.
func (c *client) take() []message {
	c.mu.Lock()
	defer c.mu.Unlock()
	list := c.received
	c.received = nil
	return list
}

// subscribe subscribes to a subject, with queued in a queue group of its own.
func (c *client) subscribe(subject string, queued bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	id, queue := len(c.subscriptions), ""
	if queued {
		queue = fmt.Sprintf("q.%s-%d ", c.id, id)
	}
	c.subscriptions = append(c.subscriptions, subject)
	fmt.Fprintf(&c.out, "SUB %s %s%d\r\n", subject, queue, id)
}

func (c *client) unsubscribeAll() {
	for id := range c.subscriptions {
		fmt.Fprintf(&c.out, "UNSUB %d\r\n", id)
	}
}

// publish buffers a message. It skips one that exceeds the user's payload limit, because the server would close the connection.
func (c *client) publish(subject, reply, data string, headers ...string) {
	switch {
	case c.rights.TinyPayload && (len(headers) > 0 || len(data) > tinyPayload):
	case len(headers) > 0:
		header := "NATS/1.0\r\n" + strings.Join(headers, "\r\n") + "\r\n\r\n"
		fmt.Fprintf(&c.out, "HPUB %s %s %d %d\r\n%s%s\r\n", subject, reply, len(header), len(header)+len(data), header, data)
	default:
		fmt.Fprintf(&c.out, "PUB %s %s %d\r\n%s\r\n", subject, reply, len(data), data)
	}
}

func (c *client) flush() {
	if c.out.Len() > 0 {
		_, _ = c.conn.Write(c.out.Bytes()) // a user whose connection was closed just has no more facts
		c.out.Reset()
	}
}

// ping returns when the server has processed what the client sent, and the client has read what the server sent before. It reports whether
// the connection is still open.
func (c *client) ping() bool {
	c.out.WriteString("PING\r\n")
	c.flush()
	_, open := <-c.pongs
	return open
}
