package jsapi_test

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
	"github.com/cotalctl/cotalctl/internal/nats/tempserver"
)

func TestCodesAreTheServers(t *testing.T) {
	for code, id := range map[int]server.ErrorIdentifier{
		jsapi.CodeAccountFull: server.JSAccountResourcesExceededErr, jsapi.CodeNoPeers: server.JSClusterNoPeersErrF,
		jsapi.CodeUnavailable: server.JSClusterNotAvailErr, jsapi.CodeNotLeader: server.JSClusterNotLeaderErr,
		jsapi.CodeNoConsumer: server.JSConsumerNotFoundErr, jsapi.CodeNoResources: server.JSInsufficientResourcesErr,
		jsapi.CodeMostConsumers: server.JSMaximumConsumersLimitErr, jsapi.CodeMostStreams: server.JSMaximumStreamsLimitErr,
		jsapi.CodeNoMemory: server.JSMemoryResourcesExceededErr, jsapi.CodeNoMessage: server.JSNoMessageFoundErr,
		jsapi.CodeNotForAccount: server.JSNotEnabledForAccountErr, jsapi.CodeNoStorage: server.JSStorageResourcesExceededErr,
		jsapi.CodeNoStream: server.JSStreamNotFoundErr, jsapi.CodeWrongSequence: server.JSStreamWrongLastSequenceErrF,
		jsapi.CodeNoCluster: server.JSStreamReplicasNotSupportedErr, jsapi.CodeStoreFailed: server.JSStreamStoreFailedF,
		jsapi.CodeStreamOffline: server.JSStreamOfflineErr, jsapi.CodeConsumerOffline: server.JSConsumerOfflineErr,
		jsapi.CodeConsumerExists: server.JSConsumerAlreadyExists, jsapi.CodeNotReady: server.JSStreamExpectedLastSeqPerSubjectNotReady,
		jsapi.CodeInFlight: server.JSStreamWrongLastSequenceConstantErr, jsapi.CodeIDInFlight: server.JSStreamDuplicateMessageConflict,
		jsapi.CodeMessageTooLarge: server.JSStreamMessageExceedsMaximumErr, jsapi.CodeHeaderTooLarge: server.JSStreamHeaderExceedsMaximumErr,
		jsapi.CodeOtherStream: server.JSStreamNotMatchErr, jsapi.CodeSealed: server.JSStreamSealedErr,
		jsapi.CodeTooManyRequests: server.JSStreamTooManyRequests,
	} {
		if code != int(id) {
			t.Errorf("got %d, want %d: %s", code, id, server.ApiErrors[id].Description)
		}
	}
}

// An outcome is a code that JetStream refuses with, an error of the connection, or silent. After the last one, a request succeeds.
const silent = "silent"

func script(attempts *int, outcomes []any) func(context.Context, *nats.Msg) (*nats.Msg, error) {
	return func(ctx context.Context, _ *nats.Msg) (*nats.Msg, error) {
		if *attempts++; *attempts > len(outcomes) {
			return &nats.Msg{Data: []byte("{}")}, nil
		}
		switch o := outcomes[*attempts-1].(type) {
		case int:
			data, err := json.Marshal(server.ApiResponse{Error: server.ApiErrors[server.ErrorIdentifier(o)]})
			return &nats.Msg{Data: data}, err
		case *server.ApiError:
			data, err := json.Marshal(server.ApiResponse{Error: o})
			return &nats.Msg{Data: data}, err
		case error:
			return nil, o
		}
		<-ctx.Done()
		return nil, ctx.Err()
	}
}

