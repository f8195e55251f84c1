//go:build integration

package processes

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/broker/cbqs/client/clienttest"
	"github.com/cotalctl/cotalctl/broker/cbqs/keyfile"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// gatedJob runs until endJobs, or until the test's folder is removed.
const gatedJob = `echo "began $CBQS_SEQUENCE." >&2; while [ -e key ] && [ ! -e end ]; do sleep 0.02; done`

func (u *cbqsUser) endJobs() { natstest.OK(u, os.Mkdir(filepath.Join(u.dir, "end"), 0o700)) }

func (u *cbqsUser) hasGivenUp(want ...uint64) {
	u.Helper()
	if diff := cmp.Diff(want, u.givenUp()); diff != "" {
		u.Errorf("the given-up records (-want +got):\n%s", diff)
	}
}

func TestCBQSWorker(t *testing.T) {
	withCBQSUsers(t, map[string]func(*cbqsUser){
		"a job outlasts the longest lease":   longJob,
		"a record kills its workers":         deadlyRecord,
		"a signal leaves the queued records": queuedJobs,
		"a closed subscription has credit":   closedWithCredit,
		"a revoked grant":                    revokedGrant,
		"readers leave":                      func(u *cbqsUser) { manyReaders(u, false) },
		"consumers are killed":               func(u *cbqsUser) { manyReaders(u, true) },
		"a list of many runs":                longList,
	})
}

// longJob shortens the leases after the worker has read their length.
func longJob(u *cbqsUser) {
	u.run(0, "group create --max-attempts 1")
	worker := u.work("--follow --count 1", gatedJob)
	worker.awaitNote("following")
	u.run(0, "group update 1 --max-visibility 2s")
	u.append(0, 1, 10)
	worker.awaitNote("began 1.")
	u.outlastLease("2500ms")
	u.shows("1", 0, 1, 0)
	u.endJobs()
	worker.exits(0)
	u.shows("1", 0, 0, 0)
	u.hasGivenUp()
}

func deadlyRecord(u *cbqsUser) {
	u.append(0, 1, 10)
	u.run(0, "group create --visibility 300ms --max-attempts 2")
	for range 2 {
		u.hasGivenUp()
		u.work("--follow", "kill -KILL $PPID").exits(-1)
		u.awaitExpiry("1")
	}
	u.hasGivenUp(1)
}

func revokedGrant(u *cbqsUser) {
	u.run(0, "group create")
	worker := u.work("--follow", "true")
	worker.awaitNote("following")
	u.stream.Revoke()
	worker.exits(3, "AuthorizationGenerationStale")
}

// queuedJobs lets two workers give credit for one large record. The one that does not get it has credit left for many small ones.
func queuedJobs(u *cbqsUser) {
	u.run(0, "group create --max-attempts 1")
	workers := []*cbqsCommand{u.work("--follow", gatedJob), u.work("--follow", gatedJob)}
	for _, w := range workers {
		w.awaitNote("following")
	}
	u.append(0, 1, 10_000)
	u.append(0, 10, 10)
	for _, w := range workers {
		w.awaitNote("began")
		natstest.OK(u, w.Process.Signal(syscall.SIGTERM))
		w.awaitNote("finishing its job")
	}
	u.endJobs()
	for _, w := range workers {
		w.exits(0)
		if n := strings.Count(w.stderr.String(), "began"); n != 1 {
			u.Errorf("a worker has begun %d jobs, want 1", n)
		}
	}
	u.shows("1", 9, 0, 0)
}

// closedWithCredit ends a lease right behind the close of a subscription that has credit left. The record must wait for another consumer.
func closedWithCredit(u *cbqsUser) {
	u.append(0, 1, 10)
	u.run(0, "group create")
	s := u.session()
	for range 200 {
		sub := natstest.Must(s.Subscribe(u.Context(), cbqs.OpenSubscription{Group: &cbqs.GroupSource{GroupID: 1}}))(u)
		record := natstest.Must(sub.Next(u.Context()))(u)
		natstest.Must(s.Send(u.Context(), &cbqs.CloseSubscription{SubscriptionID: sub.ID()}))(u)
		natstest.Must(s.Do(u.Context(), &cbqs.GiveBack{Lease: *record.Lease}))(u)
		sub.Close()
		u.shows("1", 1, 0, 0)
		if u.Failed() {
			return
		}
	}
}

