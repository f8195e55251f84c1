//go:build integration && unix

package processes

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/broker/cbqs/store"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cbqs/cbqsd"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// cbqsSmallStore is a stream with group 1, on a stock server with a max_file_store of 4 MB.
type cbqsSmallStore struct {
	*cbqsUser
	size      int // of a record
	confirmed []uint64
	dropped   bool // the writer has dropped a consumer, so records may have come twice
}

func newCBQSSmallStore(t *testing.T, size int) *cbqsSmallStore {
	t.Parallel()
	space := newCBQSSpace(t, cbqstest.Options{Processes: true})
	server := space.Processes[0]
	server.Stop()
	server.Edit(func(config string) string {
		return strings.Replace(config, "sync_interval: always", "sync_interval: always, max_file_store: 4MB", 1)
	})
	server.Restart()
	s := &cbqsSmallStore{cbqsUser: newCBQSUser(t, space, space.Serve()), size: size}
	s.run(0, "group create")
	return s
}

// tryAppend sends records at once, on a connection of its own, because a writer drops all if the server stores only a part of a batch.
func (s *cbqsSmallStore) tryAppend(n int) ([]uint64, error) {
	conn, err := client.Dial(s.Context(), s.broker.Endpoint, client.Options{Policy: s.space.Policy})
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	session, err := conn.Open(s.Context(), s.grant, s.key)
	if err != nil {
		return nil, err
	}
	return appendAtOnce(s.T, session, 0, n, s.size)
}

// fill appends until a writer refuses every record, and is not ready.
func (s *cbqsSmallStore) fill() {
	natstest.Until(s, "a refusal", func() bool {
		confirmed, err := s.tryAppend(max(1, 200_000/s.size))
		s.confirmed = append(s.confirmed, confirmed...)
		return len(confirmed) == 0 && errors.Is(err, cbqs.Internal) && errors.Is(s.broker.Ready(), store.ErrFull)
	})
	if code := s.readiness(); code != 503 {
		s.Errorf("a full store: /readyz is %d", code)
	}
	if stored := len(s.confirmed) * s.size; stored < 2<<20 || stored > 4<<20 {
		s.Fatalf("a store of 4 MB has confirmed %d bytes", stored)
	}
}

func (s *cbqsSmallStore) readiness() int {
	url := strings.NewReplacer("wss:", "https:", "/ws", "/readyz").Replace(s.broker.Endpoint)
	request := natstest.Must(http.NewRequestWithContext(s.Context(), http.MethodGet, url, nil))(s)
	response := natstest.Must(s.space.HTTP.Do(request))(s)
	defer response.Body.Close()
	return response.StatusCode
}

func (s *cbqsSmallStore) restart() {
	s.broker.Stop()
	s.broker = s.space.Start()
	s.awaitWriter()
}

// awaitWriter does not wait until the writer is ready.
func (s *cbqsSmallStore) awaitWriter() {
	natstest.Until(s, "a writer", func() bool { return s.broker.Role() == cbqsd.Writer })
}

// consume prints into a file, so that it leases ahead.
func (s *cbqsSmallStore) consume(flags string) string {
	s.Helper()
	file := natstest.Must(os.Create(filepath.Join(s.dir, "out")))(s)
	defer file.Close()
	s.awaitWriter()
	term := s.broker.Chain()
	var stderr strings.Builder
	code := root.Run(s.args("consume --group 1 --idle 20ms "+flags), nil, file, &stderr)
	stdout := string(natstest.Must(os.ReadFile(file.Name()))(s))
	if code == 1 && !s.dropped && s.broker.Chain() != term { // an append has just fitted, and its receipt has not
		s.dropped = true
		s.space.Advance(time.Minute) // the leases expire
		return stdout + s.consume(flags)
	}
	s.ended("consume", code, stderr.String(), 0)
	return stdout
}

// drained checks that every confirmed record was printed once and acknowledged. The store may also have records that it did not confirm.
func (s *cbqsSmallStore) drained(stdout string) {
	s.Helper()
	last := natstest.Must(s.session().Checkpoint(s.Context(), nil))(s).LastSequence
	if last < slices.Max(s.confirmed) {
		s.Errorf("the log ends at %d, but %d was confirmed", last, slices.Max(s.confirmed))
	}
	if s.dropped {
		stdout = strings.Join(slices.Compact(slices.Sorted(strings.Lines(stdout))), "")
	}
	s.hasOnce(stdout, 1, last)
	s.shows("1", 0, 0, 0)
}

func TestCBQSFullStore(t *testing.T) {
	t.Parallel()
	for name, size := range map[string]int{"1 KB": 1000, "500 KB": 500_000} {
		t.Run("records of "+name, func(t *testing.T) {
			s := newCBQSSmallStore(t, size)
			if code := s.readiness(); code != 200 {
				t.Errorf("an empty store: /readyz is %d", code)
			}
			s.fill()
			drainFullStore(s)
			freeFullStore(s)
		})
	}
}

// drainFullStore consumes all records, with a restart of the broker in between, and beside an appender that keeps trying.
func drainFullStore(s *cbqsSmallStore) {
	stdout := s.consume("--count 2")
	s.restart()
	ctx, stop := context.WithCancel(s.Context())
	var appender sync.WaitGroup
	defer appender.Wait()
	defer stop()
	appender.Go(func() {
		for retry.Sleep(ctx, 10*time.Millisecond) == nil {
			confirmed, _ := s.tryAppend(1)
			s.confirmed = append(s.confirmed, confirmed...)
		}
	})
	stdout += s.consume("")
	stop()
	appender.Wait()
	s.drained(stdout + s.consume(""))
}

func freeFullStore(s *cbqsSmallStore) {
	s.fill()
	s.run(0, "settings set --retained-bytes 1MiB --yes")
	s.broker.AwaitWriter()
	natstest.Until(s, "room for a record", func() bool {
		_, err := s.tryAppend(1)
		return err == nil
	})
	if code := s.readiness(); code != 200 {
		s.Errorf("with room again, /readyz is %d", code)
	}
}

// A store that a version without the reserve has filled has no filler. Nor has this one, because it is small.
func TestCBQSFullStoreWithoutReserve(t *testing.T) {
	t.Parallel()
	space := newCBQSSpace(t, cbqstest.Options{})
	u := newCBQSUser(t, space, space.Serve())
	u.append(0, 5, 10)
	u.run(0, "group create")
	u.hasOnce(u.run(0, "consume --group 1 --count 1"), 1, 1)

	info := natstest.Must(natstest.Must(natstest.JetStream(space.Dial("plugin", "store", nil)))(t).Stream(t.Context(), "LOG_main"))(t).CachedInfo()
	provisioner := natstest.Must(natstest.JetStream(space.Dial("cotalctl-provisioner", "store", nil)))(t)
	limit := func(bytes int64) {
		info.Config.MaxBytes = bytes
		natstest.Must(provisioner.UpdateStream(t.Context(), info.Config))(t)
	}
	limit(int64(info.State.Bytes) + 1)
	const cause = "the broker's store is full, so it cannot store a lease"
	if out := u.run(1, "consume --group 1 --idle 20ms", "the group is stalled; records that wait: 4", cause); out != "" {
		t.Errorf("it has printed %q", out)
	}
	if out := u.run(0, "group show 1"); !strings.Contains(out, cause) {
		t.Errorf("group show lacks the cause:\n%s", out)
	}

	limit(-1)
	u.broker.AwaitWriter()
	u.hasOnce(u.run(0, "consume --group 1 --idle 20ms"), 2, 5)
}
