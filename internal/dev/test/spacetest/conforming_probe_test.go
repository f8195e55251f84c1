//go:build integration

package spacetest_test

import (
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/spacetest"
)

// probes tests the profiles that probe a feature of the broker by using it.
var probes = bodies{"schedule-probe": scheduleFires}

const (
	scratch      = "DOCTOR_main"
	scratchArmed = wire + "doctor.armed"
	scratchFired = wire + "doctor.fire"
)

// scratchConfig is a probe's scratch stream, which stores a fired message and republishes it to the inbox.
func scratchConfig(s *spacetest.Space, inbox string) map[string]any {
	return map[string]any{"name": scratch, "subjects": []string{scratchArmed, scratchFired}, "storage": "file", "retention": "limits",
		"discard": "old", "num_replicas": len(s.Servers), "max_age": time.Minute, "duplicate_window": time.Minute, "allow_msg_schedules": true,
		"republish": map[string]any{"src": scratchFired, "dest": inbox}}
}

// due returns the headers of a schedule that fires at once.
func due() []string {
	return []string{"Nats-Schedule: @at " + time.Now().UTC().Format(time.RFC3339Nano), "Nats-Schedule-Target: " + scratchFired}
}

// scheduleFires creates a scratch stream in the timers' account, receives a fired message without a read grant, and deletes the stream.
func scheduleFires(t *testing.T, s *spacetest.Space) {
	if got, want := s.Home(t, "schedule-probe"), s.Home(t, "EPT"); got != want {
		t.Fatalf("the probe is of account %s, want %s, where the timers stand", got, want)
	}
	h, js := s.Open(t, "schedule-probe", nil), s.Admin(t, "EPT")
	inbox := h.NewRespInbox()
	heard := h.Hear(inbox, "")

	// Control: a stream without schedules refuses the message, so the message received below must come from the scheduler.
	plain := scratchConfig(s, inbox)
	delete(plain, "allow_msg_schedules")
	h.API("STREAM.CREATE."+scratch, plain, nil)
	if got := h.StoreError(scratchArmed, "due", due()...); !strings.Contains(got, "message schedules is disabled") {
		t.Errorf("a stream without schedules: got %q, want its refusal", got)
	}
	// The stream left by an interrupted probe blocks the next probe, which deletes it.
	if got := h.APIError("STREAM.CREATE."+scratch, scratchConfig(s, inbox)); !strings.Contains(got, "name already in use") {
		t.Errorf("a scratch stream of another probe: got %q, want a refusal", got)
	}
	h.API("STREAM.DELETE."+scratch, nil, nil)

	h.API("STREAM.CREATE."+scratch, scratchConfig(s, inbox), nil)
	if ack := h.Store(scratchArmed, "due", due()...); ack.Stream != scratch {
		t.Errorf("armed in %q, want %s", ack.Stream, scratch)
	}
	select {
	case msg := <-heard:
		want := nats.Header{"Nats-Stream": {scratch}, "Nats-Subject": {scratchFired}, "Nats-Scheduler": {scratchArmed}}
		for name := range want {
			if got := msg.Header.Get(name); got != want.Get(name) {
				t.Errorf("fired with %s %q, want %q", name, got, want.Get(name))
			}
		}
		if string(msg.Data) != "due" {
			t.Errorf("fired %q, want what was armed", msg.Data)
		}
	case <-time.After(spacetest.Patience):
		t.Errorf("nothing fired within %v", spacetest.Patience)
	}
	h.API("STREAM.DELETE."+scratch, nil, nil)
	if _, err := js.StreamInfo(scratch); err == nil {
		t.Error("the scratch stream is there, want it gone")
	}

	h.Admits("PUB $JS.API.STREAM.DELETE."+scratch, "PUB "+scratchArmed)
	h.Refuses("PUB "+scratchFired, "PUB "+wire+"doctor.other", "PUB "+wire+"ept.com_acme_pip."+uidOf("pip")+".1.t1.armed",
		"PUB $JS.API.STREAM.CREATE.DOCTOR_other", "PUB $JS.API.STREAM.DELETE.EPT_main", "PUB $JS.API.STREAM.UPDATE."+scratch,
		"PUB $JS.API.STREAM.PURGE."+scratch, "PUB $JS.API.STREAM.INFO."+scratch, "PUB $JS.API.STREAM.MSG.GET."+scratch,
		"PUB $JS.API.STREAM.MSG.GET.EPT_main", "PUB $JS.API.DIRECT.GET."+scratch, "PUB $JS.API.CONSUMER.CREATE."+scratch,
		"SUB "+scratchFired, "SUB "+wire+">")
}

// TestScratchBody shows the residual SCRATCH-BODY: a probe chooses its stream's configuration, so it can read and write any stream in the
// timers' account. The provisioner can do the same through the streams that it creates.
func TestScratchBody(t *testing.T) {
	t.Parallel()
	topologies(t, func(t *testing.T, s *spacetest.Space) {
		h, kv := s.Open(t, "schedule-probe", nil), bucketOf(t, s, "records")
		if _, err := kv.PutString("uid."+uid, "kept"); err != nil {
			t.Fatal(err)
		}
		inbox := h.NewRespInbox()
		heard := h.Hear(inbox, "")
		h.API("STREAM.CREATE."+scratch, map[string]any{"name": scratch, "storage": "file",
			"sources":   []any{map[string]any{"name": s.Stream(t, "records")}},
			"republish": map[string]any{"src": "$KV." + kv.Bucket() + ".uid." + uid, "dest": inbox}}, nil)
		if got := h.Take(heard, inbox); got != "kept" {
			t.Errorf("sourced %q, want the row", got)
		}
		h.API("STREAM.DELETE."+scratch, nil, nil)

		rows, err := kv.Watch("uid."+otherUID, nats.UpdatesOnly())
		if err != nil {
			t.Fatal(err)
		}
		h.API("STREAM.CREATE."+scratch, map[string]any{"name": scratch, "subjects": []string{scratchArmed}, "storage": "file",
			"republish": map[string]any{"src": scratchArmed, "dest": "$KV." + kv.Bucket() + ".uid." + otherUID}}, nil)
		h.Store(scratchArmed, "placed")
		select {
		case row := <-rows.Updates():
			if row == nil || string(row.Value()) != "placed" {
				t.Errorf("row %v, want what the probe sent", row)
			}
		case <-time.After(spacetest.Patience):
			t.Errorf("no row within %v", spacetest.Patience)
		}
	})
}

// bucketOf opens a resource's bucket as an unrestricted user.
func bucketOf(t *testing.T, s *spacetest.Space, resource string) nats.KeyValue {
	t.Helper()
	kv, err := s.Admin(t, resource).KeyValue(strings.TrimPrefix(s.Stream(t, resource), "KV_"))
	if err != nil {
		t.Fatal(err)
	}
	return kv
}
