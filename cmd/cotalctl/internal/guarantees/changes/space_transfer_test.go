//go:build integration

package changes

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/revoke"
	"github.com/cotalctl/cotalctl/internal/core/rotate"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/transfer"
	"github.com/cotalctl/cotalctl/internal/dev/test/testspace"
)

// fillTransfer makes a stream with the messages 1 to 6, whose ids are their numbers.
func fillTransfer(t *testing.T, js jetstream.JetStream, config jetstream.StreamConfig) jetstream.Stream {
	t.Helper()
	config.Subjects = []string{config.Name}
	stream := cotaltest.Must(js.CreateStream(t.Context(), config))(t)
	for n := 1; n <= 6; n++ {
		cotaltest.Must(js.Publish(t.Context(), config.Name, fmt.Append(nil, n), jetstream.WithMsgID(fmt.Sprint(n))))(t)
	}
	return stream
}

// readTransfer takes n messages of a durable, or all that wait, and returns their text.
func readTransfer(t *testing.T, durable jetstream.Consumer, n int, ack bool) (got string) {
	t.Helper()
	for msg := range cotaltest.Must(durable.FetchNoWait(n))(t).Messages() {
		if got += string(msg.Data()); ack {
			cotaltest.OK(t, msg.DoubleAck(t.Context()))
		}
	}
	return got
}

var transferDurables = []struct {
	stream         string
	config         jetstream.ConsumerConfig
	acked, unacked int
	next           string
}{
	{"PLAIN", jetstream.ConsumerConfig{Durable: "all"}, 2, 0, "3456"},
	{"PLAIN", jetstream.ConsumerConfig{Durable: "one-a", Replicas: 1}, 1, 0, "23456"},
	{"PLAIN", jetstream.ConsumerConfig{Durable: "one-b", Replicas: 1}, 3, 0, "456"},
	{"PLAIN", jetstream.ConsumerConfig{Durable: "one-c", Replicas: 1}, 2, 2, "3456"},
	{"PLAIN", jetstream.ConsumerConfig{Durable: "late", Replicas: 1, DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: 4}, 0, 1, "456"},
	{"PLAIN", jetstream.ConsumerConfig{Durable: "later", DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: 5}, 0, 1, "56"},
	{"PLAIN", jetstream.ConsumerConfig{Durable: "new", DeliverPolicy: jetstream.DeliverNewPolicy}, 0, 0, ""},
	{"QUEUE", jetstream.ConsumerConfig{Durable: "work"}, 2, 0, "3456"},
	{"MEMORY", jetstream.ConsumerConfig{Durable: "all", MemoryStorage: true}, 5, 0, "6"},
}

func fillEveryKind(t *testing.T, js jetstream.JetStream, replicas int) {
	ctx := t.Context()
	fillTransfer(t, js, jetstream.StreamConfig{Name: "PLAIN", Replicas: replicas, DenyDelete: true, DenyPurge: true, Duplicates: time.Hour})
	fillTransfer(t, js, jetstream.StreamConfig{Name: "QUEUE", Replicas: replicas, Retention: jetstream.WorkQueuePolicy})
	fillTransfer(t, js, jetstream.StreamConfig{Name: "MEMORY", Storage: jetstream.MemoryStorage})
	sealed := fillTransfer(t, js, jetstream.StreamConfig{Name: "SEALED"}).CachedInfo().Config
	sealed.Sealed = true
	cotaltest.Must(js.UpdateStream(ctx, sealed))(t)
	cotaltest.Must(js.CreateStream(ctx, jetstream.StreamConfig{Name: "MIRROR", Mirror: &jetstream.StreamSource{Name: "PLAIN"}}))(t)
	cotaltest.Must(js.CreateStream(ctx, jetstream.StreamConfig{Name: "SOURCED", Sources: []*jetstream.StreamSource{{Name: "PLAIN"}}}))(t)
	cotaltest.Must(js.CreateStream(ctx, jetstream.StreamConfig{Name: "TIMED", Subjects: []string{"timed.*"}, AllowMsgTTL: true, AllowMsgSchedules: true}))(t)
	cotaltest.Must(js.Publish(ctx, "timed.brief", nil, jetstream.WithMsgTTL(time.Second)))(t)
	cotaltest.Must(js.PublishMsg(ctx, &nats.Msg{Subject: "timed.plan", Header: nats.Header{"Nats-Schedule-Target": {"timed.due"},
		"Nats-Schedule": {"@at " + time.Now().Add(2*time.Second).UTC().Format(time.RFC3339)}}}))(t)
	for _, d := range transferDurables {
		d.config.AckWait = 200 * time.Millisecond
		durable := cotaltest.Must(js.CreateConsumer(ctx, d.stream, d.config))(t)
		take := func(n int, ack bool) { // on a cluster, the first pull may come before the consumer's subscription
			cotaltest.Await(t, "the messages of "+d.config.Durable, func() bool {
				if n > 0 {
					n -= len(readTransfer(t, durable, n, ack))
				}
				return n <= 0
			})
		}
		take(d.acked, true)
		take(d.unacked, false)
	}
}

