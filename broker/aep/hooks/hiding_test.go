package hooks

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/wire/aep"
)

const (
	keyLine = "MIIEvQIBADANBgkqhkiG9w0BAQEFAASCBKcwggSjAgEAAoIBAQC7VJTUt9Us8cKj"
	key     = "-----BEGIN PRIVATE KEY-----\n" + keyLine + "\n" + keyLine + "\nAb==\n-----END PRIVATE KEY-----"
	credit  = "Co-Authored-By: Ann <ann@example.com>"
)

var annsRedactor = aep.Redactor{Homes: []string{"/home/ann"}}

// substituted is how agents pass a text of several lines as an argument.
func substituted(text string) string { return "\"$(cat <<'EOF'\n" + text + "\nEOF\n)\"" }

func TestWhatACommandHides(t *testing.T) {
	for want, commands := range map[hiding][]string{
		nothing: {
			`git commit -m ` + substituted("Fix $total; see `a`"),
			`cat /home/ann/a | $PAGER`,
		},
		values: {
			`git commit -m ` + substituted("Fix the total\n\n"+credit),
			`git add -A && git commit -am ` + substituted("Fix `total` (again)\n\nann@example.com found it") + ` && git push`,
			`git commit -m "Fix the total" -m "` + credit + `"`,
			`git commit -m 'Set token=abc, not $TOKEN'`,
			`git commit -m "` + credit + `" && git push origin "$branch"`,
			`git tag -a v1 -m "Call +49 30 1234567"`,
			`gh pr create --title "Fix it" --body ` + substituted("## Summary\n- Use `a`\n- password: hunter2\n\n"+credit),
			`curl -d "token=abc" https://shop.example/login`,
			`grep -rn "password=" src`,
			`curl -d 'token=abc' https://shop.example/login`,
			"cat >f <<'EOF'\npassword=abc\nhome=$HOME\nEOF",
			"cat >f <<EOF\npassword=abc\nEOF",
			"cat <<-'EOF' >>f\n\ta\n\tpassword=abc\n\tEOF\n",
			"cat >key.pem <<'EOF'\n" + key + "\nEOF",
		},
		shortCode: {
			"cat >a.js <<'EOF'\nconst token = readToken();\nEOF",
			`git commit -m ` + substituted("Set token = read(a)"),
		},
		anyCode: {
			`git commit -m "token=$(./x)"`,
			`x=reboot@a.bc; ${x%@*}`,
			"git commit -m \"token=`./x`\"",
			`git commit -m "token=a";reboot`,
			`git commit -m 'token=a'|sh`,
			`git commit -m "a" && token=b;reboot`,
			"git commit -m \"$(cat <<EOF\ntoken=$(./x)\nEOF\n)\"",
			"git commit -m \"$(sh <<'EOF'\ntoken=a;reboot\nEOF\n)\"",
			"git commit -m \"$(cat <<'EOF' | sh\ntoken=a;reboot\nEOF\n)\"",
			"git commit -m " + substituted("token:") + "; reboot",
			"gh pr create --body \"$(cat <<'EOF'\ntoken:\nEOF\n)\"\nreboot\n",
			`git() { eval "$3"; }; git commit -m 'token=a;reboot'`,
			`git rebase -x 'token=a;reboot' main`,
			`sh -c ` + substituted("token=a;reboot"),
			`curl -d "token=abc";reboot`,
			`curl -d "token=$(./x)" https://shop.example`,
			"sh <<'EOF'\ntoken=a;reboot\nEOF",
			"cat <<'EOF' | sh\ntoken=a;reboot\nEOF",
			"cat >f <<'EOF'\ntoken=a;reboot\nEOF\nsh f",
			"cat >f <<'EOF' && sh f\ntoken=a;reboot\nEOF",
			"cat > >(sh) <<'EOF'\ntoken=a;reboot\nEOF",
			"cat >f <<EOF\ntoken=$(./x)\nEOF",
			"cat >f <<'EOF'\ntoken=$(./x)\nEOF",
			"cat >f <<'EOF'\n-----BEGIN A-----\nEOF\nreboot\ncat <<'EOF'\n-----END A-----\nEOF",
			"git commit -m '-----BEGIN A-----'; reboot; git commit -m '-----END A-----'",
			"git commit -m 'token=a;reboot",
		},
	} {
		for _, command := range commands {
			if prompt, got := showCommand(annsRedactor, command); got != want {
				t.Errorf("%q is shown as %q: got hiding %d, want %d", command, prompt, got, want)
			}
		}
	}
}

