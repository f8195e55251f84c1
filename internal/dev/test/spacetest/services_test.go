//go:build integration

package spacetest_test

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/spacetest"
)

// mediatesMessages checks that a mediator reads only the messages of the caller it was minted for.
func mediatesMessages(t *testing.T, s *spacetest.Space) {
	mia := person("mia", map[string]any{"role": "miarole", "allowSubscribe": []any{"mia"}})
	s.Provision(t, "principal", mia)
	sender := s.Open(t, "agent", person("max", map[string]any{"allowPublish": []any{"mia"}}))
	sender.Store(wire+"chat."+owner+".max.mia", "said")
	sender.Store(wire+"inst."+owner+".mia."+owner+".max", "DM_main")
	sender.Store(wire+"svc.miarole."+owner+".max", "TASK_main")
	s.Open(t, "delivery", map[string]any{"instance": uidOf("mid"), "epoch": "1"}).Store(wire+"dlv."+tripleOf("mia"), "DLV_main")

	login := map[string]any{"endpoint": "delivery", "instance": uidOf("mid"), "epoch": "1"}
	shared := s.Open(t, "read-mediator", login)
	med := s.Open(t, "read-mediator", merged(login, map[string]any{"callers": []any{merged(mia, map[string]any{"messages": true})}}))
	name := owner + "-mia-" + uidOf("mia")
	for stream, durable := range map[string]string{"DM_main": "dm_" + name, "DLV_main": "dlv_" + name, "TASK_main": "svc_miarole"} {
		msg := med.Next(stream, durable)
		if string(msg.Data) != stream {
			t.Errorf("%s: got %q, want %q", durable, msg.Data, stream)
		}
		med.Ack(msg)
		next := "PUB $JS.API.CONSUMER.MSG.NEXT." + stream + "." + durable
		shared.Refuses(next)
		med.Refuses(next+"x", "PUB $JS.API.CONSUMER.DELETE."+stream+"."+durable)
	}
	history, filter := "chathist_"+name, wire+"chat.*.*.mia"
	med.API("CONSUMER.CREATE.CHAT_main."+history+"."+filter, map[string]any{"stream_name": "CHAT_main", "config": map[string]any{
		"name": history, "filter_subject": filter, "ack_policy": "none", "mem_storage": true, "inactive_threshold": spacetest.Patience}}, nil)
	if got := string(med.Next("CHAT_main", history).Data); got != "said" {
		t.Errorf("history: got %q, want said", got)
	}
	med.API("CONSUMER.DELETE.CHAT_main."+history, nil, nil)
	med.Refuses("PUB $JS.API.CONSUMER.CREATE.CHAT_main."+history+"."+wire+"chat.*.*.other", "PUB $JS.API.STREAM.MSG.GET.CHAT_main")
	if _, ok := s.At(t, "acl", "read-mediator", login).Read("KV_cotal_acl_main", "$KV.cotal_acl_main."+name); !ok {
		t.Error("the login without callers finds no ACL row")
	}
}

// TestACLRow checks that a new lifecycle's row has its capabilities and readers, and that an existing row without them is left unchanged.
func TestACLRow(t *testing.T) {
	t.Parallel()
	s := spacetest.New(t, load(t), "split", 1)
	kv, err := s.Admin(t, "acl").KeyValue("cotal_acl_main")
	if err != nil {
		t.Fatal(err)
	}
	provisioned := func(actor string, values map[string]any) string {
		t.Helper()
		s.Provision(t, "principal", person(actor, values))
		entry, err := kv.Get(owner + "-" + actor + "-" + uidOf(actor))
		if err != nil {
			t.Fatal(err)
		}
		var row map[string]json.RawMessage
		if err := json.Unmarshal(entry.Value(), &row); err != nil {
			t.Fatal(err)
		}
		return string(row["capabilities"]) + " " + string(row["readers"])
	}
	grants := map[string]any{"readers": []any{map[string]any{"dec": map[string]any{"endpoint": "com.acme.x"}}},
		"capabilities": []any{map[string]any{"endpoint": "com.acme.x", "commands": []any{map[string]any{"name": "go", "class": "journal",
			"targets": []any{"self", map[string]any{"ledger": map[string]any{"tOwner": "local"}}}}}}}}
	const granted = `[{"commands":[{"action":false,"class":"journal","name":"go","targets":["self",{"ledger":{"tOwner":"local"}}]}],` +
		`"endpoint":"com.acme.x","whole":false}] [{"dec":{"endpoint":"com.acme.x"}}]`
	if _, err := kv.PutString(owner+"-old-"+uidOf("old"), `{"activationFrontier":{"DLV":0,"DM":0}}`); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, actor string
		values      map[string]any
		want        string
	}{
		{"new", "new", nil, "[] []"},
		{"granted later", "new", grants, granted},
		{"taken away", "new", nil, "[] []"},
		{"written without them", "old", grants, " "},
		{"the same with another change", "old", merged(grants, map[string]any{"allowPublish": []any{"a"}}), granted},
	} {
		if d := cmp.Diff(c.want, provisioned(c.actor, c.values)); d != "" {
			t.Errorf("%s (-want +got):\n%s", c.name, d)
		}
	}
}
