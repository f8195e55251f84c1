//go:build integration

package doctor_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spacetest"
)

// hand tampers with a space as an unrestricted user of its accounts.
type hand struct {
	*site
	nc map[string]*spacetest.Holder
}

// api asks the JetStream API in the account of a resource, and returns the configuration in the answer.
func (h *hand) api(resource, tail string, body any) map[string]any {
	h.t.Helper()
	account := h.Home(h.t, resource)
	if h.nc[account] == nil {
		h.nc[account] = h.Unlimited(h.t, account)
	}
	var out struct {
		Config map[string]any `json:"config"`
	}
	h.nc[account].API(tail, body, &out)
	return out.Config
}

// edit changes settings of a resource's stream and returns an undo function.
func (h *hand) edit(resource string, changes map[string]any) (undo func()) {
	h.t.Helper()
	name := h.Stream(h.t, resource)
	before := h.api(resource, "STREAM.INFO."+name, nil)
	after := map[string]any{}
	for _, from := range []map[string]any{before, changes} {
		for k, v := range from {
			after[k] = v
		}
	}
	h.api(resource, "STREAM.UPDATE."+name, after)
	return func() { h.api(resource, "STREAM.UPDATE."+name, before) }
}

// consumer creates a consumer on a resource's stream and returns an undo function.
func (h *hand) consumer(resource, name, config string) (undo func()) {
	h.t.Helper()
	stream := h.Stream(h.t, resource)
	h.api(resource, "CONSUMER.CREATE."+stream+"."+name, map[string]any{"stream_name": stream, "config": json.RawMessage(config)})
	return func() { h.api(resource, "CONSUMER.DELETE."+stream+"."+name, nil) }
}

// provision puts back what the contract declares.
func (h *hand) provision() {
	h.t.Helper()
	if err := h.Plan(h.t).Apply(h.t.Context(), nil); err != nil {
		h.t.Fatal(err)
	}
}

// spaceFault is one change to a live space on the server "test", with the failures and skips that it must cause.
type spaceFault struct {
	name string
	do   func(h *hand) (undo func())
	want []string
}

