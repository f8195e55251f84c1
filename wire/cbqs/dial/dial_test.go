package dial_test

import (
	"bufio"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/wire/cbqs/dial"
)

// Addresses that the policy admits. No test here opens a socket or looks up a name: they only reach the fakes.
const public4, public6 = "11.0.0.1", "2a00::1"

func lastOf(p netip.Prefix) netip.Addr {
	b := p.Addr().AsSlice()
	for bit := p.Bits(); bit < 8*len(b); bit++ {
		b[bit/8] |= 0x80 >> (bit % 8)
	}
	addr, _ := netip.AddrFromSlice(b)
	return addr
}

// TestRanges checks the first and last address of every range, and their neighbours.
func TestRanges(t *testing.T) {
	var file struct {
		IPv4 []string `json:"ipv4_reject"`
		IPv6 string
	}
	if err := json.Unmarshal(must.Get(os.ReadFile("testdata/dial-policy.json")), &file); err != nil {
		t.Fatal(err)
	}
	var ranges []netip.Prefix
	for _, text := range append(regexp.MustCompile(`[0-9a-f:]+/\d+`).FindAllString(file.IPv6, -1), file.IPv4...) {
		ranges = append(ranges, netip.MustParsePrefix(text))
	}
	if len(ranges) != 20 {
		t.Fatalf("got %d ranges, want 20", len(ranges))
	}
	global, refused := ranges[0], ranges[1:]
	addrs := []netip.Addr{{}}
	for _, r := range ranges {
		addrs = append(addrs, r.Addr().Prev(), r.Addr(), lastOf(r), lastOf(r).Next())
	}
	for text := range strings.FieldsSeq(":: ::1 ::ffff:127.0.0.1 ::ffff:11.0.0.1 64:ff9b::a00:1 7fff:: fc00::1 fe80::1 ff02::1 2a00::1%eth0") {
		addrs = append(addrs, netip.MustParseAddr(text))
	}
	for _, a := range addrs {
		want := (a.Is4() || global.Contains(a)) && !slices.ContainsFunc(refused, func(r netip.Prefix) bool { return r.Contains(a) })
		if err := (dial.Policy{}).Check(a); errors.Is(err, dial.ErrRefused) == want {
			t.Errorf("%s: got %v, want admitted = %t", a, err, want)
		}
		want = want || a.IsLoopback() && !a.Is4In6()
		if err := (dial.Policy{AllowLoopback: true}).Check(a); (err == nil) != want {
			t.Errorf("%s with loopback: got %v, want admitted = %t", a, err, want)
		}
	}
}