// TestNotStored goes through all errors of the server. None may count as proof after an attempt that may have been stored.
func TestNotStored(t *testing.T) {
	notStored := func(outcomes ...any) (proven bool) {
		synctest.Test(t, func(t *testing.T) {
			client := jsapi.Client{Wait: time.Second, Patience: time.Minute, Resend: true, Send: script(new(int), outcomes)}
			_, err := client.Publish(t.Context(), "S", &nats.Msg{})
			proven = jsapi.NotStored(err)
		})
		return proven
	}
	refusals := slices.Collect(maps.Values(server.ApiErrors))
	for _, cause := range []error{server.ErrMaxBytes, server.ErrMaxMsgs, server.ErrMaxMsgsPerSubject, server.ErrMsgTooLarge, server.ErrStoreClosed} {
		refusals = append(refusals, server.NewJSStreamStoreFailedError(cause))
	}
	var got []string
	for _, refusal := range refusals {
		if notStored(refusal) {
			got = append(got, refusal.Description)
		}
		if notStored(silent, refusal) || notStored(jsapi.CodeIDInFlight, refusal) {
			t.Errorf("%v counts as proof after an attempt in doubt", refusal)
		}
	}
	slices.Sort(got)
	want := []string{"expected stream does not match", "header size exceeds maximum allowed of 64k", "insufficient resources",
		"insufficient storage resources available", "invalid operation on sealed stream", "maximum bytes exceeded", "maximum messages exceeded",
		"maximum messages per subject exceeded", "message size exceeds maximum allowed", "message too large",
		"resource limits exceeded for account", "too many requests", "wrong last sequence: {seq}"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("refusals that are proof (-want +got):\n%s", diff)
	}
}

func TestRetries(t *testing.T) {
	type result struct {
		Attempts, Code     int
		Failed, Unanswered bool
	}
	patient := jsapi.Client{Wait: time.Second, Patience: time.Minute}
	with := func(edit func(*jsapi.Client)) jsapi.Client { c := patient; edit(&c); return c }
	resending := with(func(c *jsapi.Client) { c.Resend = true })
	for name, c := range map[string]struct {
		client   jsapi.Client
		outcomes []any
		want     result
	}{
		"every transient error": {patient, []any{jsapi.CodeUnavailable, jsapi.CodeNotLeader, jsapi.CodeStreamOffline, jsapi.CodeConsumerOffline,
			jsapi.CodeNotReady, jsapi.CodeInFlight, nats.ErrNoResponders, nats.ErrReconnectBufExceeded}, result{Attempts: 9}},
		"a refusal is final":      {patient, []any{jsapi.CodeNoStream}, result{1, jsapi.CodeNoStream, true, false}},
		"no patience":             {jsapi.Client{}, []any{jsapi.CodeUnavailable}, result{1, jsapi.CodeUnavailable, true, false}},
		"silence is final":        {patient, []any{silent}, result{1, 0, true, true}},
		"silence with Resend":     {resending, []any{silent, silent}, result{Attempts: 3}},
		"a refusal after silence": {resending, []any{silent, jsapi.CodeWrongSequence}, result{2, jsapi.CodeWrongSequence, true, true}},
		"a refusal after nobody":  {resending, []any{nats.ErrNoResponders, jsapi.CodeWrongSequence}, result{2, jsapi.CodeWrongSequence, true, false}},
		"an unknown account":      {patient, []any{jsapi.CodeNotForAccount}, result{1, jsapi.CodeNotForAccount, true, false}},
		"a new account":           {with(func(c *jsapi.Client) { c.NewAccount = true }), []any{jsapi.CodeNotForAccount}, result{Attempts: 2}},
		"JetStream may be off":    {with(func(c *jsapi.Client) { c.MayBeOff = true }), []any{nats.ErrNoResponders}, result{1, 0, true, false}},
		"a closed connection":     {resending, []any{nats.ErrConnectionClosed}, result{1, 0, true, true}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var got result
				c.client.Send = script(&got.Attempts, c.outcomes)
				err := c.client.Call(t.Context(), "INFO", nil, nil)
				got.Code, got.Failed, got.Unanswered = jsapi.CodeOf(err), err != nil, jsapi.Unanswered(err)
				if diff := cmp.Diff(c.want, got); diff != "" {
					t.Errorf("%v (-want +got):\n%s", err, diff)
				}
			})
		})
	}
}

func TestPatienceEndsTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		attempts, began := 0, time.Now()
		c := jsapi.Client{Send: script(&attempts, []any{silent, silent, silent, silent}), Wait: time.Second, MaxWait: 4 * time.Second,
			Resend: true, Patience: 5 * time.Second}
		err := c.Call(t.Context(), "INFO", nil, nil)
		if took := time.Since(began); !errors.Is(err, context.DeadlineExceeded) || attempts != 3 || took != 5*time.Second {
			t.Errorf("got %v after %d attempts and %s, want a timeout after 1 s, 2 s and the rest of 5 s", err, attempts, took)
		}
	})
}

// A server that answers every attempt must never look silent, however the last attempt falls.
func TestSlowRefusalsStayRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refuse := func(ctx context.Context, m *nats.Msg) (*nats.Msg, error) {
			if err := retry.Sleep(ctx, 5*time.Millisecond); err != nil {
				return nil, err
			}
			return script(new(int), []any{jsapi.CodeUnavailable})(ctx, m)
		}
		for patience := 10 * time.Millisecond; patience < time.Second; patience += time.Millisecond {
			err := jsapi.Client{Send: refuse, Wait: time.Second, Resend: true, Patience: patience}.Call(t.Context(), "INFO", nil, nil)
			if jsapi.Unanswered(err) || jsapi.CodeOf(err) != jsapi.CodeUnavailable {
				t.Fatalf("patience %s: got %v, want the refusal", patience, err)
			}
		}
	})
}

func TestCancelBetweenAttempts(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	refuse := func(ctx context.Context, m *nats.Msg) (*nats.Msg, error) {
		cancel()
		return script(new(int), []any{jsapi.CodeUnavailable})(ctx, m)
	}
	err := jsapi.Client{Send: refuse, Patience: jsapi.Forever}.Call(ctx, "INFO", nil, nil)
	if !errors.Is(err, context.Canceled) || jsapi.CodeOf(err) != jsapi.CodeUnavailable || !errors.As(err, new(*nats.APIError)) {
		t.Errorf("got %v, want both the cancellation and the refusal", err)
	}
}

// TestBucket reads and writes a bucket that nats.go keeps, on a real server.
func TestBucket(t *testing.T) {
	s := must.Get(tempserver.Start(&server.Options{JetStream: true}, time.Minute))
	defer s.Close()
	nc := must.Get(natstest.Dial(s.ClientURL()))
	defer nc.Close()
	ctx, c := t.Context(), jsapi.Once(nc, time.Minute)
	kv := must.Get(must.Get(natstest.JetStream(nc)).CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: "B", LimitMarkerTTL: time.Hour}))
	for _, key := range []string{"kept", "deleted", "purged"} {
		must.Get(kv.PutString(ctx, key, "value"))
	}
	must.OK(errors.Join(kv.Delete(ctx, "deleted"), kv.Purge(ctx, "purged")))
	expired := nats.Header{server.JSMarkerReason: {server.JSMarkerReasonMaxAge}}
	must.Get(c.Publish(ctx, "KV_B", &nats.Msg{Subject: "$KV.B.expired", Header: expired}))
	for _, key := range []string{"kept", "deleted", "purged", "expired", "absent"} {
		m := must.Get(c.Get(ctx, "KV_B", jsapi.Query{LastFor: "$KV.B." + key}))
		if _, err := kv.Get(ctx, key); (m.Seq != 0 && !m.IsMarker()) != (err == nil) || (m.Seq == 0) != (key == "absent") {
			t.Errorf("%s: got %+v, and nats.go says %v", key, m, err)
		}
	}

	create := &nats.Msg{Subject: "$KV.B.new", Header: nats.Header{nats.ExpectedLastSubjSeqHdr: {"0"}}}
	must.Get(c.Publish(ctx, "KV_B", create))
	if _, err := c.Publish(ctx, "KV_B", create); jsapi.CodeOf(err) != jsapi.CodeWrongSequence || !errors.Is(err, jetstream.ErrKeyExists) {
		t.Errorf("second create: got %v, want a wrong sequence that nats.go recognizes too", err)
	}
	if _, err := c.Publish(ctx, "OTHER", &nats.Msg{Subject: "$KV.B.new"}); !jsapi.Unanswered(err) {
		t.Errorf("another stream's acknowledgement: got %v, want an unknown outcome", err)
	}
}
