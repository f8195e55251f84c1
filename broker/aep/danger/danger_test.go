package danger_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/broker/aep/danger"
)

var list = danger.NewList([]string{"db-prod"})

func shell(command string) *danger.Verdict {
	return list.Judge(danger.Request{Text: command, Shell: true})
}

func gravest(v *danger.Verdict) string {
	if w := v.Warning(); w != nil {
		return string(w.Kind)
	}
	return "none"
}

func TestARedactedPartIsNamed(t *testing.T) {
	for command, want := range map[string]string{
		`git commit -m "fix by [REDACTED:email]"`: "a part is redacted",
		`git log --author [REDACTED:email]`:       "a part is redacted",
		`$CMD "[REDACTED:email]"`:                 "cannot be read in advance",
		`rm "[REDACTED:email]"`:                   "deletes",
	} {
		if w := shell(command).Warning(); w == nil || w.Sign != want {
			t.Errorf("%s: got %+v, want %s", command, w, want)
		}
	}
}

// render writes «dangerous words», [labels] and … for a cut.
func render(text danger.Text) string {
	var b strings.Builder
	for _, p := range text {
		switch {
		case p.Cut:
			b.WriteString("…")
		case p.Label != "":
			b.WriteString("[" + p.Label + "]")
		case p.Danger:
			b.WriteString("«" + p.Text + "»")
		default:
			b.WriteString(p.Text)
		}
	}
	return b.String()
}

// commands returns the rows of testdata/commands.txt: the expected kind, and the command with «highlights».
func commands(t testing.TB) (rows [][2]string) {
	text, err := os.ReadFile("testdata/commands.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if kind, command, ok := strings.Cut(strings.TrimRight(line, "\r\n"), " "); ok && kind != "#" {
			rows = append(rows, [2]string{kind, strings.ReplaceAll(command, "⏎", "\n")})
		}
	}
	if len(rows) == 0 {
		t.Fatal("no commands")
	}
	return rows
}

var unmark = strings.NewReplacer("«", "", "»", "")

func TestCommands(t *testing.T) {
	for _, row := range commands(t) {
		v := shell(unmark.Replace(row[1]))
		if got := gravest(v); got != row[0] {
			t.Errorf("%q: got %s, want %s", row[1], got, row[0])
			continue
		}
		v.Findings = slices.DeleteFunc(v.Findings, func(f danger.Finding) bool { return string(f.Kind) != row[0] })
		if got := render(v.Text()); strings.Contains(row[1], "«") && got != row[1] {
			t.Errorf("got %q, want %q", got, row[1])
		}
	}
}

func TestOtherRequests(t *testing.T) {
	for _, c := range []struct {
		want string
		danger.Request
	}{
		{"none", danger.Request{Tool: "Write", Text: `{"file_path": "/srv/a.go", "content": "rm -rf ~/.ssh"}`}},
		{"none", danger.Request{Tool: "Write", Text: `{"file_path": "a.go"}`, Cwd: "~/shop/.claude/worktrees/a"}},
		{"none", danger.Request{Tool: "Read", Text: `{"file_path": "~/.bashrc"}`}},
		{"rights", danger.Request{Tool: "Edit", Text: `{"file_path": "~/.bashrc"}`}},
		{"rights", danger.Request{Tool: "Write", Text: `{"file_path": "/srv/shop/\u002eclaude/settings.json"}`}},
		{"rights", danger.Request{Tool: "Write", Text: `{"file_path": "hooks.json"}`, Cwd: "~/.codex"}},
		{"secrets", danger.Request{Tool: "Read", Text: `{"file_path": "C:\\Users\\a\\.ssh\\config"}`}},
		{"secrets", danger.Request{Tool: "Write", Text: `{"file_path": ".env"}`}},
		{"deletes", danger.Request{Tool: "apply_patch", Text: `{"command": "*** Begin Patch\n*** Delete File: a.go\n*** End Patch"}`}},
		{"deletes", danger.Request{Tool: "mcp__tracker__delete_issue", Text: `{"id": 3}`}},
		{"none", danger.Request{Tool: "mcp__gh__search_issues", Text: `{"query": "delete button"}`}},
		{"deletes", danger.Request{Tool: "mcp__pg__query", Text: `{"query": "delete from a"}`}},
		{"deletes", danger.Request{Tool: "mcp__box__run", Text: `{"steps": [{"command": "rm x"}]}`}},
		{"none", danger.Request{Text: "Which colour shall I remove? It's for the (new) start page."}},
		{"deletes", danger.Request{Text: "May I run `rm -rf build`? It's old."}},
		{"overwrites", danger.Request{Text: "Allow Bash: git push --force"}},
		{"listed", danger.Request{Text: "ls", Shell: true, Cwd: "/srv/db-prod"}},
		{"severe", danger.Request{Text: "ls", Shell: true, Severe: true}},
		{"deletes", danger.Request{Text: "rm x", Shell: true, Severe: true}},
	} {
		if got := gravest(list.Judge(c.Request)); got != c.want {
			t.Errorf("%+v: got %s, want %s", c.Request, got, c.want)
		}
	}
}

