package greeting

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/textproto"
	"net/url"
	"strings"
)

// upgrade asks for a WebSocket, and returns the payload of the server's first frame. A library for WebSockets would link net/http into
// every package that opens a space directory.
func upgrade(conn net.Conn, u *url.URL) (io.Reader, error) {
	const key = "Y290YWxjdGwgZ3JlZXRzLg==" // any 16 bytes: it is no secret, and the answer is not trusted
	_, err := fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: %s\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Key: %s\r\n"+
		"Sec-WebSocket-Version: 13\r\n\r\n", u.RequestURI(), u.Host, key)
	if err != nil {
		return nil, err
	}
	answer := textproto.NewReader(bufio.NewReader(io.LimitReader(conn, maxInfo)))
	status, err := answer.ReadLine()
	if err != nil {
		return nil, err
	}
	if !strings.HasPrefix(status, "HTTP/1.1 101") {
		return nil, errors.New("the program at this address does not open a WebSocket")
	}
	if _, err := answer.ReadMIMEHeader(); err != nil {
		return nil, err
	}
	var header [2]byte
	if _, err := io.ReadFull(answer.R, header[:]); err != nil {
		return nil, err
	}
	lengthBytes := map[byte]int{126: 2, 127: 8}[header[1]] // RFC 6455, section 5.2; a server does not mask
	_, err = answer.R.Discard(lengthBytes)
	return answer.R, err
}
