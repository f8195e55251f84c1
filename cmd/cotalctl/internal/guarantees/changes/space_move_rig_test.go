//go:build integration && unix

package changes

import (
	"encoding/json"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// moveSite has two brokers of different operators, and a proxy that acts as the DNS name of the space main. The space starts in .cotal.
type moveSite struct {
	*rig.PlaneShell
	url     string            // the proxy's URL
	brokers map[string]string // URLs by directory
	jobs    map[string]rig.ShellJob
}

func newMoveSite(t *testing.T) *moveSite {
	s := &moveSite{PlaneShell: rig.NewPlaneShell(t), brokers: map[string]string{}, jobs: map[string]rig.ShellJob{}}
	s.Run("cotalctl provision space main")
	s.Run("cotalctl provision space other --dir " + rig.MoveTo)
	s.url = "nats://" + s.forward("name")
	s.put("url", s.url)
	s.startBroker(rig.MoveTo)
	s.startBroker(rig.MoveFrom)
	s.put("name", s.brokers[rig.MoveFrom])
	return s
}

func (s *moveSite) put(file, text string) {
	s.OK(files.Replace(filepath.Join(s.Work, file), []byte(text)))
}

func (s *moveSite) startBroker(dir string) {
	s.jobs[dir] = s.Service("cotalctl broker run --dir " + dir)
	s.brokers[dir] = s.Broker
	s.put(dir+".name", s.Broker)
}

// forward acts as a DNS name: it relays each new connection to the URL that the file then contains.
func (s *moveSite) forward(file string) (address string) {
	return rig.ServeEach(s.T, func(client net.Conn) {
		defer client.Close()
		url, _ := os.ReadFile(filepath.Join(s.Work, file))
		_, address, _ := strings.Cut(string(url), "://")
		if server, err := net.Dial("tcp", address); err == nil {
			go func() { _, _ = io.Copy(server, client); server.Close() }()
			_, _ = io.Copy(client, server)
		}
	})
}

func (s *moveSite) moveLine(from, to string) string {
	return "cotalctl space move main --timeout 30s --wait 1m --dir " + from + " --to " + to + " --url " + s.url + " --switch '" + rig.SwitchTo(s.Work, to) + "'"
}

// next is the step that the record names, or "".
func (s *moveSite) next() string {
	var record struct{ Next string }
	if text, err := os.ReadFile(filepath.Join(s.Work, rig.MoveFrom, "moves", "main.json")); err == nil {
		s.OK(json.Unmarshal(text, &record))
	}
	return record.Next
}

func (s *moveSite) trustDir(dir string) *keydir.Dir {
	return cotaltest.Must(keydir.Open(filepath.Join(s.Work, dir)))(s.T)
}

// admitting returns the directories whose brokers accept the credential, concatenated.
func (s *moveSite) admitting(creds string) (dirs string) {
	for _, dir := range []string{rig.MoveFrom, rig.MoveTo} {
		s.Broker = s.brokers[dir]
		if nc, err := s.Connect(creds); err == nil {
			nc.Close()
			dirs += dir
		}
	}
	return dirs
}
