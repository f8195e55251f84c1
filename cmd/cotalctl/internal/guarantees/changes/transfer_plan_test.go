//go:build integration && unix

package changes

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
)

// This file checks that a plan changes nothing, and that it finds whatever would stop the run.

func (s *transferScene) plan(flags ...string) transferResult {
	s.Helper()
	r, changes := s.watch(append([]string{"--plan"}, flags...)...)
	if changes != "" {
		s.Violated("the plan changes something (-before +after):\n%s", changes)
	}
	return r
}

// refuses reports whether the run fails. If so, the plan must have failed too, both must give the reason, and nothing may have changed.
func (s *transferScene) refuses(reason string, flags ...string) bool {
	s.Helper()
	names := regexp.MustCompile(reason).MatchString
	plan := s.plan(flags...)
	run, changes := s.watch(flags...)
	switch {
	case plan.code == 0 && run.code == 0:
	case plan.code == 0:
		s.Violated("the plan passes, but the run fails: %s", run)
	case run.code == 0:
		s.Violated("the run does what the plan refuses: %s", plan)
	case !names(plan.stderr) || !names(run.stderr):
		s.Violated("the refusal does not say %q:\nplan: %srun: %s", reason, plan, run)
	case changes != "":
		s.Violated("the refused run changes something (-before +after):\n%s", changes)
	}
	return run.code != 0
}

func (s *transferScene) wantRefused(reason string, flags ...string) {
	s.Helper()
	if !s.refuses(reason, flags...) {
		s.Violated("got exit 0, want a refusal with %q", reason)
	}
}

// wantForeseen accepts a refusal by the plan, and also a run that overcomes the obstacle.
func (s *transferScene) wantForeseen(reason string) {
	s.Helper()
	if !s.refuses(reason) {
		s.wantWaiting("after exit 0", s.to, "23")
	}
}

// finishAnew is the control of a refusal. It makes a new command, because the source or the target has changed.
func (s *transferScene) finishAnew() {
	s.Helper()
	s.line = nil
	s.finish("without the obstacle")
}

func transferPlanChangesNothing(t *guarantee.T, h transferHarness) {
	s := transferPlain(t, h)
	s.plan().must(t)
	r, changes := s.watch()
	if r.code != 0 || changes == "" {
		t.Fatalf("the run fails, or the test does not see its changes: %s", r)
	}
	s.wantWaiting("after exit 0", s.to, "23")
}

func transferPlanAfterKill(t *guarantee.T, h transferHarness) {
	s := transferPlain(t, h)
	s.killAt(transferLastStream)
	s.plan().must(t)
	s.plan("--undo") // a path may refuse these flags
	s.finish("after the plans")
	s.plan("--drop")
}

// transferNoRoom has two streams, of which the target can hold only one beside that of another space.
func transferNoRoom(t *guarantee.T, h transferHarness) {
	for storage, limits := range map[jetstream.StorageType]string{
		jetstream.FileStorage:   "max_file_store: 10MB, max_memory_store: 100MB",
		jetstream.MemoryStorage: "max_file_store: 100MB, max_memory_store: 10MB",
	} {
		s := transferOnto(t, h, transferSetup{jetstream: limits})
		neighbor := natstest.Must(s.to.connect(s.to.user))(t)
		natstest.Must(neighbor.CreateStream(t.Context(), jetstream.StreamConfig{Name: "TAKEN", Storage: storage, MaxBytes: 5 << 20}))(t)
		s.addStream(jetstream.StreamConfig{Name: "A", Storage: storage, MaxBytes: 3 << 20})
		s.addStream(jetstream.StreamConfig{Name: "B", Storage: storage, MaxBytes: 3 << 20})
		s.wantRefused("no room for stream B")
		natstest.OK(t, s.js.DeleteStream(t.Context(), "B"))
		s.finishAnew()
	}
}

func transferAccountLimits(t *guarantee.T, h transferHarness) {
	s := transferOnto(t, h, transferSetup{jetstream: "max_file_store: 10MB"})
	s.from.apply("shop", transferProfiles+"accounts: {main: {disk: 20MiB}}\n")
	s.wantRefused("limits on disk")
	s.from.apply("shop", transferProfiles+"accounts: {main: {disk: 5MiB}}\n")
	s.finishAnew()
}

func transferTooManyReplicas(t *guarantee.T, h transferHarness) {
	s := transferPlain(t, h)
	s.wantRefused("2 replicas", "--replicas", "2")
	s.plan("--replicas", "1").must(t)
}

func transferDurableReplicas(t *guarantee.T, h transferHarness) {
	s := transferPlain(t, h)
	queue := s.addStream(jetstream.StreamConfig{Name: "JOBS", Retention: jetstream.WorkQueuePolicy})
	natstest.Must(queue.CreateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: "worker", Replicas: 1}))(t)
	s.wantRefused("durable worker of stream JOBS", "--replicas", "3")
	s.plan().must(t)
}

// transferUnfitServer has a profile whose full credentials are too long for the target.
func transferUnfitServer(t *guarantee.T, h transferHarness) {
	s := transferOnto(t, h, transferSetup{config: natstest.ConnectSetting() + ": 4096\n"})
	long := strings.Repeat("x", 200)
	var subjects []string
	for n := range 25 {
		subjects = append(subjects, fmt.Sprint(long, n))
	}
	s.from.apply("shop", "profiles: {web: {publish: ["+strings.Join(subjects, ", ")+"]}}\n")
	s.wantRefused("max_control_line")
	s.plan("--skip-doctor", "no user has a full credential").must(t)
}

