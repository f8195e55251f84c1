package main

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestRules(t *testing.T) {
	for statement, want := range map[string]string{
		`if err := f(); err != nil {}`:               "",
		`if v, ok := m[k]; !ok {}`:                   "",
		`if s.n++; s.n > 3 {}`:                       "",
		`if m[k] = 1; len(m) > 3 {}`:                 "",
		`if r := f(); r.ok() {}`:                     "",
		`if n++; name == "" {}`:                      hiddenInIf,
		`if s.a = 1; s.b {}`:                         hiddenInIf,
		`if err = f(); s.err != nil {}`:              hiddenInIf,
		`if stop(); done {}`:                         hiddenInIf,
		`if a {} else if c <- 1; b {}`:               hiddenInIf,
		`a, b = b, a`:                                "",
		`a, b := f(g())`:                             "",
		`a, b := f(), 0`:                             "",
		`a, b, c := f(), string(x), []byte(y)`:       "",
		`a, b := func() { f() }, g()`:                "",
		`a, b := f(), g()`:                           severalCalls,
		`a, b = append(a, 1), T{g()}`:                severalCalls,
		`var a, b = f(), int(g())`:                   severalCalls,
		`if a, b := f(), g(); a == b {}`:             severalCalls,
		`go func() { for a, b := f(), g(); ; {} }()`: severalCalls,
	} {
		found, err := check("f.go", "package p\nfunc _() {\n"+statement+"\n}")
		got := ""
		for _, f := range found {
			got += f.text
		}
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("%s: %v (-want +got):\n%s", statement, err, diff)
		}
	}
}

func TestOnlyNewLinesCount(t *testing.T) {
	for _, name := range []string{"GIT_DIR", "GIT_INDEX_FILE", "GIT_WORK_TREE"} { // as in a hook
		t.Setenv(name, "")
		os.Unsetenv(name)
	}
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	t.Chdir(t.TempDir())
	do := func(line string) {
		if out, err := exec.Command("git", strings.Fields(line)...).CombinedOutput(); err != nil {
			t.Fatalf("git %s: %v\n%s", line, err, out)
		}
	}
	write := func(name, body string) {
		if err := os.WriteFile(name, []byte("package p\n\nfunc _() {\n"+body+"}\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	do("init")
	write("a b.go", "a, b := f(), g()\nc, d := f(), g()\n")
	write("old.go", "if stop(); done {}\n")
	do("add .")
	do("-c user.name=test -c user.email=test@example.com commit -m old")
	do("mv old.go moved.go")
	write("a b.go", "h()\n\ta, b := f(), g()\nc, d := f(), g()\n")
	var out strings.Builder
	if err := run(&out, "HEAD"); err != nil {
		t.Fatalf("old lines: %v\n%s", err, &out)
	}

	write("a b.go", "a, b := f(), g()\nc, d := f(), h()\n")
	write("new.go", "if stop(); done {}\n")
	err := run(&out, "HEAD")
	if diff := cmp.Diff("a b.go:5: "+severalCalls+"\nnew.go:4: "+hiddenInIf+"\n", out.String()); diff != "" || !errors.Is(err, errFound) {
		t.Errorf("got %v (-want +got):\n%s", err, diff)
	}
	if err := run(&out, "0123456789"); err == nil || errors.Is(err, errFound) {
		t.Errorf("an unknown commit: got %v, want git's error", err)
	}
}