func liveFaults() []spaceFault {
	return []spaceFault{
		{"none", func(*hand) func() { return func() {} }, []string{}},
		{"edited stream setting", func(h *hand) func() { return h.edit("CHAT", map[string]any{"max_msgs": 5}) },
			[]string{"fail D031 test stream CHAT_main"}},
		{"a protected setting", func(h *hand) func() { return h.edit("EPF", map[string]any{"max_msgs": 9}) },
			[]string{"fail D031 test stream EPF_main"}},
		{"a republish", func(h *hand) func() {
			return h.edit("CHAT", map[string]any{"republish": map[string]any{"src": ">", "dest": "copy.>"}})
		}, []string{"fail D031 test stream CHAT_main"}},
		{"a stray push durable", func(h *hand) func() {
			return h.consumer("EPF", "stray", `{"durable_name":"stray","ack_policy":"none","deliver_subject":"elsewhere"}`)
		}, []string{"fail D036 test consumer EPF_main/stray"}},
		{"a stray push ephemeral to an inbox", func(h *hand) func() {
			return h.consumer("EPF", "stray", `{"ack_policy":"none","deliver_subject":"_INBOX.x.y","inactive_threshold":3600000000000}`)
		}, []string{"fail D036 test consumer EPF_main/stray"}},
		{"a watch that delivers elsewhere", func(h *hand) func() {
			return h.consumer("presence", "stray", `{"ack_policy":"none","deliver_subject":"elsewhere","inactive_threshold":3600000000000}`)
		}, []string{"fail D036 test consumer KV_cotal_presence_main/stray"}},
		{"an undeclared durable", func(h *hand) func() {
			return h.consumer("EPJ", "stray", `{"durable_name":"stray","ack_policy":"explicit"}`)
		}, []string{"fail D035 test consumer EPJ_main/stray"}},
		{"an undeclared durable where names are free", func(h *hand) func() {
			return h.consumer("presence", "stray", `{"durable_name":"stray","ack_policy":"explicit"}`)
		}, []string{"fail D035 test consumer KV_cotal_presence_main/stray"}},
		{"an undeclared ephemeral", func(h *hand) func() {
			return h.consumer("EPJ", "stray", `{"ack_policy":"none","inactive_threshold":3600000000000}`)
		}, []string{"fail D035 test consumer EPJ_main/stray"}},
		{"a deleted durable", func(h *hand) func() {
			h.api("CHAT", "CONSUMER.DELETE.CHAT_main.fanout", nil)
			return h.provision
		}, []string{"fail D034 - consumer CHAT_main/fanout"}},
		{"a durable with a ceiling", func(h *hand) func() {
			h.api("CHAT", "CONSUMER.DELETE.CHAT_main.fanout", nil)
			h.consumer("CHAT", "fanout.cotal.main.chat.>",
				`{"name":"fanout","durable_name":"fanout","ack_policy":"explicit","filter_subject":"cotal.main.chat.>","max_deliver":5}`)
			return func() {
				h.api("CHAT", "CONSUMER.DELETE.CHAT_main.fanout", nil)
				h.provision()
			}
		}, []string{"fail D034 test consumer CHAT_main/fanout"}},
		{"a deleted stream", func(h *hand) func() {
			h.api("TASK", "STREAM.DELETE.TASK_main", nil)
			return h.provision
		}, []string{"fail D030 - stream TASK_main"}},
		{"a deleted stream with a durable", func(h *hand) func() {
			h.api("INBOX", "STREAM.DELETE.INBOX_main", nil)
			return h.provision
		}, []string{"fail D030 - stream INBOX_main", "skip D034 - consumer INBOX_main/reader"}},
		{"a deleted bucket", func(h *hand) func() {
			h.api("records", "STREAM.DELETE.KV_cotal_records_main", nil)
			return h.provision
		}, []string{"fail D030 - stream KV_cotal_records_main"}},
		{"an undeclared stream", func(h *hand) func() {
			h.api("CHAT", "STREAM.CREATE.STRAY", map[string]any{"name": "STRAY", "subjects": []string{"stray.>"}})
			return func() { h.api("CHAT", "STREAM.DELETE.STRAY", nil) }
		}, []string{"fail D033 test stream STRAY"}},
		{"a mirror that nobody declared", func(h *hand) func() {
			h.api("records", "STREAM.CREATE.STRAY", map[string]any{"name": "STRAY", "mirror": map[string]any{"name": "KV_cotal_records_main"}})
			return func() { h.api("records", "STREAM.DELETE.STRAY", nil) }
		}, []string{"fail D033 test stream STRAY"}},
	}
}

// Each fault is the only failure, both with and without inspectors.
func TestLiveSpaceFaults(t *testing.T) {
	t.Parallel()
	s := newSite(t, "split", 1)
	h := &hand{site: s, nc: map[string]*spacetest.Holder{}}
	for _, f := range liveFaults() {
		undo := f.do(h)
		for name, o := range map[string]doctor.Options{"servers": s.opts, "inspectors": s.inspectors()} {
			want := append([]string{}, f.want...)
			got := spaceRows(s.judge(o))
			if name == "inspectors" { // the inspector's report names no server
				want, got = noServers(want), noServers(got)
			}
			if d := cmp.Diff(want, got); d != "" {
				t.Errorf("%s (%s): %s", f.name, name, d)
			}
		}
		undo()
	}
	if d := cmp.Diff([]string{}, spaceRows(s.judge(s.opts))); d != "" {
		t.Errorf("after all: %s", d)
	}
}

