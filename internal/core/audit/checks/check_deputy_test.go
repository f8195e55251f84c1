package checks_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

// deputyCodes lists the distinct codes of a report that are about the confused deputy.
func deputyCodes(r *audit.Report) []string {
	out := []string{}
	for _, f := range r.Findings {
		if IsDeputy(f.Code) && !slices.Contains(out, f.Code) {
			out = append(out, f.Code)
		}
	}
	slices.Sort(out)
	return out
}

// A070 and no-deputy fire when an undeclared entry lets an untrusted user make the server write into a store.
func TestDeputyFixtures(t *testing.T) {
	retag := func(uc *jwt.UserClaims) { uc.Tags = jwt.TagList{"space:main"} }
	for _, tt := range []struct {
		name, profile string
		edit          func(*jwt.UserClaims)
		want          []string
		entry         string
		witness       string
	}{
		{"declared worker", "worker", Unchanged, []string{}, "", ""},
		{"declared writer", "writer", Unchanged, []string{}, "", ""},
		{"publish that is captured", "worker", PubAllow("app.main.log.x"), []string{"A070", "T121"}, "app.main.log.x", "app.main.log.rest"},
		{"publish beside the log", "worker", PubAllow("app.main.logs.x"), []string{}, "", ""},
		{"publish that is denied", "worker", func(uc *jwt.UserClaims) {
			uc.Pub.Allow, uc.Pub.Deny = append(uc.Pub.Allow, "app.main.log.x"), append(uc.Pub.Deny, "app.main.log.>")
		}, []string{}, "", ""},
		{"any API request", "worker", PubAllow("$JS.API.STREAM.INFO.OTHER"), []string{"A070", "T121"}, "$JS.API.STREAM.INFO.OTHER",
			"app.main.log.rest"},
		{"acknowledgement", "worker", PubAllow("$JS.ACK.LOG_main.mine.>"), []string{"A070", "T121"}, "$JS.ACK.LOG_main.mine.>",
			"app.main.log.rest"},
		{"flow control", "worker", PubAllow("$JS.FC.>"), []string{}, "", ""},
		{"direct get of a stream without", "worker", PubAllow("$JS.API.DIRECT.GET.LOG_main.app.main.log.x"), []string{}, "", ""},
		{"server's own view", "worker", PubAllow("$SYS.REQ.USER.INFO"), []string{"A070", "T121"}, "$SYS.REQ.USER.INFO", "app.main.log.rest"},
		{"request that answers the system account alone", "worker", PubAllow("$SYS.REQ.SERVER.PING.VARZ"), []string{}, "", ""},
		{"of nobody known", "writer", retag, []string{"A070", "T121"}, "app.main.log.>", "app.main.log.rest"},
		{"of nobody known, declared", "worker", retag, []string{}, "", ""},
		{"a trusted one's excess", "server", PubAllow("$JS.API.INFO"), []string{}, "", ""}, // A011 reports this
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := DeputyContract(t)
			r := Judged(t, c, User(t, c, tt.profile, Values(tt.profile), tt.edit))
			if diff := cmp.Diff(tt.want, deputyCodes(r)); diff != "" {
				t.Fatalf("codes (-want +got):\n%s", diff)
			}
			for _, f := range r.Findings {
				if f.Code == "A070" && (f.Entry != tt.entry || f.Witness != tt.witness || f.Severity != audit.Error || f.Hint == "" || f.Cite == "") {
					t.Errorf("finding, got %+v, want entry %q and witness %q", f, tt.entry, tt.witness)
				}
			}
		})
	}
}

// Without a contract, A072 is only for requests that make the server send stored messages.
func TestRedirects(t *testing.T) {
	for _, tt := range []struct {
		name  string
		allow []string
		want  []string
	}{
		{"worker of a pull consumer", []string{"$JS.API.CONSUMER.MSG.NEXT.ORDERS.w", "$JS.ACK.ORDERS.w.>", "$JS.API.CONSUMER.INFO.ORDERS.w"},
			[]string{}},
		{"key-value writer", []string{"$KV.b.k", "$JS.API.STREAM.INFO.KV_b"}, []string{}},
		{"key-value reader", []string{"$JS.API.DIRECT.GET.KV_b.$KV.b.k"}, []string{"A072"}},
		{"consumer create", []string{"$JS.API.CONSUMER.CREATE.ORDERS.w.orders.new"}, []string{"A072"}},
		{"snapshot", []string{"$JS.API.STREAM.SNAPSHOT.ORDERS"}, []string{"A072"}},
		{"stream create", []string{"$JS.API.STREAM.CREATE.ORDERS"}, []string{"A072"}},
		{"of a domain", []string{"$JS.hub.API.DIRECT.GET.KV_b.$KV.b.k"}, []string{"A072"}},
	} {
		c := DeputyContract(t)
		uc := User(t, c, "worker", Worker(), func(uc *jwt.UserClaims) { uc.Pub.Allow = tt.allow })
		r, err := audit.Bytes(audit.Config{Now: Now()}, "user.jwt", Signed(t, uc))
		Must(t, err)
		if diff := cmp.Diff(tt.want, deputyCodes(r)); diff != "" {
			t.Errorf("%s: codes (-want +got):\n%s", tt.name, diff)
		}
	}
}