func wantEveryKind(t *testing.T, js jetstream.JetStream, replicas int) {
	ctx := t.Context()
	info := func(name string) *jetstream.StreamInfo { return cotaltest.Must(js.Stream(ctx, name))(t).CachedInfo() }
	for _, d := range transferDurables {
		durable, got := cotaltest.Must(js.Consumer(ctx, d.stream, d.config.Durable))(t), map[rune]bool{}
		cotaltest.Await(t, "the messages of "+d.config.Durable, func() bool {
			for _, n := range readTransfer(t, durable, 10, true) {
				got[n] = true
			}
			return len(got) >= len(d.next)
		})
		for n := range got {
			if !strings.ContainsRune(d.next, n) {
				t.Errorf("durable %s delivers %c, want only %s", d.config.Durable, n, d.next)
			}
		}
	}
	if ack := cotaltest.Must(js.Publish(ctx, "PLAIN", nil, jetstream.WithMsgID("6")))(t); !ack.Duplicate {
		t.Error("a message that was sent again is stored twice")
	}
	cotaltest.Must(js.Publish(ctx, "PLAIN", []byte("7")))(t)
	cotaltest.Await(t, "the copies", func() bool { return info("MIRROR").State.LastSeq >= 7 && info("SOURCED").State.LastSeq >= 7 })
	cotaltest.Await(t, "the schedule and the TTL", func() bool { s := info("TIMED").State; return s.LastSeq == 3 && s.Msgs == 1 })
	got := []any{info("PLAIN").Config.Replicas, info("SEALED").Config.Sealed, info("SEALED").State.Msgs, info("SOURCED").State.Msgs}
	if diff := cmp.Diff([]any{replicas, true, uint64(6), uint64(7)}, got); diff != "" {
		t.Errorf("replicas, seal and messages (-want +got):\n%s", diff)
	}
}

func TestSpaceTransferKeepsEveryKindOfStream(t *testing.T) {
	t.Parallel()
	source, _ := rig.NewTransferSite(t, "shop", 3)
	_, login := source.User()
	fillEveryKind(t, source.Streams(login), 3)
	r := source.Export()
	for _, servers := range []int{1, 3} {
		t.Run(fmt.Sprint(servers), func(t *testing.T) {
			t.Parallel()
			target, _ := rig.NewTransferSite(t, "other", servers)
			target = target.Of(t, "shop")
			if servers == 1 {
				wantTransferRefused(t, target.Restore(target.Env(), r, 0), "has 3 replicas")
			}
			cotaltest.OK(t, target.Restore(target.Env(), r, servers))
			wantEveryKind(t, target.Streams(login), servers)
			target.Settled()
		})
	}
}

func wantTransferRefused(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want a refusal with %q", err, text)
	}
}

