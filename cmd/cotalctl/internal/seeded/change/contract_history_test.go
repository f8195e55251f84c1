//go:build integration

package change

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/spaces"
)

const contractSpace = "main"

// Counts with a special meaning.
const (
	contractApplied  = "changes applied"
	contractHarmful  = "harmful changes"
	contractHarmless = "harmless changes"
	contractNeedless = "harmless changes refused"
)

// TestChangeContract edits an export of Cotal's contract and runs provision space, while read and unread messages are on a real server.
// No message may be deleted, stranded or repeated without consent to that harm, and a refused run changes nothing. The figures of the
// plan are true, and it names each profile whose new credentials differ or read more.
// Under 5 % of the harmless changes may need consent. The test takes the flags of TestChange, but shrinks nothing.
//
//	go test -tags integration ./cmd/cotalctl/internal/seeded/change -run 'TestChangeContract$' -v -changes 1000 -keep-going -timeout 1h
func TestChangeContract(t *testing.T) {
	t.Parallel()
	if *changeCount > 100 {
		defer debug.SetGCPercent(debug.SetGCPercent(400))
	}
	counts := map[string]int{contractNeedless: 0}
	seeds := map[string][]uint64{}
	shortest := map[string]string{}
	for seed := cmp.Or(*changeSeed, tier.Seed()); counts["changes"] < flowChanges(); seed++ {
		for kind, log := range contractPlay(t, seed, counts) {
			seeds[kind] = append(seeds[kind], seed)
			if shortest[kind] == "" || len(log) < len(shortest[kind]) {
				shortest[kind] = log
			}
		}
		goesOn := *changeKeepGoing && counts["changes"] > 0
		if len(seeds) > 0 && !goesOn {
			break
		}
	}
	for _, kind := range sorted.Keys(seeds) {
		t.Errorf("\n=== %s\nseeds: %v\n%s\n", kind, seeds[kind], shortest[kind])
	}
	contractReport(t, counts)
}

// contractSample is the number of changes from which their counts say something.
const contractSample = 100

// contractReport prints the counts, and fails if the histories proved nothing.
func contractReport(t *testing.T, counts map[string]int) {
	var text string
	for _, name := range sorted.Keys(counts) {
		text += fmt.Sprintf("\n%7d %s", counts[name], name)
	}
	t.Log(text)
	if 20*counts[contractNeedless] >= max(counts[contractHarmless], contractSample) {
		t.Errorf("got %d of %d harmless changes refused, want under 5 %%", counts[contractNeedless], counts[contractHarmless])
	}
	if 4*counts[contractApplied] < counts["changes"] {
		t.Errorf("got %d of %d changes applied, want at least a quarter", counts[contractApplied], counts["changes"])
	}
	if counts["changes"] < contractSample {
		return
	}
	for _, name := range []string{contractHarmless, "messages pulled", "messages deleted", "messages stranded", "figures: exact",
		"credentials with other permissions", "runs with consent to all harms but one"} {
		if counts[name] == 0 {
			t.Errorf("%s: got 0, want some", name)
		}
	}
}

// contractWorld is a space with its server and clients, and what the test knows about them.
type contractWorld struct {
	*changeTarget
	seed     uint64
	dice     *changeDice
	exported map[string]string // the files of the contract, by path
	applied  contractVersion
	earlier  []contractVersion

	admin     nats.JetStreamContext // has all permissions in the account of the agents
	authority nats.JetStreamContext // likewise in the account of the records
	minter    *spaces.Dir
	logins    map[string]contractLogin
	conns     map[string]*nats.Conn
	acked     map[contractAck]bool
	processed map[contractMessage]bool

	log      []string
	failures map[string]string // the log up to the first failure of each kind
	counts   map[string]int
}

// contractPlay plays one history in a new space.
func contractPlay(t *testing.T, seed uint64, counts map[string]int) (failures map[string]string) {
	scope := newChangeScope(t)
	defer scope.close()
	failures = map[string]string{}
	w := &contractWorld{
		changeTarget: newChangeTarget(scope, "dir"),
		seed:         seed,
		dice:         &changeDice{Rand: rand.New(rand.NewPCG(seed, 0))},
		exported:     map[string]string{},
		conns:        map[string]*nats.Conn{},
		acked:        map[contractAck]bool{},
		processed:    map[contractMessage]bool{},
		failures:     failures,
		counts:       counts,
	}
	defer func() {
		switch reason := recover().(type) {
		case nil, changeStopped:
		case changeAbort:
			w.fail("the history cannot go on", "%s", reason)
		default:
			panic(reason)
		}
	}()
	w.note("again: -run 'TestChangeContract$' -seed %d -changes 1 -keep-going", seed)
	w.setUp()
	for range changesPerHistory {
		w.send(w.state())
		w.receive(w.state())
		state := w.state()
		w.change(w.draw(state), state)
		if len(failures) > 0 && !*changeKeepGoing {
			return failures
		}
	}
	w.end()
	return failures
}

func (w *contractWorld) setUp() {
	folder := filepath.Join(w.dir, "contract")
	w.export(folder)
	w.applied = contractVersion{{"store", "membership", "history"}: "4"}
	if w.dice.chance(70) {
		w.applied[contractHasNotes] = "added"
	}
	w.note("the first version:%s", w.applied)
	w.write(w.applied)
	w.flags = append(w.flags, "--timeout", rig.Patience.String())
	rig.Command(w, 0, append([]string{"provision", "space", contractSpace, "--contract", folder}, w.flags...)...)

	w.startSpace()
	w.flags = append(w.flags, "--server", w.server.ClientURL())
	keys := natstest.Must(keydir.Open(w.home))(w)
	w.admin = rig.Admin(w, keys, w.server.ClientURL(), contractSpace, "")
	w.authority = rig.Admin(w, keys, w.server.ClientURL(), contractSpace, "authority")
	w.minter = natstest.Must(spaces.Open(spaces.Config{Dir: w.home}))(w)
	if w.provisionAgents() != 0 {
		w.Fatal("the agents cannot be provisioned")
	}
	w.renewLogins()
	for user, login := range w.logins {
		if login.refusal != "" {
			w.Fatalf("%s gets no credential: %s", user, login.refusal)
		}
	}
	w.postChat()
	w.send(w.state())
}

func (w *contractWorld) note(format string, args ...any) {
	w.log = append(w.log, fmt.Sprintf(format, args...))
}

// fail records the first failure of each kind.
func (w *contractWorld) fail(kind, format string, args ...any) {
	if w.failures[kind] == "" {
		w.failures[kind] = strings.Join(w.log, "\n") + "\nVIOLATED: " + kind + ": " + fmt.Sprintf(format, args...)
	}
}

// stop is for a failure after which the test cannot know which version applies.
func (w *contractWorld) stop(kind, format string, args ...any) {
	w.fail(kind, format, args...)
	panic(changeStopped{})
}
