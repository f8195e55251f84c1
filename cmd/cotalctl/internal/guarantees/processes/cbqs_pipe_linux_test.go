//go:build integration

package processes

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/cotalctl/cotalctl/broker/cbqs/client/clienttest"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// cbqsReader is the only reader of a command's output. It takes no byte beyond the lines that it returns.
type cbqsReader struct {
	*os.File
	user *cbqsUser
}

func (u *cbqsUser) pipe(command string) (*cbqsCommand, cbqsReader) {
	r, w, err := os.Pipe()
	natstest.OK(u, err)
	defer w.Close()
	u.Cleanup(func() { r.Close() })
	return u.start(command, w), cbqsReader{r, u}
}

func (r cbqsReader) lines(n int) string {
	r.user.Helper()
	var text []byte
	for b := make([]byte, 1); n > 0; text = append(text, b...) {
		natstest.Must(r.Read(b))(r.user)
		if b[0] == '\n' {
			n--
		}
	}
	return string(text)
}

func (r cbqsReader) awaitUnread() {
	natstest.Until(r.user, "a record in the pipe", func() bool {
		return natstest.Must(unix.IoctlGetInt(int(r.Fd()), unix.TIOCINQ))(r.user) > 0
	})
}

// awaitExpiry waits until a group has no lease.
func (u *cbqsUser) awaitExpiry(group string) {
	natstest.Until(u, "the expiry of the leases", func() bool {
		return strings.Contains(u.run(0, "group show "+group+" -o json"), `"leased": 0`)
	})
}

// outlastLease waits until a lease of this length has expired, in a group of its own.
func (u *cbqsUser) outlastLease(visibility string) {
	group := strings.TrimSpace(u.run(0, "group create --visibility "+visibility))
	u.lease(0, natstest.Must(strconv.ParseUint(group, 10, 64))(u), 1)
	u.awaitExpiry(group)
}

func TestCBQSConsumeIntoAPipe(t *testing.T) {
	withCBQSUsers(t, map[string]func(*cbqsUser){
		"the reader leaves after one line":   func(u *cbqsUser) { readerLeaves(u, 5000, 1) },
		"the reader leaves at full speed":    func(u *cbqsUser) { readerLeaves(u, 3000, 1000) },
		"the reader is slower than a lease":  slowReader,
		"the reader pauses and goes on":      func(u *cbqsUser) { pausingReader(u, false) },
		"the reader pauses and leaves":       func(u *cbqsUser) { pausingReader(u, true) },
		"the reader leaves with all it asks": satisfiedReader,
		"the group makes one attempt":        oneAttempt,
		"a signal leaves the unread records": func(u *cbqsUser) { interruptedConsumer(u, 50, 10, 5) },
		"a signal ends the wait for room":    func(u *cbqsUser) { interruptedConsumer(u, 500, 2000, 200) },
	})
}

func readerLeaves(u *cbqsUser, records, taken int) {
	u.append(0, records, 10)
	u.run(0, "group create")
	consumer, reader := u.pipe("consume --group 1")
	u.hasOnce(reader.lines(taken), 1, uint64(taken))
	reader.awaitUnread()
	natstest.Must(reader.Read(make([]byte, 3)))(u) // a part of a record does not count
	reader.Close()
	consumer.exits(1, fmt.Sprintf("the reader has closed the pipe; records that it had taken and may not have handled: %d; given back", taken))
	if strings.Contains(consumer.stderr.String(), "given back to the group: 0") {
		u.Errorf("it has given nothing back: %s", consumer.stderr.String())
	}
	u.shows("1", records-taken, 0, 0)

	second, reader := u.pipe("consume --group 1 --idle 20ms")
	u.hasOnce(string(natstest.Must(io.ReadAll(reader))(u)), uint64(taken+1), uint64(records))
	second.exits(0)
	u.shows("1", 0, 0, 0)
}

// slowReader reads fast at first, so that several records are in the pipe when their leases expire.
func slowReader(u *cbqsUser) {
	u.append(0, 40, 10)
	u.run(0, "group create --visibility 300ms")
	consumer, reader := u.pipe("consume --group 1 --idle 20ms")
	var got string
	for _, lines := range []int{10, 1, 1} {
		got += reader.lines(lines)
		reader.awaitUnread()
		u.awaitExpiry("1")
	}
	got += string(natstest.Must(io.ReadAll(reader))(u))
	consumer.exits(0)
	u.hasOnce(got, 1, 40)
	u.shows("1", 0, 0, 0)
}