// The consumers of working agents and hosts cause no failure.
func TestConnectedHolders(t *testing.T) {
	t.Parallel()
	s := newSite(t, "split", 1)
	s.Provision(t, "principal", map[string]any{"owner": owner, "actor": "ann", "uid": uid, "role": "builder"})
	agent := s.Open(t, "agent", map[string]any{"owner": owner, "actor": "ann", "uid": uid, "role": "builder", "connId": uid,
		"allowSubscribe": []any{"team"}, "allowPublish": []any{"team"}})
	js, err := natstest.LegacyJetStream(agent.Conn)
	if err != nil {
		t.Fatal(err)
	}
	kv, err := js.KeyValue("cotal_presence_main")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := kv.WatchAll(); err != nil {
		t.Fatal(err)
	}
	history, filter := "chathist_"+owner+"-ann-"+uid, "cotal.main.chat.*.*.team"
	agent.API("CONSUMER.CREATE.CHAT_main."+history+"."+filter, map[string]any{"stream_name": "CHAT_main", "config": map[string]any{"name": history,
		"filter_subject": filter, "deliver_policy": "all", "ack_policy": "none", "mem_storage": true, "inactive_threshold": spacetest.Patience}}, nil)
	r := s.judge(s.opts)
	if d := cmp.Diff([]string{}, spaceRows(r)); d != "" {
		t.Error(d)
	}
	got := []string{}
	for _, c := range r.Checks {
		if c.ID >= "D034" && c.Object == "account space" {
			got = append(got, c.ID+" "+c.Got)
		}
	}
	want := []string{"D034 6 consumers as declared", "D035 none", "D036 none; 1 watcher of client libraries", "D037 5 durables with a leader and current replicas",
		"D038 13 streams with room"}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
}

// TestScanUnderWay has the consumer of a scan, which the doctor meets only by chance.
func TestScanUnderWay(t *testing.T) {
	t.Parallel()
	const stream, name = "KV_cotal_records_main", "cotal-records-scan"
	for filter, want := range map[string]int{"$KV.cotal_records_main.oblig.*.x": 0, "$KV.cotal_records_main.>": 1} {
		s := newSite(t, "split", 1)
		h := &hand{site: s, nc: map[string]*spacetest.Holder{}}
		h.consumer("records", name, `{"name":"`+name+`","filter_subject":"`+filter+
			`","ack_policy":"none","mem_storage":true,"inactive_threshold":60000000000}`)
		if got := spaceRows(s.judge(s.opts)); len(got) != want {
			t.Errorf("%s with the filter %s: got %q, want %d findings", stream, filter, got, want)
		}
	}
}

func noServers(in []string) []string {
	out := []string{}
	for _, row := range in {
		var f [4]string
		n := 0
		for i, c := range row {
			if c == ' ' && n < 3 {
				n++
				continue
			}
			f[n] += row[i : i+1]
		}
		out = append(out, f[0]+" "+f[1]+" "+f[3])
	}
	return out
}

// Replicas lost with a server are not reported as further failures.
func TestLiveClusterFaults(t *testing.T) {
	s := newSite(t, "split", 3)
	s.expect.Proof = true
	s.awaitPass() // provisioning waits only for a quorum
	// 1. Healthy, idle and at work.
	for name, o := range map[string]doctor.Options{"servers": s.opts, "inspectors": s.inspectors()} {
		r := s.judge(o)
		if d := cmp.Diff([]string{}, spaceRows(r)); d != "" {
			t.Fatalf("healthy (%s): %s", name, d)
		}
		if got := find(t, r, "D040"); got.Got != "cluster test; 3 servers (n1, n2, n3)" || got.Hint == "" {
			t.Errorf("the proof: got %+v, want a note", got)
		}
	}
	s.busy(t)

	// 2. Single-replica consumers may be on any server, not just the stream's leader. All must be found.
	h := &hand{site: s, nc: map[string]*spacetest.Holder{}}
	var undo []func()
	want := []string{}
	for i := range 9 {
		name := "stray" + string(rune('1'+i))
		undo = append(undo, h.consumer("EPJ", name, `{"ack_policy":"none","inactive_threshold":3600000000000,"num_replicas":1,"mem_storage":true}`))
		want = append(want, "fail D035 consumer EPJ_main/"+name)
	}
	for name, o := range map[string]doctor.Options{"servers": s.opts, "inspectors": s.inspectors()} {
		if d := cmp.Diff(want, slices.Sorted(slices.Values(noServers(spaceRows(s.judge(o)))))); d != "" {
			t.Errorf("%s: %s", name, d)
		}
	}
	for _, f := range undo {
		f()
	}

	// 3. A server stops.
	s.Servers[2].Shutdown()
	s.Servers[2].WaitForShutdown()
	natstest.AwaitReady(t, s.Servers[:2])
	for name, o := range map[string]doctor.Options{"servers": s.opts, "inspectors": s.inspectors()} {
		o.Timeout = 2 * time.Second
		r := s.judge(o)
		for _, c := range r.Checks {
			switch {
			case c.Status == doctor.Fail && c.ID != "D001":
				t.Errorf("%s, n3 down: %s fails: %+v", name, c.ID, c)
			case c.Status == doctor.Skip && c.Hint != "see D001":
				t.Errorf("%s, n3 down: %s is skipped for another reason: %+v", name, c.ID, c)
			}
		}
		if find(t, r, "D001").Status != doctor.Fail || r.Count(doctor.Skip) == 0 {
			t.Errorf("%s, n3 down: got %v", name, spaceRows(r))
		}
	}
}

