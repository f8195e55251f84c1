//go:build integration

package inbox_test

import (
	"encoding/json"
	"strings"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/broker/aep/danger"
	"github.com/cotalctl/cotalctl/broker/aep/hooks"
	"github.com/cotalctl/cotalctl/broker/aep/inbox"
	"github.com/cotalctl/cotalctl/broker/aep/internal/change"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// reasons has a part of the sentence for each limit.
var reasons = map[string]string{
	"hidden": "may not see", "uncaptured": "without its text", "marks": "direction marks", "labels": "too many invisible",
	"shortened": "too long", "redacted": "may hide code", "encoding": "not valid UTF-8, or is nested too deeply",
	"incomplete": "not stored whole",
}

func denyOnly(t rig) {
	coder, onCall := t.as("coder", t.a), t.as("on-call", t.b)
	check := func(name, limit string, by user, r inbox.Request) {
		type result struct {
			Limit, Refusal           string
			Reason, MayDeny, MayMore bool
		}
		got := result{r.Limit, by.answer(r, ticked), strings.Contains(r.Why, reasons[limit]), r.May.Deny, r.May.Allow || r.May.Rule}
		if diff := cmp.Diff(result{Limit: limit, Refusal: limit, Reason: true, MayDeny: true}, got); diff != "" {
			t.Errorf("%s: %q: %s", name, r.Why, diff)
		}
	}
	tool := func(input string) object {
		return object{"tool_name": "mcp__db__run", "tool_input": json.RawMessage(input)}
	}
	const far = "\n1\n2\n3\n4\n"
	for name, c := range map[string]struct {
		limit string
		call  object
	}{
		"a long command":          {"shortened", bash("echo " + strings.Repeat("a", hooks.MaxCommand))},
		"a long input":            {"shortened", tool(`"` + strings.Repeat("a", hooks.MaxCommand) + `"`)},
		"a long file":             {"shortened", write(strings.Repeat("\n", change.MaxBytes/2))},
		"a long summary":          {"shortened", object{"tool_name": "Write", "tool_input": object{"file_path": "a", "content": "b", "c": strings.Repeat("d", 90<<10)}}},
		"a long folder":           {"shortened", inFolder(strings.Repeat("/a", 600), bash("ls"))},
		"code in a command":       {"redacted", bash("echo token=a;reboot")},
		"code in a file":          {"redacted", write("token=$(./x)")},
		"half a surrogate pair":   {"encoding", tool(`{"a": "\ud800"}`)},
		"deep nesting":            {"encoding", tool(strings.Repeat("[", aep.MaxDepth+1) + strings.Repeat("]", aep.MaxDepth+1))},
		"a mark in a command":     {"marks", bash("ls \u202ea")},
		"a mark in a file":        {"marks", write("a \u202eb")},
		"a mark outside the diff": {"marks", edit("\u202e"+far+"a", "\u202e"+far+"b")},
		"labels in a command":     {"labels", bash("echo " + strings.Repeat("sh\u043ep ", 501))},
		"labels in a file":        {"labels", write(strings.Repeat("a\u00a0", 501))},
	} {
		r, decision := onCall.raise(coder, "limits", c.call)
		check(name, c.limit, onCall, r)
		onCall.answer(r, deny)
		aeptest.Equal(t, name, "deny", <-decision)
	}

	blind := t.as("blind", t.b)
	r, _ := blind.raise(coder, "limits", bash("ls"))
	check("a login at metadata", "hidden", blind, r)

	t.space.Add("terse", "emitter", "emits: [{capture: metadata}]")
	r, _ = onCall.raise(t.as("terse", t.a), "uncaptured", bash("ls"))
	check("a request at metadata", "uncaptured", onCall, r)

	old := permission("ls", object{"cotalctl": object{"whole": false}})
	t.as("deployer", t.a).emit("", aep.Event{Type: "attention.requested", Session: "incomplete"}, old)
	check("a request of an earlier version", "incomplete", onCall, onCall.waiting("incomplete"))
}

func everyday(t rig) {
	coder, onCall := t.as("coder", t.a), t.as("on-call", t.b)
	indented, escapes := strings.Repeat("\t", 20)+"a", strings.Repeat(`\`, change.MaxBytes/2-100)
	for name, c := range map[string]struct {
		call  object
		tick  bool
		files string
	}{
		"a commit":     {bash("git commit -m \"$(cat <<'EOF'\nFix it\n\nCo-Authored-By: Ann <ann@example.com>\nEOF\n)\""), true, ""},
		"a new file":   {write(indented + "\r\n"), false, "Write /srv/shop/a|:" + indented + "␍\n"},
		"an edit":      {edit("a\nb", "a\nc"), false, "Edit /srv/shop/a|:a|removed:b|added:c"},
		"a token":      {edit("x", "const token = readToken();"), true, "Edit /srv/shop/a|removed:x|added:const token = [REDACTED:secret]"},
		"a patch":      {patch("*** Update File: a\n@@ f\n-x\n*** Add File: b\n+y"), false, "Edit a|gap:f|removed:x|Write b|:y"},
		"a deletion":   {patch("*** Delete File: a"), true, "Delete a"},
		"many escapes": {write(escapes), false, "Write /srv/shop/a|:" + escapes},
	} {
		r, decision := onCall.raise(coder, "everyday", c.call)
		if diff := cmp.Diff([]any{"", c.tick, c.files}, []any{r.Limit, r.Warning != nil, outline(r.Files)}); diff != "" {
			t.Errorf("%s: %.1000s", name, diff)
			continue
		}
		aeptest.Equal(t, name+": answer", "", onCall.answer(r, inbox.Answer{Option: "allow", Ticked: c.tick}))
		aeptest.Equal(t, name+": decision", "allow", <-decision)
	}
}

func outline(files []danger.FileChange) string {
	var parts []string
	for _, f := range files {
		parts = append(parts, f.Verb+" "+f.Path)
		for _, b := range f.Blocks {
			parts = append(parts, b.Kind+":"+plain(b.Text))
		}
	}
	return strings.Join(parts, "|")
}