func transferPlacement(t *guarantee.T, h transferHarness) {
	s := transferOnto(t, h, transferSetup{servers: 3})
	s.addStream(jetstream.StreamConfig{Name: "LOCAL", Placement: &jetstream.Placement{Cluster: "east"}})
	s.wantRefused("--no-placement")
	s.line = s.command("--no-placement")
	if plan := s.plan().must(t); !strings.Contains(plan.stderr, "the placement of LOCAL is dropped") {
		t.Violated("the plan does not name the stream: %s", plan)
	}
	s.finish("with --no-placement")
	js := natstest.Must(s.to.connect(s.user))(t)
	natstest.Must(js.Publish(t.Context(), "LOCAL", nil))(t)
}

// transferMemoryResolver has a target that takes no pushed accounts.
func transferMemoryResolver(t *guarantee.T, h transferHarness) {
	s := transferOnto(t, h, transferSetup{config: "resolver: MEMORY\n"})
	s.wantRefused("resolver")
	s.wantRefused("resolver of type full", "--skip-doctor", "the accounts are preloaded")
	s.to = transferStart(t.T, "other", transferSetup{})
	s.finishAnew()
}

// transferServerLimits has a target that allows a shorter duplicate window than that of ORDERS.
func transferServerLimits(t *guarantee.T, h transferHarness) {
	s := transferOnto(t, h, transferSetup{jetstream: `limits: {duplicate_window: "1m"}`})
	s.wantForeseen("duplicate")
}

// transferNewDirectory asks for three replicas in a directory that does not exist, and so has no cluster.
func transferNewDirectory(t *guarantee.T, h transferHarness) {
	s := transferPlain(t, h)
	s.to.dir = filepath.Join(t.TempDir(), "new")
	s.to.url = ""
	s.wantRefused("3 replicas|space directory", "--replicas", "3")
}

const transferLogins = `logins: %s
contract: %s
issuers:
  site: {bearers: [{name: alice, sha256: 2bd806c97f0e00af1a1fc3328fa763a9269723c8db8fac4f93af71db186d6e90}]}
rules:
- {id: DEVICE, issuer: site, when: {sub: alice}, profile: device}
`

// transferSecondSentinel gives both spaces MQTT logins. A server has only one default_sentinel.
func transferSecondSentinel(t *guarantee.T, h transferHarness) {
	s := transferPlain(t, h)
	addCallout := func(b *transferBroker, space string) {
		policy := b.apply(space, "profiles: {web: {publish: hello}, device: {publish: hello, connection_types: [mqtt]}}\n")
		logins := transferFile(t, "logins.yaml", fmt.Sprintf(transferLogins, space, policy))
		b.run("callout", "provision", logins, "--yes", "--out", t.TempDir())
	}
	addCallout(s.from, "shop")
	s.plan().must(t)
	addCallout(s.to, "other")
	s.wantRefused("both handle logins without a JWT")
}

func transferWrongURL(t *guarantee.T, h transferHarness) {
	s := transferPlain(t, h)
	s.plan().must(t)
	at := slices.Index(s.command(), "--url") + 1
	s.line[at] = natstest.Start(t).URL()
	s.wantRefused("does not lead to the source")
}

func transferNameIsTaken(t *guarantee.T, h transferHarness) {
	s := transferPlain(t, h)
	s.plan().must(t)
	s.to.apply("shop", transferProfiles)
	s.wantRefused("has (a|another) space shop")
}

func transferOverMessages(t *guarantee.T, h transferHarness) {
	s := transferPlain(t, h)
	s.restoreEarlier()
	s.emptyTarget()
	s.publishAtTarget()
	s.wantRefused("holds 1 message|has a space shop")
	s.wantWaiting("after the refusal", s.to, "4")
}

// transferAccountIsServed uses a copy of the target's directory from before the space came there.
func transferAccountIsServed(t *guarantee.T, h transferHarness) {
	s := transferPlain(t, h)
	older := s.to.copyOfDir()
	s.restoreEarlier()
	s.emptyTarget()
	s.publishAtTarget()
	s.to.dir = older
	s.wantRefused("is on the servers but not in")
	s.wantWaiting("after the refusal", s.to, "4")
}

// transferOutdatedDirectory uses a copy of the target's directory that has missed a change of the space.
func transferOutdatedDirectory(t *guarantee.T, h transferHarness) {
	s := transferPlain(t, h)
	s.restoreEarlier()
	s.emptyTarget()
	older := s.to.copyOfDir()
	s.to.apply("shop", "profiles: {web: {publish: goodbye}}\n")
	s.to.dir = older
	s.wantRefused("out of date|has a space shop")
}

// A drill restores into a copy of the directory and onto other servers, while the first ones run.
func TestDrillLeavesTheOldServersOpen(t *testing.T) {
	t.Parallel()
	from := transferStart(t, "shop", transferSetup{})
	from.apply("shop", ordersFor("2h"))
	to := &transferBroker{t: t, dir: from.copyOfDir()}
	to.servers = natstest.StartServers(t, spaceservers.Plan(t, natstest.Must(keydir.Open(to.dir))(t), 1))
	to.url = to.servers.URL()
	restore := transferByRestore(t, from, to)
	client := natstest.Must(from.connect(from.user))(t)
	if run := transferRun(restore...); run.code != 3 {
		t.Errorf("got %v, want exit 3", run)
	}
	transferRun("broker", "forget", strings.TrimPrefix(from.url, "nats://"), "--dir", to.dir)
	if run := transferRun(restore...); run.code != 0 {
		t.Errorf("after broker forget: got %v, want exit 0", run)
	}
	natstest.OK(t, client.Conn().Flush())
}