func TestCommandKeepsItsQuotes(t *testing.T) {
	for command, want := range map[string]string{
		`curl -d "token=abc" https://shop.example`: `curl -d "token=[REDACTED:secret]" https://shop.example`,
		`grep -rn "password=" src`:                 `grep -rn "password=" src`,
		`mysql --password="abc" shop`:              `mysql --password=[REDACTED:secret] shop`,
		`git commit -m ` + substituted(credit):     `git commit -m ` + substituted("Co-Authored-By: Ann <[REDACTED:pii]>"),
		`cp /home/ann/a ~/b --token=c`:             `cp ~/a ~/b --token=[REDACTED:secret]`,
	} {
		got, _ := showCommand(annsRedactor, command)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%q: %s", command, diff)
		}
	}
}

// The receiver guesses the home directory from the working directory, which the agent chooses.
func TestHomeHidesNoCode(t *testing.T) {
	if prompt, got := showCommand(aep.Redactor{Homes: []string{`C:\Users\Ann Lee`}}, `ls 'C:\Users\Ann Lee\a'`); got != nothing {
		t.Errorf("a quoted home with a space is shown as %q: got hiding %d", prompt, got)
	}
	for home, want := range map[string]hiding{
		"/var/ci": nothing, "/tmp/a deploy": anyCode, `/tmp/a"b`: anyCode,
		"/tmp/a;reboot": anyCode, "/tmp/$(reboot)": anyCode, "/tmp/a\nreboot": anyCode, "/tmp/a>b": anyCode,
	} {
		r := aep.Redactor{Homes: []string{home}}
		if prompt, got := showCommand(r, "ls "+home); got != want {
			t.Errorf("%q is shown as %q: got hiding %d, want %d", home, prompt, got, want)
		}
	}
}

func TestWhatAFileHides(t *testing.T) {
	for want, texts := range map[hiding][]string{
		nothing: {"const word = readToken();", "cd /home/ann/shop && $(make)"},
		values: {
			`password = "hunter2"`, `{"api_key": "abc123"},`, "Config{Token: token, A: 1}", "// Ask ann@example.com or (030) 555-1234.",
			"const key = `" + key + "`",
			`key := "` + strings.ReplaceAll(key, "\n", `\n`) + `"`,
			`key := "` + strings.ReplaceAll(key, "\n", "\\n\" +\n\t\"") + `"`,
		},
		shortCode: {"const token = readToken();", "token = p.next()", "token: string|null", `const token = a||"";`, "if token == nil || secret = a[1]; b {"},
		anyCode: {
			"token=$(./x)", "token=`./x`;a", "token=a|sh", "token=f(" + strings.Repeat("a,", maxUnseen) + ")",
			"# -----BEGIN A-----\nrm -rf /srv\n# -----END A-----",
			"# -----BEGIN A-----\n/usr/bin//////////rm /srv/////////////data\nreboot\n-----END A-----",
		},
	} {
		for _, text := range texts {
			signed := func(sign string) string { return "\n" + sign + strings.ReplaceAll(text, "\n", "\n"+sign) }
			patch := "*** Begin Patch\n*** Update File: a" + signed("-") + signed("+") + "\n*** End Patch"
			for tool, input := range map[string]object{
				"Write":       {"file_path": "a", "content": text},
				"Edit":        {"file_path": "a", "old_string": "x", "new_string": text},
				"replace":     {"file_path": "a", "old_string": text, "new_string": "x"},
				"apply_patch": {"command": patch},
			} {
				if prompt, got := inputOf(tool, input); got != want {
					t.Errorf("%s of %q is shown as %s: got hiding %d, want %d", tool, text, prompt, got, want)
				}
			}
		}
	}
}

func TestOnlyTheTextOfAFileMayHideCode(t *testing.T) {
	const code = "token=read(a)"
	patch := func(body string) object { return object{"command": "*** Begin Patch\n" + body + "\n*** End Patch"} }
	for name, c := range map[string]struct {
		tool  string
		input object
	}{
		"another tool":      {"mcp__db__run", object{"file_path": "a", "content": code}},
		"another member":    {"Write", object{"file_path": "a", "content": "x", "after": code}},
		"a nested member":   {"Write", object{"file_path": "a", "content": "x", "after": object{"content": code}}},
		"a path":            {"Write", object{"file_path": "token=/../.bashrc", "content": "x"}},
		"a path in a patch": {"apply_patch", patch("*** Add File: token=/../.bashrc\n+x")},
		"a patch's header":  {"apply_patch", patch("*** Add File: a\n+token:\n*** Delete File: b")},
		"a file in a key":   {"apply_patch", patch("*** Add File: a\n+-----BEGIN A-----\n*** Add File: b\n+-----END A-----")},
	} {
		if prompt, got := inputOf(c.tool, c.input); got != anyCode {
			t.Errorf("%s is shown as %s: got hiding %d, want %d", name, prompt, got, anyCode)
		}
	}
}

func inputOf(tool string, input object) (string, hiding) {
	text, _ := encode(input)
	return showInput(annsRedactor, tool, text)
}