// pausingReader leaves two records in the pipe for longer than all their attempts would last, while the consumer has credit for many more.
func pausingReader(u *cbqsUser, leaves bool) {
	u.append(0, 502, 10)
	u.run(0, "group create --visibility 300ms --max-attempts 10")
	consumer, reader := u.pipe("consume --group 1 --idle 20ms")
	got := reader.lines(500)
	reader.awaitUnread()
	u.outlastLease("4s")
	if !leaves {
		u.hasOnce(got+string(natstest.Must(io.ReadAll(reader))(u)), 1, 502)
		consumer.exits(0)
		u.shows("1", 0, 0, 0)
		return
	}
	reader.Close()
	consumer.exits(1, "the reader has closed the pipe")
	u.awaitExpiry("1")
	u.run(0, "group update 1 --visibility 30s")
	got += u.run(0, "consume --group 1 --idle 20ms")
	if n := len(slices.Compact(u.printed(got))); n != 502 {
		u.Errorf("both readers together got %d of 502 records", n)
	}
}

// The consumer stops leasing for a reader that pauses. These tests need leases that are long even on a busy machine.
func TestCBQSConsumeStopsLeasing(t *testing.T) {
	withCBQSUsers(t, map[string]func(*cbqsUser){
		"deliveries are on their way": busyProducer,
		"the last records are queued": slowingReader,
	})
}

// busyProducer appends at about the moment when the consumer closes its subscription.
func busyProducer(u *cbqsUser) {
	u.append(0, 402, 10)
	u.run(0, "group create --visibility 3s")
	producer := u.session()
	consumer, reader := u.pipe("consume --group 1 --idle 20ms")
	got := reader.lines(400)
	reader.awaitUnread()
	u.outlastLease("1300ms")
	for range 300 {
		natstest.Must(producer.Append(u.Context(), 0, []byte("x")))(u)
	}
	u.hasOnce(got+string(natstest.Must(io.ReadAll(reader))(u)), 1, 702)
	consumer.exits(0)
}

// slowingReader leaves no record in the pipe for half of a lease, until the last ones have spent most of theirs in the consumer's queue.
func slowingReader(u *cbqsUser) {
	u.append(0, 1100, 1000)
	u.run(0, "group create --visibility 4s --max-attempts 2")
	consumer, reader := u.pipe("consume --group 1 --idle 20ms")
	var got strings.Builder
	for _, lines := range []int{1000, 36, 36} {
		for range lines {
			natstest.Must(io.CopyN(&got, reader, 1000))(u)
			got.WriteString(reader.lines(1))
		}
		u.outlastLease("1500ms")
	}
	u.outlastLease("5s")
	u.hasOnce(got.String()+string(natstest.Must(io.ReadAll(reader))(u)), 1, 1100)
	consumer.exits(0)
}

