package relay

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

// FuzzTap checks that the parser forwards bytes unchanged, and records the same however they are split into reads.
func FuzzTap(f *testing.F) {
	f.Add("CONNECT {\"name\":\"a\"}\r\nsub\ta q 1\r\nUNSUB 1 2\r\nHPUB a _INBOX.r 12 14\r\nNATS/1.0\r\n\r\nhi\r\nPING\r\n",
		"HMSG _INBOX.r 1 16 16\r\nNATS/1.0 503\r\n\r\n\r\n-ERR 'Permissions Violation for Subscription to \"a\" using queue \"q\"'\r\n")
	f.Add("PUB $JS.API.CONSUMER.CREATE.S.c.a.1 r 2\r\n{}\r\nPUB $JS.ACK.S.c.1.1.1.1.1 0\r\n\r\n", "MSG r 1 x 2\r\n{}\r\nINFO {}\r\n")
	f.Add("HPUB a 9 1\r\n", "MSG a 1 99999999999999999999\r\n")
	f.Fuzz(func(t *testing.T, client, server string) {
		run := func(wrap func(io.Reader) io.Reader) record.Seen {
			var up, down strings.Builder
			tap := &tap{record: record.New(record.Options{})}
			_ = tap.fromClient(newStream(wrap(strings.NewReader(client)), &up))
			_ = tap.fromServer(newStream(wrap(strings.NewReader(server)), &down))
			if !strings.HasPrefix(client, up.String()) || !strings.HasPrefix(server, down.String()) && !strings.Contains(server, "INFO") {
				t.Errorf("forwarded %q and %q", &up, &down)
			}
			return tap.record.Seen()
		}
		if d := cmp.Diff(run(func(r io.Reader) io.Reader { return r }), run(func(r io.Reader) io.Reader { return oneByte{r} })); d != "" {
			t.Error(d)
		}
	})
}

func TestLaterInfo(t *testing.T) {
	const in = `INFO {"connect_urls":["a:1"],"ws_connect_urls":["a:2"],"tls_required":true,"nonce":"n","ldm":true}` + "\r\n"
	var out strings.Builder
	_ = new(tap).fromServer(newStream(strings.NewReader(in), &out))
	if d := cmp.Diff(`INFO {"ldm":true,"nonce":"n"}`+"\r\n", out.String()); d != "" {
		t.Error(d)
	}
}

func TestLongLines(t *testing.T) {
	for n, want := range map[int]error{3 * bufferSize: nil, maxLine: errProtocol} {
		line, err := newStream(strings.NewReader(strings.Repeat("x", n)+"\n"), io.Discard).line()
		if !errors.Is(err, want) || err == nil && len(line) != n+1 {
			t.Errorf("%d bytes: got %d and %v, want %v", n, len(line), err, want)
		}
	}
}

type writerFunc func([]byte)

func (f writerFunc) Write(p []byte) (int, error) { f(p); return len(p), nil }

func TestBackPressure(t *testing.T) {
	in := bytes.NewReader(append([]byte("PUB a 4000000\r\n"), make([]byte, 4000002)...))
	unwritten := in.Len()
	_ = (&tap{record: record.New(record.Options{})}).fromClient(newStream(in, writerFunc(func(p []byte) {
		if held := unwritten - in.Len(); held > 2*bufferSize {
			t.Fatalf("the relay holds %d bytes", held)
		}
		unwritten -= len(p)
	})))
	if unwritten != 0 {
		t.Errorf("%d bytes were not forwarded", unwritten)
	}
}
