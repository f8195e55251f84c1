//go:build integration

package changes

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

// symptom is what a cluster that is still settling does with a request: one of these, or else the JSON of its refusal.
type symptom string

const (
	settled      symptom = ""
	silence      symptom = "silence"
	lostAnswer   symptom = "lost answer" // the request takes effect
	noResponders symptom = "no responders"
)

func refusedWith(err *server.ApiError) symptom {
	return symptom(fmt.Sprintf(`{"error":{"code":%d,"err_code":%d,"description":%q}}`, err.Code, err.ErrCode, err.Description))
}

// unsettle returns the URL of a proxy to a server. It asks choose what to do with each request to JetStream.
func unsettle(t *testing.T, url string, choose func(subject string) symptom) string {
	return "nats://" + rig.ServeEach(t, func(client net.Conn) { relayUnsettled(client, strings.TrimPrefix(url, "nats://"), choose) })
}

func relayUnsettled(client net.Conn, address string, choose func(subject string) symptom) {
	defer client.Close()
	upstream, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer upstream.Close()
	go func() {
		defer client.Close()
		eachOperation(upstream, func(_ []string, whole string) { fmt.Fprint(client, whole) })
	}()
	inboxes := map[string]string{} // the ids of the subscriptions, by subject
	eachOperation(client, func(words []string, whole string) {
		if words[0] == "SUB" {
			inboxes[words[1]] = words[len(words)-1]
		}
		if !strings.HasSuffix(words[0], "PUB") || !strings.HasPrefix(words[1], "$JS.API.") && !strings.HasPrefix(words[1], "$KV.") {
			fmt.Fprint(upstream, whole)
			return
		}
		reply := words[2]
		id := inboxes[reply[:strings.LastIndex(reply, ".")+1]+"*"]
		switch answer := choose(words[1]); answer {
		case settled:
			fmt.Fprint(upstream, whole)
		case silence:
		case lostAnswer:
			fmt.Fprint(upstream, strings.Replace(whole, reply, reply+"-lost", 1))
		case noResponders:
			fmt.Fprintf(client, "HMSG %s %s 16 16\r\nNATS/1.0 503\r\n\r\n\r\n", reply, id)
		default:
			fmt.Fprintf(client, "MSG %s %s %d\r\n%s\r\n", reply, id, len(answer), answer)
		}
	})
}

// eachOperation reads the NATS protocol until the connection ends.
func eachOperation(from io.Reader, take func(words []string, whole string)) {
	for in := bufio.NewReader(from); ; {
		line, err := in.ReadString('\n')
		if err != nil {
			return
		}
		words := strings.Fields(line)
		var body []byte
		if strings.HasSuffix(words[0], "PUB") || strings.HasSuffix(words[0], "MSG") {
			body = make([]byte, rig.OrPanic(strconv.Atoi(words[len(words)-1]))+len("\r\n"))
		}
		if _, err := io.ReadFull(in, body); err != nil {
			return
		}
		take(words, line+string(body))
	}
}