// A provider without GetBacklog cannot say whether closing a subscription has dropped a delivery. Here record 2 comes again only after the
// consumer has found the group idle once.
func TestCBQSConsumeAwaitsDroppedDeliveries(t *testing.T) {
	t.Parallel()
	var opened []*cbqs.Request
	var credits, idle int
	paused := make(chan struct{})
	deliver := func(p *clienttest.Peer, sequence uint64) {
		open := opened[len(opened)-1]
		p.Send(&cbqs.Delivery{SessionID: open.SessionID, SubscriptionID: open.Body.(*cbqs.OpenSubscription).SubscriptionID,
			Lease: &cbqs.ID{byte(sequence)}, Header: cbqs.RecordHeader{StreamID: cbqs.ID{1}}, Sequence: sequence, Payload: []byte("x")})
	}
	provider := foreignProvider(t, func(p *clienttest.Peer, r *cbqs.Request) {
		switch body := r.Body.(type) {
		case *cbqs.GetGroup:
			p.Reply(r, &cbqs.Group{Config: cbqs.GroupConfig{GroupID: 1, VisibilityTimeoutMS: 8000, MaxAttempts: 3}})
			return
		case *cbqs.GetBacklog:
			if credits > 1 { // the second subscription has credit
				idle++
			}
			if idle == 2 {
				deliver(p, 2)
			}
			p.Refuse(r, cbqs.UnknownMethod)
			return
		case *cbqs.OpenSubscription:
			opened = append(opened, r)
			p.Send(&cbqs.DeliveryState{SessionID: r.SessionID, SubscriptionID: body.SubscriptionID, NeededBytes: 4096})
		case *cbqs.Credit:
			credits++
			if credits == 1 {
				deliver(p, 1)
			}
		case *cbqs.CloseSubscription:
			if len(opened) == 1 {
				close(paused)
			}
		}
		p.Reply(r, &cbqs.OK{})
	})
	r, w, err := os.Pipe()
	natstest.OK(t, err)
	defer r.Close()
	var notes strings.Builder
	code := make(chan int, 1)
	go func() {
		defer w.Close()
		code <- root.Run(append(strings.Fields("cbqs consume --group 1 --count 2 --idle 100ms"), provider...), nil, w, &notes)
	}()
	select {
	case <-paused:
	case <-rig.Bounded(t).Done():
		t.Fatal("the consumer has not closed its subscription")
	}
	out := string(natstest.Must(io.ReadAll(r))(t))
	if got := <-code; got != 0 || strings.Count(out, "\n") != 2 {
		t.Errorf("got exit code %d, %q and %q, want 0 and two records", got, out, &notes)
	}
}

func satisfiedReader(u *cbqsUser) {
	u.append(0, 3, 10)
	u.run(0, "group create")
	consumer, reader := u.pipe("consume --group 1 --count 1")
	grep := exec.Command("grep", "-q", "xxx")
	grep.Stdin = reader.File
	natstest.OK(u, grep.Start())
	reader.Close()
	natstest.OK(u, grep.Wait())
	consumer.exits(0)
	u.shows("1", 2, 0, 0)
}

// oneAttempt keeps the records in the pipe, because their leases cost no attempt.
func oneAttempt(u *cbqsUser) {
	u.append(0, 50, 10)
	u.run(0, "group create --max-attempts 1")
	consumer, reader := u.pipe("consume --group 1")
	u.hasOnce(reader.lines(20), 1, 20)
	reader.awaitUnread()
	reader.Close()
	consumer.exits(1, "may not have handled: 20; given back to the group")
	u.hasOnce(u.run(0, "consume --group 1 --idle 20ms"), 21, 50)
}

func interruptedConsumer(u *cbqsUser, records, size, taken int) {
	u.append(0, records, size)
	u.run(0, "group create")
	consumer, reader := u.pipe("consume --group 1 --follow")
	u.hasOnce(reader.lines(taken), 1, uint64(taken))
	reader.awaitUnread()
	natstest.OK(u, consumer.Process.Signal(os.Interrupt))
	consumer.exits(0, "records that the reader had not taken, and that come again")
	u.hasOnce(u.run(0, "consume --group 1 --idle 20ms"), uint64(taken+1), uint64(records))
}

func TestCBQSVerifySavesTheAnchorFirst(t *testing.T) {
	withCBQSUsers(t, map[string]func(*cbqsUser){"a closed pipe": func(u *cbqsUser) {
		anchor := filepath.Join(u.dir, "anchor")
		verify := "verify --chain " + u.space.ChainURL + " --anchor " + anchor
		u.append(0, 1, 10)
		u.run(0, verify)
		u.append(0, 1, 10)
		r, w, err := os.Pipe()
		natstest.OK(u, err)
		defer w.Close()
		r.Close()
		if err := u.start(verify, w).Wait(); err == nil {
			u.Error("it has printed into a closed pipe")
		}
		u.append(0, 1, 10)
		if out := u.run(0, verify); !strings.Contains(out, "sequences 3 to 3") {
			u.Errorf("the anchor is not at record 2:\n%s", out)
		}
		if out := u.run(1, verify+".d/anchor"); strings.Contains(out, "valid") {
			u.Errorf("it cannot save the anchor, and prints %q", out)
		}
	}})
}
