package matrix

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

type values = map[string]any

// wantSettings compares the settings that want names. Those of a later map replace those of an earlier one.
func wantSettings(t *testing.T, id string, declared values, want ...values) {
	t.Helper()
	all, got := values{}, values{}
	for _, some := range want {
		maps.Copy(all, some)
	}
	for key, value := range all {
		got[key] = declared[key]
		switch n := value.(type) {
		case int:
			all[key] = int64(n)
		case time.Duration:
			all[key] = int64(n)
		}
	}
	if diff := cmp.Diff(all, got); diff != "" {
		t.Errorf("%s (-specified +declared):\n%s", id, diff)
	}
}

// The values here are taken from the specification. Live tests compare a broker with the contract, so they cannot see a wrong contract.
func TestStoresAreAsSpecified(t *testing.T) {
	c, err := Embedded("cotal-v0.5")
	if err != nil {
		t.Fatal(err)
	}
	unbounded := values{"retention": "limits", "storage": "file", "max_age": 0, "max_msgs": -1, "max_bytes": -1}
	protected := values{"discard": "new", "allow_msg_ttl": false, "allow_rollup_hdrs": false, "deny_delete": true, "deny_purge": true}
	createOnly := values{"max_msgs_per_subject": 1, "discard": "new", "discard_new_per_subject": true}
	for id, want := range map[string][]values{
		"CHAT":    {{"subjects": "{P}.chat.>"}},
		"DM":      {{"subjects": "{P}.inst.>"}},
		"TASK":    {{"subjects": "{P}.svc.>"}},
		"EPJ":     {{"subjects": "{P}.epj.>", "retention": "limits", "duplicate_window": 100 * time.Millisecond}},
		"EPF":     {unbounded, protected, createOnly, {"subjects": "{P}.epf.>", "allow_direct": true}},
		"EPE":     {{"subjects": "{P}.epe.>", "retention": "limits"}},
		"EPR":     {{"subjects": "{P}.epr.>", "retention": "limits"}},
		"EPT_REQ": {{"subjects": "{P}.ept.*.*.*.*.schedule", "retention": "limits", "allow_msg_schedules": false}},
		"EPT":     {unbounded, {"subjects": "{P}.ept.*.*.*.*.armed {P}.ept.*.*.*.*.fire", "allow_msg_schedules": true}},
		"EPW":     {unbounded, createOnly, {"subjects": "{P}.epw.>", "retention": "workqueue", "allow_direct": false}},
		"WFJ":     {unbounded, {"subjects": "{P}.wfj.*", "allow_direct": false}},
		"EPC":     {unbounded, protected, createOnly, {"subjects": "{P}.epc.*", "allow_direct": true}},
		"records": {unbounded, protected},
		"auth":    {unbounded, protected, {"allow_direct": false, "allow_msg_ttl": true}},
	} {
		r, subjects := c.Resources[id], []string{}
		for _, s := range r.Subjects {
			subjects = append(subjects, s.Source)
		}
		declared := maps.Clone(r.Config)
		declared["subjects"] = strings.Join(subjects, " ")
		wantSettings(t, id, declared, want...)
	}
	for _, id := range []string{"EPJ", "EPR", "EPT_REQ"} { // a request must outlast the recovery of its writer
		if age := time.Duration(c.Resources[id].Config["max_age"].(int64)); age != 0 && age < 24*time.Hour {
			t.Errorf("%s: got max_age %v, want at least a day", id, age)
		}
	}
}

func TestDurablesAreAsSpecified(t *testing.T) {
	c, err := Embedded("cotal-v0.5")
	if err != nil {
		t.Fatal(err)
	}
	for id, want := range map[string]values{
		"dmD":    {"name": "dm_{owner}-{actor}-{uid}", "filter": "{P}.inst.{owner}.{actor}.>", "start": "after-frontier"},
		"dlvD":   {"name": "dlv_{owner}-{actor}-{uid}", "filter": "{P}.dlv.{owner}.{actor}.{uid}"},
		"canonD": {"name": "canon_{endpoint}", "filter": "{P}.epj.{endpoint}.>", "max_ack_pending": 1},
		"effD":   {"name": "eff_{endpoint}", "filter": "{P}.epf.{endpoint}.dec.>"},
		"poolD":  {"name": "pool_{endpoint}_{pool}", "filter": "{P}.epw.{endpoint}.{pool}.>"},
	} {
		d := c.Consumers[id]
		declared := maps.Clone(d.Config)
		declared["name"], declared["filter"], declared["start"] = d.Name.Source, d.Filter.Source, string(d.Start)
		wantSettings(t, id, declared, values{"ack_policy": "explicit", "max_deliver": -1, "start": "all"}, want)
	}
}
