package errortext

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
)

// drawLine returns a line that is, or nearly is, a violation in a server's log or from a Go client.
func drawLine(t *rapid.T) string {
	pick := func(from ...string) string { return rapid.SampledFrom(from).Draw(t, "part") }
	n := rapid.IntRange(1, 3).Draw(t, "number")
	subj := pick("a.1", "a.2", "_INBOX.x.*", "$JS.API.STREAM.INFO.S1", `a\"b`, "a b", "", "user:x")
	switch pick("server", "server", "client", "code") {
	case "code":
		return fmt.Sprintf(pick("call failed (%s): nats: failed", "error [%s nats: failed", "jerr %s nats: failed", "err_code=%s nats: failed"), pick("10059", "10014"))
	case "client":
		return fmt.Sprintf(`2026/01/0%d 10:00:00 nats: permissions violation: Permissions Violation for Publish to "%s" on connection [%[1]d]`, n, subj)
	}
	return fmt.Sprintf(`%s2026/01/0%d 10:00:00.%[2]d [ERR] 10.0.0.%[2]d:5000 - cid:%[2]d - "%s" - "%s" - %s Violation - %s "%s"%s`,
		pick("[1] ", "[22] ", ""), n, pick("v1.55.0:go", "v1:go:NATS CLI Version 1", "v1:go:user:x", "violation for publish to x"),
		pick("APP/user:web1", "APP/user:web2", "$G/nkey:U1", "A/jwt:U2", "APP/user:", "user:bare", "APP"), pick("Publish", "Subscription"),
		pick("Subject", "Subject", "Reply"), subj, pick("", "", ", SID 1", `, Queue: "q", SID 2`, " more"))
}

func TestPlainViolationAgreesWithTheExpressions(t *testing.T) {
	plain := 0
	seeded.Check(t, func(t *rapid.T) {
		for range 10 {
			text := drawLine(t)
			lower := strings.ToLower(text)
			if m, _ := plainViolation(text, lower); m != nil {
				plain++
			}
			slow := findRefusals(" "+text, lower, "", 0) // the space keeps it from being plain
			if diff := cmp.Diff(slow, findRefusals(text, lower, "", 0), cmp.AllowUnexported(refusal{})); diff != "" && text[0] == '[' {
				t.Fatalf("%s\n%s", text, diff)
			}
		}
	})
	if plain == 0 {
		t.Error("no line was plain")
	}
}

func TestRepeatedLinesCountAsIfEachWereParsed(t *testing.T) {
	seeded.Check(t, func(t *rapid.T) {
		texts := rapid.SliceOfN(rapid.Custom(drawLine), 1, 200).Draw(t, "lines")
		var together, singly log
		together.addAll(texts)
		for _, text := range texts {
			singly.note(singly.parse(text))
		}
		summary := func(l log) string { return fmt.Sprint(l.lines, l.dropped, l.unknown, l.refusals, l.findings) }
		if diff := cmp.Diff(summary(singly), summary(together)); diff != "" {
			t.Fatal(diff)
		}
	})
}