// manyReaders leaves records leased and unread more often than they have attempts.
func manyReaders(u *cbqsUser, kill bool) {
	u.append(0, 400, 10)
	u.run(0, "group create --visibility 500ms --max-attempts 2")
	var got strings.Builder
	for _, lines := range []int{100, 30, 10, 0} {
		consumer, reader := u.pipe("consume --group 1")
		got.WriteString(reader.lines(lines))
		reader.awaitUnread()
		if kill {
			natstest.OK(u, consumer.Process.Kill())
			consumer.exits(-1)
		} else {
			reader.Close()
			consumer.exits(1, "the reader has closed the pipe")
		}
		u.awaitExpiry("1")
	}
	u.run(0, "group update 1 --visibility 30s")
	got.WriteString(u.run(0, "consume --group 1 --idle 20ms"))
	if n := len(slices.Compact(u.printed(got.String()))); n != 400 {
		u.Errorf("all readers together got %d of 400 records", n)
	}
	u.hasGivenUp()
}

// longList gives up every other sequence, so that each is a run of its own. The long size needs two pages.
func longList(u *cbqsUser) {
	u.run(0, "lane create")
	u.run(0, "group create --deadline 1ms")
	s := u.session()
	runs := rig.Sized(20, cbqs.MaxRuns+10)
	for i := range uint64(2 * runs) {
		natstest.Must(s.Send(u.Context(), &cbqs.Append{LaneID: i % 2}))(u)
	}
	natstest.Must(s.Append(u.Context(), 1, nil))(u)
	want := u.printed(u.run(0, "consume --lane 0"))
	u.hasGivenUp(want...)
	if got := u.run(0, "group redeliver 1"); got != fmt.Sprintln(runs) {
		u.Errorf("redeliver has printed %q", got)
	}
	if diff := cmp.Diff(want, u.printed(u.run(0, "consume --group 1 --idle 20ms"))); diff != "" {
		u.Error(diff)
	}
}

func TestCBQSGroupsAsTimePasses(t *testing.T) {
	t.Parallel()
	space := newCBQSSpace(t, cbqstest.Options{})
	space.SetParam("cbqs.visibility_ms", 600_000)
	broker := space.Serve()
	for name, test := range map[string]func(*cbqsUser){ // in turn, because each moves the clock
		"a renewed grant":         renewedGrant,
		"an expired grant":        expiredGrant,
		"retention":               pastRetention,
		"retention with lanes":    pastRetentionInLanes,
		"a deadline during a job": pastDeadline,
	} {
		t.Run(name, func(t *testing.T) { test(newCBQSUser(t, space, broker)) })
	}
}

func (u *cbqsUser) grantFor(d time.Duration) {
	grant, _ := u.stream.GrantTo(u.key, func(g *cbqs.Grant) { g.ExpiresAtMS = uint64(u.space.Now().Add(d).UnixMilli()) })
	natstest.OK(u, keyfile.WriteGrant(filepath.Join(u.dir, "grant"), grant))
}

// busyWorker starts a worker whose grant expires long before the lease of its job.
func busyWorker(u *cbqsUser) *cbqsCommand {
	u.append(0, 2, 10)
	u.run(0, "group create --max-attempts 1")
	u.grantFor(time.Minute)
	worker := u.work("--follow --count 2", gatedJob)
	worker.awaitNote("began 1.")
	return worker
}

func renewedGrant(u *cbqsUser) {
	worker := busyWorker(u)
	u.grantFor(30 * time.Minute)
	u.space.Advance(5 * time.Minute)
	u.endJobs()
	worker.exits(0, "connecting again", "GrantExpired", "began 2.")
	u.shows("1", 0, 0, 0)
	u.hasGivenUp()
}

func expiredGrant(u *cbqsUser) {
	worker := busyWorker(u)
	u.space.Advance(5 * time.Minute)
	u.endJobs()
	worker.exits(3, "record 1: the record was handled, but may be delivered again", "GrantExpired")
}

func pastDeadline(u *cbqsUser) {
	u.append(0, 1, 10)
	u.run(0, "group create --deadline 1m")
	worker := u.work("--count 1", gatedJob)
	worker.awaitNote("began 1.")
	u.space.Advance(2 * time.Minute)
	u.endJobs()
	worker.exits(3, "the record was given up, as at its deadline", "has given up 1 record (1)")
}

