package root

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
)

// hintFor returns the hint for a line that is refused or doubted before its command runs, or "".
func hintFor(parser *kong.Kong, args []string) string {
	line := readTyped(parser.Model.Node, args)
	if _, err := parser.Parse(args); err != nil {
		return show.HintOf(line.explain(err))
	}
	return show.HintOf(cmp.Or(line.misread(), line.oddName()))
}

func TestSlips(t *testing.T) {
	t.Parallel()
	parser := kong.Must(&cli{}, grammar()...)
	for line, want := range map[string]string{
		"validate policy.yaml":                    "cotalctl matrix check policy.yaml",
		"list":                                    "cotalctl users",
		"add user alice":                          "cotalctl mint PROFILE",
		"create-user alice":                       "cotalctl mint PROFILE",
		"user rm alice":                           "cotalctl revoke NAME",
		"generate config --mem-resolver":          "cotalctl broker config",
		"auth can-i publish a":                    "cotalctl who-can",
		"mnit web":                                "cotalctl mint",
		"aply policy.yaml":                        "cotalctl apply",
		"backup shop":                             "cotalctl space backup",
		"check matrix":                            "cotalctl matrix check",
		"matrix lint":                             "cotalctl matrix check",
		"broker start":                            "cotalctl broker run",
		"broker status":                           "cotalctl doctor",
		"provision main":                          "cotalctl provision space <name>",
		"serve":                                   "cotalctl broker run",
		"--dir D mint web":                        "flags come after the command",
		"apply -f policy.yaml":                    "--policy FILE",
		"apply policy.yaml --dry-run=client":      "--plan",
		"apply policy.yaml -auto-approve":         "--yes",
		"apply policy.yaml -yes":                  "two dashes",
		"apply policy.yaml nats.conf":             "--conf nats.conf",
		"audit --json":                            "-o json",
		"audit -o findings.json":                  "-o json > findings.json",
		"mint web alice":                          "--set user=alice",
		"mint web --user alice":                   "--set user=NAME",
		"mint web web.creds":                      "--out web.creds",
		"mint web --policy policy.yaml":           "cotalctl apply FILE first",
		"revoke user web.alice":                   `leave out "user"`,
		"compile policy.yaml web":                 "--policy policy.yaml",
		"doctor nats://a:hunter2@127.0.0.1:1":     "--server URL",
		"get users -o wide":                       "cotalctl users lists",
		"destroy main":                            "no command removes a space",
		"diff":                                    "cotalctl apply policy.yaml --plan",
		"apply policy.yaml --plan -out=tfplan":    "--plan -o json > FILE",
		"apply policy.yaml --plan --out tfplan":   "--plan -o json > FILE",
		"cbqs grant -o json":                      "-o ./json",
		"space backup --to a.tgz --recipient r":   "a.tgz/",
		"space backup --to a.tgz/ --recipient r":  "",
		"learn --profile a sh -c true":            "put -- before the program",
		"provision space delete main":             "no command removes a space",
		"unrevoke web.alice":                      "stays revoked",
		"apply policy.yaml yes":                   "--yes",
		"audit --conf nats.conf":                  "takes files as arguments",
		"doctor --servers nats://127.0.0.1:1":     "one for --server",
		"backup restore":                          "cotalctl space restore",
		"mint web -o json.creds":                  "",
		"mint web -oweb.creds":                    "",
		"state run -- nsc generate creds -o json": "",
	} {
		got := hintFor(parser, strings.Fields(line))
		if !strings.Contains(got, want) || want == "" && got != "" || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got the hint %q, want %q", line, got, want)
		}
	}
}

func TestEveryRefusedLineGetsAHint(t *testing.T) {
	t.Parallel()
	parser := kong.Must(&cli{}, grammar()...)
	odd := []string{"", "-", "--", "=", "-o", "--o=", "-é", "p.yaml", "a.creds", "k=v", "--space", "help"}
	word := rapid.OneOf(rapid.SampledFrom(odd), rapid.SampledFrom(sorted.Keys(sameWord)),
		rapid.Map(rapid.SampledFrom(sorted.Keys(sameFlag)), func(name string) string { return "--" + name }))
	leaves := parser.Model.Leaves(true)
	seeded.Check(t, func(t *rapid.T) {
		path := strings.Fields(leaves[rapid.IntRange(0, len(leaves)-1).Draw(t, "command")].Path())
		args := append(path[:rapid.IntRange(0, len(path)).Draw(t, "kept")], rapid.SliceOfN(word, 1, 4).Draw(t, "words")...)
		if _, err := parser.Parse(args); hintFor(parser, args) == "" && err != nil {
			t.Fatalf("%q: %v has no hint", args, err)
		}
	})
}

// TestOneGrammar goes through all commands, so that a new one cannot differ.
func TestOneGrammar(t *testing.T) {
	t.Parallel()
	root := kong.Must(&cli{}, grammar()...).Model.Node
	flagNames := map[string]bool{policyFlag: true}
	for _, leaf := range root.Leaves(true) {
		takesPolicy := false
		for _, value := range leaf.Positional {
			takesPolicy = takesPolicy || strings.Contains(strings.ToLower(value.Help), "policy file")
		}
		for _, f := range leaf.Flags {
			flagNames[f.Name] = true
			takesPolicy = takesPolicy || strings.Contains(strings.ToLower(f.Help), "policy file")
		}
		writesIt := leaf.Name == "init"
		if takesPolicy && !writesIt && flagNamed(leaf, "--policy") == nil {
			t.Errorf("%s takes a policy, but not as --policy", leaf.Path())
		}
		for _, spelling := range []string{"-o json", "-ojson", "-o=json", "-o yaml"} {
			namesFile := flagNamed(leaf, "-o") != nil && flagNamed(leaf, "-o").Enum == ""
			line := readTyped(root, strings.Fields(leaf.Path()+" "+spelling))
			if err := cmp.Or(line.misread(), line.oddName()); (err != nil) != namesFile {
				t.Errorf("%s %s: got %v, want an objection: %t", leaf.Path(), spelling, err, namesFile)
			}
		}
		if listed := leaf.Tag.Get("everyday"); listed != "" && len(everyday(leaf)) != 1+strings.Count(listed, ",") {
			t.Errorf("%s: the tag everyday has too many flags, or an unknown one", leaf.Path())
		}
		putEverydayFirst(leaf)
		first := slices.DeleteFunc(slices.Clone(leaf.Flags), func(f *kong.Flag) bool { return f.Group != nil || f.Hidden })
		if exampleOf(leaf) == "" || len(first) > mostEveryday || len(first) == 0 && len(leaf.Flags) > mostEveryday {
			t.Errorf("%s: the help has the example %q, and starts with %d flags", leaf.Path(), exampleOf(leaf), len(first))
		}
	}
	for foreign, ours := range sameFlag {
		for name := range strings.SplitSeq(ours, ",") {
			if !flagNames[name] {
				t.Errorf("--%s leads to --%s, which no command has", foreign, name)
			}
		}
	}
}

func TestIndexFitsTwoScreens(t *testing.T) {
	t.Parallel()
	index := outputOf(t, "explain")
	lines := strings.Split(index, "\n")
	if len(lines) > 2*24 || slices.ContainsFunc(lines, func(line string) bool { return len(line) > helpWidth }) {
		t.Errorf("got %d lines, want at most 48 of at most %d columns:\n%s", len(lines), helpWidth, index)
	}
}
