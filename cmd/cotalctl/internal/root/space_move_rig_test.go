//go:build integration && unix

package root

import (
	"encoding/json"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/spacecmd"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// moveSite has two brokers of different operators, and a proxy that acts as the DNS name of the space main. The space starts in .cotal.
type moveSite struct {
	*planeShell
	url     string            // the proxy's URL
	brokers map[string]string // URLs by directory
	jobs    map[string]shellJob
}

const moveFrom, moveTo = ".cotal", "B"

func newMoveSite(t *testing.T) *moveSite {
	s := &moveSite{planeShell: newPlaneShell(t), brokers: map[string]string{}, jobs: map[string]shellJob{}}
	s.run("cotalctl provision space main")
	s.run("cotalctl provision space other --dir " + moveTo)
	s.url = "nats://" + s.forward("name")
	s.put("url", s.url)
	s.startBroker(moveTo)
	s.startBroker(moveFrom)
	s.put("name", s.brokers[moveFrom])
	return s
}

func (s *moveSite) put(file, text string) {
	s.ok(files.Replace(filepath.Join(s.work, file), []byte(text)))
}

func (s *moveSite) startBroker(dir string) {
	s.jobs[dir] = s.service("cotalctl broker run --dir " + dir)
	s.brokers[dir] = s.broker
	s.put(dir+".name", s.broker)
}

// forward acts as a DNS name: it relays each new connection to the URL that the file then contains.
func (s *moveSite) forward(file string) (address string) {
	return serveEach(s.T, func(client net.Conn) {
		defer client.Close()
		url, _ := os.ReadFile(filepath.Join(s.work, file))
		_, address, _ := strings.Cut(string(url), "://")
		if server, err := net.Dial("tcp", address); err == nil {
			go func() { _, _ = io.Copy(server, client); server.Close() }()
			_, _ = io.Copy(client, server)
		}
	})
}

// switchTo returns the shell command that points the proxies for broker and plane to a directory's.
func switchTo(work, dir string) string {
	return `cd "` + work + `" && cp ` + dir + ".name n && mv n name && { ! cp " + dir + ".plane n 2>/dev/null || mv n plane; }"
}

func (s *moveSite) moveLine(from, to string) string {
	return "cotalctl space move main --timeout 30s --wait 1m --dir " + from + " --to " + to + " --url " + s.url + " --switch '" + switchTo(s.work, to) + "'"
}

// move runs space move in the folder of a moveSite. Its events are the writes to the move's record.
func (k *killer) move(a *app.App, work string) error {
	url, err := os.ReadFile(filepath.Join(work, "url"))
	if err != nil {
		return err
	}
	c := spacecmd.SpaceMoveCmd{Name: "main", DirFlag: flags.DirFlag{Dir: filepath.Join(work, moveFrom)}, To: filepath.Join(work, moveTo), URL: string(url),
		Switch: switchTo(work, moveTo), Wait: flags.WaitFlag(patience), Timeout: flags.WaitFlag(patience)}
	env := a.Env()
	env.Wrote = func(rel string) error {
		if strings.HasPrefix(rel, "moves/") {
			k.event(rel)
		}
		return nil
	}
	return c.RunIn(a, env)
}

// next is the step that the record names, or "".
func (s *moveSite) next() string {
	var record struct{ Next string }
	if text, err := os.ReadFile(filepath.Join(s.work, moveFrom, "moves", "main.json")); err == nil {
		s.ok(json.Unmarshal(text, &record))
	}
	return record.Next
}

func (s *moveSite) trustDir(dir string) *keydir.Dir {
	return cotaltest.Must(keydir.Open(filepath.Join(s.work, dir)))(s.T)
}

// admitting returns the directories whose brokers accept the credential, concatenated.
func (s *moveSite) admitting(creds string) (dirs string) {
	for _, dir := range []string{moveFrom, moveTo} {
		s.broker = s.brokers[dir]
		if nc, err := s.connect(creds); err == nil {
			nc.Close()
			dirs += dir
		}
	}
	return dirs
}
