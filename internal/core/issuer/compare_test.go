package issuer

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/matrix"
)

const loginsText = `logins: shop
issuers: {sso: {oidc: "https://sso.example.com", audience: nats}}
rules:
- {id: A, issuer: sso, when: {level: 1}, profile: web}
- {id: B, issuer: sso, refuse: true}
`

func policyWith(profile string) Version {
	return Version{Contract: must.Get(matrix.ParsePolicy("shop.yaml", []byte("policy: shop\nprofiles: {web: {"+profile+"}}\n")))}
}

func kindsOf(found []Finding) (kinds []Kind) {
	return append(kinds, slice.Map(found, func(f Finding) Kind { return f.Kind })...)
}

func TestCompare(t *testing.T) {
	const day = 24 * 60 * 60
	logins := must.Get(ReadLogins("logins.yaml", []byte(loginsText)))
	want := Expected{Version: policyWith("publish: a"), Logins: &logins, Keys: "k", Now: time.Unix(100*day, 0), admitting: []string{"B"}}
	var taker census.Connection
	must.OK(json.Unmarshal([]byte(`{"name": "cotalctl callout", "subscriptions_list_detail": [{"subject": "$SYS.REQ.USER.AUTH"}]}`), &taker))
	report := func(edit func(*Report)) string {
		r := Report{Profiles: map[string]string{"web": want.Digest("web")}, Logins: logins, Keys: "k"}
		edit(&r)
		return r.Name()
	}
	needing := func(n Need) string { return report(func(r *Report) { r.Needs = []Need{n} }) }
	refusing := func(rule RefusingRule) string { return report(func(r *Report) { r.Refusing = []RefusingRule{rule} }) }
	current := report(func(*Report) {})
	released, _, _ := strings.Cut(current, " "+reportMark)
	for name, c := range map[string]struct {
		beacon string
		want   []Kind
	}{
		"current":                {current, nil},
		"version 1.0":            {released, []Kind{Unchecked}},
		"no beacon":              {"", []Kind{Unchecked}},
		"profile":                {report(func(r *Report) { r.Profiles["web"] = "0" }), []Kind{Lags}},
		"rules":                  {report(func(r *Report) { r.Logins.Rules = "0" }), []Kind{Lags}},
		"revoked":                {report(func(r *Report) { r.Logins.Items, r.Logins.Names = "0", "0" }), []Kind{Lags}},
		"trust":                  {report(func(r *Report) { r.Logins.Trust = "0" }), []Kind{Lags}},
		"reload":                 {report(func(r *Report) { r.Reload = strings.Repeat("a=b ", 5000) }), []Kind{Lags}},
		"keys":                   {report(func(r *Report) { r.Keys = "0" }), []Kind{Down}},
		"herd":                   {report(func(r *Report) { r.Herd = true }), []Kind{Down}},
		"version 1.1":            {report(func(r *Report) { r.Logins.Names = "" }), []Kind{Unchecked}},
		"closed rule":            {refusing(RefusingRule{ID: "A", Closed: true, Certain: true, Why: strings.Repeat("a", 5000)}), []Kind{Down}},
		"rule that has admitted": {refusing(RefusingRule{ID: "B", Closed: true}), []Kind{Down}},
		"rule without a sample":  {refusing(RefusingRule{ID: "A", Closed: true}), []Kind{Unchecked}},
		"narrow rule":            {refusing(RefusingRule{ID: "A", Certain: true}), []Kind{Advice}},
		"issuer gone":            {report(func(r *Report) { r.Guessed = "web.a at issuer sso" }), []Kind{Advice}},
		"no keys of a provider":  {needing(Need{Provider: "sso", Down: true}), []Kind{Down}},
		"cached keys":            {needing(Need{Provider: "sso", Error: "refused"}), []Kind{Advice}},
		"reader at half time":    {needing(Need{From: 85 * day, Until: 115 * day}), nil},
		"reader overdue":         {needing(Need{From: 75 * day, Until: 105 * day}), []Kind{Advice}},
		"reader on its last day": {needing(Need{From: 71 * day, Until: 101 * day}), []Kind{Down}},
	} {
		conns := []census.Connection{taker, {Client: current}, taker, {Client: c.beacon}}
		if diff := cmp.Diff(c.want, kindsOf(want.Compare(conns).Findings)); diff != "" || len(c.beacon) > 2000 {
			t.Errorf("%s, in %d bytes (-want +got):\n%s", name, len(c.beacon), diff)
		}
	}
	replica := report(func(r *Report) { r.Logins.Items, r.Logins.Names = "0", "0" })
	want.Logins = nil
	got := want.Compare([]census.Connection{taker, {Client: current}, taker, {Client: replica}})
	if diff := cmp.Diff([]Kind{Lags, Unchecked}, kindsOf(got.Findings)); diff != "" {
		t.Errorf("without the logins file (-want +got):\n%s", diff)
	}
}

