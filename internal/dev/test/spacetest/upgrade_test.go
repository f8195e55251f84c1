//go:build integration

package spacetest_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/testspace"
	"github.com/cotalctl/cotalctl/spaces"
)

// TestFormerSettingsAreUpdated provisions a space whose DLV has limits retention and whose INBOX copies nothing.
func TestFormerSettingsAreUpdated(t *testing.T) {
	t.Parallel()
	for _, servers := range []int{1, 3} {
		t.Run(strconv.Itoa(servers), func(t *testing.T) {
			t.Parallel()
			s := newMessaging(t, servers)
			s.makeFormer("away", "behind", "done")
			for _, actor := range []string{"away", "behind", "done"} {
				for _, text := range []string{"1", "2", "3", "4"} {
					natstest.Must(s.delivery.Publish(wire+"dlv."+tripleOf(actor), []byte(text)))(t)
				}
			}
			s.read("behind", 2)
			s.read("done", 4)
			s.awaitStored("DLV", 12)

			const hint = "these are the settings of an earlier release"
			if d := cmp.Diff([]string{"stream DLV_main", "stream INBOX_main"}, s.doctorNotes(hint)); d != "" {
				t.Errorf("streams with a hint of the doctor (-want +got):\n%s", d)
			}
			if d := cmp.Diff([]string{"update DLV_main", "update INBOX_main"}, s.provision(keydir.Limits{})); d != "" {
				t.Errorf("first run (-want +got):\n%s", d)
			}
			testspace.AwaitServers(s.Space)
			if got := s.provision(keydir.Limits{}); got != nil {
				t.Errorf("second run: got %q, want no change", got)
			}
			if got := s.doctorNotes(hint); got != nil {
				t.Errorf("the doctor still has a hint for %q", got)
			}

			s.awaitStored("DLV", 6)
			got := map[string][]string{"away": s.read("away", 4), "behind": s.read("behind", 2)}
			if d := cmp.Diff(map[string][]string{"away": {"1", "2", "3", "4"}, "behind": {"3", "4"}}, got); d != "" {
				t.Errorf("waiting copies (-want +got):\n%s", d)
			}
			s.awaitStored("DLV", 0)
			natstest.Must(s.agent("away").Publish(wire+"chat."+owner+".away.general", nil))(t)
			s.awaitStored("INBOX", 1)
		})
	}
}

// TestFormerDurablesAreReplicated keeps the position of a durable that has had one replica.
func TestFormerDurablesAreReplicated(t *testing.T) {
	t.Parallel()
	s := newMessaging(t, 3)
	s.withOneReplica("dmD", "ann")
	durable := "dm_" + owner + "-ann-" + uidOf("ann")
	for _, text := range []string{"1", "2"} {
		natstest.Must(s.agent("ann").Publish(wire+"inst."+owner+".ann."+owner+".ann", []byte(text)))(t)
	}
	nc := s.Dial("agent", "space", person("ann", nil))
	read := func() string {
		m := natstest.Must(nc.Request("$JS.API.CONSUMER.MSG.NEXT.DM_main."+durable, nil, natstest.Patience))(t)
		natstest.Must(nc.Request(m.Reply, []byte("+ACK"), natstest.Patience))(t)
		return string(m.Data)
	}
	first := read()

	const hint = "run cotalctl provision space"
	if d := cmp.Diff([]string{"consumer DM_main/" + durable}, s.doctorNotes(hint)); d != "" {
		t.Errorf("durables with a hint of the doctor (-want +got):\n%s", d)
	}
	if d := cmp.Diff([]string{"update DM_main/" + durable}, s.provision(keydir.Limits{})); d != "" {
		t.Errorf("first run (-want +got):\n%s", d)
	}
	natstest.Until(t, "three current replicas", func() bool {
		for c := range s.inspector.ConsumersInfo("DM_main") {
			behind := slices.ContainsFunc(c.Cluster.Replicas, func(p *nats.PeerInfo) bool { return !p.Current })
			return c.Cluster.Leader != "" && len(c.Cluster.Replicas) == 2 && !behind
		}
		return false
	})
	if got := slices.Concat(s.provision(keydir.Limits{}), s.doctorNotes(hint)); got != nil {
		t.Errorf("afterwards: got %q, want no change and no hint", got)
	}
	if d := cmp.Diff([]string{"1", "2"}, []string{first, read()}); d != "" {
		t.Errorf("messages (-want +got):\n%s", d)
	}
}

