//go:build integration

package fitness

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

var (
	brokenRuns  = flag.Int("broken-runs", 0, "runs of TestBrokenSpace with drawn worlds and harms; 0 takes the fixed ones")
	brokenFirst = flag.Uint64("broken-first", 1, "the seed of its first run")
)

// leastCured is the percentage of the stopped worlds that the first remedy must cure in a long run.
const leastCured = 90

// brokenCase is a run of TestBrokenSpace.
type brokenCase struct {
	harm  string
	world brokenWorld
}

// usualCases have each feature of a world but the worker, and a harm to each. Their first remedy must cure.
var usualCases = []brokenCase{
	{"route is cut", brokenWorld{kind: inNsc, size: 3, relayed: true}},
	{"listed users have expired", brokenWorld{kind: inDir, size: 1}},
	{"plane is killed", brokenWorld{kind: inPlane, size: 1}},
	{"services are killed", brokenWorld{kind: inPlane, size: 1}},
	{"agent's durable for direct messages is deleted", brokenWorld{kind: inPlane, size: 1}},
	{"server is lost for good", brokenWorld{kind: inDir, size: 3}},
	{"certificate has another name", brokenWorld{kind: inConf, size: 3, tls: true}},
	{"certificate has expired", brokenWorld{kind: inDir, size: 1, tls: true}},
	{"callout is frozen", brokenWorld{kind: inDir, size: 1, callout: true}},
	{"callout is killed", brokenWorld{kind: inConf, size: 1, callout: true}},
	{"MQTT listener is removed", brokenWorld{kind: inNsc, size: 1, mqtt: true, old: true}},
	{"WebSocket listener is removed", brokenWorld{kind: inConf, size: 1, websocket: true}},
	{"account is removed from the configuration", brokenWorld{kind: inConf, size: 1}},
	{"unharmed", brokenWorld{kind: inCotal, size: 1}},
	{"unharmed", brokenWorld{kind: inNsc, size: 1, tls: true, callout: true, websocket: true, mqtt: true}},
	{"disk refused one write", brokenWorld{kind: inCotal, size: 1}},
	{"stream is unreadable at a start", brokenWorld{kind: inCotal, size: 1}},
	{"server's storage is full", brokenWorld{kind: inCotal, size: 1}},
	{"account is lost", brokenWorld{kind: inCotal, size: 1}},
	{"files of a stream are gone", brokenWorld{kind: inCotal, size: 1}},
}

// slowCases are like usualCases, but .ci/slow leaves them out.
var slowCases = []brokenCase{
	{"unharmed", brokenWorld{kind: inPlane, size: 3, tls: true, old: true}},
	{"unharmed", brokenWorld{kind: inDir, size: 3, tls: true, relayed: true, callout: true, websocket: true, mqtt: true}},
	{"unharmed", brokenWorld{kind: inConf, size: 3, old: true, callout: true, websocket: true, mqtt: true}},
	{"callout is killed", brokenWorld{kind: inNsc, size: 3, tls: true, callout: true}},
	{"callout is frozen", brokenWorld{kind: inConf, size: 1, old: true, callout: true}},
	{"listed users have expired", brokenWorld{kind: inNsc, size: 1, mqtt: true}},
	{"route is cut", brokenWorld{kind: inCotal, size: 3, relayed: true, old: true}},
	{"server is lost for good", brokenWorld{kind: inConf, size: 3}},
	{"certificate has another name", brokenWorld{kind: inCotal, size: 3, tls: true}},
	{"agent's durable for channels is deleted", brokenWorld{kind: inPlane, size: 1}},
	{"server is frozen", brokenWorld{kind: inDir, size: 3}},
	{"unharmed", brokenWorld{kind: inDir, size: 1, worker: true}},
	{"worker's consumer pushes elsewhere", brokenWorld{kind: inConf, size: 1, worker: true}},
	{"stream has other subjects", brokenWorld{kind: inDir, size: 1}},
	{"all users are revoked", brokenWorld{kind: inNsc, size: 1}},
	{"work queue is held", brokenWorld{kind: inConf, size: 3, worker: true, tls: true}},
	{"routes deny a subject", brokenWorld{kind: inConf, size: 3}},
	{"mapping diverts a subject", brokenWorld{kind: inConf, size: 1}},
	{"mapping diverts a subject", brokenWorld{kind: inNsc, size: 1}},
	{"subscriptions may have few tokens", brokenWorld{kind: inDir, size: 3, worker: true}},
	{"account allows few subscriptions", brokenWorld{kind: inConf, size: 1, worker: true}},
	{"account allows few subscriptions", brokenWorld{kind: inNsc, size: 1, worker: true}},
	{"worker's consumer is paused", brokenWorld{kind: inDir, size: 1, worker: true}},
	{"worker's consumer is paused", brokenWorld{kind: inConf, size: 1, worker: true}},
	{"work queue is held", brokenWorld{kind: inDir, size: 1, worker: true}},
	{"work queue is held", brokenWorld{kind: inNsc, size: 1, worker: true}},
	{"sentinel is revoked", brokenWorld{kind: inNsc, size: 1, callout: true}},
}

