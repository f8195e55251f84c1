//go:build integration

package needs

import (
	"bufio"
	"encoding/json"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// login is the CONNECT line of one connection.
type login struct {
	JWT, User, Pass, Name string

	process string
}

// use is a publish or a subscription.
type use struct {
	by    *login
	dir   compile.Dir
	entry subject.Entry
}

// traffic is what the processes have sent, in order.
type traffic struct {
	connections uint64
	logins      []*login
	uses        []use
	violations  []string
}

// tap stands between a server and its clients. Each process gets a port of its own, which tells whose a connection is.
type tap struct {
	server string // HOST:PORT

	mu   sync.Mutex
	seen traffic
}

func (p *tap) traffic() traffic {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.seen // its lists only grow
}

// listen returns the URL for a process. The connections of the process "" are only counted.
func (p *tap) listen(t *testing.T, process string) string {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go p.pass(client, &login{process: process})
		}
	}()
	return "nats://" + listener.Addr().String()
}

func (p *tap) pass(client net.Conn, l *login) {
	defer client.Close()
	p.mu.Lock()
	p.seen.connections++
	p.mu.Unlock()
	server, err := net.Dial("tcp", p.server)
	if err != nil {
		return
	}
	defer server.Close()
	go func() {
		p.copy(server, client, l)
		_ = server.(*net.TCPConn).CloseWrite() // the server may still refuse the last message
	}()
	p.copy(client, server, l)
}

// copy notes each operation before it passes it on, so whoever sees an effect finds its cause in the traffic.
func (p *tap) copy(to io.Writer, from io.Reader, l *login) {
	in := bufio.NewReader(from)
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return
		}
		verb, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		if l.process != "" {
			p.note(l, verb, rest)
		}
		var payload []byte
		if slices.Contains([]string{"PUB", "HPUB", "MSG", "HMSG"}, verb) {
			size, _ := strconv.Atoi(rest[strings.LastIndex(rest, " ")+1:])
			payload = make([]byte, size+len("\r\n"))
		}
		if _, err := io.ReadFull(in, payload); err != nil {
			return
		}
		_, _ = to.Write(append([]byte(line), payload...)) // if that side has gone, the rest is still noted
	}
}

func (p *tap) note(l *login, verb, rest string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	args := strings.Fields(rest)
	switch verb {
	case "CONNECT":
		_ = json.Unmarshal([]byte(rest), l) // a login without a JWT fails the test
		p.seen.logins = append(p.seen.logins, l)
	case "PUB", "HPUB":
		p.seen.uses = append(p.seen.uses, use{l, compile.Pub, subject.Entry{Pattern: subject.Pattern(args[0])}})
	case "SUB":
		queue := strings.Join(args[1:len(args)-1], "")
		p.seen.uses = append(p.seen.uses, use{l, compile.Sub, subject.Entry{Pattern: subject.Pattern(args[0]), Queue: queue}})
	case "-ERR":
		if strings.Contains(rest, "Permissions Violation") {
			p.seen.violations = append(p.seen.violations, l.process+", "+l.Name+": "+rest)
		}
	}
}