// TestMaxBytesBoundsMessages writes more than the bound into each stream of messages.
func TestMaxBytesBoundsMessages(t *testing.T) {
	t.Parallel()
	const bound, size, writes = 1 << 20, 100 << 10, 15
	s := newMessaging(t, 1)
	natstest.OK(t, s.Resident.Holders(record.Principal).Provision(t.Context(), person("mia", nil)))
	before := s.info("CHAT").Config.MaxBytes
	changed := s.provision(keydir.Limits{MaxBytes: bound})
	if d := cmp.Diff([]string{"update CHAT_main", "update DLV_main", "update DM_main", "update INBOX_main", "update TASK_main"}, changed); d != "" || before != -1 {
		t.Errorf("max_bytes was %d; changes (-want +got):\n%s", before, d)
	}
	if got := s.provision(keydir.Limits{}); got != nil {
		t.Errorf("a run without the bound: got %q, want no change", got)
	}
	type outcome struct{ Confirmed, First, Last uint64 }
	dropped, refused := outcome{writes, 6, writes}, outcome{10, 1, 10}
	mia := s.agent("mia")
	for _, c := range []struct {
		stream, subject string
		sender          nats.JetStreamContext
		want            outcome
	}{
		{"INBOX", "dinbox." + tripleOf("mia"), s.delivery, dropped}, // before CHAT, which it copies
		{"CHAT", "chat." + owner + ".mia.general", mia, dropped},
		{"DM", "inst." + owner + ".mia." + owner + ".mia", mia, refused},
		{"TASK", "svc.review." + owner + ".mia", mia, refused},
		{"DLV", "dlv." + tripleOf("mia"), s.delivery, refused},
	} {
		var got outcome
		for range writes {
			var full *nats.APIError
			if _, err := c.sender.Publish(wire+c.subject, make([]byte, size)); err == nil {
				got.Confirmed++
			} else if !errors.As(err, &full) || full.Description != "maximum bytes exceeded" {
				t.Fatalf("%s: %v", c.stream, err)
			}
		}
		state := s.info(c.stream).State
		got.First, got.Last = state.FirstSeq, state.LastSeq
		if d := cmp.Diff(c.want, got); d != "" {
			t.Errorf("%s (-want +got):\n%s", c.stream, d)
		}
	}
	s.read("mia", 1)
	s.awaitStored("DLV", 9)
	if _, err := s.delivery.Publish(wire+"dlv."+tripleOf("mia"), make([]byte, size)); err != nil {
		t.Errorf("an acknowledged copy has made no room: %v", err)
	}
}

// messaging is a space in a directory, without its services.
type messaging struct {
	*testspace.Space
	t                   *testing.T
	delivery, inspector nats.JetStreamContext
}

func newMessaging(t *testing.T, servers int) *messaging {
	s := &messaging{t: t, Space: testspace.New(t, testspace.Options{Name: "main", Contract: "cotal-v0.5", Servers: servers})}
	s.delivery = s.login("delivery", map[string]any{"instance": instance, "epoch": "1"})
	s.inspector = s.login("inspector", nil)
	return s
}

func (s *messaging) login(profile string, params map[string]any) nats.JetStreamContext {
	s.t.Helper()
	return natstest.Must(natstest.LegacyJetStream(s.Dial(profile, "space", params), nats.MaxWait(natstest.Patience)))(s.t)
}

