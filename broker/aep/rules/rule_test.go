package rules_test

import (
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/danger"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/rules"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// The book is tested with two instances and the hook receiver, in package inbox.

var (
	made  = &eventlog.Entry{Event: &aep.Event{Session: "s"}, Owner: "coder", At: time.Unix(1e9, 0)}
	list  = danger.NewList([]string{"db-prod"})
	terms = rules.Terms{Command: "go test", More: true, Scope: rules.Session, Ends: made.At.Add(time.Hour)}
)

func TestNew(t *testing.T) {
	for name, c := range map[string]struct {
		edit func(*rules.Terms)
		ok   bool
	}{
		"as it is":           {func(*rules.Terms) {}, true},
		"a clock ahead":      {func(x *rules.Terms) { x.Ends = made.At.Add(rules.MaxLife + time.Minute) }, true},
		"8 days":             {func(x *rules.Terms) { x.Ends = made.At.Add(8 * 24 * time.Hour) }, false},
		"no end":             {func(x *rules.Terms) { x.Ends = time.Time{} }, false},
		"no scope":           {func(x *rules.Terms) { x.Scope = "" }, false},
		"folder without cwd": {func(x *rules.Terms) { x.Scope = rules.Folder }, false},
		"no command":         {func(x *rules.Terms) { x.Command = "" }, false},
		"all of git":         {func(x *rules.Terms) { x.Command = "git" }, false},
		"all of a shell":     {func(x *rules.Terms) { x.Command = "bash" }, false},
		"a wrapper":          {func(x *rules.Terms) { x.Command = "nohup" }, false},
		"a danger":           {func(x *rules.Terms) { x.Command, x.More = "rm a", false }, false},
		"a pipe":             {func(x *rules.Terms) { x.Command, x.More = "ls | wc", false }, true},
		"a widened list":     {func(x *rules.Terms) { x.Command = "cd a && go test" }, false},
		"a redirect":         {func(x *rules.Terms) { x.Command, x.More = "ls > a", false }, false},
	} {
		edited := terms
		c.edit(&edited)
		if r, err := rules.New(made, edited, list); (err == nil) != c.ok || r.Ends.After(made.At.Add(rules.MaxLife)) {
			t.Errorf("%s: got the end %s and the error %v", name, r.Ends, err)
		}
	}
}

func TestCovers(t *testing.T) {
	covers := func(terms rules.Terms, command string, edit func(*rules.Request)) bool {
		rule, err := rules.New(made, terms, list)
		if err != nil {
			t.Fatal(err)
		}
		q := rules.Request{Owner: "coder", Session: "s", Host: "h", Cwd: "/a", Command: command, Shell: true, Whole: true}
		edit(&q)
		return rule.Covers(q, list.Judge(danger.Request{Text: command, Shell: q.Shell, Cwd: q.Cwd}))
	}
	for command, want := range map[string]bool{
		"go test": true, "go  test ./... -run 'A|B'": true,
		"go tests": false, "go vet": false, "./go test": false, "go": false, "go test; ls": false, "go test\nls": false, "go test && ls": false,
		"go test ./a 2>&1 | tail -5": true, "go test --force": false, "go test | tail a": false, "go test &>/dev/null ls": false,
		"go test -coverprofile main.go": false, "go test -o main.go": false, "go test -outputdir=src": false, "go test -cover": true,
		"go test | sh": false, "go test > a": false, "go test $(ls)": false, "go test `ls`": false, "go test $A": false, "A=1 go test": false,
		"go test -exec a": false, "go test ./db-prod": false, "go test ~/.ssh": false, "go test [REDACTED:secret]": false,
		"go test '[REDACTED:pii]'": false, "go test \u202e": false,
	} {
		if got := covers(terms, command, func(*rules.Request) {}); got != want {
			t.Errorf("%q: got %t", command, got)
		}
	}
	exact, folder, party := terms, terms, terms
	exact.More = false
	folder.Scope, folder.Cwd, folder.Host = rules.Folder, "/a", "h"
	party.Scope = rules.Party
	for _, c := range []struct {
		rule, command string
		want          bool
	}{
		{"go test", "go test 2>&1", true},
		{"go test 2>&1 | tail -5", "go test", true},
		{"go test", "go test 2>&1 ./a", false},
		{"go test", "go test 2>a", false},
		{"cd a && go test", "cd a && go test", true},
		{"cd a && go test", "cd b && go test", false},
		{"cd a && go test", "go test", false},
	} {
		only := exact
		only.Command = c.rule
		if got := covers(only, c.command, func(*rules.Request) {}); got != c.want {
			t.Errorf("the exact rule %q, for %q: got %t", c.rule, c.command, got)
		}
	}
	for name, c := range map[string]struct {
		terms rules.Terms
		edit  func(*rules.Request)
		want  bool
	}{
		"more words than exact": {exact, func(*rules.Request) {}, false},
		"shortened":             {terms, func(q *rules.Request) { q.Whole = false }, false},
		"no shell":              {terms, func(q *rules.Request) { q.Shell = false }, false},
		"another session":       {terms, func(q *rules.Request) { q.Session = "t" }, false},
		"the folder":            {folder, func(q *rules.Request) { q.Session = "t" }, true},
		"another folder":        {folder, func(q *rules.Request) { q.Cwd = "/ab" }, false},
		"another host":          {folder, func(q *rules.Request) { q.Host = "i" }, false},
		"the party":             {party, func(q *rules.Request) { q.Session, q.Cwd, q.Host = "t", "/b", "i" }, true},
		"another party":         {party, func(q *rules.Request) { q.Owner = "deployer" }, false},
	} {
		if got := covers(c.terms, "go test ./a", c.edit); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
