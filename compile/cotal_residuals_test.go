package compile_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// residualRule derives a residual from a publish grant's subject, regardless of what the row declares.
type residualRule struct {
	ids  []string
	what string
	hit  func(p subject.Pattern, by capture) bool
}

// capture describes how streams treat messages published on a pattern.
type capture struct {
	acked bool // some are stored and acknowledged
	grows bool // more than one can be stored, so the publisher can fill the stream
}

func overlapping(families ...subject.Pattern) func(subject.Pattern, capture) bool {
	return func(p subject.Pattern, _ capture) bool {
		return slices.ContainsFunc(families, func(f subject.Pattern) bool { return subject.Overlaps(p, f) })
	}
}

func wild(p subject.Pattern) bool { return strings.ContainsAny(string(p), "*>") }

var residualRules = []residualRule{
	{[]string{"REDIRECT-ACK", "HEADER-ORACLE"}, "publishes what a stream captures and acknowledges",
		func(_ subject.Pattern, by capture) bool { return by.acked }},
	{[]string{"EXHAUST"}, "publishes what a stream captures, without a bound", func(_ subject.Pattern, by capture) bool { return by.grows }},
	{[]string{"JUNK-TOKEN"}, "publishes what a stream captures, with a wildcard",
		func(p subject.Pattern, by capture) bool { return by.acked && wild(p) }},
	{[]string{"EXHAUST", "REDIRECT-STORED"}, "creates consumers",
		overlapping("$JS.API.CONSUMER.CREATE.>", "$JS.API.CONSUMER.DURABLE.CREATE.>")},
	{[]string{"REDIRECT-STATUS"}, "pulls", overlapping("$JS.API.CONSUMER.MSG.NEXT.>", "$JS.ACK.>")},
	{[]string{"REDIRECT-STORED-GET"}, "gets directly", overlapping("$JS.API.DIRECT.GET.>")},
	{[]string{"BODY-READ"}, "gets by body", overlapping("$JS.API.STREAM.MSG.GET.>")},
	{[]string{"REDIRECT-API"}, "is answered with JSON by the JetStream API", answeredByJSON},
	{[]string{"REDIRECT-SYS"}, "asks the system account", overlapping("$SYS.REQ.>")},
	{[]string{"CLAIMS-SPREAD"}, "is answered with an account's JWT", overlapping("$SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP")},
}

// answeredByJSON reports whether a request gets a JSON reply. Pulls and direct gets never do, even on errors (measured on 2.15.3).
func answeredByJSON(p subject.Pattern, _ capture) bool {
	return subject.Overlaps(p, "$JS.API.>") && !subject.Covers("$JS.API.CONSUMER.MSG.NEXT.>", p) && !subject.Covers("$JS.API.DIRECT.GET.>", p)
}

// TestRowsNameTheirResiduals derives from every compiled sample what a compromised holder could do. Each row must declare exactly those
// residuals.
func TestRowsNameTheirResiduals(t *testing.T) {
	t.Parallel()
	c := embedded(t)
	rows := map[string]*contract.Row{}
	for _, row := range c.Rows {
		rows[row.ID] = row
		if !row.Deny && row.Op.Kind != contract.OpShare && len(row.Residuals) == 0 {
			t.Errorf("%s: row %s: no residual, want what a compromised holder can do", row.Pos, row.ID)
		}
	}
	need := map[string]map[string]string{} // for each row and residual, the grant that has the residual, and why
	reached := map[string]bool{}           // rows for kinds that an overlay adds have no grant here
	grants := 0
	for _, topology := range c.Topologies {
		eachGrant(t, c, topology, func(account string, g compile.Grant) {
			if g.Deny || g.Dir != compile.Pub {
				return
			}
			grants++
			for _, row := range g.Rows {
				reached[row] = true
			}
			by := capturing(t, c, topology, account, g.Entry.Pattern)
			for _, r := range residualRules {
				for _, id := range r.ids {
					if r.hit(g.Entry.Pattern, by) {
						for _, row := range g.Rows {
							set(need, row, id, string(g.Entry.Pattern)+" "+r.what)
						}
					}
				}
			}
		})
	}
	if grants < 1000 {
		t.Errorf("looked at %d publish grants, want at least 1000", grants)
	}
	ruled := map[string]bool{}
	for _, r := range residualRules {
		for _, id := range r.ids {
			ruled[id] = true
		}
	}
	for _, id := range sorted.Keys(rows) {
		row := rows[id]
		for _, want := range sorted.Keys(need[id]) {
			if !slices.Contains(row.Residuals, want) {
				t.Errorf("%s: row %s: lacks residual %s: %s", row.Pos, id, want, need[id][want])
			}
		}
		for _, has := range row.Residuals {
			if reached[id] && ruled[has] && need[id][has] == "" {
				t.Errorf("%s: row %s: residual %s, but no sample of it has a grant like that", row.Pos, id, has)
			}
		}
	}
	t.Logf("%d rows, %d publish grants", len(rows), grants)
}

