//go:build integration

package rig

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

// LoginSite is a space directory whose broker runs as a process.
type LoginSite struct {
	*testing.T
	Work, Dir string
	URLs      map[string]string // keyed by scheme
}

// NewLoginSite returns a site in an empty folder.
func NewLoginSite(t *testing.T) *LoginSite {
	work := t.TempDir()
	return &LoginSite{T: t, Work: work, Dir: filepath.Join(work, "D"), URLs: map[string]string{}}
}

func (s *LoginSite) OK(err error) { s.Helper(); natstest.OK(s.T, err) }

// CLI runs a command on the directory and returns all that it printed.
func (s *LoginSite) CLI(want int, args ...string) string {
	s.Helper()
	stdout, stderr := Command(s, want, append(args, "--dir", s.Dir)...)
	return stdout + stderr
}

func (s *LoginSite) Policy(text string) string {
	path := filepath.Join(s.Work, "policy.yaml")
	s.OK(os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (s *LoginSite) Apply(text string) string {
	s.Helper()
	return s.CLI(0, "apply", s.Policy(text), "--yes", "--force")
}

// Serve runs the broker with further listeners until the test ends.
func (s *LoginSite) Serve(flags ...string) {
	cmd := exec.Command("cotalctl", "broker", "run", "--dir", s.Dir, "--listen", "127.0.0.1:-1")
	for _, flag := range flags {
		cmd.Args = append(cmd.Args, flag, "127.0.0.1:-1")
	}
	out, err := cmd.StdoutPipe()
	s.OK(err)
	s.OK(cmd.Start())
	s.Cleanup(func() {
		s.OK(cmd.Process.Signal(syscall.SIGTERM))
		s.OK(cmd.Wait())
	})
	lines := bufio.NewReader(out)
	for range 1 + len(flags) {
		line, err := lines.ReadString('\n')
		s.OK(err)
		scheme, _, _ := strings.Cut(line, ":")
		s.URLs[scheme] = strings.TrimSpace(line)
	}
}

func (s *LoginSite) Creds(profile string) string { return filepath.Join(s.Work, profile+".creds") }

func (s *LoginSite) Mint(profile string, args ...string) {
	s.Helper()
	s.CLI(0, append([]string{"mint", profile, "-o", s.Creds(profile)}, args...)...)
}

// Client connects with the context that mint wrote, through the package that the nats command uses.
func (s *LoginSite) Client(profile string) *nats.Conn {
	s.Helper()
	settings, err := natscontext.NewFromFile(filepath.Join(s.Work, profile+".json"))
	s.OK(err)
	if u := settings.ServerURL(); u != s.URLs["nats"] && u != s.URLs["ws"] {
		s.Fatalf("URL of the context: got %s, want one of %v", u, s.URLs)
	}
	nc, err := settings.Connect(nats.NoReconnect(), connect.Quiet())
	s.OK(err)
	s.Cleanup(nc.Close)
	return nc
}

// Admits reports whether the listener of a scheme lets a profile's credential in.
func (s *LoginSite) Admits(scheme, profile string) bool {
	s.Helper()
	switch scheme {
	case "mqtt":
		return s.MQTT(profile) != nil
	case "nats-leaf":
		return s.leaf(profile)
	}
	nc, err := natstest.Dial(s.URLs[scheme], nats.UserCredentials(s.Creds(profile)), nats.NoReconnect())
	hungUp := scheme == "ws" && (errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET)) // the server closes after it refuses
	if err != nil && !hungUp && !strings.Contains(strings.ToLower(err.Error()), "authorization violation") {
		s.Fatal(err)
	}
	nc.Close()
	return err == nil
}

// LoginField encodes a string of an MQTT packet.
func LoginField(text string) []byte {
	return append(binary.BigEndian.AppendUint16(nil, uint16(len(text))), text...)
}

// ExchangeMQTT sends an MQTT packet and returns the last byte of an answer of n bytes, which is its return code.
func (s *LoginSite) ExchangeMQTT(conn net.Conn, kind byte, n int, parts ...[]byte) byte {
	s.Helper()
	body, answer := slices.Concat(parts...), make([]byte, n)
	_, err := conn.Write(append(binary.AppendUvarint([]byte{kind}, uint64(len(body))), body...))
	s.OK(err)
	_, err = io.ReadFull(conn, answer)
	s.OK(err)
	return answer[n-1]
}

// MQTT logs in with line 2 of the credential as the password, as mint advises. It returns nil if refused.
func (s *LoginSite) MQTT(profile string) net.Conn {
	s.Helper()
	text, err := os.ReadFile(s.Creds(profile))
	s.OK(err)
	conn, err := net.Dial("tcp", strings.TrimPrefix(s.URLs["mqtt"], "mqtt://"))
	s.OK(err)
	s.Cleanup(func() { conn.Close() })
	s.OK(conn.SetDeadline(time.Now().Add(Patience)))
	const connectPacket, version, userPasswordClean = 0x10, 4, 0xc2
	if s.ExchangeMQTT(conn, connectPacket, 4, LoginField("MQTT"), []byte{version, userPasswordClean, 0, 0}, LoginField(""), LoginField(profile),
		LoginField(strings.Split(string(text), "\n")[1])) != 0 {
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
func (s *LoginSite) leaf(profile string) bool {
	s.Helper()
	hub, err := url.Parse(s.URLs["nats-leaf"])
	s.OK(err)
	srv, err := server.NewServer(&server.Options{Host: "127.0.0.1", Port: -1, NoSigs: true, LeafNode: server.LeafNodeOpts{
		ReconnectInterval: time.Hour, Remotes: []*server.RemoteLeafOpts{{URLs: []*url.URL{hub}, Credentials: s.Creds(profile)}}}})
	s.OK(err)
	log := leafLog{make(chan bool, 1)}
	srv.SetLogger(log, false, true)
	srv.Start()
	s.Cleanup(srv.Shutdown)
	select {
	case admitted := <-log.admitted:
		return admitted
	case <-time.After(Patience):
		s.Fatalf("leaf node of %s: no answer", profile)
		return false
	}
}
