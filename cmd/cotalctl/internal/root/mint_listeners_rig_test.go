//go:build integration

package root

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/jsm.go/natscontext"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// loginSite is a space directory whose broker runs as a process.
type loginSite struct {
	*testing.T
	work, dir string
	urls      map[string]string // keyed by scheme
}

func newLoginSite(t *testing.T) *loginSite {
	work := t.TempDir()
	return &loginSite{T: t, work: work, dir: filepath.Join(work, "D"), urls: map[string]string{}}
}

func (s *loginSite) ok(err error) { s.Helper(); natstest.OK(s.T, err) }

// cli runs a command on the directory and returns all that it printed.
func (s *loginSite) cli(want int, args ...string) string {
	s.Helper()
	stdout, stderr := command(s, want, append(args, "--dir", s.dir)...)
	return stdout + stderr
}

func (s *loginSite) policy(text string) string {
	path := filepath.Join(s.work, "policy.yaml")
	s.ok(os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (s *loginSite) apply(text string) string {
	s.Helper()
	return s.cli(0, "apply", s.policy(text), "--yes", "--force")
}

// serve runs the broker with further listeners until the test ends.
func (s *loginSite) serve(flags ...string) {
	cmd := exec.Command("cotalctl", "broker", "run", "--dir", s.dir, "--listen", "127.0.0.1:-1")
	for _, flag := range flags {
		cmd.Args = append(cmd.Args, flag, "127.0.0.1:-1")
	}
	out, err := cmd.StdoutPipe()
	s.ok(err)
	s.ok(cmd.Start())
	s.Cleanup(func() {
		s.ok(cmd.Process.Signal(syscall.SIGTERM))
		s.ok(cmd.Wait())
	})
	lines := bufio.NewReader(out)
	for range 1 + len(flags) {
		line, err := lines.ReadString('\n')
		s.ok(err)
		scheme, _, _ := strings.Cut(line, ":")
		s.urls[scheme] = strings.TrimSpace(line)
	}
}

func (s *loginSite) creds(profile string) string { return filepath.Join(s.work, profile+".creds") }

func (s *loginSite) mint(profile string, args ...string) {
	s.Helper()
	s.cli(0, append([]string{"mint", profile, "-o", s.creds(profile)}, args...)...)
}

// client connects with the context that mint wrote, through the package that the nats command uses.
func (s *loginSite) client(profile string) *nats.Conn {
	s.Helper()
	settings, err := natscontext.NewFromFile(filepath.Join(s.work, profile+".json"))
	s.ok(err)
	if u := settings.ServerURL(); u != s.urls["nats"] && u != s.urls["ws"] {
		s.Fatalf("URL of the context: got %s, want one of %v", u, s.urls)
	}
	nc, err := settings.Connect(nats.NoReconnect(), connect.Quiet())
	s.ok(err)
	s.Cleanup(nc.Close)
	return nc
}

// admits reports whether the listener of a scheme lets a profile's credential in.
func (s *loginSite) admits(scheme, profile string) bool {
	s.Helper()
	switch scheme {
	case "mqtt":
		return s.mqtt(profile) != nil
	case "nats-leaf":
		return s.leaf(profile)
	}
	nc, err := natstest.Dial(s.urls[scheme], nats.UserCredentials(s.creds(profile)), nats.NoReconnect())
	hungUp := scheme == "ws" && (errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET)) // the server closes after it refuses
	if err != nil && !hungUp && !strings.Contains(strings.ToLower(err.Error()), "authorization violation") {
		s.Fatal(err)
	}
	nc.Close()
	return err == nil
}

func loginField(text string) []byte {
	return append(binary.BigEndian.AppendUint16(nil, uint16(len(text))), text...)
}

// exchange sends an MQTT packet and returns the last byte of an answer of n bytes, which is its return code.
func (s *loginSite) exchange(conn net.Conn, kind byte, n int, parts ...[]byte) byte {
	s.Helper()
	body, answer := slices.Concat(parts...), make([]byte, n)
	_, err := conn.Write(append(binary.AppendUvarint([]byte{kind}, uint64(len(body))), body...))
	s.ok(err)
	_, err = io.ReadFull(conn, answer)
	s.ok(err)
	return answer[n-1]
}

// mqtt logs in with line 2 of the credential as the password, as mint advises. It returns nil if refused.
func (s *loginSite) mqtt(profile string) net.Conn {
	s.Helper()
	text, err := os.ReadFile(s.creds(profile))
	s.ok(err)
	conn, err := net.Dial("tcp", strings.TrimPrefix(s.urls["mqtt"], "mqtt://"))
	s.ok(err)
	s.Cleanup(func() { conn.Close() })
	s.ok(conn.SetDeadline(time.Now().Add(patience)))
	const connectPacket, version, userPasswordClean = 0x10, 4, 0xc2
	if s.exchange(conn, connectPacket, 4, loginField("MQTT"), []byte{version, userPasswordClean, 0, 0}, loginField(""), loginField(profile),
		loginField(strings.Split(string(text), "\n")[1])) != 0 {
		return nil
	}
	return conn
}

// leafLog is a server logger that detects whether the hub admitted a leaf node: the hub then sends it subscriptions.
type leafLog struct{ admitted chan bool }

func (leafLog) Noticef(string, ...any)           {}
func (leafLog) Warnf(string, ...any)             {}
func (leafLog) Fatalf(string, ...any)            {}
func (leafLog) Debugf(string, ...any)            {}
func (l leafLog) Errorf(format string, v ...any) { l.Tracef(format, v...) }
func (l leafLog) Tracef(format string, v ...any) {
	line := fmt.Sprintf(format, v...)
	if admitted := strings.Contains(line, "<<- [LS+"); admitted || strings.Contains(line, "Leafnode Error") {
		select {
		case l.admitted <- admitted:
		default:
		}
	}
}

// leaf connects a new server as a leaf node, and reports whether it was admitted. It runs until the test ends.
func (s *loginSite) leaf(profile string) bool {
	s.Helper()
	hub, err := url.Parse(s.urls["nats-leaf"])
	s.ok(err)
	srv, err := server.NewServer(&server.Options{Host: "127.0.0.1", Port: -1, NoSigs: true, LeafNode: server.LeafNodeOpts{
		ReconnectInterval: time.Hour, Remotes: []*server.RemoteLeafOpts{{URLs: []*url.URL{hub}, Credentials: s.creds(profile)}}}})
	s.ok(err)
	log := leafLog{make(chan bool, 1)}
	srv.SetLogger(log, false, true)
	srv.Start()
	s.Cleanup(srv.Shutdown)
	select {
	case admitted := <-log.admitted:
		return admitted
	case <-time.After(patience):
		s.Fatalf("leaf node of %s: no answer", profile)
		return false
	}
}
