// Package manager serves the endpoint "manager" (§13.6, Appendix B). It keeps listed programs running as agents and as instances of
// endpoints, starts virtual endpoints when work waits, and attaches callers to agents. unit.go has the loop for one program.
//
// It has no storage of its own: the plane knows the principals, and each svc status records what happened to a process. So a successor can
// continue from any point. It starts no process itself and holds no key: see [Config].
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

// Program is a program that the manager is configured to run. Callers choose one by name, and never give a command line.
type Program struct {
	Name string
	Max  int // limit of agents, including stopped ones

	Renews bool // it reads its credential file again before that expires, and so needs no restart

	// For a program that serves an endpoint:
	Endpoint, Instance string        // the instance's name
	Idle               time.Duration // idle time after which a virtual endpoint's process is stopped
}

// Holder is the lifecycle that a program runs as.
type Holder struct {
	ep.Caller
	Program            string
	Endpoint, Instance string // set if it serves an endpoint; Instance is the id
}

// Plane has the calls to the authority plane that the manager needs in addition to [duty.Plane]. A refusal is an [*ep.Error].
type Plane interface {
	// Agents returns the latest lifecycle of each alias that Spawn has activated, including retired ones.
	Agents(ctx context.Context) ([]Holder, error)
	// Spawn activates a principal with a program's grants. If the principal already runs that program, the result has no credential file.
	// If the principal exists for any other purpose, Spawn refuses.
	Spawn(ctx context.Context, principal, program string) (duty.Issued, error)
	// Offer signs a grant that lets holder open a session with the manager.
	Offer(ctx context.Context, holder ep.Mapping, target ep.Target) (session.Grant, error)
	session.Authority
}

// Lineage is a [Plane] that records who has spawned an agent, for the mode child. Without it no agent has a parent.
type Lineage interface {
	SpawnChild(ctx context.Context, parent ep.Caller, principal, program string) (duty.Issued, error)
}

// Renewer is a [Plane] that issues another credential file in the same epoch. Without it a program is restarted before its file expires.
type Renewer interface {
	Renew(ctx context.Context, who ep.Caller, epoch uint64) (duty.Issued, error)
}

// Renewable is a [Process] whose credential file can be replaced.
type Renewable interface {
	Renew(file []byte) error
}

// Process is a running program.
type Process interface {
	io.Writer              // the process's input; a write fails once it has exited
	Done() <-chan struct{} // closed when the process has ended and all its output is written
	Err() error            // valid after Done; nil for exit code 0. The text must contain no secret
	Stop(grace time.Duration)
}

// Config has the manager's programs and dependencies.
type Config struct {
	Programs []Program
	Own      Plane
	// Launch starts a program with a credential file. Writes to output never block.
	Launch func(program string, file []byte, output io.Writer) (Process, error)
}

type manager struct {
	Config
	*duty.Env
	work              *duty.Group // runs the units; it ends before their connections are closed
	records, presence store.Store
	delivery          *duty.Delivery
	starting          sync.Map     // the subjects of the decisions whose start is running
	sessions          sync.RWMutex // see [session.Side]

	loaded   chan struct{} // closed once the agents that an earlier manager spawned are loaded
	spawning sync.Mutex    // serializes spawns, so that Program.Max is never exceeded

	mu        sync.Mutex
	units     map[string]*unit           // keyed by principal
	mediators map[string]*lockedMediator // keyed by endpoint
}

// Start starts the manager. It is a services.Service.
func (c Config) Start(ctx context.Context, g *duty.Group, d *duty.Delivery) error {
	calls, err := g.Dial(ctx, "supervisor", duty.InSpace, nil)
	if err != nil {
		return err
	}
	m := &manager{Config: c, Env: g.Env, delivery: d, work: duty.NewGroup(g.Context(), g.Env), loaded: make(chan struct{}),
		records: g.Registry.Records, presence: store.Bucket(d.Conn, g.Space.Bucket("presence")),
		units: map[string]*unit{}, mediators: map[string]*lockedMediator{}}
	server := m.server(calls)
	if len(c.Programs) > 0 {
		if err := m.openRecords(ctx); err != nil {
			return err
		}
	}
	g.Go(service, func(context.Context) error {
		<-m.work.Context().Done()
		g.Fail(context.Cause(m.work.Context())) // no effect if g has ended first
		m.stop(server)
		return nil
	})
	m.work.Go(service, m.adoptAgents)
	if err := m.takeStarts(ctx); err != nil {
		return err
	}
	for _, p := range c.Programs {
		if p.Endpoint != "" {
			m.work.Go(service, func(ctx context.Context) error { return m.keepInstance(ctx, p) })
		}
	}
	return m.listen(server)
}

// openRecords logs in as the writer of svc records. The connection outlives the group, because a stopping manager still writes each status.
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
			m.work.Fail(ep.Refuse(ep.Unavailable, "the manager's connection to the records is closed: %v", nc.LastError()))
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
	m.sessions.Lock() // waits until every session has notified its peer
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

// adoptAgents resumes the agents that earlier copies of the manager spawned.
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

// adopt returns the unit of an agent, and starts it if there is none. first is its credential file, and may be empty.
func (m *manager) adopt(h Holder, p Program, first duty.Issued) *unit {
	u, fresh := m.enter(h, p)
	if fresh {
		u.next, u.issued = first, time.Now()
		m.work.Go(service, u.run)
	}
	return u
}

// enter returns the unit of a lifecycle, and creates it if necessary. The unit of an earlier lifecycle of the same principal ends by
// itself.
func (m *manager) enter(h Holder, p Program) (u *unit, fresh bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if u := m.units[h.ID]; u != nil && u.UID == h.UID {
		return u, false
	}
	m.units[h.ID] = &unit{m: m, Holder: h, program: p, poked: make(chan struct{}, 1), gone: make(chan struct{})}
	return m.units[h.ID], true
}