// A072 says that a user can choose the bytes only if it may write what it may get.
func TestRedirectsOfOwnBytes(t *testing.T) {
	for _, tt := range []struct{ get, put, stored string }{
		{"KV_b.$KV.b.k", "$KV.b.k", "$KV.b.k"},
		{"KV_b.>", "$KV.b.k", "$KV.b.k"},
		{"KV_b", "$KV.b.k", "$KV.b.k"},
		{"KV_b.$KV.b.k", "$KV.b.*", "$KV.b.k"},
		{"KV_b.>", "orders.new", ""},
		{"KV_b.>", "$KV.other.k", ""},
		{"KV_b.$KV.b.k", "$KV.b.other", ""},
	} {
		allow := []string{"$JS.API.DIRECT.GET." + tt.get, tt.put}
		uc := User(t, DeputyContract(t), "worker", Worker(), func(uc *jwt.UserClaims) { uc.Pub.Allow = allow })
		r, err := audit.Bytes(audit.Config{Now: Now()}, "user.jwt", Signed(t, uc))
		Must(t, err)
		at := slices.IndexFunc(r.Findings, func(f audit.Finding) bool { return f.Code == "A072" })
		if at < 0 {
			t.Fatalf("%v: got no A072", tt)
		}
		_, rest, _ := strings.Cut(r.Findings[at].Message, "; it stores bytes on ")
		if got, _, _ := strings.Cut(rest, ","); got != tt.stored {
			t.Errorf("get %s and put %s: got %q, want the subject %q", tt.get, tt.put, r.Findings[at].Message, tt.stored)
		}
	}
}

// A row must declare exactly the deputy classes that it gives.
func TestUndeclaredRow(t *testing.T) {
	for _, tt := range []struct {
		name string
		edit func(c *contract.Contract)
		want []audit.Finding
	}{
		{"as it is", func(*contract.Contract) {}, nil},
		{"undeclared", func(c *contract.Contract) { RowOf(c, "LOG").Residuals = nil },
			[]audit.Finding{{Code: "A070", Severity: audit.Error, Subject: "writer", Entry: "app.main.log.>", Rows: []string{"LOG"}, Line: 6,
				Witness: "app.main.log.rest"}}},
		{"another class", func(c *contract.Contract) { RowOf(c, "LOG").Residuals = []string{"ANSWER-API"} },
			[]audit.Finding{{Code: "A070", Severity: audit.Error, Subject: "writer", Entry: "app.main.log.>", Rows: []string{"LOG"}, Line: 6,
				Witness: "app.main.log.rest"},
				{Code: "A071", Severity: audit.Warning, Subject: "writer", Rows: []string{"LOG"}, Line: 6}}},
		{"one too many", func(c *contract.Contract) { RowOf(c, "LOG").Residuals = []string{"ANSWER-ACK", "ANSWER-API"} },
			[]audit.Finding{{Code: "A071", Severity: audit.Warning, Subject: "writer", Rows: []string{"LOG"}, Line: 6}}},
		{"no acknowledgement", func(c *contract.Contract) { c.Resources["LOG"].Config["no_ack"] = true },
			[]audit.Finding{{Code: "A071", Severity: audit.Warning, Subject: "writer", Rows: []string{"LOG"}, Line: 6}}},
		{"a forbidden holder", func(c *contract.Contract) { c.Invariants[0].Profiles = []string{"writer"} },
			[]audit.Finding{{Code: "T121", Severity: audit.Error, Subject: "writer", Entry: "app.main.log.>", Rows: []string{"LOG"}, Line: 6,
				Witness: "app.main.log.rest"}}},
		{"forbidden another class", func(c *contract.Contract) {
			c.Invariants[0].Profiles, c.Invariants[0].Classes = []string{"writer"}, []string{contract.DeputyAPI}
		}, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := DeputyContract(t)
			tt.edit(c)
			var got []audit.Finding
			for _, f := range JudgedContract(t, audit.Config{Contract: c, Space: "main"}).Findings {
				if IsDeputy(f.Code) {
					got = append(got, audit.Finding{Code: f.Code, Severity: f.Severity, Subject: f.Subject, Entry: f.Entry, Rows: f.Rows, Line: f.Line,
						Witness: f.Witness})
				}
			}
			if diff := cmp.Diff(tt.want, got, cmpopts.IgnoreUnexported(audit.Finding{})); diff != "" {
				t.Errorf("findings (-want +got):\n%s", diff)
			}
		})
	}
}

// If two rows produce one entry, only the row that gives a power must declare it. If the rows do not resolve, both must.
func TestGrantsThatDoNotResolve(t *testing.T) {
	for _, broken := range []bool{false, true} {
		c := DeputyContract(t)
		placed, err := grantee.NewContract(c, "", "main")
		Must(t, err)
		scope, set := Compiled(t, c, "writer", map[string]any{})
		set.Pub.Allow[0].Rows = []string{"LOG", "STATUS"}
		if broken {
			RowOf(c, "LOG").Op.Subject = Tmpl(t, "{undeclared}")
		}
		hits := checks.RunSet(placed.OfScope(grantee.Sample, inventory.Compiled(set), scope, nil))
		found := slices.ContainsFunc(hits, func(h checks.Hit) bool { return h.Code == "A070" })
		if found != broken || (len(placed.Problems) > 0) != broken {
			t.Errorf("broken %t: A070 %t, problems %v", broken, found, placed.Problems)
		}
	}
}
