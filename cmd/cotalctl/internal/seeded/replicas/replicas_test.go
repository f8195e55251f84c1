//go:build integration

package replicas

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// The ends of a stream count only once it is idle, so each round ends with a rest. A later round then works on old messages.
func TestSoundReplicasDoNotDiffer(t *testing.T) {
	t.Parallel()
	draw := rand.New(rand.NewPCG(tier.Seed(), 0))
	w := newWorld(t, draw)
	const mostStuck = 8
	stuck := 0
	for rounds := rig.Sized(1, 3); rounds > 0; {
		if w.round() {
			rounds--
			continue
		}
		stuck++
		if stuck > mostStuck {
			t.Fatalf("%d clusters have not recovered from a step", stuck)
		}
		for _, s := range w.servers {
			s.Stop()
		}
		w = newWorld(t, draw)
	}
}

// round returns false if the servers have not recovered from a step, as happens about once in a hundred. They are then no sound cluster.
func (w *world) round() bool {
	stop := w.load()
	defer stop()
	for range rig.Sized(12, 40) {
		step := steps[w.draw.IntN(len(steps))]
		stream := kinds[w.draw.IntN(len(kinds))].Name
		w.Logf("%s: %s", stream, step.name)
		step.run(w, stream)
		if w.stuck {
			return false
		}
		w.wantNoDivergence()
		if !w.settles() {
			return false
		}
	}
	w.wantDoctorContent()
	stop()
	w.rest()
	w.wantNoDivergence()
	w.wantDoctorContent()
	return true
}

// world is a cluster with a stream of each kind. Its clients use the first server, which never restarts.
type world struct {
	*testing.T
	draw    *rand.Rand
	servers []*natstest.Server
	account string
	creds   natstest.Creds // of the system account
	system  *nats.Conn
	nc      *nats.Conn
	js      jetstream.JetStream
	stuck   bool // see round
}

func newWorld(t *testing.T, draw *rand.Rand) *world {
	w := &world{T: t, draw: draw, servers: natstest.StartCluster(t, 3)}
	first := w.servers[0]
	w.account = first.Account.PublicKey()
	w.creds = first.System.User(t, jwt.Permissions{})
	w.system = first.Connect(t, w.creds)
	w.nc = first.Connect(t, first.User(t, jwt.Permissions{}))
	w.js = natstest.Must(natstest.JetStream(w.nc))(t)
	for _, config := range kinds {
		config.Replicas = 3
		if config.Mirror == nil {
			config.Subjects = []string{config.Name + ".>"}
		}
		natstest.Must(w.js.CreateStream(t.Context(), config))(t)
		w.reader(config.Name)
	}
	natstest.AwaitReady(t, w.servers)
	for _, config := range kinds {
		w.publish(config.Name)
	}
	return w
}

// settles waits until the servers that run are ready, and have each stream with all its replicas.
func (w *world) settles() bool {
	running := slice.Filter(w.servers, func(s *natstest.Server) bool { return s.Running() })
	end := time.Now().Add(natstest.Patience / 2)
	natstest.Until(w, "the servers to settle", func() bool {
		lack := natstest.Unready(running)
		for i := 0; lack == "" && i < len(kinds); i++ {
			lack = w.lackOf(kinds[i].Name, len(running))
		}
		if lack != "" && time.Now().After(end) {
			w.Logf("the servers still lack %s", lack)
			w.stuck = true
		}
		return lack == "" || w.stuck
	})
	return !w.stuck
}

func (w *world) lackOf(name string, running int) string {
	ctx, cancel := context.WithTimeout(w.Context(), time.Second) // a stream without a leader does not answer
	defer cancel()
	stream, err := w.js.Stream(ctx, name)
	if err != nil {
		return name + ": " + err.Error()
	}
	info := stream.CachedInfo()
	current := slice.Filter(info.Cluster.Replicas, func(p *jetstream.PeerInfo) bool { return p.Current })
	if info.Cluster.Leader == "" || 1+len(current) < min(running, info.Config.Replicas) {
		return "the replicas of " + name
	}
	return ""
}

// load publishes to the streams in turn until it is stopped.
func (w *world) load() (stop func()) {
	done := make(chan struct{})
	var group sync.WaitGroup
	group.Go(func() {
		pace := time.NewTicker(10 * time.Millisecond)
		defer pace.Stop()
		for i := 0; ; i++ {
			select {
			case <-done:
				return
			case <-pace.C:
				// Every other stream gets nothing, so that a step can be the last thing that happens to it.
				_ = w.nc.Publish(kinds[2*i%len(kinds)].Name+".load", nil) // a stream may be away
			}
		}
	})
	stop = sync.OnceFunc(func() {
		close(done)
		group.Wait()
	})
	w.Cleanup(stop)
	return stop
}

// rest returns when no stream has had a message for longer than [census.AgreeTime].
func (w *world) rest() {
	for _, config := range kinds {
		for {
			idle := time.Since(w.stream(config.Name).CachedInfo().State.LastTime)
			if idle > census.AgreeTime+time.Second {
				break
			}
			time.Sleep(census.AgreeTime + time.Second - idle)
		}
	}
}

func (w *world) wantNoDivergence() {
	w.Helper()
	servers := census.Comparison{Conn: w.system, Accounts: map[string]string{"APP": w.account}}
	beliefs := natstest.Must(servers.Compare(rig.Bounded(w), census.AgreeTime))(w)
	if len(beliefs.Holders) != len(kinds) {
		w.Fatalf("got the copies %v, want those of %d streams", beliefs.Holders, len(kinds))
	}
	if beliefs.Disagreement != "" || len(beliefs.Diverged) > 0 {
		w.Fatalf("false alarm: %s %v\n%s", beliefs.Disagreement, beliefs.Diverged, w.copies())
	}
}

func (w *world) wantDoctorContent() {
	w.Helper()
	var out, errs strings.Builder
	root.Run([]string{"doctor", "-o", "json", "--server", w.servers[0].URL(), "--creds", w.creds.File(w), "--timeout", natstest.Patience.String()},
		strings.NewReader(""), &out, &errs)
	var report doctor.Report
	if err := json.Unmarshal([]byte(out.String()), &report); err != nil {
		w.Fatalf("%v\n%s", err, &errs)
	}
	passed := map[string]bool{}
	for _, r := range report.Checks {
		if r.ID != "D032" && r.ID != "D076" {
			continue
		}
		w.Logf("%s %s: %s: %s", r.ID, r.Status, r.Object, r.Got)
		passed[r.ID] = passed[r.ID] || r.Status == doctor.Pass
		if r.Status == doctor.Fail {
			w.Errorf("false alarm of %s\n%s", r.ID, w.copies())
		}
	}
	if !passed["D032"] || !passed["D076"] {
		w.Errorf("got the passes %v, want D032 and D076", passed)
	}
}

// copies describes what each server has, by its own account.
func (w *world) copies() (text string) {
	for _, s := range w.servers {
		for _, account := range natstest.Must(s.Jsz(&everyStream))(w).AccountDetails {
			for _, d := range account.Streams {
				text += fmt.Sprintf("%s on %s: %d messages, from %d (%s) to %d (%s)\n", d.Name, s.Name(), d.State.Msgs,
					d.State.FirstSeq, d.State.FirstTime, d.State.LastSeq, d.State.LastTime)
			}
		}
	}
	return text
}
