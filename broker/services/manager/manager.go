// Package manager serves the endpoint manager (§13.6, Appendix B). It keeps listed programs running as agents and as instances
// of endpoints, starts virtual endpoints when work waits, and attaches callers to agents.
//
// It keeps nothing of its own: who exists is the plane's state, and what has happened to a process is its svc status. So a
// successor goes on from any point. It starts no process itself and holds no key: see [Config].
package manager

import (
	"context"
	"io"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/cotal/session"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// service names the manager in the log and in the metrics.
const service = "manager"

// Program is an entry of the manager's list. Callers choose among these by name, and never give a command line.
type Program struct {
	Name string
	Max  int // agents at one time, stopped ones included

	// Of an instance:
	Endpoint, Instance string        // the instance's name
	Idle               time.Duration // after which a virtual endpoint is passivated
}

// Holder is the lifecycle that a program runs as.
type Holder struct {
	ep.Caller
	Program            string
	Endpoint, Instance string // if it serves one: the instance's id
}

// Plane is what only the manager asks of the authority plane, beside [duty.Plane]. A refusal is an [*ep.Error].
type Plane interface {
	// Agents returns the lifecycles that Spawn has made, the last of each alias, retired or not.
	Agents(ctx context.Context) ([]Holder, error)
	// Spawn activates a principal with a program's grants. If it runs that program already it gets no file, and else it is refused.
	Spawn(ctx context.Context, principal, program string) (duty.Issued, error)
	// Offer signs the grant of a session with the manager.
	Offer(ctx context.Context, holder ep.Mapping, target ep.Target) (session.Grant, error)
	session.Authority
}

// Process is a program that runs.
type Process interface {
	io.Writer              // its input; a write fails once it has ended
	Done() <-chan struct{} // closed when it has ended and all its output is written
	Err() error            // after Done: nil for the exit code 0. The text holds no secret
	Stop(grace time.Duration)
}

// Config is what the manager needs beside its logins.
type Config struct {
	Programs []Program
	Own      Plane
	// Launch starts a program with a credential file. output never blocks.
	Launch func(program string, file []byte, output io.Writer) (Process, error)
}

type manager struct {
	Config
	*duty.Env
	work              *duty.Group // the units; it ends before the connections that they write with
	records, presence store.Store
	sessions          sync.RWMutex // see [session.Side]

	loaded   chan struct{} // closed when the predecessor's agents are known
	spawning sync.Mutex    // makes the limit of a program exact

	mu    sync.Mutex
	units map[string]*unit      // by principal
	notes map[string]*noteTaker // by endpoint
}

// Start is the manager as one of the services.
func (c Config) Start(ctx context.Context, g *duty.Group, d *duty.Delivery) error {
	calls, err := g.Dial(ctx, "supervisor", duty.InSpace, nil)
	if err != nil {
		return err
	}
	m := &manager{Config: c, Env: g.Env, work: duty.NewGroup(g.Context(), g.Env), loaded: make(chan struct{}),
		records: g.Registry.Records, presence: store.Bucket(d.Conn, g.Space.Bucket("presence")),
		units: map[string]*unit{}, notes: map[string]*noteTaker{}}
	server := m.server(calls)
	if len(c.Programs) > 0 {
		if err := m.openRecords(ctx); err != nil {
			return err
		}
	}
	g.Go(service, func(context.Context) error {
		<-m.work.Context().Done()
		g.Fail(context.Cause(m.work.Context())) // unless g has ended first
		m.stop(server)
		return nil
	})
	m.work.Go(service, m.adoptAgents)
	for _, p := range c.Programs {
		if p.Endpoint != "" {
			m.work.Go(service, func(ctx context.Context) error { return m.keepInstance(ctx, p) })
		}
	}
	return m.listen(server)
}

// openRecords logs in as the writer of svc records. The connection outlives the group: a copy that stops notes that first.
func (m *manager) openRecords(ctx context.Context) error {
	nc, err := m.Connect(ctx, duty.Login{Profile: "record-writer", Account: duty.InAuthority, Params: duty.Params{"kind": "svc"}})
	if err != nil {
		return err
	}
	m.records = store.Bucket(nc, m.Space.Bucket("records"))
	closed := nc.StatusChanged(nats.CLOSED)
	m.work.Go(service, func(ctx context.Context) error {
		select {
		case <-closed:
			m.work.Fail(ep.Refuse(ep.Unavailable, "the manager's connection to the records has ended: %v", nc.LastError()))
		case <-ctx.Done():
		}
		return nil
	})
	return nil
}

func (m *manager) stop(server *rail.Server) {
	ctx, cancel := context.WithTimeout(context.Background(), leaveWait)
	defer cancel()
	server.Drain(ctx)
	m.work.Stop()
	m.sessions.Lock() // waits until each has told its other side
	defer m.sessions.Unlock()
	if len(m.Programs) > 0 {
		m.records.Conn.Close()
	}
}

func (m *manager) agentProgram(name string) (Program, bool) {
	for _, p := range m.Programs {
		if p.Name == name && p.Endpoint == "" {
			return p, true
		}
	}
	return Program{}, false
}

func (m *manager) agentPrograms() []string {
	names := []string{}
	for _, p := range m.Programs {
		if p.Endpoint == "" {
			names = append(names, p.Name)
		}
	}
	return names
}

// adoptAgents goes on with the agents that earlier copies have spawned.
func (m *manager) adoptAgents(ctx context.Context) (err error) {
	var agents []Holder
	if len(m.agentPrograms()) > 0 {
		if agents, err = m.Own.Agents(ctx); err != nil {
			return err
		}
	}
	for _, h := range agents {
		if p, ok := m.agentProgram(h.Program); ok {
			m.adopt(h, p, duty.Issued{})
		}
	}
	close(m.loaded)
	return nil
}

// adopt returns the unit of an agent, and starts it if there is none. first may be empty.
func (m *manager) adopt(h Holder, p Program, first duty.Issued) *unit {
	u, fresh := m.enter(h, p)
	if fresh {
		u.next, u.issued = first, time.Now()
		m.work.Go(service, u.run)
	}
	return u
}

// enter returns the unit of a lifecycle. One of an earlier lifecycle of that name ends by itself.
func (m *manager) enter(h Holder, p Program) (u *unit, fresh bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if u := m.units[h.ID]; u != nil && u.UID == h.UID {
		return u, false
	}
	m.units[h.ID] = &unit{m: m, Holder: h, program: p, poked: make(chan struct{}, 1), gone: make(chan struct{})}
	return m.units[h.ID], true
}
