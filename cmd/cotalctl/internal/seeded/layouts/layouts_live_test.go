//go:build integration

package layouts

import (
	"fmt"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

// TestStartedLayouts runs a layout that the audit accepts, and one that it refuses.
func TestStartedLayouts(t *testing.T) {
	t.Parallel()
	runLayouts(t, 0, 1, 4)
}

// runLayouts runs the pairs of an accepted and a refused layout with the numbers from first to before end, each with at most so many servers.
func runLayouts(t *testing.T, first, end, most int) {
	for n := first; n < end; n++ {
		t.Run(fmt.Sprint("accepted_", n), func(t *testing.T) {
			t.Parallel()
			start(t, n, most, false).wantOneGroup()
		})
		t.Run(fmt.Sprint("refused_", n), func(t *testing.T) {
			t.Parallel()
			start(t, n, most, true).wantTwoLeaders()
		})
	}
}

// A world is the running servers of a layout.
type world struct {
	t       *testing.T
	layout  layout
	sizes   []int
	apart   side // the servers that start apart from the rest
	network *network
	servers []*natstest.Server
}

// drawStartable draws until the audit has the wanted verdict on a layout that has a worst cut. Every fourth may be a single cluster.
// No server may count more servers than there are: A077 is not about a group that waits for peers that do not exist.
func drawStartable(t *testing.T, n, most int, refused bool) *world {
	r := rand.New(rand.NewPCG(tier.Seed(), uint64(1000+n)))
	for range 10_000 {
		l := draw(r)
		if len(l) < 3 || len(l) > most || l[0].gateways == nil && n%4 != 3 {
			continue
		}
		texts := l.files(unstarted(len(l)))
		_, sizes := read(t, texts)
		if slices.Max(sizes) > len(l) || len(findings(t, texts)) > 0 != refused {
			continue
		}
		apart := l.worstCut(sizes, refused)
		if apart != 0 {
			return &world{t: t, layout: l, sizes: sizes, apart: apart, network: newNetwork()}
		}
	}
	t.Fatalf("no layout with the verdict refused=%t can be started", refused)
	return nil
}

// worstCut returns the smallest side that can elect a leader, which leaves the most votes to the rest. With both, the rest must be able to
// elect one too. It returns 0 if there is no such side.
func (l layout) worstCut(sizes []int, both bool) (worst side) {
	whole := everyone(len(l))
	elects := func(s side) bool { return s.candidates(sizes) != 0 && l.meets(s) }
	for s := range whole {
		if elects(s) && (!both || elects(whole^s)) && (worst == 0 || s.size() < worst.size()) {
			worst = s
		}
	}
	return worst
}

// meets reports whether the servers of a side find each other without the rest: those of a cluster all dial one of them, and each
// dials the side's part of every other cluster.
func (l layout) meets(s side) bool {
	seeds := map[int]int{}
	for i, n := range slices.Backward(l) {
		if s.has(i) {
			seeds[n.cluster] = i
		}
	}
	for i, n := range l {
		for cluster, seed := range seeds {
			found := i == seed || slices.ContainsFunc(n.routes, func(k link) bool { return k.to == seed })
			if cluster != n.cluster {
				found = slices.ContainsFunc(n.gateways[cluster], func(k link) bool { return s.has(k.to) })
			}
			if s.has(i) && !found {
				return false
			}
		}
	}
	return true
}

// start runs a drawn layout on empty stores, with its sides apart.
func start(t *testing.T, n, most int, refused bool) *world {
	w := drawStartable(t, n, most, refused)
	var sites []site
	for i := range w.layout {
		sites = append(sites, site{route: w.network.listen(t, i, false), gateway: w.network.listen(t, i, true), store: t.TempDir()})
	}
	texts := w.layout.files(sites)
	t.Logf("seed %d: %d servers in %d clusters expect groups of %v; %v start apart", tier.Seed(), len(texts), w.layout[len(texts)-1].cluster+1,
		w.sizes, w.apart.numbers())
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(strings.Join(texts, "\n"))
		}
	})
	got := findings(t, texts)
	if len(got) > 0 != refused {
		t.Fatalf("the relays have changed the verdict to %q", got)
	}
	options, _ := read(t, texts)
	for _, opts := range options {
		w.servers = append(w.servers, natstest.Run(t, opts))
	}
	diff := cmp.Diff(w.sizes, w.reportedSizes())
	if diff != "" {
		t.Fatalf("the sizes of the group (-counted +reported):\n%s", diff)
	}
	w.network.open(w.servers, w.apart)
	return w
}

func (s side) numbers() (numbers []int) {
	for i := range bits.Len(uint(s)) {
		if s.has(i) {
			numbers = append(numbers, i)
		}
	}
	return numbers
}

func (w *world) rest(s side) side { return everyone(len(w.layout)) ^ s }

func (w *world) reportedSizes() (sizes []int) {
	for _, s := range w.servers {
		sizes = append(sizes, natstest.Must(s.Jsz(nil))(w.t).Meta.Size)
	}
	return sizes
}

