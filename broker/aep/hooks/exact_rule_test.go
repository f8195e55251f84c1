package hooks

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/broker/aep/danger"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/rules"
	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// The texts of one row are easily confused: redaction, unquoting or splitting into words makes several of them equal.
var (
	alikePrograms  = [][]string{{"make test", "make  test", " make test", "make 'test'"}, {"go test", "go\ttest"}, {"ls", `\ls`, "'ls'"}}
	alikeArguments = [][]string{
		{"", " ", "\n", " deploy", " ''", " # a"},
		{" a b", "  a b", " a\tb", " 'a b'", ` "a" b`, ` a\ b`, " a \\\nb"},
		{" /home/ann/a", " /home/bob/a", " ~/a", " /Users/ann/a", " /root/a"},
		{" '/home/ann'", " '/home/bob'", " '~'"},
		{" -I/home/ann /home/ann", " -I~ /home/ann", " -I/home/ann ~", " -I/home/bob /home/bob"},
		{" é", " e\u0301", " É"},
	}
	secretArguments = []string{" token=a", " token=b", " token=[REDACTED:secret]", " ann@example.com", " bob@example.com"}
	alikeFolders    = [][]string{
		{"/home/ann/shop", "/home/bob/shop", "~/shop", "/Users/ann/shop", "/root/shop"},
		{"/home/ann", "/home/bob", "~", ""},
		{"/srv/shop", "/srv/shop/", "/srv/Shop", "/srv/shop ", "/srv/shop/a", ""},
		{"/srv/ann@example.com", "/srv/bob@example.com", "/srv/[REDACTED:pii]"},
		{"/srv/token=a", "/srv/token=b"},
	}
	alikeParties = []string{"coder", "coder2", "Coder"}
	alikeHosts   = []string{"build-7", "build-70", "Build-7", "build 7", "build/7"}
)

// original is a permission request before redaction.
type original struct{ Command, Folder, Party, Host, Home string }

// redact returns what the receiver matches against rules. ok is false if the receiver asks a person without looking for a rule.
func (o original) redact(t *rapid.T) (q rules.Request, ok bool) {
	body, _ := json.Marshal(object{"hook_event_name": "PermissionRequest", "session_id": "s", "cwd": o.Folder, "tool_name": "Bash",
		"tool_input": object{"command": o.Command}})
	h, err := parseHook(ClaudeCode, body)
	if err != nil {
		t.Fatal(err)
	}
	s := capture{aep.Redacted, aep.Redactor{Homes: Options{Home: o.Home}.homes(o.Folder)}}.show(h, danger.List{})
	return rules.Request{Owner: o.Party, Session: "s", Host: identifier(o.Host), Cwd: s.cwd, CwdDigest: s.cwdDigest,
		Command: s.prompt, CommandDigest: s.commandDigest, Shell: s.shell, Whole: s.lacks == ""}, s.hides == ""
}

func (o original) approvedBy(t *rapid.T, rule rules.Rule) bool {
	q, ok := o.redact(t)
	return ok && rule.Covers(q, danger.List{}.Judge(danger.Request{Text: q.Command, Shell: q.Shell, Cwd: q.Cwd}))
}

func TestExactRuleApprovesOnlyItsRequest(t *testing.T) {
	made, shownAlike := 0, 0
	seeded.Check(t, func(t *rapid.T) {
		pick := func(name string, texts []string) string { return rapid.SampledFrom(texts).Draw(t, name) }
		rows := append([][]string{rapid.SampledFrom(alikePrograms).Draw(t, "programs")},
			rapid.SliceOfN(rapid.SampledFrom(alikeArguments), 1, 2).Draw(t, "arguments")...)
		var pieces []string
		for _, row := range rows {
			pieces = append(pieces, pick("piece", row))
		}
		o := original{strings.Join(pieces, ""), pick("folder", slices.Concat(alikeFolders...)), pick("party", alikeParties),
			pick("host", alikeHosts), pick("home", []string{"", "/home/ann"})}
		q, _ := o.redact(t)
		terms := q.Terms(pick("scope", []string{rules.Session, rules.Folder, rules.Party}))
		entry := &eventlog.Entry{Event: &aep.Event{Session: "s"}, Owner: o.Party, At: time.Unix(1e9, 0)}
		terms.Ends = entry.At.Add(time.Hour)
		rule, err := rules.New(entry, terms, danger.List{})
		if err != nil {
			t.Skip(err)
		}
		made++
		if !o.approvedBy(t, rule) {
			t.Fatalf("the rule %+v does not approve its own request %+v", terms, o)
		}
		for _, other := range o.neighbours(rows, pieces, terms.Scope) {
			if other.approvedBy(t, rule) {
				t.Fatalf("the rule for %#v approves %#v", o, other)
			}
			if shown, _ := other.redact(t); shown.Command == q.Command && other.Command != o.Command {
				shownAlike++
			}
		}
	})
	if made == 0 || shownAlike == 0 {
		t.Errorf("got %d rules and %d other commands that are shown like theirs, want some of each", made, shownAlike)
	}
}

// neighbours returns the requests that differ from o in one piece of the command, or in the folder, the party or the host.
func (o original) neighbours(rows [][]string, pieces []string, scope string) (list []original) {
	var commands []string
	for i, row := range rows {
		for _, piece := range slices.Concat(row, secretArguments) {
			commands = append(commands, strings.Join(slices.Concat(pieces[:i], []string{piece}, pieces[i+1:]), ""))
		}
	}
	for _, home := range []string{"", "/home/ann", "/home/bob"} {
		for _, command := range commands {
			list = append(list, original{command, o.Folder, o.Party, o.Host, home})
		}
		for _, folder := range slices.Concat(alikeFolders...) {
			if scope != rules.Party { // that scope is for any folder
				list = append(list, original{o.Command, folder, o.Party, o.Host, home})
			}
		}
	}
	for _, party := range alikeParties {
		for _, host := range alikeHosts {
			list = append(list, original{o.Command, o.Folder, party, host, o.Home})
		}
	}
	return slices.DeleteFunc(list, func(other original) bool {
		other.Home = o.Home
		return other == o
	})
}
