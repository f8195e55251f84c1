package login_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
)

// ruleCase presents a shape to a rule. A refusal's text must contain says.
type ruleCase struct{ shape, change, rule, want, says string }

func runRuleCases(t *testing.T, cases []ruleCase, later ...string) {
	for _, tt := range cases {
		t.Run(tt.shape, func(t *testing.T) {
			t.Parallel()
			g, err := present(t, portal(), tt.shape, tt.change, append([]string{tt.rule}, later...)...)
			if diff := cmp.Diff(tt.want, verdict(g, err)); diff != "" {
				t.Error(tt.rule, tt.change, diff, err)
			} else if err != nil && !strings.Contains(err.Error(), tt.says) {
				t.Errorf("%s: got %v, want it to say %q", tt.rule, err, tt.says)
			}
		})
	}
}

const (
	entraGroup = "7f20c9d4-1b58-4e3a-a6f7-92d0c3b8e514"
	inTeams    = "profile: member, params: {user: u, teams: '{groups}'}"
	inEncoded  = "profile: member, params: {user: u, teams: '{groups|token}'}"
)

func TestWithheldClaimIsNotAbsent(t *testing.T) {
	t.Parallel()
	const (
		banned   = "when: {groups: {has: " + entraGroup + "}}, refuse: true"
		byNames  = "withheld claim groups, and sends _claim_names"
		byFlag   = "withheld claim groups, and sends hasgroups"
		fallback = "web.other"
		bad      = login.BadClaim
	)
	cases := []ruleCase{
		{"entra-v1", "", banned, login.ByRule, "R0"},
		{"entra-v2", "", banned, login.ByRule, "R0"},
		{"entra-v2", `"groups": ["another"]`, banned, fallback, ""},
		{"entra-app", "", banned, fallback, ""},
		{"entra-app", `"hasgroups": false`, banned, fallback, ""},
		{"entra-app", `"hasgroups": "true"`, banned, bad, byFlag},
		{"entra-app", `"_claim_names": "groups"`, banned, bad, byNames},
		{"entra-app", `"_claim_names": {"wids": "src1"}`, banned, fallback, ""},
		{"entra-app", "", guestIf("groups: {is: absent}"), "guest", ""},
		{"entra-v2", "", guestIf("groups: {is: absent}"), fallback, ""},
		{"entra-v2", "", guestIf("groups: {has: " + entraGroup + "}"), "guest", ""},
		{"entra-v2", "", inTeams, "member.u in [" + entraGroup + "]", ""},
		{"entra-app", "", inTeams, bad, "claim groups is missing"},

		{"distributed", "", "when: {teams: {has: gone}}, refuse: true", bad, "withheld claim teams"},
		{"distributed", "", guestIf("clearance.level: {is: absent}"), bad, "withheld claim clearance.level"},
		{"distributed", "", guestIf("groups: {is: absent}"), "guest", ""},
		{"distributed", "", "profile: guest" + mustRow("c.{clearance|token}"), bad, "withheld claim clearance"},
		{"distributed", "", "profile: guest, must: [{resource: people, key: k, where: {f: '{clearance}'}}]", bad, "withheld claim clearance"},
		{"distributed", `"clearance": "high"`, "profile: guest" + mustRow("c.{clearance|token}"), "guest if c.high", ""},
	}
	for shape, says := range map[string]string{"entra-overage": byNames, "entra-hasgroups": byFlag} {
		for _, rule := range []string{
			banned, guestIf("groups: {is: absent}"), guestIf("groups: {is: present}"), guestIf("groups: {has: a}"), guestIf("groups: {word: a}"),
			inTeams, inEncoded,
		} {
			cases = append(cases, ruleCase{shape, "", rule, bad, says})
		}
		cases = append(cases,
			ruleCase{shape, "", guestIf("oid: {is: present}"), "guest", ""},
			ruleCase{shape, "", guestIf("department: {is: absent}"), "guest", ""},
			ruleCase{shape, "", "when: {groups: {has: a}, tid: another}, refuse: true", fallback, ""},
			ruleCase{shape, `"groups": ["` + entraGroup + `"]`, banned, login.ByRule, "R0"})
	}
	runRuleCases(t, cases, webAs("other"))
}

func TestRefusalDoesNotQuoteTheSourceOfAClaim(t *testing.T) {
	t.Parallel()
	_, err := present(t, portal(), "distributed", "", guestIf("teams: {has: a}"))
	if err == nil || !strings.Contains(err.Error(), "withheld") || strings.Contains(err.Error(), "made-up-4471") {
		t.Errorf("got %v, want a refusal without the source's access token", err)
	}
}