// drawBrokenCase draws the harm first, so that one for rare worlds comes as often as any other.
func drawBrokenCase(draw *rand.Rand) brokenCase {
	h := noHarm
	if draw.IntN(5) > 0 {
		h = harms[draw.IntN(len(harms))]
	}
	w := drawBrokenWorld(draw)
	for h.needs != nil && !h.needs(w) {
		w = drawBrokenWorld(draw)
	}
	return brokenCase{h.name, w}
}

// brokenTally counts the outcomes of all runs.
type brokenTally struct {
	mu             sync.Mutex
	lines          map[string]int
	stopped, cured int // the runs in which the clients failed and the doctor said NOT FIT, and those of them that the remedy cured
}

func (b *brokenTally) count(format string, args ...any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lines[fmt.Sprintf(format, args...)]++
}

func (b *brokenTally) countRemedy(cured bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stopped++
	if cured {
		b.cured++
	}
}

func (b *brokenTally) judge(t *testing.T) {
	for _, line := range sorted.Keys(b.lines) {
		t.Logf("%4d  %s", b.lines[line], line)
	}
	t.Logf("the first remedy cured %d of %d", b.cured, b.stopped)
	if 100*b.cured < leastCured*b.stopped {
		t.Errorf("the first remedy must cure %d %%", leastCured)
	}
}

// TestBrokenSpace harms a running world, lets real clients try it, and asks the doctor. It must say FIT without a harm, and never while a
// client fails. An operator then follows its first hint, after which the clients should work and find their messages.
func TestBrokenSpace(t *testing.T) {
	t.Parallel()
	tally := &brokenTally{lines: map[string]int{}}
	t.Cleanup(func() { tally.judge(t) })
	start := func(label string, c brokenCase, draw *rand.Rand) {
		t.Run(fmt.Sprintf("%s %s in %v", label, c.harm, c.world), func(t *testing.T) {
			t.Parallel()
			c.run(t, draw, tally)
		})
	}
	for i := range *brokenRuns {
		seed := *brokenFirst + uint64(i)
		draw := rand.New(rand.NewPCG(seed, seed))
		start(fmt.Sprint(seed), drawBrokenCase(draw), draw)
	}
	if *brokenRuns > 0 {
		return
	}
	for _, c := range usualCases {
		start("usual", c, rand.New(rand.NewPCG(*brokenFirst, 0)))
	}
	for _, c := range slowCases {
		start("slow", c, rand.New(rand.NewPCG(*brokenFirst, 0)))
	}
}

