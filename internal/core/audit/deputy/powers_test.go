package deputy_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/matrix"
)

// suspects maps the columns of the table in docs/reference/cotal-plane.md to profiles.
var suspects = map[string]string{"agent": "agent", "endpoint, all": "endpoint-serve", "canonicalizer": "canonicalizer", "delivery": "delivery"}

// The computed stores equal those that the page lists as overwritten (O) or squatted (S). TestBlastRadius measures that table.
func TestDeputiesAsMeasured(t *testing.T) {
	c, err := matrix.Embedded("cotal-v0.5")
	Must(t, err)
	for at, topology := range []string{"single", "split"} {
		deputies, err := audit.Deputies(audit.Config{Contract: c, Topology: topology})
		Must(t, err)
		for title, measured := range measuredCells(t, at) {
			computed := map[string]string{}
			for _, d := range deputies {
				if d.Profile != suspects[title] || d.Class == contract.DeputyStored {
					continue
				}
				for _, store := range d.Stores {
					computed[store] = "OS"
					if slices.Contains(d.FreeOnly, store) {
						computed[store] = ".S"
					}
				}
			}
			if diff := cmp.Diff(measured, computed); diff != "" {
				t.Errorf("%s in %s (-measured +computed):\n%s", title, topology, diff)
			}
			if title == "agent" && topology == "split" && len(measured) != 13 {
				t.Errorf("agent in split: got %d stores, want the 13 of its own account", len(measured))
			}
		}
	}
}

// measuredCells returns the first two letters of each cell of the documented table, by title and store. at selects the topology in a cell.
func measuredCells(t *testing.T, at int) map[string]map[string]string {
	t.Helper()
	page, err := os.ReadFile("../../../../docs/reference/cotal-plane.md")
	Must(t, err)
	_, table, _ := strings.Cut(string(page), "\n| store |")
	table, _, _ = strings.Cut(table, "\n\n")
	lines := strings.Split("| store |"+table, "\n")
	titles := strings.Split(lines[0], "|")
	out := map[string]map[string]string{}
	for _, line := range lines[2:] {
		cells := strings.Split(line, "|")
		for i := 2; i < len(cells)-1; i++ {
			title := strings.TrimSpace(titles[i])
			if suspects[title] == "" {
				continue
			}
			if out[title] == nil {
				out[title] = map[string]string{}
			}
			letters := strings.Trim(strings.Fields(cells[i])[at], "`")[:2]
			for _, store := range strings.Split(strings.TrimSpace(cells[1]), ", ") {
				if letters != ".." {
					out[title][store] = letters
				}
			}
		}
	}
	if len(out) != len(suspects) {
		t.Fatalf("the page has columns %v, want %v", sorted.Keys(out), sorted.Keys(suspects))
	}
	return out
}