func TestWordOfAScope(t *testing.T) {
	t.Parallel()
	const none, bad = login.NoRule, login.BadClaim
	runRuleCases(t, []ruleCase{
		{"auth0-user", "", guestIf("scope: {word: 'read:orders'}"), "guest", ""},
		{"auth0-user", "", guestIf("scope: {word: openid}"), "guest", ""},
		{"auth0-user", "", guestIf("scope: {word: read}"), none, ""},
		{"auth0-user", "", guestIf("scope: {word: OpenID}"), none, ""},
		{"auth0-user", "", guestIf("scope: {has: openid}"), bad, "must be a list"},
		{"auth0-machine", "", guestIf("scope: {word: 'export:orders'}"), "guest", ""},
		{"auth0-machine", "", guestIf("scope: {word: 'read:orders'}"), none, ""},
		{"keycloak", "", guestIf("scope: {word: profile}"), "guest", ""},
		{"keycloak", `"scope": "openid\tprofile a,profile"`, guestIf("scope: {word: profile}"), none, ""},
		{"keycloak", `"scope": ""`, guestIf("scope: {word: profile}"), none, ""},
		{"keycloak", `"scope": 7`, guestIf("scope: {word: profile}"), bad, "the number 7"},
		{"keycloak", "", "when: {scope: {word: profile}}, refuse: true", login.ByRule, ""},
		{"entra-v1", "", guestIf("scp: {word: orders.write}"), "guest", ""},
		{"entra-v2", "", guestIf("scp: {word: orders.read}"), "guest", ""},
		{"entra-v2", "", guestIf("scp: {word: orders.write}"), none, ""},
		{"entra-app", "", guestIf("scp: {word: orders.read}"), none, ""},
		{"okta-access", "", guestIf("scp: {word: orders.read}"), "guest", ""},
		{"okta-access", `"scp": ["openid orders.read"]`, guestIf("scp: {word: orders.read}"), none, ""},
		{"okta-access", `"scp": ["orders.read", 1]`, guestIf("scp: {word: orders.read}"), bad, "the number 1"},
		{"okta-machine", "", guestIf("scp: {word: orders.export}"), "guest", ""},
		{"okta-machine", "", guestIf("scp: {word: orders}"), none, ""},
	})
}

func TestClaimsOfProviders(t *testing.T) {
	t.Parallel()
	const none, bad = login.NoRule, login.BadClaim
	const github = "when: {repository_owner_id: '59320148'}, profile: web, params: {user: '{repository_id}'}"
	const gitlab = "when: {namespace_id: '88104527', ref_protected: 'true'}, profile: web, params: {user: '{project_id}'}"
	runRuleCases(t, []ruleCase{
		{"entra-v1", "", webAs("{oid}"), "web.c41f8a6e-2d07-4b95-b3ce-70a9e5d1f284", ""},
		{"entra-v2", "", webAs("{oid}"), "web.c41f8a6e-2d07-4b95-b3ce-70a9e5d1f284", ""},
		{"entra-v2", `"iss": "https://login.microsoftonline.com/another/v2.0"`, webAs("{oid}"), identity.UnknownIssuer, ""},
		{"entra-app", "", guestIf("roles: {has: Orders.Export}"), "guest", ""},
		{"okta-id", "", inEncoded, "member.u in [h_xda2e5dc515b188dcac1afa88c93f859834ad57dfd9215 clerks]", ""},
		{"okta-access", "", webAs("{uid}"), "web.00u3fk8rwpB6nYx2q5d7", ""},
		{"okta-access", "", webAs("{ver|token}"), bad, "must be a string or a list of strings"},
		{"okta-access", "", "profile: guest" + mustRow("user.{sub}"), bad, "without dots"},
		{"okta-machine", "", webAs("{uid|token}"), bad, "claim uid is missing"},
		{"okta-id", "", "profile: guest" + mustRow("user.{sub}"), "guest if user.00u3fk8rwpB6nYx2q5d7", ""},
		{"auth0-user", "", "profile: guest" + mustRow("user.{sub}"), bad, "of a required entry must be"},
		{"auth0-user", "", guestIf("'[https://shop.example/roles]': {has: clerk}"), "guest", ""},
		{"auth0-user", `"iss": "https://shop.eu.auth0.example"`, "profile: guest", identity.UnknownIssuer, ""},
		{"google-workspace", "", guestIf("hd: shop.example"), "guest", ""},
		{"google-private", "", guestIf("hd: shop.example"), none, ""},
		{"google-service", "", guestIf("hd: shop.example"), none, ""},
		{"keycloak", "", guestIf("resource_access.nats.roles: {has: reader}"), "guest", ""},
		{"keycloak", `"aud": "account"`, "profile: guest", identity.WrongAudience, ""},
		{"keycloak", "", inTeams, bad, "teams"},
		{"keycloak", `"groups": ["stores/north", "a.*"]`, inEncoded, "member.u in [stores_2fnorth a_2e_2a]", ""},
		{"keycloak", `"groups": ["a", 1]`, inEncoded, bad, "must be a string or a list of strings"},
		{"keycloak", `"groups": ["a", null]`, inEncoded, bad, "null"},
		{"keycloak", `"groups": ["a", ""]`, inEncoded, bad, "teams"},
		{"keycloak", `"groups": ` + many(login.DefaultMaxItems+1), inEncoded, bad, "at most 16 items"},
		{"dex", "", webAs("{federated_claims.connector_id}-{email|token}"), "web.ldap-mira_40shop_2eexample", ""},
		{"github", "", github, "web.812640377", ""},
		{"github", `"repository_owner_id": "1"`, github, none, ""},
		{"github-enterprise", "", github, "web.990315264", ""},
		{"gitlab-ci", "", gitlab, "web.61937402", ""},
		{"gitlab-ci", `"ref_protected": "false"`, gitlab, none, ""},
		{"gitlab-user", "", gitlab, none, ""},
		{"gitlab-user", "", guestIf("groups_direct: {has: harbor-shop/backend}"), "guest", ""},
		{"kubernetes", "", webAs("{namespace}-{serviceaccount}"), bad, "without dots"},
		{"kubernetes", "", webAs("{namespace}-{serviceaccount|token}"), "web.orders-exporter_2ev2", ""},
		{"kubernetes", "", webAs("{[kubernetes.io].serviceaccount.name|token}"), "web.exporter_2ev2", ""},
	})
}
