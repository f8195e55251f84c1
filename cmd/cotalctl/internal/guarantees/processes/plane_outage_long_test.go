//go:build integration && long && unix

package processes

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

const (
	backWithin = 15 * time.Second // from a kill until all works again: an election takes up to 9 s, and a lost request is resent within 4 s
	watchFor   = 25 * time.Second // how long an outage is watched; longer than the lease, an election and a long poll
	stopWithin = 25 * time.Second // from SIGTERM until the plane has exited
)

// outageSite is a space on three servers, with a plane, its services, an endpoint and agents.
type outageSite struct {
	*rig.PlaneShell
	servers []*natstest.Process
	plane   rig.ShellJob
	others  map[string]rig.ShellJob // all other processes, by name
}

var outageAgents = []string{"bob", "carol", "dave"}

// newOutageSite runs evictor, plane and services in one process or in three.
func newOutageSite(t *testing.T, oneProcess bool) *outageSite {
	b := cotaltest.NewBroker(t, 3)
	s := &outageSite{PlaneShell: &rig.PlaneShell{LoginSite: &rig.LoginSite{T: t, Work: filepath.Dir(b.Dir), Dir: b.Dir}, Broker: b.URL},
		servers: b.Processes, others: map[string]rig.ShellJob{}}
	if oneProcess {
		s.Run("cotalctl plane enable s0")
		s.plane = s.Service("cotalctl plane serve --all --server " + s.Broker)
	} else {
		s.others["evictor"] = s.Service("cotalctl plane evictor --server " + s.Broker)
		s.plane = s.Service("cotalctl plane serve --server " + s.Broker)
		s.others["services"] = s.Start("cotalctl services serve")
		s.Await(`"msg":"working"`, s.others["services"].Output)
	}
	s.Run("cotalctl endpoint add com.acme.dice roll --action build --secret-out dice.secret")
	s.Run("cotalctl principal activate alice --call com.acme.dice -o alice.creds --secret-out alice.secret")
	if oneProcess {
		s.Exchange = s.Await(`http://[^"]+/s0`, s.plane.Output)
	}
	s.others["serve"] = s.Start("cotalctl serve --creds dice.secret --plane " + s.Exchange + " -- sh -c 'echo {}'")
	s.Await("serves", s.others["serve"].Output)
	for _, name := range outageAgents {
		s.Run("cotalctl principal activate " + name + " --channel team -o " + name + ".creds")
		s.others[name] = s.Start("cotalctl agent --lines --count 1000 --creds " + name + ".creds")
		s.Await(`"ready"`, s.others[name].Output)
	}
	s.LogOnFailure("plane", s.plane)
	for name, job := range s.others {
		s.LogOnFailure(name, job)
	}
	return s
}

// probes returns what must work again after a kill. A command needs the endpoint, an action also the services, and a fetch the plane.
func (s *outageSite) probes() map[string]func() error {
	call := func(command string) func() error {
		return func() error {
			var out bytes.Buffer
			args := []string{"call", "--creds", filepath.Join(s.Work, "alice.creds"), "--timeout", "2s", "com.acme.dice", command}
			if root.Run(args, strings.NewReader(""), &out, &out) != 0 {
				return errors.New(out.String())
			}
			return nil
		}
	}
	holder := natstest.Must(api.Holder(s.Exchange, s.Read("alice.secret"), nil))(s.T)
	return map[string]func() error{"command": call("roll"), "action": call("build"), "fetch": func() error {
		ctx, cancel := context.WithTimeout(s.Context(), 2*time.Second)
		defer cancel()
		_, err := api.Fetch.Call(ctx, holder, api.Done{})
		return err
	}}
}

// backAfter repeats a probe for watchFor. It returns the time from the kill to the first success after the last failure, and that failure.
func backAfter(killed time.Time, probe func() error) (back time.Duration, last error) {
	for ; time.Since(killed) < watchFor; time.Sleep(200 * time.Millisecond) {
		if err := probe(); err != nil {
			back, last = 0, err
		} else if back == 0 {
			back = time.Since(killed)
		}
	}
	return back, last
}

// awaitReplicas waits until every stream has all its replicas, and every agent a replicated durable.
func (s *outageSite) awaitReplicas() {
	d := natstest.Must(keydir.Open(s.Dir))(s.T)
	accounts := []nats.JetStreamContext{rig.Admin(s, d, s.Broker, "s0", ""), rig.Admin(s, d, s.Broker, "s0", "authority")}
	natstest.Await(s, func() string {
		replicated := map[string]bool{}
		for _, js := range accounts {
			for stream := range js.StreamsInfo() {
				if stream.Cluster == nil || stream.Cluster.Leader == "" {
					return "a leader of " + stream.Config.Name
				}
				for _, replica := range stream.Cluster.Replicas {
					if !replica.Current {
						return "the replicas of " + stream.Config.Name
					}
				}
				for c := range js.ConsumersInfo(stream.Config.Name) {
					for _, name := range outageAgents {
						if strings.Contains(c.Name, name) && c.Cluster != nil && len(c.Cluster.Replicas) > 0 {
							replicated[name] = true
						}
					}
				}
			}
		}
		if len(replicated) != len(outageAgents) {
			return fmt.Sprint("the durables of all agents: ", replicated)
		}
		return ""
	})
}