// Each grant gives the expected deputy classes, target subjects and stores.
func TestDeputyClasses(t *testing.T) {
	free := []string{"$JS.ACK.>", "_GR_.>", "_R_.>"}
	both := []string{"LOG", "SAFE"}
	for _, tt := range []struct {
		name    string
		publish string
		want    []audit.Deputy
	}{
		{"publish", "app.main.log.x", []audit.Deputy{{Class: "ack", Except: free, Stores: both}}},
		{"beside", "app.main.other", []audit.Deputy{}},
		{"into a stream that takes schedules", "app.main.safe.x", []audit.Deputy{{Class: "ack", Except: free, Stores: both},
			{Class: "schedule", Targets: []string{"app.main.safe.>"}, Except: []string{}, Stores: []string{"SAFE"}}}},
		{"into one that acknowledges nothing", "app.main.mute.x", []audit.Deputy{}},
		{"next", "$JS.API.CONSUMER.MSG.NEXT.LOG_main.d", []audit.Deputy{{Class: "status", Except: free, Stores: both},
			{Class: "stored", Except: free, Stores: both}}},
		{"ack", "$JS.ACK.LOG_main.d.>", []audit.Deputy{{Class: "status", Except: free, Stores: both},
			{Class: "stored", Except: free, Stores: both}}},
		{"create", "$JS.API.CONSUMER.CREATE.LOG_main.d.app.main.log.x", []audit.Deputy{{Class: "api", Except: free, Stores: both},
			{Class: "stored", Except: append(slices.Clone(free), "app.main.log.>"), Stores: []string{"SAFE"}}}}, // a push into the consumer's own stream is refused as a cycle
		{"create, durable", "$JS.API.CONSUMER.DURABLE.CREATE.SAFE_main.d", []audit.Deputy{{Class: "api", Except: free, Stores: both},
			{Class: "stored", Except: append(slices.Clone(free), "app.main.safe.>"), Stores: []string{"LOG"}}}},
		{"direct get", "$JS.API.DIRECT.GET.SAFE_main", []audit.Deputy{{Class: "payload", Except: free, Stores: both}}},
		{"direct get by subject", "$JS.API.DIRECT.GET.SAFE_main.app.main.safe.x",
			[]audit.Deputy{{Class: "payload", Except: free, Stores: both}}},
		{"direct get that nobody answers", "$JS.API.DIRECT.GET.LOG_main", []audit.Deputy{}},
		{"message get", "$JS.API.STREAM.MSG.GET.LOG_main", []audit.Deputy{{Class: "api", Except: free, Stores: both}}},
		{"snapshot", "$JS.API.STREAM.SNAPSHOT.LOG_main", []audit.Deputy{{Class: "api", Except: free, Stores: both},
			{Class: "snapshot", Except: free, Stores: both}}},
		{"update", "$JS.API.STREAM.UPDATE.LOG_main", []audit.Deputy{{Class: "api", Except: free, Stores: both},
			{Class: "config", Except: free, Stores: both}}},
		{"unknown verb", "$JS.API.STREAM.FOLD.LOG_main", []audit.Deputy{}},
		{"system", "$SYS.REQ.ACCOUNT.PING.CONNZ", []audit.Deputy{{Class: "system", Except: free, Stores: both}}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := DeputyContract(t)
			safe := &contract.Resource{ID: "SAFE", Name: Tmpl(t, "SAFE_{space}"), Home: "main",
				Subjects: []contract.Template{Tmpl(t, "{P}.safe.>")},
				Config: map[string]any{"allow_msg_schedules": true, "allow_direct": true, "max_msgs_per_subject": int64(1), "discard": "new",
					"discard_new_per_subject": true}}
			mute := &contract.Resource{ID: "MUTE", Name: Tmpl(t, "MUTE_{space}"), Home: "away",
				Subjects: []contract.Template{Tmpl(t, "{P}.mute.>")},
				Config:   map[string]any{"no_ack": true}}
			c.Topologies[0].Accounts = append(c.Topologies[0].Accounts, "away")
			c.Resources["SAFE"], c.Resources["MUTE"] = safe, mute
			if tt.publish == "app.main.mute.x" {
				mute.Home = "main"
			}
			set := &compile.PermissionSet{Contract: c.Name, Profile: "worker", Space: "main", Topology: "one", Account: "main",
				Pub: compile.List{Mode: compile.ModePatterns, Allow: []compile.Entry{{Pattern: tt.publish, Rows: []string{"R"}}}},
				Sub: compile.List{Mode: compile.ModeNone}}
			got, err := audit.SetDeputies(audit.Config{Contract: c}, set)
			Must(t, err)
			for i := range tt.want {
				d := &tt.want[i]
				d.Subject, d.Profile, d.Topology, d.Account, d.Rows, d.Residuals = "worker", "worker", "one", "main", []string{"R"}, []string{}
				if d.Targets == nil {
					d.Targets = []string{">"}
				}
				d.FreeOnly = []string{}
				if slices.Contains(d.Stores, "SAFE") {
					d.FreeOnly = []string{"SAFE"}
				}
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("deputies (-want +got):\n%s", diff)
			}
		})
	}
}

// A direct get with no_hdr looks like a publish, so checking the headers is no defence against an untrusted user.
func TestNoUntrustedProfileRedirectsPayloads(t *testing.T) {
	holders := map[string][]string{}
	for _, name := range matrix.EmbeddedNames() {
		c, err := matrix.Embedded(name)
		Must(t, err)
		topologies := []string{""}
		for _, topology := range c.Topologies {
			topologies = append(topologies, topology.Name)
		}
		holders[name] = nil
		for _, topology := range topologies[min(1, len(c.Topologies)):] {
			deputies, err := audit.Deputies(audit.Config{Contract: c, Topology: topology})
			Must(t, err)
			for _, d := range deputies {
				if d.Class != contract.DeputyPayload {
					continue
				}
				holders[name] = sorted.Set(holders[name], []string{d.Profile})
				if c.Profiles[d.Profile].Trust == contract.TrustUntrusted {
					t.Errorf("%s, topology %s: the untrusted profile %s has a direct get by the rows %v", name, topology, d.Profile, d.Rows)
				}
			}
		}
	}
	want := map[string][]string{"aep-0.1": nil, "cbqs-v2": {"plugin"}, "cotal-v0.3": {"manager"},
		"cotal-v0.5": {"contract-publisher", "read-mediator"}}
	if diff := cmp.Diff(want, holders); diff != "" {
		t.Errorf("profiles with a direct get (-want +got):\n%s", diff)
	}
}