// Replicas lost because a server's JetStream is off are reported by D006 only.
func TestLiveJetStreamOff(t *testing.T) {
	s := newSite(t, "split", 3)
	if err := s.Servers[1].DisableJetStream(); err != nil {
		t.Fatal(err)
	}
	r := s.judge(s.opts)
	for _, c := range r.Checks {
		switch {
		case c.Status == doctor.Fail && (c.ID != "D006" || *c.Server != "n2"):
			t.Errorf("%s fails: %+v", c.ID, c)
		case c.Status == doctor.Skip && c.Hint != "see D006":
			t.Errorf("%s is skipped for another reason: %+v", c.ID, c)
		}
	}
	if r.Count(doctor.Fail) != 1 {
		t.Errorf("got %v, want one failure", spaceRows(r))
	}
}

// The single-server proof holds for one server. A leaf node in an account of the space, a gateway or a second server breaks it.
func TestLiveProof(t *testing.T) {
	t.Parallel()
	s := newSite(t, "single", 1)
	s.expect.SingleServer = true
	if got := find(t, s.judge(s.opts), "D040"); got.Status != doctor.Pass || got.Hint != "" || got.Got != "holds: test alone" {
		t.Errorf("got %+v, want it to hold", got)
	}
	hub := natstest.Start(t, natstest.LeafListener)
	hub.StartLeaf(t, hub.Account, func(o *server.Options) { o.ServerName = "edge" })
	leaf := gather(t, doctorUser(t, hub), doctor.Options{Timeout: natstest.Patience, Servers: 1})
	wide := gather(t, doctorUser(t, natstest.StartSupercluster(t, []natstest.Cluster{{Name: "east", Size: 1}, {Name: "west", Size: 1}})[0][0]),
		doctor.Options{Timeout: natstest.Patience})
	keys := map[string]string{"space": hub.Account.PublicKey()}
	const broken = "cluster east; cluster west; 2 servers (east1, west1); a gateway on east1; a gateway on west1"
	for _, tt := range []struct {
		name   string
		snap   *doctor.Snapshot
		e      doctor.Expect
		status doctor.Status
		got    string
	}{
		{"a leaf node of the account", leaf, doctor.Expect{Servers: 1, SingleServer: true, Keys: keys}, doctor.Fail,
			"a leaf node connection of test to edge"},
		{"the same, noted", leaf, doctor.Expect{Servers: 1, Proof: true}, doctor.Pass, "a leaf node connection of test to edge"},
		{"a leaf node of another account", leaf, doctor.Expect{Servers: 1, SingleServer: true, Keys: map[string]string{"space": "AX"}}, doctor.Pass,
			"holds: test alone"},
		{"an unidentified server", leaf, doctor.Expect{Servers: 2, SingleServer: true, Keys: map[string]string{"space": "AX"}}, doctor.Skip,
			"the list of servers is not proven complete"},
		{"a supercluster", wide, doctor.Expect{SingleServer: true}, doctor.Fail, broken},
		{"the same, noted", wide, doctor.Expect{Proof: true}, doctor.Pass, broken},
	} {
		got := find(t, doctor.Judge(tt.snap, floors, tt.e), "D040")
		if got.Status != tt.status || got.Got != tt.got {
			t.Errorf("%s: got %+v, want %s %q", tt.name, got, tt.status, tt.got)
		}
	}
}