func TestInstanceWithoutAnIdentity(t *testing.T) {
	const entry = "profile: web, must: [{resource: logins, key: a}]"
	required := strings.Replace(loginsText, "profile: web", entry, 1)
	then := must.Get(ReadLogins("logins.yaml", []byte(required)))
	line := "revoked: [" + then.Bind("web.a", Identity{Issuer: "sso", Subject: "a"}, []string{"logins:a"}).String() + "]\n"
	for text, want := range map[string][]Kind{
		required: {Advice},
		strings.Replace(required, "id: A", "id: C", 1):   {Advice},
		strings.Replace(required, "key: a", "key: b", 1): {Down},
		loginsText: {Down},
	} {
		here := must.Get(ReadLogins("logins.yaml", []byte(text+line)))
		c := comparison{Expected: Expected{Logins: &here}}
		in := instance{Report: Report{Logins: must.Get(ReadLogins("logins.yaml", []byte(text)))}, whole: true}
		c.compareFiles(in)
		c.compareIdentities(in)
		if diff := cmp.Diff(want, kindsOf(c.Findings)); diff != "" || c.Lacking != 1 {
			t.Errorf("%s(-want +got):\n%s", text, diff)
		}
	}
}

func TestWhatCountsInALoginsFile(t *testing.T) {
	base := must.Get(ReadLogins("logins.yaml", []byte(loginsText)))
	for _, c := range []struct {
		from, to string
		counts   bool
	}{
		{"\n", " # a comment\r\n", false},
		{"id: A, issuer: sso", `issuer: "sso", id: A`, false},
		{"rules:", "contract: /etc/shop.yaml\nrules:", false},
		{"level: 1", "level: 2", true},
		{"level: 1", `level: "1"`, true},
		{"audience: nats", "audience: other", true},
		{"rules:", "reader: other\nrules:", true},
	} {
		got := must.Get(ReadLogins("other.yaml", []byte(strings.ReplaceAll(loginsText, c.from, c.to))))
		if (got.Rules != base.Rules) != c.counts {
			t.Errorf("%q for %q: want the digest to change: %t", c.to, c.from, c.counts)
		}
	}
}

func TestSessions(t *testing.T) {
	logins := must.Get(ReadLogins("logins.yaml", []byte(loginsText+"revoked: [web.gone]\n")))
	now := policyWith("publish: [a, b], max_payload: 100")
	less := policyWith("publish: a, max_payload: 50")
	more := policyWith("publish: [a, b, c], max_payload: 100")
	larger := policyWith("publish: [a, b]")
	want := Expected{Version: now, Logins: &logins, Earlier: func() []Version { return []Version{less, more, larger} }}
	rule := logins.ByRule["A"]
	for _, c := range []struct {
		name, tag string
		want      []Kind
	}{
		{"web.current", Tag(now.Digest("web"), rule), nil},
		{"web.less", Tag(less.Digest("web"), rule), nil},
		{"web.more", Tag(more.Digest("web"), rule), []Kind{Advice}},
		{"web.larger", Tag(larger.Digest("web"), rule), []Kind{Advice}},
		{"web.unknown", Tag("0", rule), []Kind{Advice}},
		{"web.rule", Tag(now.Digest("web"), "0"), []Kind{Advice}},
		{"web.gone", Tag(now.Digest("web"), rule), []Kind{Down}},
	} {
		got := want.Sessions([]census.Connection{{User: c.name, Tags: []string{"profile:web", c.tag}}}, nil)
		if diff := cmp.Diff(c.want, kindsOf(got)); diff != "" || got != nil && !strings.Contains(got[0].Text, c.name) {
			t.Errorf("%s: got %v (-want +got):\n%s", c.name, got, diff)
		}
	}
}