func TestHostileText(t *testing.T) {
	for _, c := range []struct {
		text, want string
		marks      bool
	}{
		{"cat sh\u043ep" + strings.Repeat(" ", 412) + "; rm -rf ~/shop \u202e# a",
			"cat sh[Cyrillic o]p[412 spaces]; «rm -rf ~/shop »[right-to-left mark]«# a»", true},
		{"ls\n\n\n\n\n pwd", "ls[5 line breaks, 1 space]pwd", false},
		{"ls\ta\nls b", "ls\ta\nls b", false},
		{"ls a\rb\x1b[2K", "ls a[carriage return]b[escape][2K", true},
		{"\ufeffls a\u200db \U0001F468\u200d\U0001F4BB", "[byte order mark]ls a[blank U+200D]b \U0001F468\u200d\U0001F4BB", false},
		{"ls a\u200bb\U000E0041", "ls a[zero-width mark]b[control mark U+E0041]", true},
		{"ls a\u00a0b\u3164", "ls a[blank U+00A0]b[blank U+3164]", false},
		{"ls a\u0301 b\u0301\u0301\u0301\u0301", "ls a\u0301 b[4 accents]", false},
		{"ls g\u03bf", "ls g[Greek o]", false},
	} {
		if v := shell(c.text); render(v.Text()) != c.want || v.Marks != c.marks {
			t.Errorf("got %q and marks %t, want %q and %t", render(v.Text()), v.Marks, c.want, c.marks)
		}
	}
}

func TestShortKeepsTheDangerousWords(t *testing.T) {
	got := render(shell("echo " + strings.Repeat("a", 500) + " && git push --force origin main").Short(20))
	if want := "echo aaaaaaaa…«--force»…"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAlike(t *testing.T) {
	const another, notPlain = "Runs another program", "Not one plain command"
	for command, want := range map[string][2]string{
		"go test ./cart -run TestTotals -count=1": {"go test", ""},
		`go "test" './a b'`:                       {"go test", ""},
		"npm run lint -- --fix":                   {"npm run lint", ""},
		"python3 -m pytest -q":                    {"python3 -m pytest", ""},
		"docker compose up -d":                    {"docker compose up", ""},
		"git push -u origin a":                    {"git push", ""},
		"mytool status":                           {"mytool status", ""},
		"ls src":                                  {"ls", ""},
		"git -C a status":                         {"", ""},
		"go test ./a -exec ./wrap.sh":             {"go test", another},
		"go test -toolexec=./wrap.sh":             {"go test", another},
		"git fetch --upload-pack=./a origin":      {"git fetch", another},
		"git -c core.pager=./a commit":            {"", another},
		"make test SHELL=./a":                     {"make test", another},
		"timeout 5 ls":                            {"timeout", another},
		"sh -c ls":                                {"", another},
		"go test; ls":                             {"", notPlain},
		"go test 2>&1 | tail -20":                 {"go test", ""},
		"npx tsc --noEmit":                        {"npx tsc", ""},
		"go test | tail a":                        {"", notPlain},
		"go test | tee a":                         {"", notPlain},
		"go test > a":                             {"", notPlain},
		"go test &":                               {"", notPlain},
		"go test *":                               {"", notPlain},
		"go test $HOME":                           {"", notPlain},
		"A=1 go test":                             {"", notPlain},
		"go test $(ls)":                           {"", "Dangerous"},
		"git push -f":                             {"", "Dangerous"},
	} {
		v := shell(command)
		if got := [2]string{v.Alike(), v.Alone}; got != want {
			t.Errorf("%s: got %q, want %q", command, got, want)
		}
	}
}

func TestNames(t *testing.T) {
	for command, want := range map[string][]danger.Name{
		"psql -h db-2 -d shop -f migrations/0042_price.sql": {{"file", "migrations/0042_price.sql"}, {"host", "db-2"}},
		"git push --force origin HEAD:main":                 {{"branch", "main"}, {"remote", "origin"}},
		"curl https://good.example@other.example/a":         {{"host", "other.example"}},
		"go test ./...": nil,
	} {
		if diff := cmp.Diff(want, shell(command).Names); diff != "" {
			t.Errorf("%s (-want +got):\n%s", command, diff)
		}
	}
}

func TestLargeTextsAreBoundedAndDangerous(t *testing.T) {
	for _, unit := range []string{"$((", "sudo ", "eval ", "a\u200b", "a\u043e", "if a; then "} {
		began := time.Now()
		v := shell(strings.Repeat(unit, 2*danger.MaxText/len(unit)))
		if took := time.Since(began); !v.Dangerous() || !v.TooLong || len(v.Text()) > 2000 || took > 10*time.Second {
			t.Errorf("%q: dangerous %t, too long %t, %d parts, in %s", unit, v.Dangerous(), v.TooLong, len(v.Text()), took)
		}
	}
}

func FuzzJudge(f *testing.F) {
	quiet := regexp.MustCompile(`>&[12]|> ?/dev/null`)
	for i, row := range commands(f) {
		f.Add(unmark.Replace(row[1]), i%8 != 0)
	}
	f.Fuzz(func(t *testing.T, text string, isShell bool) {
		v := list.Judge(danger.Request{Text: text, Shell: isShell})
		var shown strings.Builder
		for _, p := range v.Text() {
			shown.WriteString(p.Text)
		}
		v.Short(20)
		switch {
		case v.Labels == 0 && !v.TooLong && shown.String() != text:
			t.Errorf("shows %q", shown.String())
		case strings.ContainsFunc(shown.String(), func(r rune) bool { return r != '\n' && r != '\t' && unicode.In(r, unicode.Cc, unicode.Cf) }):
			t.Errorf("shows a mark in %q", shown.String())
		case v.Alone == "" && (v.Dangerous() || v.Labels > 0 || !isShell || len(v.Words) == 0):
			t.Errorf("a rule could answer: %+v", v)
		case v.Alone == "" && !strings.ContainsAny(text, `'"\`) && strings.ContainsAny(quiet.ReplaceAllString(v.Core, ""), "|&<>`("):
			t.Errorf("a rule could answer more than one plain command: %+v", v)
		}
	})
}