func TestParse(t *testing.T) {
	for uri, want := range map[string]dial.Endpoint{
		"wss://cbqs.example/ws":           {Host: "cbqs.example", Port: 443, Target: "/ws"},
		"wss://cbqs.example:8443/ws":      {Host: "cbqs.example", Port: 8443, Target: "/ws"},
		"wss://[2606:4700:4700::1111]/ws": {Host: "2606:4700:4700::1111", Port: 443, Target: "/ws"},
		"wss://198.51.100.7:8443/ws":      {Host: "198.51.100.7", Port: 8443, Target: "/ws"},
		"wss://cbqs.example/~a!b":         {Host: "cbqs.example", Port: 443, Target: "/~a!b"},
		"wss://cbqs.example.?a=b":         {Host: "cbqs.example.", Port: 443, Target: "/?a=b"},
	} {
		if diff := cmp.Diff(want, must.Get(dial.Parse(uri))); diff != "" {
			t.Errorf("%s (-want +got):\n%s", uri, diff)
		}
	}
	for rest := range strings.SplitSeq(` /ws :1 . a..b u@a.example a.example/#f a.example\b a.example:0 a.example:65536 a.example: a%2eb `+
		`2130706433 127.1 0x7f.0.0.1 0x7f000001 0177.0.0.1 127.0.0.1. [fe80::1%25eth0] [10.0.0.1] [a.example] ::1 2a00::1:443 169。254。169。254`, " ") {
		if e, err := dial.Parse("wss://" + rest); !errors.Is(err, dial.ErrRefused) {
			t.Errorf("%q: got %+v, %v; want it refused", rest, e, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("wss://cbqs.example:8443/ws?a")
	f.Add("wss://[2a00::1]/ws")
	f.Fuzz(func(t *testing.T, uri string) {
		if e, err := dial.Parse(uri); err == nil {
			again, err := dial.Parse("wss://" + net.JoinHostPort(e.Host, fmt.Sprint(e.Port)))
			if err != nil || again.Host != e.Host || again.Port != e.Port {
				t.Fatalf("%q is %+v, then %+v, %v", uri, e, again, err)
			}
		}
	})
}

// fake returns a policy that records its calls. Its resolver returns addrs, and every dial fails.
func fake(calls *[]string, addrs ...string) dial.Policy {
	return dial.Policy{
		Resolve: func(_ context.Context, host string) (found []netip.Addr, _ error) {
			*calls = append(*calls, "resolve "+host)
			for _, a := range addrs {
				found = append(found, netip.MustParseAddr(a))
			}
			return found, nil
		},
		Dial: func(_ context.Context, to netip.AddrPort) (net.Conn, error) {
			*calls = append(*calls, "dial "+to.String())
			return nil, io.ErrClosedPipe
		},
	}
}

func TestConnect(t *testing.T) {
	const lookup = "resolve a.example"
	for _, c := range []struct {
		host     string
		addrs    []string
		loopback bool
		refused  bool
		calls    []string
	}{
		{"a.example", []string{public4, public6}, false, false, []string{lookup, "dial 11.0.0.1:443", "dial [2a00::1]:443"}},
		{"a.example", []string{public4, "10.0.0.1"}, false, true, []string{lookup}},
		{"a.example", append(slices.Repeat([]string{public4}, 20), "fc00::1"), true, true, []string{lookup}},
		{"a.example", slices.Repeat([]string{public4}, 20), false, false, append([]string{lookup}, slices.Repeat([]string{"dial 11.0.0.1:443"}, 8)...)},
		{"a.example", nil, false, false, []string{lookup}},
		{public4, nil, false, false, []string{"dial 11.0.0.1:443"}},
		{"198.51.100.7", nil, false, true, nil},
		{"127.1", nil, true, true, nil},
		{"127.0.0.1", nil, false, true, nil},
		{"127.0.0.1", nil, true, false, []string{"dial 127.0.0.1:443"}},
	} {
		var calls []string
		p := fake(&calls, c.addrs...)
		p.AllowLoopback = c.loopback
		_, err := p.Connect(t.Context(), dial.Endpoint{Host: c.host, Port: 443})
		if err == nil || errors.Is(err, dial.ErrRefused) != c.refused || !slices.Equal(calls, c.calls) {
			t.Errorf("%+v: got %v after %q", c, err, calls)
		}
	}
}

// serve makes every dial of p end at a TLS server in memory, named a.example, which answers with one status.
func serve(p *dial.Policy, status int) {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{DNSNames: []string{"a.example"}, NotAfter: time.Now().Add(time.Hour)}
	der := must.Get(x509.CreateCertificate(rand.Reader, template, template, public, private))
	config := &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}, SessionTicketsDisabled: true}
	p.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
	p.TLS.RootCAs.AddCert(must.Get(x509.ParseCertificate(der)))
	note := p.Dial
	p.Dial = func(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
		_, _ = note(ctx, to)
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			conn := tls.Server(far, config)
			if _, err := http.ReadRequest(bufio.NewReader(conn)); err == nil {
				fmt.Fprintf(conn, "HTTP/1.1 %d X\r\nLocation: https://a.example/next\r\nContent-Length: 0\r\nConnection: close\r\n\r\n", status)
			}
		}()
		return near, nil
	}
}

func TestClient(t *testing.T) {
	once := []string{"resolve a.example", "dial 11.0.0.1:443"}
	for _, c := range []struct {
		url    string
		status int
		want   error
		calls  []string
	}{
		{"https://a.example/ws", 200, nil, once},
		{"https://a.example/ws", 302, dial.ErrRefused, once},
		{"https://a.example/ws", 308, dial.ErrRefused, once},
		{"http://a.example/ws", 200, dial.ErrRefused, nil},
		{"https://u@a.example/ws", 200, dial.ErrRefused, nil},
		{"https://10.0.0.1/ws", 200, dial.ErrRefused, nil},
	} {
		var calls []string
		p := fake(&calls, public4)
		serve(&p, c.status)
		response, err := p.Client().Get(c.url)
		if err == nil {
			response.Body.Close()
		}
		if !errors.Is(err, c.want) || !slices.Equal(calls, c.calls) {
			t.Errorf("%+v: got %v after %q", c, err, calls)
		}
	}
}

func ExamplePolicy_Check() {
	addr := netip.MustParseAddr("127.0.0.1")
	fmt.Println(dial.Policy{}.Check(addr))
	fmt.Println(dial.Policy{AllowLoopback: true}.Check(addr))
	// Output:
	// refused by the dialling policy: 127.0.0.1 is in the blocked range 127.0.0.0/8
	// <nil>
}