// outage kills one server, and checks what the probes and the agents see.
func (s *outageSite) outage(i int) {
	s.awaitReplicas()
	name := fmt.Sprint("n", i+1)
	probes := s.probes()
	for what, probe := range probes {
		cotaltest.Await(s.T, what+" before the kill", func() bool { return probe() == nil })
	}
	seen := map[string]int{}
	for _, agent := range outageAgents {
		seen[agent] = len(s.others[agent].Output())
	}
	killed := time.Now()
	s.servers[i].Kill()
	s.Logf("%s is killed at %s", name, killed.Format(time.TimeOnly+".000"))
	var watching sync.WaitGroup
	for what, probe := range probes {
		watching.Go(func() {
			back, last := backAfter(killed, probe)
			s.Logf("%s: %s works after %.1f s", name, what, back.Seconds())
			if back == 0 || back > backWithin {
				s.Errorf("%s: %s does not work within %s; its last failure: %v", name, what, backWithin, last)
			}
		})
	}
	for _, agent := range outageAgents {
		watching.Go(func() {
			said := func() string { return s.others[agent].Output()[seen[agent]:] }
			for ; time.Since(killed) < watchFor; time.Sleep(100 * time.Millisecond) {
				if strings.Contains(said(), `"warning"`) {
					s.Logf("%s: %s is warned after %.1f s", name, agent, time.Since(killed).Seconds())
					return
				}
			}
		})
	}
	watching.Wait()
	if load, err := os.ReadFile("/proc/loadavg"); err == nil {
		s.Logf("%s: the machine's load is %s", name, strings.Fields(string(load))[0])
	}
	for _, agent := range outageAgents {
		said := s.others[agent].Output()[seen[agent]:]
		got := strings.Count(said, `"warning"`) // an election can delay a replicated durable
		if got > 1 || strings.Count(said, `"code": "unavailable"`) != got {
			s.Errorf("%s: %s may get one warning, with the code unavailable:%s", name, agent, said)
		}
	}
}

// TestLongEachServerKilled kills each of three servers in turn, so one kill hits the plane's claim. It judges times, and so is not parallel.
func TestLongEachServerKilled(t *testing.T) {
	for name, oneProcess := range map[string]bool{"one process": true, "three processes": false} {
		t.Run(name, func(t *testing.T) {
			s := newOutageSite(t, oneProcess)
			for i, server := range s.servers {
				s.outage(i)
				server.Restart()
				natstest.AwaitReady(t, s.servers)
			}
			if starts := strings.Count(s.plane.Output(), `"msg":"serving"`); starts < 2 {
				t.Errorf("the plane has started %d times, so no kill has hit its claim", starts)
			}
			s.awaitReplicas()
			for _, agent := range outageAgents {
				s.Run("cotalctl say --creds alice.creds @" + agent + " afterwards")
				s.Await("afterwards", s.others[agent].Output)
			}
		})
	}
}

// TestLongOperatorDuringOutage takes a principal over, and stops the plane, while a server is dead.
func TestLongOperatorDuringOutage(t *testing.T) {
	for name, oneProcess := range map[string]bool{"one process": true, "three processes": false} {
		t.Run(name, func(t *testing.T) {
			s := newOutageSite(t, oneProcess)
			s.servers[0].Kill()
			for what, probe := range s.probes() {
				cotaltest.Await(t, what, func() bool { return probe() == nil })
			}
			s.Ends(s.Start("cotalctl principal takeover bob"), 1, "only these servers refuse the credentials so far: n2, n3")
			s.Ends(s.others["bob"], 3, "bob.creds")
			s.stopsInTime()
		})
	}
	t.Run("without a quorum", func(t *testing.T) {
		s := newOutageSite(t, true)
		s.servers[0].Kill()
		s.servers[1].Kill()
		fetch := s.probes()["fetch"]
		cotaltest.Await(t, "the plane to fail", func() bool { return fetch() != nil })
		s.stopsInTime()
	})
}

func (s *outageSite) stopsInTime() {
	s.Helper()
	began := time.Now()
	s.OK(s.plane.Process.Signal(syscall.SIGTERM))
	defer time.AfterFunc(stopWithin, func() { _ = s.plane.Process.Signal(syscall.SIGQUIT) }).Stop() // prints the stacks
	_ = s.plane.Wait()
	s.Logf("%s after %s", s.plane.ProcessState, time.Since(began))
	if time.Since(began) > stopWithin {
		s.Errorf("the plane did not stop within %s", stopWithin)
	}
}