func (w *world) leaders() (leading side) {
	for i, s := range w.servers {
		if s.JetStreamIsLeader() {
			leading |= 1 << i
		}
	}
	return leading
}

// elect returns when one of these servers leads.
func (w *world) elect(candidates side) {
	var servers []*natstest.Server
	for _, i := range candidates.numbers() {
		servers = append(servers, w.servers[i])
	}
	natstest.HastenElection(w.t, servers)
	natstest.Until(w.t, "the leader to take office", func() bool { return w.leaders()&candidates != 0 })
}

func (w *world) wantTwoLeaders() {
	w.elect(w.apart.candidates(w.sizes))
	w.elect(w.rest(w.apart).candidates(w.sizes))
	natstest.Until(w.t, "a leader on each side at once", func() bool {
		leading := w.leaders()
		return leading&w.apart != 0 && leading&w.rest(w.apart) != 0
	})
}

func (w *world) wantOneGroup() {
	w.elect(w.apart.candidates(w.sizes))
	rest := w.rest(w.apart)
	if w.leaders()&rest != 0 || rest.candidates(w.reportedSizes()) != 0 {
		w.t.Fatal("the other side has a leader too, or the votes for one")
	}
	w.join()
	stored := w.createStream()
	stored.publishEverywhere("before", natstest.Patience)

	lost := w.minorityWithLeader()
	w.network.cut(lost)
	w.elect(w.rest(lost))
	stored.publishEverywhere("during", 0)
	w.join()
	stored.publishEverywhere("after", natstest.Patience)
	stored.wantAll()
}

// join mends the network, and waits until all servers are one group with one leader.
func (w *world) join() {
	w.network.mend()
	natstest.AwaitReady(w.t, w.servers)
	want := slices.Repeat([]int{len(w.servers)}, len(w.servers))
	natstest.Await(w.t, func() string {
		if w.leaders().size() != 1 {
			return fmt.Sprint("one leader, not ", w.leaders().numbers())
		}
		return cmp.Diff(want, w.reportedSizes())
	})
}

// minorityWithLeader returns the cluster of the leader if the others are a majority, and else the leader alone.
func (w *world) minorityWithLeader() side {
	var leader side
	natstest.Until(w.t, "one leader", func() bool {
		leader = w.leaders()
		return leader.size() == 1
	})
	cluster := w.cluster(w.layout[leader.numbers()[0]].cluster)
	if 2*cluster.size() < len(w.servers) {
		return cluster
	}
	return leader
}

func (w *world) cluster(number int) (members side) {
	for i, n := range w.layout {
		if n.cluster == number {
			members |= 1 << i
		}
	}
	return members
}

// A stream has a client at each server, and remembers the messages that were acknowledged.
type stream struct {
	t       *testing.T
	clients []nats.JetStreamContext
	acked   map[string]uint64
}

const streamName = "KEPT"

// createStream puts a stream into the largest cluster.
func (w *world) createStream() *stream {
	s := &stream{t: w.t, acked: map[string]uint64{}}
	largest := 0
	for i, running := range w.servers {
		nc := natstest.Must(natstest.Dial(running.URL(), nats.NoReconnect()))(w.t)
		w.t.Cleanup(nc.Close)
		s.clients = append(s.clients, natstest.Must(nc.JetStream(nats.MaxWait(time.Second)))(w.t))
		if w.cluster(w.layout[i].cluster).size() > w.cluster(largest).size() {
			largest = w.layout[i].cluster
		}
	}
	config := &nats.StreamConfig{Name: streamName, Replicas: min(3, w.cluster(largest).size())}
	config.Placement = &nats.Placement{Cluster: clusterNames[largest]}
	natstest.Await(w.t, func() string {
		_, err := s.clients[0].AddStream(config)
		return errorText(err)
	})
	return s
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// publishEverywhere sends a message through each server. Without patience it tries once, and the message may be refused.
func (s *stream) publishEverywhere(phase string, patience time.Duration) {
	var mu sync.Mutex
	var senders sync.WaitGroup
	deadline := time.Now().Add(patience)
	for i, client := range s.clients {
		senders.Go(func() {
			text := phase + " through " + serverName(i)
			ack, err := client.Publish(streamName, []byte(text), nats.MsgId(text))
			for err != nil && time.Now().Before(deadline) { // each try waits for an answer
				ack, err = client.Publish(streamName, []byte(text), nats.MsgId(text))
			}
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				s.acked[text] = ack.Sequence
			} else if patience > 0 {
				s.t.Errorf("%s: %v", text, err)
			}
		})
	}
	senders.Wait()
}

func (s *stream) wantAll() {
	for text, sequence := range s.acked {
		natstest.Await(s.t, func() string {
			msg, err := s.clients[0].GetMsg(streamName, sequence)
			if err != nil {
				return text + ": " + err.Error()
			}
			return cmp.Diff(text, string(msg.Data))
		})
	}
	s.t.Logf("all %d acknowledged messages are stored", len(s.acked))
}