func (c brokenCase) run(t *testing.T, draw *rand.Rand, tally *brokenTally) {
	s := c.world.start(t, draw)
	h := harmNamed(c.harm)
	if h.name == noHarm.name {
		found := s.doctor()
		tally.count("unharmed: exit %d", found.code)
		if found.code != 0 {
			t.Errorf("got exit %d on an unharmed space:\n%s", found.code, found.text)
		}
		return
	}
	h.do(s)
	if h.quiet && draw.IntN(2) == 0 {
		passive := s.doctor()
		active := s.doctor("--active")
		tally.count("%s, before any write in %s: exit %d, with --active %d", h.name, s.kind, passive.code, active.code)
	}
	if h.quiet {
		s.grow()
	}
	before := s.use()
	found := s.doctor()
	stopped := before != nil && s.use() != nil
	outcome := fmt.Sprintf("%s: clients fail %t, exit %d", h.name, stopped, found.code)
	t.Logf("%s\nthe clients: %v\n%s", outcome, before, found.text)

	fixed := *brokenRuns == 0
	// Servers before 2.14 tell nobody of a failed write. The report must then say that it has not checked for one.
	unreported := strings.HasPrefix(h.name, "disk refuse") && s.old && strings.Contains(found.text, "not checked: failed writes")
	if found.code == 0 && stopped && unreported {
		tally.count("%s: FIT on 2.12, with failed writes named as not checked", h.name)
	} else if found.code == 0 && stopped {
		t.Errorf("FIT between two failures of the clients: %v", before)
	}
	folderIsMissed := strings.HasSuffix(h.name, "are gone") && !s.clustered()
	if folderIsMissed && !strings.Contains(found.text, "no longer in the store") {
		t.Error("the doctor does not miss the folder")
	}
	if fixed && before == nil && !h.quiet {
		t.Error("control: the harm stopped no client")
	}
	if found.code != 3 {
		tally.count("%s", outcome)
		if fixed {
			t.Errorf("got exit %d, want NOT FIT and a remedy", found.code)
		}
		return
	}

	first := found.first()
	err := s.cure(first)
	if stopped { // clients that worked anyway prove no cure
		tally.countRemedy(err == nil)
	}
	if err == nil {
		tally.count("%s, cured by %s", outcome, first.id)
		return
	}
	tally.count("%s, NOT cured by %s", outcome, first.id)
	t.Logf("NOT cured by the hint of %s: %v", first.id, err)
	if errors.Is(err, errDataLost) {
		t.Error("the remedy lost data, and did not say so first")
	} else if fixed && before != nil {
		t.Error("the first remedy must cure a fixed case")
	}
}

// TestMintOnBrokenStores checks that a fault of a space's stores stops only its new users.
func TestMintOnBrokenStores(t *testing.T) {
	t.Parallel()
	s := startBroken(t, 1, rand.New(rand.NewPCG(1, 1)))
	out := t.TempDir()
	in := func(space string, args ...string) []string {
		return append(args, "--dir", s.dir, "--space", space, "--server", s.servers.URL())
	}
	mint := func(space, file string, more ...string) []string {
		return in(space, append([]string{"mint", "observer", "-o", filepath.Join(out, file)}, more...)...)
	}
	rig.Command(t, 0, "provision", "space", "other", "--dir", s.dir, "--server", s.servers.URL())
	rig.WantText(t, 0, mint("main", "first.creds"), "!were not checked")
	rig.WantText(t, 0, []string{"mint", "observer", "--dir", s.dir, "--space", "main", "-o", filepath.Join(out, "blind.creds")}, "the servers were not checked")
	rig.WantText(t, 0, in("main", "doctor"), "^FIT")
	if log := s.servers.Processes[0].Log(); strings.Contains(log, "[ERR]") {
		t.Errorf("a healthy space has left errors in the log:\n%s", log)
	}

	harmNamed("stream is unreadable at a start").do(s)
	rig.WantText(t, 3, mint("main", "new.creds"), "FAIL D060")
	seed := filepath.Join(out, "own.nk")
	natstest.OK(t, os.WriteFile(seed, natstest.Must(natstest.Must(nkeys.CreateUser())(t).Seed())(t), 0o600))
	rig.WantText(t, 3, mint("main", "own.creds", "--key", seed), "FAIL D060")
	rig.WantText(t, 0, mint("other", "other.creds"))
	rig.WantText(t, 0, mint("main", "renewed.creds", "--key", filepath.Join(out, "first.creds")))
	rig.WantText(t, 0, in("main", "revoke", filepath.Join(out, "first.creds")))
}