// pastRetention loses one record that was listed, and three that the group has never seen. The handled one does not count.
func pastRetention(u *cbqsUser) {
	u.run(0, "settings set --retention 1h --yes")
	u.run(0, "group create --max-attempts 1")
	u.append(0, 5, 10)
	u.work("--count 2", "[ $CBQS_SEQUENCE = 1 ]").exits(3)
	u.hasGivenUp(2)
	u.space.Advance(2 * time.Hour)
	u.grantFor(30 * time.Minute)
	u.hasGivenUp()
	if got := u.run(0, "group redeliver 1", "cannot deliver again, as after their retention: 4\n"); got != "0\n" {
		u.Errorf("redeliver has printed %q", got)
	}
}

func pastRetentionInLanes(u *cbqsUser) {
	u.run(0, "settings set --retention 1h --yes")
	u.run(0, "lane create")
	u.run(0, "lane create")
	for lane := range 3 {
		u.run(0, fmt.Sprint("group create --lane ", lane))
	}
	for range 3 {
		u.append(0, 4, 50<<10)
		u.append(1, 1, 10)
	}
	u.run(0, "consume --group 1 --lane 0 --count 2")
	u.space.Advance(2 * time.Hour)
	u.grantFor(30 * time.Minute)
	u.run(0, "append --lane 1 later")
	u.run(0, "consume --group 2 --lane 1 --count 1", "after their retention: 3\n")
	for lane, want := range []int{10, 3, 0} {
		got := u.run(0, fmt.Sprintf("group show %d --lane %d", lane+1, lane))
		if !regexp.MustCompile(fmt.Sprintf(`(?m)^given_up +%d$`, want)).MatchString(got) {
			u.Errorf("lane %d: want %d given up, got\n%s", lane, want, got)
		}
	}
}

// A broker without the extensions gets only the answers of the specification.
func TestCBQSProviderWithoutAttempts(t *testing.T) {
	t.Parallel()
	type result struct {
		Code    int
		Answers []string
	}
	const consume, noList = "consume --group 1 --count 1", "keeps no list of given-up records"
	for _, c := range []struct {
		command, job, note string
		visibilityMS       uint64
		want               result
	}{
		{"group show 1", "", noList, 0, result{}},
		{"group show 1 --given-up", "", noList, 0, result{Code: 1}},
		{"group redeliver 1", "", noList, 0, result{Code: 1}},
		{consume, "", "", 60_000, result{0, []string{"Ack"}}},
		{consume, "false", "not acknowledged: 1", 60_000, result{3, []string{"Nack"}}},
		{consume, `until [ -e "$0/Extend" ]; do sleep 0.02; done`, "", 20, result{0, []string{"Ack", "Extend"}}},
	} {
		answers := t.TempDir()
		provider := foreignProvider(t, func(p *clienttest.Peer, r *cbqs.Request) {
			switch body := r.Body.(type) {
			case *cbqs.GetGroup:
				p.Reply(r, &cbqs.Group{Config: cbqs.GroupConfig{GroupID: 1, VisibilityTimeoutMS: c.visibilityMS, MaxVisibilityMS: 60_000}})
				return
			case *cbqs.GetBacklog:
				p.Reply(r, &cbqs.Backlog{})
				return
			case *cbqs.OpenSubscription:
				p.Send(&cbqs.DeliveryState{SessionID: r.SessionID, SubscriptionID: body.SubscriptionID, NeededBytes: 4096})
			case *cbqs.Credit:
				p.Send(&cbqs.Delivery{SessionID: r.SessionID, SubscriptionID: body.SubscriptionID, Lease: &cbqs.ID{1},
					Header: cbqs.RecordHeader{StreamID: cbqs.ID{1}}, Sequence: 1})
			case *cbqs.Ack, *cbqs.Nack, *cbqs.Extend, *cbqs.Hold:
				method, _ := cbqs.MethodOf(body)
				if err := os.Mkdir(filepath.Join(answers, method.Name), 0o700); err != nil {
					t.Error(err)
				}
			}
			p.Reply(r, &cbqs.OK{})
		})
		args := append(strings.Fields("cbqs "+c.command), provider...)
		if c.job != "" {
			args = append(args, "--", "sh", "-c", c.job, answers)
		}
		var notes natstest.Log
		got := result{Code: root.Run(args, nil, io.Discard, &notes)}
		for _, answer := range natstest.Must(os.ReadDir(answers))(t) {
			got.Answers = append(got.Answers, answer.Name())
		}
		if diff := cmp.Diff(c.want, got); diff != "" || !strings.Contains(notes.String(), c.note) {
			t.Errorf("%s -- %s: got %q, want %q; (-want +got):\n%s", c.command, c.job, notes.String(), c.note, diff)
		}
	}
}
