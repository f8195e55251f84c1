package raw

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestBadServer(t *testing.T) {
	for _, tt := range []struct{ sent, want string }{
		{"HTTP/1.1 400\r\n", "the first line is not the INFO of a nats-server"},
		{"INFO {}\r\n", "the server closed the connection"},
		{"INFO {}\r\n-ERR 'Stale'\r\n", `the server closed the connection after "Stale"`},
		{"INFO {}\r\nMSG\r\n", errMessage.Error()},
		{"INFO {}\r\nHMSG a 1 5 2\r\n", errMessage.Error()},
		{"INFO {}\r\nMSG a 1 999999999\r\n", errMessage.Error()},
		{strings.Repeat("x", 2*maxLine), "the server sent a line of more than 1048576 bytes"},
		{"INFO {}\r\nMSG a 1 1\r\nx\r\n", "<nil>"},
	} {
		c, err := Open(recorded{in: strings.NewReader(tt.sent)}, time.Minute)
		if err == nil {
			_, err = c.Await()
		}
		if d := cmp.Diff(tt.want, fmt.Sprint(err)); d != "" {
			t.Errorf("%.40q: %s", tt.sent, d)
		}
	}
}

type recorded struct {
	net.Conn
	in io.Reader
}

func (r recorded) Read(p []byte) (int, error) { return r.in.Read(p) }
func (recorded) SetDeadline(time.Time) error  { return nil }
