//go:build integration

package eventlog_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/aep"
)

func patient(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// status is a progress.status with the id SESSION-SEQ. With a message it has the level redacted.
func status(t *testing.T, session string, seq int, message string) *aep.Event {
	e := aep.Event{ID: fmt.Sprintf("%s-%d", session, seq), Type: "progress.status", Time: "2026-07-03T10:00:00Z",
		Source: "aep://host/" + session, Agent: "coder", Session: session, Seq: int64(seq), Sequenced: true}
	if message != "" {
		e.Capture, e.Data = aep.Redacted, fmt.Appendf(nil, `{"message":%q}`, message)
	}
	made, err := aep.New(e)
	natstest.OK(t, err)
	return made
}

func ids(events []*aep.Event) (all []string) {
	for _, e := range events {
		all = append(all, e.ID)
	}
	return all
}

// readUntil returns the ids that a cursor yields until it has seen last.
func readUntil(t *testing.T, c *eventlog.Cursor, last string) (got []string) {
	t.Helper()
	for ctx := patient(t); !slices.Contains(got, last); {
		batch, err := c.Next(ctx)
		natstest.OK(t, err)
		for _, e := range batch {
			got = append(got, e.ID)
		}
	}
	return got
}

func follow(t *testing.T, l *eventlog.Log) *eventlog.Cursor {
	head, err := l.Head(patient(t))
	natstest.OK(t, err)
	c := l.Follow(head)
	t.Cleanup(c.Close)
	return c
}

func scan(t *testing.T, l *eventlog.Log, q eventlog.Query) (got []string) {
	t.Helper()
	for e, err := range l.Scan(patient(t), q) {
		natstest.OK(t, err)
		got = append(got, e.ID)
	}
	return got
}

func TestLog(t *testing.T) {
	s := aeptest.New(t, aeptest.Options{})
	here, there := s.Serve(), s.Serve()
	coder, deployer := here.Login("coder"), there.Login("deployer")

	t.Run("a batch of several rounds arrives in order at every instance", func(t *testing.T) {
		near, far := follow(t, here.Log), follow(t, there.Log)
		var batch []*aep.Event
		for seq := range 2500 {
			batch = append(batch, status(t, "batch", seq, ""))
		}
		batch = append(batch, batch[7], status(t, "batch", 2500, "")) // a redelivery passes
		natstest.OK(t, here.Log.Append(patient(t), coder, batch))
		aeptest.Equal(t, "here", ids(batch), readUntil(t, near, "batch-2500"))
		aeptest.Equal(t, "there", ids(batch), readUntil(t, far, "batch-2500"))
	})

	t.Run("a refusal stores nothing", func(t *testing.T) {
		cursor := follow(t, here.Log)
		natstest.OK(t, here.Log.Append(patient(t), coder, []*aep.Event{status(t, "taken", 0, "")}))
		for name, c := range map[string]struct {
			w     eventlog.Writer
			bad   *aep.Event
			index int
			want  error
		}{
			"a consumer":       {there.Login("viewer"), status(t, "free", 1, ""), 0, eventlog.ErrForbidden},
			"another's source": {deployer, status(t, "taken", 1, ""), 1, eventlog.ErrForeignSource},
			"too large":        {deployer, status(t, "free", 1, strings.Repeat("x", eventlog.MaxEventBytes)), 1, eventlog.ErrTooLarge},
		} {
			err := there.Log.Append(patient(t), c.w, []*aep.Event{status(t, "free", 0, ""), c.bad})
			if refusal, is := errors.AsType[*eventlog.Refusal](err); !is || refusal.Index != c.index || !errors.Is(err, c.want) {
				t.Errorf("%s: got %#v, want %v at %d", name, err, c.want, c.index)
			}
		}
		natstest.OK(t, there.Log.Append(patient(t), deployer, []*aep.Event{status(t, "free", 2, strings.Repeat("x", eventlog.MaxEventBytes-300))}))
		aeptest.Equal(t, "stored", []string{"taken-0", "free-2"}, readUntil(t, cursor, "free-2"))
	})

	t.Run("what a native emitter forges is no event", func(t *testing.T) {
		cursor := follow(t, here.Log)
		natstest.OK(t, here.Log.Append(patient(t), coder, []*aep.Event{status(t, "victim", 0, "")}))
		native := s.Dial("emitter", "", map[string]any{"party": "forger", "emits": []any{map[string]any{}}})
		const own = "aep.main.ev.meta.forger.forger."
		for _, m := range []*nats.Msg{
			{Subject: own + "victim.progress.status", Data: status(t, "victim", 1, "").Bytes()},
			{Subject: own + "other.progress.status", Data: status(t, "forger", 0, "").Bytes()},
			{Subject: own + "forger.progress.status", Data: status(t, "forger", 1, "above the level of its subject").Bytes()},
			{Subject: own + "forger.progress.status", Header: nats.Header{"Status": {"409"}}},
			{Subject: own + "forger.progress.status", Data: status(t, "forger", 2, "").Bytes(),
				Header: nats.Header{"Nats-Subject": {"aep.main.ev.meta.coder.coder.forger.progress.status"}, "Nats-Sequence": {"999999"}}},
		} {
			_, err := native.RequestMsgWithContext(patient(t), m)
			natstest.OK(t, err)
		}
		aeptest.Equal(t, "live", []string{"victim-0", "forger-2"}, readUntil(t, cursor, "forger-2"))
		aeptest.Equal(t, "the victim's session", []string{"victim-0"}, scan(t, there.Log, eventlog.Query{Session: "victim"}))
		aeptest.Equal(t, "the forger's own", []string{"forger-2"}, scan(t, there.Log, eventlog.Query{Owner: "forger"}))
	})

	t.Run("a query selects", func(t *testing.T) {
		var stored []uint64
		var times []time.Time
		for seq := range 4 {
			at, err := here.Log.Send(patient(t), coder, status(t, "query", seq, "with a cut copy"), eventlog.Target{})
			natstest.OK(t, err)
			e, err := there.Log.Get(patient(t), at)
			natstest.OK(t, err)
			stored, times = append(stored, at), append(times, e.At)
		}
		for name, c := range map[string]struct {
			q    eventlog.Query
			want []string
		}{
			"types":          {eventlog.Query{Types: "progress.>"}, []string{"query-0", "query-1", "query-2", "query-3"}},
			"other types":    {eventlog.Query{Types: "tool.>"}, nil},
			"another owner":  {eventlog.Query{Owner: "deployer"}, nil},
			"after and upTo": {eventlog.Query{After: stored[0], UpTo: stored[2]}, []string{"query-1", "query-2"}},
			"since":          {eventlog.Query{Since: times[2]}, []string{"query-2", "query-3"}},
			"since later":    {eventlog.Query{Since: times[3].Add(time.Hour)}, nil},
		} {
			c.q.Session = "query"
			aeptest.Equal(t, name, c.want, scan(t, there.Log, c.q))
		}
	})

	t.Run("of two writers after the same message one is behind", func(t *testing.T) {
		for seq := range 2 {
			last, err := there.Log.Last(patient(t), "coder", "shared")
			natstest.OK(t, err)
			_, err = here.Log.Send(patient(t), coder, status(t, "shared", seq, ""), eventlog.Target{After: &last})
			natstest.OK(t, err)
			_, err = there.Log.Send(patient(t), there.Login("coder"), status(t, "shared", 9, ""), eventlog.Target{After: &last})
			aeptest.Equal(t, "behind", true, errors.Is(err, eventlog.ErrBehind))
		}
		aeptest.Equal(t, "stored", []string{"shared-0", "shared-1"}, scan(t, here.Log, eventlog.Query{Session: "shared"}))
	})

	t.Run("the first value counts", func(t *testing.T) {
		for n, c := range [][3]string{{"a", "1", "1"}, {"a", "2", "1"}, {"b", "2", "2"}} {
			got, err := []*eventlog.Log{here.Log, there.Log}[n%2].First(patient(t), c[0], c[1])
			natstest.OK(t, err)
			aeptest.Equal(t, "key "+c[0], c[2], got)
		}
	})

	t.Run("a native consumer gets a cut copy", func(t *testing.T) {
		native := s.Dial("consumer", "", map[string]any{"party": "board", "views": []any{map[string]any{}}})
		sub, err := native.SubscribeSync("aep.main.ev.redacted-cut.*.*.copied.>")
		natstest.OK(t, errors.Join(err, native.Flush()))
		original := status(t, "copied", 0, "a private word")
		natstest.OK(t, here.Log.Append(patient(t), coder, []*aep.Event{original}))
		m, err := sub.NextMsgWithContext(patient(t))
		natstest.OK(t, err)
		aeptest.Equal(t, "copy", string(original.Cut(aep.Metadata).Bytes()), string(m.Data))
		aeptest.Equal(t, "has the text", false, strings.Contains(string(m.Data), "private"))
	})

	t.Run("a cursor outlasts a restart, and reads the stream where memory has nothing", func(t *testing.T) {
		head, err := here.Log.Head(patient(t))
		natstest.OK(t, err)
		waiting := follow(t, there.Log)
		natstest.OK(t, here.Log.Append(patient(t), coder, []*aep.Event{status(t, "restart", 0, "")}))
		s.RestartServer(0)
		late := s.Serve()
		natstest.OK(t, late.Log.Append(patient(t), late.Login("coder"), []*aep.Event{status(t, "restart", 1, "")}))
		behind := late.Log.Follow(head)
		defer behind.Close()
		aeptest.Equal(t, "waiting", []string{"restart-0", "restart-1"}, readUntil(t, waiting, "restart-1"))
		aeptest.Equal(t, "behind", []string{"restart-0", "restart-1"}, readUntil(t, behind, "restart-1"))
	})

	t.Run("a cursor says when its events are evicted", func(t *testing.T) {
		s.KeepLast(1)
		late := s.Serve()
		_, err := late.Log.Follow(1).Next(patient(t))
		aeptest.Equal(t, "evicted", true, errors.Is(err, eventlog.ErrEvicted))
		aeptest.Equal(t, "the log knows", true, late.Log.Evicted())
	})
}
