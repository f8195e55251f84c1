//go:build integration

package programs

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/manager"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// listed returns a program that runs the test binary in a role.
func listed(name, role, starts string) Program {
	return Program{Program: manager.Program{Name: name, Max: defaultMax, Idle: defaultIdle}, Command: []string{check(os.Executable())},
		Run: runSelf, Env: []string{roleVariable + "=" + role, startsVariable + "=" + starts}}
}

type rig struct {
	*cotaltest.Space
	t        *testing.T
	operator *api.Client
	records  store.Store
	dir      string
	log      lockedBuffer
}

type lockedBuffer struct {
	sync.Mutex
	text bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.Lock()
	defer b.Unlock()
	return b.text.Write(p)
}

func (b *lockedBuffer) String() string { b.Lock(); defer b.Unlock(); return b.text.String() }

func newRig(t *testing.T, servers int) *rig {
	s := cotaltest.New(t, cotaltest.Options{Servers: servers})
	r := &rig{Space: s, t: t, operator: api.Operator(s.Dir, string(cotaltest.Name)), dir: t.TempDir(),
		records: store.Bucket(s.Dial("mapping-reader", duty.InAuthority, nil), cotaltest.Name.Bucket("records"))}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(r.log.String())
		}
	})
	return r
}

func (r *rig) program(name, role string) Program {
	return listed(name, role, filepath.Join(r.dir, name))
}

// instance registers an endpoint named after the program.
func (r *rig) instance(name, role string, policy ep.Policy, pool string) (Program, ep.Definition) {
	def := ep.Definition{Endpoint: "com.acme." + name, Policy: policy,
		Commands: []ep.CommandDefinition{{Declaration: ep.Declaration{Name: "epoch", Pool: pool}}}}
	cotaltest.Must(r.Register(def, "main", nil))(r.t)
	p := r.program(name, role)
	p.Endpoint, p.Instance = def.Endpoint, "main"
	return p, def
}

// env returns the Env of the services' current incarnation, which logs in with the plane's bearers.
func (r *rig) env(options ...nats.Option) duty.Env {
	env := r.PlaneEnv(options...)
	env.Log = slog.New(slog.NewTextHandler(&r.log, nil))
	return env
}

// start runs all services.
func (r *rig) start(list ...Program) (stop func()) {
	return r.ServicesIn(r.env(), append(services.All(), Manager(list))...)
}

// takeover ends the services' current epoch, as a successor would.
func (r *rig) takeover() {
	cotaltest.Must(api.TakeoverServices.Call(r.t.Context(), r.operator, r.env().Plane.(api.Manager).By))(r.t)
}

// statusKey returns the status key of the endpoint's instance. Call it before the instance is retired.
func (r *rig) statusKey(endpoint string) string {
	var head ep.Govern
	cotaltest.Must(duty.Read(r.t.Context(), r.records, ep.GovernKey(endpoint), &head))(r.t)
	return ep.ServiceKey(endpoint, head.Instances["main"], "status")
}

func (r *rig) awaitStatus(t *testing.T, key, what string, is func(ep.ServiceStatus) bool) (s ep.ServiceStatus) {
	t.Helper()
	cotaltest.Await(t, key+": "+what, func() bool {
		time.Sleep(20 * time.Millisecond)
		s = ep.ServiceStatus{}
		_, err := duty.Read(t.Context(), r.records, key, &s)
		return err == nil && is(s)
	})
	return s
}

// pids returns the process id of each start of a program.
func pids(path string) (all []int) {
	text, _ := os.ReadFile(path)
	for word := range strings.FieldsSeq(string(text)) {
		all = append(all, check(strconv.Atoi(word)))
	}
	return all
}

func (r *rig) starts(name string) int { return len(pids(filepath.Join(r.dir, name))) }

// alive counts the processes of a program.
func (r *rig) alive(name string) (n int) {
	for _, pid := range pids(filepath.Join(r.dir, name)) {
		if p, err := os.FindProcess(pid); err == nil && p.Signal(syscall.Signal(0)) == nil {
			n++
		}
	}
	return n
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatalf("%s:\n%s", what, diff)
	}
}
