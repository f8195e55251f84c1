package matrix

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// loadSmall loads a contract with one stream and one row for all profiles.
func loadSmall(header, people, operation string) (*contract.Contract, error) {
	return Load(fstest.MapFS{
		"contract.yaml":   {Data: []byte("contract: c\ngrammars: {w: {token: '[a-z]+'}, d: {dotted: '[a-z]+'}}\n" + header)},
		"resources.yaml":  {Data: []byte("streams: {S: {subjects: [kept.a.b]}}\nbuckets: {b: {allow_direct: true}}")},
		"profiles/p.yaml": {Data: []byte(people)},
		"rows.yaml":       {Data: []byte(`- {id: R, profile: "*", ` + operation + "}")},
	}, ".")
}

func mustLoadSmall(t *testing.T, header, people, operation string) *contract.Contract {
	t.Helper()
	c, err := loadSmall(header, people, operation)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestBaseAddsOnlyWhatIsAsked(t *testing.T) {
	type counts struct{ Held, Profiles, Roles, Params, RowResiduals int }
	for header, want := range map[string]counts{
		"":                                    {1, 1, 0, 0, 0},
		"base: false":                         {1, 1, 0, 0, 0},
		"base: [inbox]":                       {2, 1, 0, 0, 0},
		"base: [user-info]":                   {2, 1, 0, 0, 0},
		"base: [residuals]":                   {1, 1, 0, 0, 1},
		"base: [connection-id]":               {1, 1, 0, 1, 0},
		"base: [duties]":                      {1, 6, 5, 0, 0},
		"base: true":                          {3, 6, 5, 0, 1},
		"base: true\nroles: {provision: web}": {3, 5, 5, 0, 1},
	} {
		c := mustLoadSmall(t, header, "web: {}", "publish: kept.>")
		got := counts{0, len(c.Profiles), len(c.Roles), len(c.Profiles["web"].Params), len(c.Rows[0].Residuals)}
		for _, row := range c.Rows {
			if row.Holds("web") {
				got.Held++
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%q (-want +got):\n%s", header, diff)
		}
		for name, p := range c.Profiles {
			if p.Builtin == c.Rows[0].Holds(name) {
				t.Errorf("%q: the row for all profiles is wrong about %s", header, name)
			}
		}
	}
}

func TestBaseInboxes(t *testing.T) {
	for _, tt := range []struct{ header, profile, want string }{
		{"", "", " "},
		{"base: true", "", "_INBOX_web _INBOX_web.>"},
		{"base: true", "params: {z: w, a: [p, q], l: {list: w}, s: d, o: {grammar: w, optional: true}}", "_INBOX_web.{a}.{z} _INBOX_web.>"},
		{"inbox: shared", "", "_INBOX _INBOX.>"},
		{"inbox: shared", "inbox: private", "_INBOX_web _INBOX_web.>"},
		{"", "inbox: 're.web.u_{u}', params: {u: w}", "re.web.u_{u} re.web.>"},
	} {
		p := mustLoadSmall(t, tt.header, "web: {"+tt.profile+"}", "publish: a").Profiles["web"]
		if diff := cmp.Diff(tt.want, p.Inbox.Source+" "+p.InboxFamily()); diff != "" {
			t.Errorf("%v (-want +got):\n%s", tt, diff)
		}
	}
}

func TestBaseResiduals(t *testing.T) {
	const header = "base: true\nresiduals: {OWN: {who: a, can: b, bound: c, deputy: [ack]}}"
	for operation, want := range map[string]string{
		"publish: other":                    "",
		"subscribe: kept.>":                 "",
		"publish: kept.>, effect: deny":     "",
		"publish: 'kept.{s}'":               "ACK",
		"publish: kept.>, residuals: [OWN]": "OWN",
		"kv: {bucket: b, put: k}":           "ACK",
		"kv: {bucket: b, get: k}":           "GET",
		"api: STREAM.UPDATE.S":              "API",
		"publish: $JS.ACK.S.c.x":            "CONSUMER",
		"system: {request: USER.INFO}":      "SYS",
	} {
		got := strings.Join(mustLoadSmall(t, header, "web: {params: {s: d}}", operation).Rows[0].Residuals, " ")
		if diff := cmp.Diff(want, strings.ReplaceAll(got, "BASE-REDIRECT-", "")); diff != "" {
			t.Errorf("%s (-want +got):\n%s", operation, diff)
		}
	}
}

func TestBaseRefusals(t *testing.T) {
	for _, tt := range []struct{ header, people, want string }{
		{"base: [inboxes]", "web: {}", `not "inboxes"`},
		{"base: all", "web: {}", "must be true, or a list"},
		{"base: true", "Cotalctl-doctor: {}", `p.yaml:1:1: profile name "Cotalctl-doctor" is reserved`},
		{"base: true\nstrict: true", "web: {}", "a strict contract must declare its own residuals"},
		{"strict: true", "web: {}", `missing key "document"`},
		{"strict: true", "web: {}", `missing key "topologies"`},
		{"strict: true", "web: {}", `missing key "residuals"`},
		{"strict: true", "web: {}", `missing key "trust"`},
		{"strict: true", "web: {}", `missing key "class"`},
		{"accounts: [a]\ntopologies: {t: {accounts: [a], place: {'*': a}}}", "web: {}", "accounts and topologies cannot be used together"},
		{"", "web: {inbox: privat}", `p.yaml:1:14: inbox must be private, shared or a prefix such as _INBOX_app, not "privat"`},
		{"", "web: {inbox: re.>}", `inbox must be private, shared or a prefix such as _INBOX_app, not "re.>"`},
		{"", "web: {inbox: $JS}", `inbox must be private, shared or a prefix such as _INBOX_app, not "$JS"`},
		{"", "web: {inbox: kept}", `inbox must be private, shared or a prefix such as _INBOX_app, not "kept"`},
		{"", "web: {inbox: '{u}', params: {u: w}}", `inbox must be private, shared or a prefix such as _INBOX_app, not "{u}"`},
		{"", "web: {inbox: 're.{u}'}", "{u} is not declared"},
		{"", "web: {lifetime: 0s}", "more than zero"},
		{"", "web: {connection_types: [http]}", `not "http"`},
		{"", "web: {max_payload: 0}", "max_payload"},
		{"", "web: {max_payload: 4GiB}", "less than 2GiB"},
		{"", "web: {source_networks: 10.0.0.1}", "a CIDR block"},
	} {
		if _, err := loadSmall(tt.header, tt.people, "publish: a"); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%q, %q: got %v, want %q", tt.header, tt.people, err, tt.want)
		}
	}
}

func TestProfileLimits(t *testing.T) {
	p := mustLoadSmall(t, "", "web: {connection_types: mqtt, max_payload: 4KiB, source_networks: [10.0.0.0/8]}", "publish: a").Profiles["web"]
	want := []any{[]string{"MQTT"}, int64(4096), []string{"10.0.0.0/8"}}
	if diff := cmp.Diff(want, []any{p.ConnTypes, p.MaxPayload, p.SourceNetworks}); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