// busy writes to a stream at full speed, so that its replicas always lag a little.
func (s *site) busy(t *testing.T) {
	js, err := natstest.LegacyJetStream(s.Unlimited(t, "space").Conn, nats.PublishAsyncMaxPending(512))
	if err != nil {
		t.Fatal(err)
	}
	stop, done := make(chan struct{}), make(chan int)
	go func() {
		n := 0
		for {
			select {
			case <-stop:
				done <- n
				return
			default:
			}
			if _, err := js.PublishAsync("cotal.main.chat.a.b.team", make([]byte, 256)); err == nil {
				n++
			}
		}
	}()
	behind := uint64(0)
	for range 20 {
		snap := gather(t, s.doctor, s.opts)
		for _, a := range snap.Accounts {
			for _, answer := range a.Streams.Answers {
				for _, st := range answer.Data.Streams {
					if st.Group.Leader != answer.Server.Name {
						continue
					}
					for i, r := range st.Group.Replicas {
						behind = max(behind, r.Lag)
						// The server reads its clock before its peers, and reports 0 for a replica that answers in between. D032 takes 0 for
						// "never heard" and skips, but the leader had heard from every replica before the writes began.
						st.Group.Replicas[i].Active = max(r.Active, time.Nanosecond)
					}
				}
			}
		}
		if d := cmp.Diff([]string{}, spaceRows(doctor.Judge(snap, floors, s.expect))); d != "" {
			t.Error(d)
		}
	}
	close(stop)
	if n := <-done; n < 100 {
		t.Errorf("published %d messages meanwhile, want at least 100", n)
	} else {
		t.Logf("published %d messages; the most that a replica was behind: %d", n, behind)
	}
}

// countAssets checks each threshold of D029 against the count that real servers report. All three report the same.
func (s *rig) countAssets(t *testing.T) {
	s.awaitHealthy()
	snap := gather(t, s.nc, s.opts)
	have := snap.Varz.Answers[0].Data.JetStream.HAAssets
	if have < 23 {
		t.Fatalf("got %d replicated assets, want at least the 23 streams of a space", have)
	}
	for _, tt := range []struct {
		many, most int
		want       string
	}{{have + 1, have + 2, "pass, hint false"}, {have, have + 1, "pass, hint true"}, {have - 1, have, "fail, hint true"}} {
		var got []string
		for _, row := range doctor.JudgeAssets(snap, tt.many, tt.most) {
			got = append(got, fmt.Sprintf("%s, hint %t", row.Status, row.Hint != ""))
		}
		if d := cmp.Diff([]string{tt.want, tt.want, tt.want}, got); d != "" {
			t.Errorf("%d assets, thresholds %d and %d: %s", have, tt.many, tt.most, d)
		}
	}
}

// fullStreams lowers the account's consumer limit until two streams are full.
func fullStreams() injected {
	return injected{"an account without room for a consumer", "its JWT names one consumer a stream", func(s *rig) {
		s.issue(s.app.Sign(s.t, time.Now(), func(c *jwt.AccountClaims) { c.Limits.Consumer = 1 }), s.servers...)
	}, []string{"D038 - stream CHAT_main", "D038 - stream INBOX_main"}, nil, 0}
}

// TestRecordSpace records a space of two accounts on three servers, with a principal at work.
func TestRecordSpace(t *testing.T) {
	if !*record {
		t.Skip("only with -record")
	}
	s := newSite(t, "split", 3)
	s.Provision(t, "principal", map[string]any{"owner": owner, "actor": "ann", "uid": uid, "role": "builder"})
	o := s.inspectors()
	o.Identify = true
	var b bytes.Buffer
	if err := gather(t, s.doctor, o).Write(&b); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join("testdata", "space.json"), b.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}
