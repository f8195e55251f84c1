//go:build integration && unix

package processes

import (
	"bufio"
	"context"
	"crypto/ed25519"
	"fmt"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// cbqsProvider is stock servers and two instances of cbqs serve, each in a process, with one stream that has the lanes 0 and 1.
type cbqsProvider struct {
	t         *testing.T
	space     *cbqstest.Space
	stream    *cbqstest.Stream
	grant     *cbqs.Grant
	holder    ed25519.PrivateKey
	instances []*cbqsProcess
}

type cbqsProcess struct {
	provider *cbqsProvider
	address  string
	cmd      *exec.Cmd
	log      natstest.Log
	role     *atomic.Value
}

func newCBQSProvider(t *testing.T, servers int) *cbqsProvider {
	p := &cbqsProvider{t: t, space: cbqstest.New(t, cbqstest.Options{Servers: servers, Processes: true})}
	p.stream = p.space.Stream(t)
	p.grant, p.holder = p.stream.Grant()
	for _, port := range natstest.FreePorts(t, 2) {
		i := &cbqsProcess{provider: p, address: fmt.Sprint("127.0.0.1:", port)}
		i.start()
		t.Cleanup(func() {
			if i.kill(); t.Failed() {
				t.Logf("instance at %s:\n%s", i.address, i.log.String())
			}
		})
		p.await("a role", func() bool { return i.role.Load() != nil })
		p.instances = append(p.instances, i)
	}
	_, err := p.session(p.writer()).Do(t.Context(), &cbqs.CreateLane{})
	p.must(err)
	return p
}

func (i *cbqsProcess) start() {
	i.cmd = exec.Command("cotalctl", append(i.provider.space.ServeArgs(), "--listen", i.address, "--takeover", "2s")...)
	i.cmd.Stderr, i.role = &i.log, new(atomic.Value)
	stdout, err := i.cmd.StdoutPipe()
	i.provider.must(err)
	i.provider.must(i.cmd.Start())
	go func(last *atomic.Value) {
		for lines := bufio.NewScanner(stdout); lines.Scan(); {
			if role, _ := cbqstest.ParseRole(lines.Text()); role != "" {
				last.Store(role)
			}
		}
	}(i.role)
}

func (i *cbqsProcess) kill() { _, _ = i.cmd.Process.Kill(), i.cmd.Wait() }

func (i *cbqsProcess) endpoint() string { return "wss://" + i.address + "/ws" }

func (p *cbqsProvider) must(err error) { p.t.Helper(); natstest.OK(p.t, err) }

func (p *cbqsProvider) await(what string, done func() bool) {
	natstest.Until(p.t, what, func() bool { return done() || p.t.Failed() })
	if p.t.Failed() {
		p.t.Fatal("waiting for ", what)
	}
}

// writer waits until one instance is the writer and the other a standby.
func (p *cbqsProvider) writer() (writer *cbqsProcess) {
	p.await("a writer and a standby", func() bool {
		roles := map[any]*cbqsProcess{p.instances[0].role.Load(): p.instances[0], p.instances[1].role.Load(): p.instances[1]}
		writer = roles["writer"]
		return writer != nil && roles["standby"] != nil
	})
	return writer
}

func (p *cbqsProvider) open(ctx context.Context, endpoints ...string) (*client.Session, error) {
	conn, err := client.DialAny(ctx, endpoints, client.Options{Policy: p.space.Policy})
	if err != nil {
		return nil, err
	}
	s, err := conn.Open(ctx, p.grant, p.holder)
	if err != nil {
		conn.Close()
	}
	return s, err
}

func (p *cbqsProvider) session(i *cbqsProcess) *client.Session {
	s, err := p.open(p.t.Context(), i.endpoint())
	p.must(err)
	p.t.Cleanup(s.Conn().Close)
	return s
}

// inSessions runs f until ctx ends, in a new session with the current writer each time that f returns.
func (p *cbqsProvider) inSessions(ctx context.Context, f func(context.Context, *client.Session) error) {
	for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
		if s, err := p.open(ctx, p.instances[0].endpoint(), p.instances[1].endpoint()); err == nil {
			_ = f(ctx, s)
			s.Conn().Close()
		}
	}
}

func (p *cbqsProvider) createGroup(visibilityMS uint64) uint64 {
	response, err := p.session(p.writer()).Do(p.t.Context(), &cbqs.CreateGroup{Config: cbqs.GroupConfig{VisibilityTimeoutMS: visibilityMS,
		MaxVisibilityMS: 30_000, MaxInFlight: 4096, MaxInFlightPerHolder: 4096, MaxAttempts: 10, RecordDeadlineMS: 3_600_000}})
	p.must(err)
	return response.(*cbqs.GroupCreated).GroupID
}