func TestSpaceTransferSteps(t *testing.T) {
	t.Parallel()
	source, broker := rig.NewTransferSite(t, "shop", 1)
	target, _ := rig.NewTransferSite(t, "other", 1)
	_, login := source.User()
	thief, stolen := source.User()
	js := source.Streams(login)
	fillTransfer(t, js, jetstream.StreamConfig{Name: "A"})
	fillTransfer(t, js, jetstream.StreamConfig{Name: "B"})
	r := source.Export()
	whole := func(s rig.TransferSite) {
		for _, name := range []string{"A", "B"} {
			if got := cotaltest.Must(s.Streams(login).Stream(t.Context(), name))(s.T).CachedInfo().State; got.Msgs != 6 || got.LastSeq != 6 {
				s.T.Errorf("stream %s, got %+v, want 6 messages", name, got)
			}
		}
		s.Settled()
	}

	t.Run("given up after every write", func(t *testing.T) {
		target := target.Of(t, "shop")
		files := func() []string {
			var all []string
			for _, pattern := range []string{"keys/keys/*/*/*", "issued/*", "spaces/*/space.yaml", "spaces/*/account*"} {
				all = append(all, cotaltest.Must(filepath.Glob(filepath.Join(target.Dir, pattern)))(t)...)
			}
			return all
		}
		before := files()
		for n := 2; ; n++ {
			wantTransferRefused(t, target.Restore(target.KilledAt(n), r, 0), "killed")
			note := cotaltest.Must(cotaltest.Must(keydir.Open(target.Dir))(t).Restoring("shop"))(t)
			if note != nil {
				_, err := transfer.UndoImport(target.Env(), target.Request())
				cotaltest.OK(t, err)
			}
			if diff := cmp.Diff(before, files()); diff != "" {
				t.Fatalf("files after write %d (-want +got):\n%s", n, diff)
			}
			if note != nil && note.Stage == keydir.RestoreProven {
				return
			}
		}
	})
	t.Run("resumed after every write", func(t *testing.T) {
		target := target.Of(t, "shop")
		for n := 1; ; n++ {
			err := target.Restore(target.KilledAt(n), r, 0)
			note := cotaltest.Must(cotaltest.Must(keydir.Open(target.Dir))(t).Restoring("shop"))(t)
			if err == nil || note == nil && n > 2 {
				break
			}
			wantTransferRefused(t, err, "killed")
			if note == nil || note.Stage == keydir.RestoreOpening {
				continue
			}
			wantTransferRefused(t, target.Admits(login), "maximum account active connections")
		}
		whole(target)
	})
	t.Run("the store is lost", func(t *testing.T) {
		source := source.Of(t, "shop")
		cotaltest.OK(t, source.Admits(stolen))
		source.With(func(s *space.Space) { cotaltest.OK(t, cotaltest.Must(revoke.User(s, thief, ""))(t).Apply()) })
		broker.StopServer(0)
		cotaltest.OK(t, os.RemoveAll(filepath.Join(source.Dir, "jetstream")))
		broker.StartServer(0)
		cotaltest.OK(t, source.Restore(source.Env(), r, 0))
		whole(source)
		if err := source.Admits(stolen); !errors.Is(err, nats.ErrAuthorization) {
			t.Errorf("a user who was revoked after the backup, got %v, want to be refused", err)
		}
	})
}

func TestSpaceTransferContracts(t *testing.T) {
	t.Parallel()
	for _, contract := range []string{"cotal-v0.5", "aep-0.1", "cbqs-v2"} {
		t.Run(contract, func(t *testing.T) {
			t.Parallel()
			source := rig.TransferSite{T: t, Name: "main"}
			if contract == "cotal-v0.5" {
				s := cotaltest.New(t, cotaltest.Options{})
				s.Activate("alice", nil)
				source.Dir, source.URL = s.Dir, s.URL
			} else {
				s := testspace.New(t, testspace.Options{Name: "main", Contract: contract})
				source.Dir, source.URL = s.Dir, s.URL
			}
			target := rig.TransferSite{T: t, Name: "main", Dir: filepath.Join(t.TempDir(), "new")}
			cotaltest.OK(t, target.Restore(target.Env(), source.Export(), 0))
			target.Settled()
			target.With(func(s *space.Space) { cotaltest.OK(t, cotaltest.Must(rotate.AddKey(s, ""))(t).Apply()) })
		})
	}
}