func set(m map[string]map[string]string, a, b, v string) {
	if m[a] == nil {
		m[a] = map[string]string{}
	}
	if m[a][b] == "" {
		m[a][b] = v
	}
}

// eachGrant resolves every sample of every profile in every account that it has rows in.
func eachGrant(t *testing.T, c *contract.Contract, topology *contract.Topology, visit func(account string, g compile.Grant)) {
	t.Helper()
	for _, p := range sorted.Values(c.Profiles) {
		for _, sample := range compile.Samples(c, p, "main", 0) {
			s, err := compile.NewScope(c, topology, p, sample.Input)
			if err != nil {
				t.Fatalf("%s %s: %v", p.Name, sample.Name, err)
			}
			for _, account := range compile.Accounts(c, topology, p) {
				grants, err := compile.Resolve(s, account)
				if err != nil {
					t.Fatalf("%s %s: %v", p.Name, sample.Name, err)
				}
				for _, g := range grants {
					visit(account, g)
				}
			}
		}
	}
}

// capturing returns how the account's streams and buckets treat messages published on the pattern.
func capturing(t *testing.T, c *contract.Contract, topology *contract.Topology, account string, p subject.Pattern) capture {
	t.Helper()
	s, err := compile.NewScope(c, topology, nil, compile.Input{Values: map[string]any{"space": "main"}})
	if err != nil {
		t.Fatal(err)
	}
	var by capture
	for _, r := range sorted.Values(c.Resources) {
		if topology.Account(r.ID, r.Home) != account || r.Config["no_ack"] == true {
			continue
		}
		for _, f := range stored(t, s, r) {
			if subject.Overlaps(p, f) {
				by.acked = true
				by.grows = by.grows || wild(p) || r.Config["max_msgs_per_subject"] != int64(1)
			}
		}
	}
	return by
}

// stored returns the subjects that a resource stores.
func stored(t *testing.T, s *compile.Scope, r *contract.Resource) []subject.Pattern {
	t.Helper()
	if r.Bucket {
		name, err := s.BucketName(r.ID)
		if err != nil {
			t.Fatal(err)
		}
		return []subject.Pattern{subject.Pattern("$KV." + name + ".>")}
	}
	var out []subject.Pattern
	for _, tmpl := range r.Subjects {
		text, err := s.Text(tmpl)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, subject.Pattern(text))
	}
	return out
}

// TestSystemAnswersAreRedirected demonstrates REDIRECT-SYS: the reply to a system request goes to any subject of the system account, even
// one that the requester may not publish or subscribe to.
func TestSystemAnswersAreRedirected(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	event := "$SYS.ACCOUNT." + s.Account.PublicKey() + ".DISCONNECT"
	observer := s.Raw(t, s.System.User(t, jwt.Permissions{}))
	observer.Do(natstest.SubOp(event, "", "1"))
	asker := s.Raw(t, s.System.User(t, jwt.Permissions{Pub: jwt.Permission{Allow: jwt.StringList{"$SYS.REQ.USER.INFO"}},
		Sub: jwt.Permission{Allow: jwt.StringList{"_INBOX_x.>"}}}))
	replies := asker.Do(natstest.PubOp(event, "", "{}"), natstest.PubOp("$SYS.REQ.USER.INFO", event, ""))
	if len(replies[0].Errs) == 0 {
		t.Error("the asker may publish the event itself: the test shows nothing")
	}
	if len(replies[1].Errs) > 0 {
		t.Fatalf("the request: got %v, want it admitted", replies[1].Errs)
	}
	msg := observer.Await()
	if len(msg.Msgs) != 1 || !strings.Contains(msg.Msgs[0].Data, `"permissions"`) {
		t.Errorf("on %s: got %+v, want the answer to USER.INFO", event, msg)
	}
}
