package rules_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/broker/aep/danger"
	"github.com/cotalctl/cotalctl/broker/aep/internal/redacted"
	"github.com/cotalctl/cotalctl/broker/aep/rules"
)

// covered reports whether a rule for "go test" with any arguments answers a request in cwd.
func covered(t *testing.T, scope, cwd, arguments string) bool {
	t.Helper()
	edited, digest := terms, redacted.Digest(strings.Replace(cwd, "~", "/home/ann", 1))
	edited.Scope = scope
	if scope == rules.Folder {
		edited.Cwd, edited.CwdDigest = cwd, digest
	}
	rule, err := rules.New(made, edited, list)
	if err != nil {
		t.Fatal(err)
	}
	q := rules.Request{Owner: "coder", Session: "s", Cwd: cwd, CwdDigest: digest, Command: "go test " + arguments, Shell: true, Whole: true}
	return rule.Covers(q, list.Judge(danger.Request{Text: q.Command, Shell: true, Cwd: cwd}))
}

func TestFolderRuleStaysInItsFolder(t *testing.T) {
	type coverage struct{ Folder, Party bool }
	// A party's rule is the control: it shows that the folder alone is the reason for a refusal.
	stays, leaves, never := coverage{true, true}, coverage{false, true}, coverage{}
	for _, c := range []struct {
		cwd       string
		want      coverage
		arguments []string
	}{
		{"/srv/shop", stays, []string{
			"", ".", "./...", "./a/b", "./a/...", "a/b", "example.com/shop/...", "-run TestA/sub", "-run=TestA/sub", "-run 'A|B'", "-count=1 -v",
			"v1..v2", "v1...v2", "HEAD~1", "a..b/c", "-C a", "-C=./a", "-I bin/x", "-coverpkg=./a,./b", "-tags a,b", "./süß/a",
			"/srv/shop", "/srv/shop/", "/srv/shop/a/b", "/srv/shop/...", "-C /srv/shop/a", "-I=/srv/shop/x", "--in=/srv/shop/x",
		}},
		{"/srv/shop", leaves, []string{
			"-C /other", "-C/other", "-C=/other", "--root=/other", "-vC/other", "-I /usr/local/bin/x", "-I=/x", "./... -I /x", "/", "//other",
			"..", "../x", "../...", "./..", "a/../../x", "-C ..", "-C..", "-C../x", "-C=..", "'../x'", `"/other"`, `.''./x`, `\/other`,
			"'~/x'", "-I=~/x", `'C:\x'`, "C:/x", `'-I=C:\x'`, `'..\x'`, `'\\host\share'`,
			"/srv/shop2", "/srv/shop-old/a", "/srv/shop.bak", "-I=/srv/shopping/x", "/srv", "/srv/shop/..", "/srv/shop/../billing",
			"-coverpkg=./a,../b", "-coverpkg=/srv/shop/a,/other", "/srv/shop/a:/other", "OUT=/x", "@/other/args", "file:///other",
			"-args '-I /x'", "-opt=-o=/x",
		}},
		{"/srv/shop", leaves, []string{"-j4C/other", "-4o../x", "-Wl,-L/other"}},
		{"/srv/shop", never, []string{"$HOME/x", "{.,..}/x", ".?/x", "./... > /x"}},
		{"/srv/shop/", stays, []string{"/srv/shop/a"}},
		{"/srv/shop/", leaves, []string{"/srv/shop2"}},
		{"~/shop", stays, []string{"./...", "~/shop/a"}},
		{"~/shop", leaves, []string{"~", "~/x", "~ann/shop", "~/shop2", "~/shop/../x", "/shop"}},
		{`C:\shop`, stays, []string{"./...", "./a"}},
		{`C:\shop`, leaves, []string{`'.\a'`, `'C:\x'`, `'C:\shop2'`, `'D:\shop'`, `'C:\shop\..\x'`}},
		{`C:\shop`, leaves, []string{`C:\x`, `..\x`, `-I=C:\x`, "D:x"}}, // PowerShell keeps a backslash without quotes
	} {
		for _, arguments := range c.arguments {
			got := coverage{covered(t, rules.Folder, c.cwd, arguments), covered(t, rules.Party, c.cwd, arguments)}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("go test %s in %s: %s", arguments, c.cwd, diff)
			}
		}
	}
}
