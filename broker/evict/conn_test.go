package evict

import (
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

func TestPages(t *testing.T) {
	const good = `{"server":{"id":"N1","name":"n1","ver":"2.15.3"},"data":{"server_id":"N1","total":1,"connections":[{"cid":7}]}}`
	for _, tt := range []struct {
		edits []string
		want  string
	}{
		{nil, ""},
		{[]string{"2.15.3", "2.14.11"}, ""},
		{[]string{"2.15.3", "2.16.0"}, ""},
		{[]string{"2.15.3", "2.15.2"}, "does not show the tags"},
		{[]string{"2.15.3", "2.15.3-RC.1"}, "does not show the tags"},
		{[]string{"2.15.3", ""}, "does not show the tags"},
		{[]string{"2.15.3", "2.12.0", "7", `7,"tags":["profile:sentinel"]`}, "does not show the tags"},
		{[]string{"2.15.3", "2.12.0", "7", `7,"jwt":"h.eyJzdWIiOiJVIn0.s"`}, ""},
		{[]string{`"total":1`, `"total":2`}, "did not list all"},
		{[]string{`"total":1,`, ""}, "did not list all"},
		{[]string{`1,"connections":[{"cid":7}]`, "0"}, "did not list all"},
		{[]string{`"cid":7`, ""}, "without an ID"},
		{[]string{`"server_id":"N1"`, `"server_id":"N2"`}, "another server's ID"},
		{[]string{`"id":"N1"`, `"id":"N1.x"`}, "names no server"},
		{[]string{`{"id":"N1","name":"n1","ver":"2.15.3"}`, "{}"}, "names no server"},
		{[]string{`"id":"N1"`, `"id":"N0"`}, "answered twice"},
		{[]string{`"ver"`, `"cluster":1,"ver"`}, "unreadable"},
		{[]string{`"data"`, `"error":{"description":"busy"},"data"`}, "busy"},
	} {
		got := replies{"N0": {}}
		err := got.add([]byte(strings.NewReplacer(tt.edits...).Replace(good)))
		if err == nil {
			page, unread := got["N1"].page("A", false, false)
			conns := slice.Map(page, func(c census.Connection) Conn { return got["N1"].Server.conn("A", c) })
			_, err = target{principal: alice}.filter(conns, unread)
		}
		if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%q: got %v, want %q", tt.edits, err, tt.want)
		}
	}
}

func TestGroups(t *testing.T) {
	for want, edit := range map[string]func(replies){
		"":                  func(got replies) { got["b"].Server.Cluster = "west" },
		"does not follow":   func(got replies) { got["b"].Data.Meta.Leader = "b" },
		"counts 3 servers":  func(got replies) { got["a"].Data.Meta.Size = 3 },
		"without JetStream": func(got replies) { got["b"].Data.Disabled = true },
		`["a"] answered`:    func(got replies) { got["b"].Server.Domain = "leaf" },
		`["a" "b" "b"]`: func(got replies) {
			twin := *got["b"]
			twin.Server.ID, twin.Data.ServerID, got["c"] = "c", "c", &twin
		},
	} {
		got := replies{}
		for name, peer := range map[string]string{"a": "b", "b": "a"} {
			r := &reply{Server: server{ID: name, Name: name, Cluster: "test"}}
			r.Data.ServerID, r.Data.Meta, got[name] = name, &metaGroup{"a", 2, []struct{ Name string }{{peer}}}, r
		}
		edit(got)
		err := got.checkGroup(got["a"], got.cluster(got["a"]), got.members(got["a"]))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
