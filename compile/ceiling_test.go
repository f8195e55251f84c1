package compile_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/matrix"
)

func ceilingPolicy(t *testing.T, atMost, lines string) *contract.Contract {
	t.Helper()
	c, err := matrix.ParsePolicy("policy.yaml", []byte("policy: shop\nprofiles:\n  app: {inbox: shared, at_most: {"+atMost+"}, "+lines+"}\n"))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func ceilingTemplate(c *contract.Contract) (*compile.Template, error) {
	return compile.NewTemplate(c, c.Topologies[0], c.Profiles["app"], compile.Input{Values: map[string]any{"space": c.Name}}, "")
}

// underAtMost compiles a profile, and checks that its template has the same permissions.
func underAtMost(t *testing.T, atMost, lines string) jwt.Permissions {
	t.Helper()
	c := ceilingPolicy(t, atMost, lines)
	direct := policyGrants(t, c, "app")
	scoped, err := ceilingTemplate(c)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(direct, scoped.Set.JWT(), cmpopts.SortSlices(strings.Compare)); diff != "" {
		t.Errorf("the template differs (-Compile +template):\n%s", diff)
	}
	return direct
}

// allowsAndDenies returns the sorted allows, and then the sorted denies, each after a "!".
func allowsAndDenies(p jwt.Permission) string {
	entries := slices.Sorted(slices.Values(p.Allow))
	for _, deny := range slices.Sorted(slices.Values(p.Deny)) {
		entries = append(entries, "!"+deny)
	}
	return strings.Join(entries, ", ")
}

func TestCeilingPublish(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ name, atMost, lines, want string }{
		{"open ceiling", "", "publish: a.>", "$SYS.REQ.USER.INFO, a.>"},
		{"narrower line", "allow: [a.>]", "publish: a.b", "a.b"},
		{"narrower ceiling", "allow: [a.17.>]", "publish: a.>", "a.17.>"},
		{"crossing wildcards", "allow: [a.17.>]", "publish: a.*.b", "a.17.b"},
		{"several parts", "allow: [a.b, a.c.*, b.>]", "use: {publish: a.>}", "a.b, a.c.*"},
		{"nothing in common", "allow: [b.>]", "publish: a.>", "!>"},
		{"other length", "allow: [a.*]", "publish: [a, a.b.c]", "!>"},
		{"deny inside", "allow: [a.>], deny: [a.secret]", "publish: a.*", "a.*, !a.secret"},
		{"deny of a whole line", "allow: [a.>], deny: [a.b.>]", "publish: [a.b.c, a.c]", "a.c, !a.b.>"},
		{"only denies", "deny: [$SYS.>]", "publish: a.b", "a.b, !$SYS.>"},
		{"keys of a bucket", "allow: [$KV.*.a.>]", "use: {bucket: b, do: write}", "$KV.b.a.>"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := underAtMost(t, "publish: {"+tt.atMost+"}", tt.lines)
			if diff := cmp.Diff(tt.want, allowsAndDenies(got.Pub)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestCeilingSubscribe(t *testing.T) {
	t.Parallel()
	const queued = "{subject: a.>, queue: q}"
	for _, tt := range []struct{ name, atMost, line, want string }{
		{"open ceiling", "", "a.>", "_INBOX.>, a.>"},
		{"inbox", "allow: [_INBOX.x.>, a.b]", "a.>", "_INBOX.x.>, a.b"},
		{"final * of the ceiling stays open", "allow: [a.*]", "a.>", "a.*"},
		{"final * of a line is closed", "allow: [a.>]", "a.*", "a.*, !a.*.>"},
		{"final * admits no longer text", "allow: [a.*]", "a.b.c", "!>"},
		{"queue of the ceiling", "allow: [a.b q]", "a.>", "a.b q"},
		{"queue of a line", "allow: [a.b]", queued, "a.b q"},
		{"same queue", "allow: [a.b q]", queued, "a.b q"},
		{"other queue", "allow: [a.b r]", queued, "!>"},
		{"wildcard queue", "allow: [a.b *]", queued, "a.b q"},
		{"queue beside a plain entry", "allow: [a.>, a.b r]", "a.>", "a.>, a.b r"},
		{"subject reserved for another queue", "allow: [a.>, a.b r]", queued, "a.> q, !a.b q"},
		{"subject reserved for both queues", "allow: [a.>, a.> q, a.> r]", queued, "a.> q"},
		{"deny", "allow: [a.>], deny: [a.secret]", "a.>", "a.>, !a.secret"},
		{"deny of a queue", "allow: [a.>], deny: [a.> q]", "a.b", "a.b, !a.> q"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := underAtMost(t, "subscribe: {"+tt.atMost+"}", "subscribe: "+tt.line)
			if diff := cmp.Diff(tt.want, allowsAndDenies(got.Sub)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestCeilingResponses(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		atMost, publish string
		want            *jwt.ResponsePermission
	}{
		{"publish: {allow: [a.>]}", "a.b", nil},
		{"publish: {allow: [a.>]}, allow_responses: true", "a.b", &jwt.ResponsePermission{}},
		{"publish: {allow: [a.>]}, allow_responses: {max: 5, expires: 1m}", "a.b", &jwt.ResponsePermission{MaxMsgs: 5, Expires: time.Minute}},
		{"publish: {allow: [a.>]}, allow_responses: {max: -1, expires: never}", "a.b", &jwt.ResponsePermission{MaxMsgs: -1, Expires: -1}},
		{"allow_responses: true", "!>", &jwt.ResponsePermission{}}, // with it, a missing list allows nothing
	} {
		t.Run(tt.atMost, func(t *testing.T) {
			got := underAtMost(t, tt.atMost, "publish: a.b")
			if diff := cmp.Diff([]any{tt.publish, tt.want}, []any{allowsAndDenies(got.Pub), got.Resp}); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestCeilingWithBracesHasNoTemplate(t *testing.T) {
	t.Parallel()
	_, err := ceilingTemplate(ceilingPolicy(t, `publish: {allow: ["a.{{name()}}"]}`, "publish: a.>"))
	if err == nil || !strings.Contains(err.Error(), "double braces") {
		t.Errorf("got %v, want a refusal of the braces", err)
	}
}