func (s *messaging) agent(actor string) nats.JetStreamContext {
	s.t.Helper()
	return s.login("agent", person(actor, map[string]any{"allowPublish": []any{"general"}}))
}

func (s *messaging) info(stream string) *nats.StreamInfo {
	s.t.Helper()
	return natstest.Must(s.inspector.StreamInfo(stream + "_main"))(s.t)
}

func (s *messaging) awaitStored(stream string, want uint64) {
	s.t.Helper()
	natstest.Await(s.t, func() string {
		if got := s.info(stream).State.Msgs; got != want {
			return fmt.Sprintf("%s has %d messages, want %d", stream, got, want)
		}
		return ""
	})
}

// makeFormer gives the streams their former settings, and provisions principals whose dlv_ durables have one replica.
func (s *messaging) makeFormer(actors ...string) {
	s.t.Helper()
	dlv, inbox := s.info("DLV").Config, s.info("INBOX").Config
	dlv.Retention, dlv.MaxAge, inbox.Sources = nats.LimitsPolicy, 720*time.Hour, nil
	provisioner := s.login("provisioner", nil)
	natstest.Must(provisioner.UpdateStream(&dlv))(s.t)
	natstest.Must(provisioner.UpdateStream(&inbox))(s.t)
	s.withOneReplica("dlvD", actors...)
}

// withOneReplica provisions principals as a contract did that gave one of their durables one replica.
func (s *messaging) withOneReplica(consumer string, actors ...string) {
	s.t.Helper()
	holders := s.Resident.Holders(record.Principal)
	former, durable := *holders.Space.Contract, *holders.Space.Contract.Consumers[consumer]
	former.Consumers, durable.Replicas = maps.Clone(former.Consumers), 1
	former.Consumers[consumer], holders.Space.Contract = &durable, &former
	for _, actor := range actors {
		natstest.OK(s.t, holders.Provision(s.t.Context(), person(actor, nil)))
	}
}

// read takes and acknowledges n copies of a member.
func (s *messaging) read(actor string, n int) (texts []string) {
	s.t.Helper()
	nc := s.Dial("agent", "space", person(actor, nil))
	for range n {
		next := "$JS.API.CONSUMER.MSG.NEXT.DLV_main.dlv_" + owner + "-" + actor + "-" + uidOf(actor)
		m := natstest.Must(nc.Request(next, nil, natstest.Patience))(s.t)
		natstest.Must(nc.Request(m.Reply, []byte("+ACK"), natstest.Patience))(s.t)
		texts = append(texts, string(m.Data))
	}
	return texts
}

// provision does the work of provision space, and returns its changes.
func (s *messaging) provision(limits keydir.Limits) (changes []string) {
	s.t.Helper()
	request := s.Request
	request.Limits = limits
	prepared := natstest.Must(space.Open(s.Env, request, space.ToProvision))(s.t)
	defer prepared.Close()
	change := natstest.Must(space.Provision(prepared))(s.t)
	for _, a := range change.Plan.Actions {
		if a.Action != "none" {
			changes = append(changes, a.Action+" "+a.Name)
		}
	}
	natstest.OK(s.t, change.Apply())
	slices.Sort(changes)
	return changes
}

// doctorNotes requires that no check fails, and returns the objects that have a hint.
func (s *messaging) doctorNotes(hint string) (objects []string) {
	s.t.Helper()
	dir := natstest.Must(spaces.Open(spaces.Config{Dir: s.Dir, Server: s.URL, Timeout: natstest.Patience}))(s.t)
	report, err := dir.Doctor(s.t.Context(), "main")
	if report == nil {
		s.t.Fatal(err)
	}
	for _, c := range report.Checks {
		if c.Status == doctor.Fail {
			s.t.Errorf("%s fails for %s: %s", c.ID, c.Object, c.Got)
		} else if strings.HasPrefix(c.Hint, hint) {
			objects = append(objects, c.Object)
		}
	}
	slices.Sort(objects)
	return objects
}
