package root_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestPolicyFiles adds one file to a valid policy: first with a text that is accepted, then with one that gets an error or a warning.
// The text "-> PATH" makes a symbolic link, and "-" no file.
func TestPolicyFiles(t *testing.T) {
	t.Parallel()
	const (
		b     = "teams/b.yaml"
		fresh = "profiles: {q: {publish: q}}"
		again = "profiles: {p: {publish: q}}"
	)
	base := map[string]string{
		"policy.yaml": "policy: shop\ninclude: teams/*.yaml\nenvironments: [staging, prod]",
		"teams/a.yaml": `profiles: {p: {sets: s}}
sets: {s: {publish: a}}
streams: {S: {subjects: s}}
buckets: {k: {}}
objects: {o: {}}
users: {p: [ann]}
environments: {prod: {replicas: 3, users: {p: [bob]}}}
tests: {p.ann: {can: publish a}}`,
		"more/c.yaml":     "profiles: {c: {publish: c}}",
		"more/back.yaml":  "include: ../teams/b.yaml",
		"../outside.yaml": fresh,
	}
	prod := func(keys string) string { return "environments: {prod: {" + keys + "}}" }
	sets := func(sets string) string { return "profiles: {q: {sets: t}}\nsets: {" + sets + "}" }
	twice := func(what, line string) string {
		return `teams/b.yaml:\d:\d+: .*` + what + ` is defined twice: here, and in .*teams/a.yaml:` + line
	}
	for _, c := range []struct {
		name, file, good, bad string
		exit                  int
		want                  string // on standard error; "" for no warning
	}{
		{"profile twice", b, fresh, again, 1, twice("profile p", "1")},
		{"set twice", b, sets("t: {publish: b}"), "sets: {s: {publish: b}}", 1, twice("set s", "2")},
		{"stream twice", b, "streams: {T: {subjects: t}}", "streams: {S: {subjects: t}}", 1, twice("stream S", "3")},
		{"bucket twice", b, "buckets: {l: {}}", "buckets: {k: {}}", 1, twice("bucket k", "4")},
		{"object store twice", b, "objects: {l: {}}", "objects: {o: {}}", 1, twice("object store o", "5")},
		{"stores of two kinds", b, "objects: {l: {}}", "objects: {k: {}}", 1, `teams/b.yaml:1:.*teams/a.yaml:4`},
		{"users twice", b, fresh + "\nusers: {q: [eve]}", "users: {p: [eve]}", 1, twice("users of p", "6")},
		{"replicas twice", b, "environments: {staging: {replicas: 1}}", prod("replicas: 1"), 1, twice("replicas", "7")},
		{"users of an environment twice", b, "environments: {staging: {users: {p: []}}}", prod("users: {p: []}"), 1, twice("users of p", "7")},
		{"two files test one user", b, "tests: {p.ann: {cannot: publish b}}", "tests: {p.ann: {can: publish b}}", 3, `teams/b.yaml:1:`},

		{"policy", b, fresh, "policy: other", 1, `only the main file has a name`},
		{"accounts", b, fresh, "accounts: [a]", 1, `only the main file lists the accounts`},
		{"inbox", b, fresh, "inbox: shared", 1, `only the main file has the default`},
		{"empty file", b, "profiles: {}", "", 1, `teams/b.yaml.*empty`},
		{"only a comment", b, "profiles: {}", "# later", 1, `teams/b.yaml.*empty`},
		{"syntax", b, fresh, "profiles: {", 1, `teams/b.yaml:\d`},
		{"cycle", b, "include: ../more/c.yaml", "include: ../more/back.yaml", 1, `cycle: teams/b.yaml → more/back.yaml → teams/b.yaml`},
		{"cycle to the main file", b, "include: [a.yaml, ./a.yaml]", "include: ../policy.yaml", 1, `cycle: policy.yaml → teams/b.yaml → policy.yaml`},
		{"itself", b, "include: '*.yaml'", "include: b.yaml", 1, `cycle: teams/b.yaml → teams/b.yaml`},
		{"no match", b, "include: ../m*/c*.yaml", "include: ../more/d*.yaml", 1, `teams/b.yaml:1:.*"../more/d\*.yaml" matches no file`},
		{"other case", b, "include: a.yaml", "include: A.yaml", 1, `matches no file`},
		{"folder", b, "include: ../more/c.yaml", "include: ../more", 1, `write ../more/\*.yaml`},
		{"any depth", b, "include: ../*/c.yaml", "include: ../**/c.yaml", 1, `a wildcard other than \*`},
		{"backslash", b, "include: ../more/c.yaml", `include: ..\more\c.yaml`, 1, `has a backslash`},
		{"out of the folder", b, "include: ../more/c.yaml", "include: ../../outside.yaml", 1, `leads out of the folder`},
		{"absolute path", b, "include: a.yaml", "include: /a.yaml", 1, `leads out of the folder`},
		{"link out of the folder", b, fresh, "-> ../../outside.yaml", 1, `matches the link teams/b.yaml`},
		{"link inside the folder", b, fresh, "-> ../more/c.yaml", 1, `matches the link teams/b.yaml`},
		{"link to a folder", b, "include: ../more/c.yaml", "include: up/outside.yaml", 1, `matches the link teams/up`},
		{"backup", "teams/a.yaml~", "-", again, 0, ""},
		{"lock of an editor", "teams/.#a.yaml", again, "-> ann@laptop.1", 0, ""},
		{"left by a merge", "teams/a.yaml.orig", "-", again, 0, ""},
		{"hidden", "teams/.a.yaml", "-", again, 0, `teams/.a.yaml is left out`},
		{"other ending", "teams/a.yml", "-", again, 0, `teams/a.yml is left out`},
		{"copy", "teams/a copy.yaml", fresh, again, 1, `teams/a.yaml:1:.*defined twice.*teams/a copy.yaml:1`},

		{"missing set", b, "profiles: {q: {sets: s}}", "profiles: {q: {sets: none}}", 1, `teams/b.yaml:1:.*set "none"`},
		{"missing set of a set", b, sets("t: {sets: s}"), sets("t: {sets: none}"), 1, `teams/b.yaml:2:.*set "none"`},
		{"cycle of sets", b, sets("t: {sets: [u, s]}, u: {sets: s}"), sets("t: {sets: u}, u: {sets: t}"), 1, `cycle: t → u → t`},
		{"set in itself", b, sets("t: {sets: s}"), sets("t: {sets: t}"), 1, `cycle: t → t`},
		{"setting in a set", b, sets("t: {publish: b}"), sets("t: {publish: b, expires: 1d}"), 1, `write expires in each profile`},
		{"use in a set", b, sets("t: {publish: b}"), sets("t: {use: {publish: b}}"), 1, `write use in each profile`},
		{"wrong line in a set", b, sets("t: {read: S}"), sets("t: {read: T}"), 1, `teams/b.yaml:2:.*"T"`},
		{"parameter of two kinds", b, sets(`t: {sets: u, params: {x: list}}, u: {publish: "b.{x}", params: {x: list}}`),
			sets(`t: {sets: u, params: {x: token}}, u: {publish: "b.{x}", params: {x: list}}`), 1, `parameter x of profile q has another kind`},
		{"unused set", b, "sets: {t: {publish: b}}\n" + prod("profiles: {q: {sets: t}}"), "sets: {t: {publish: b}}", 0, `no profile uses set t`},

		{"misspelt environment", b, prod(""), "environments: {prdo: {}}", 1, `(?s)teams/b.yaml:1:.*environment "prdo".*did you mean "?prod`},
		{"misspelt key", b, prod("expires: 1d"), prod("expirse: 1d"), 1, `did you mean "?expires`},
		{"other lines", b, prod(fresh), prod(again), 1, `cannot change "publish" of profile p`},
		{"other sets", b, prod("profiles: {q: {sets: s}}"), prod("profiles: {p: {sets: s}}"), 1, `cannot change "sets" of profile p`},
		{"other subjects", b, prod("streams: {S: {max_age: 1d}}"), prod("streams: {S: {subjects: t}}"), 1, `cannot change "subjects" of stream S`},
		{"unknown stream", b, prod("streams: {S: {max_age: 1d}}"), prod("streams: {T: {max_age: 1d}}"), 1, `teams/b.yaml:1:.*stream "T"`},
		{"unknown profile", b, prod("profiles: {p: {expires: 1d}}"), prod("profiles: {q: {expires: 1d}}"), 1, `teams/b.yaml:1:.*profile "q"`},
		{"unknown account", b, prod("accounts: {main: {connections: 9}}"), prod("accounts: {x: {connections: 9}}"), 1, `account "x"`},
		{"test of an environment", b, prod("tests: {p: {can: publish a}}"), prod("tests: {p: {can: publish b}}"), 3, `teams/b.yaml:1:`},
	} {
		t.Run(c.name, func(t *testing.T) {
			check := func(text string, exit int, want string) {
				dir := filepath.Join(t.TempDir(), "shop")
				for name, text := range base {
					putFileOrLink(t, filepath.Join(dir, name), text)
				}
				putFileOrLink(t, filepath.Join(dir, "teams", "up"), "-> ../..")
				putFileOrLink(t, filepath.Join(dir, c.file), text)
				_, errs := rig.Command(t, exit, "matrix", "check", filepath.Join(dir, "policy.yaml"))
				if !regexp.MustCompile(want).MatchString(errs) || want == "" && strings.Contains(errs, "warning") {
					t.Errorf("with %q: want %q, got:\n%s", text, want, errs)
				}
			}
			check(c.good, 0, "")
			check(c.bad, c.exit, c.want)
		})
	}
}

func putFileOrLink(t *testing.T, path, text string) {
	t.Helper()
	natstest.OK(t, os.MkdirAll(filepath.Dir(path), 0o700))
	if to, link := strings.CutPrefix(text, "-> "); link {
		natstest.OK(t, os.Symlink(to, path))
	} else if text != "-" {
		natstest.OK(t, os.WriteFile(path, []byte(text), 0o600))
	}
}
