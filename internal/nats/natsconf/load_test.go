package natsconf

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats-server/v2/conf"
)

func mustLoad(t testing.TB, o Options, path, text string) *Config {
	t.Helper()
	c, err := Load(o, path, []byte(text))
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return c
}

func write(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestLoadErrors(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write(t, dir, "parts/users.txt", "users: []\n")
	write(t, dir, "twice/20.inc", "x: 1\n")
	for i := range 20 { // a server would read 2^20 files
		write(t, dir, fmt.Sprintf("twice/%d.inc", i), fmt.Sprintf("A {include '%d.inc'}\nB {include '%[1]d.inc'}\n", i+1))
	}
	multiplied := "V0: [a, a, a, a, a, a, a, a, a, a]\n"
	for i := range 12 {
		multiplied += fmt.Sprintf("V%d: [%s]\n", i+1, strings.Repeat(fmt.Sprintf("$V%d,", i), 10))
	}
	env := func(name string) (string, bool) {
		return map[string]string{"LOOP": "$LOOP", "WORDS": "Hidden 1 2"}[name], true
	}
	for _, tt := range []struct{ name, text, want string }{
		{"itself", "authorization { }\ninclude 'bad.conf'\n", "bad.conf:2:1: server configuration: a file includes itself"},
		{"missing", "port: 1\n\n  include ./none.conf\nauthorization {}\n", "bad.conf:3:3: server configuration: an included file cannot be read"},
		{"a directory", "include 'parts'\nauthorization {}\n", "parts is a directory"},
		{"a device", "include '" + strings.Repeat("../", 20) + "dev/zero'\nauthorization {}\n", "is not a regular file"},
		{"unbalanced", "authorization {\n users: [\n", "bad.conf:2:10: server configuration: the server cannot parse it: expected an array value"},
		{"a quote that does not end", "authorization {\n user: \"a\n}\n", "bad.conf:4:1: server configuration: the server cannot parse it: the text ends inside"},
		{"a value of two words", "authorization {\n user: \"a\" b, password: p\n}\n",
			`bad.conf:2:12: server configuration: the server cannot parse it: expected a map value terminator "," or a map terminator "}", but got another one`},
		{"another bracket", "authorization {\n users: [{user: a]}\n}\n", `bad.conf:2:18: server configuration: the server cannot parse it: expected a map value`},
		{"which one", "authorization {\n users: [{user: a]}\n}\n", `but got ']' instead`},
		{"behind an include", "include 'parts/users.txt'\nauthorization {} ]\n", "bad.conf:2:18: "},
		{"a list that does not end", "authorization {\n users [\n {user: a}\n", "but got the end of the text instead"},
		{"an escape", "authorization { user: \"\\q\" }\n", "bad.conf:1:25: server configuration: the server cannot parse it: invalid escape character"},
		{"a number", "authorization {}\nport: 99999999999999999999\n", "bad.conf:2:26: server configuration: the server cannot parse it: a number does not fit in 64 bits"},
		{"a lone key", "authorization {}\njetstream\n", "bad.conf:2:10: server configuration: the server cannot parse it: a key has no value"},
		{"a variable that may be a secret", "authorization {\n user: a, password: $Hidden-2\n}\n",
			"bad.conf:2:21: server configuration: a variable is set neither"},
		{"braces", "token: ${TOKEN}\n", "bad.conf:1:8: server configuration: the server does not accept a variable in braces, ${TOKEN}"},
		{"braces with a default", "token: ${TOKEN:-Hidden}\n", "in braces, ${TOKEN}"},
		{"a loop of variables", "token: $LOOP\n", "the server cannot parse the value of the environment variable"},
		{"a variable of several words", "token: $WORDS\n", "the server cannot parse the value of the environment variable"},
		{"an absolute include", "include /etc/x.conf\n", filepath.Join(dir, "etc", "x.conf")},
		{"an include without a path", "include \n", "include needs a path in quotes"},
		{"many includes", "include twice/0.inc\n", "more than 64 files are included"},
		{"many values", multiplied, "exceeds the limit of"},
		{"deep", "a: " + strings.Repeat("[", 70) + strings.Repeat("]", 70), "64 levels"},
		{"a byte order mark", "\ufeffport: 1\n", "byte order mark"},
	} {
		_, err := Load(Options{Read: ReadFile, Env: env}, write(t, dir, "bad.conf", tt.text), []byte(tt.text))
		if err == nil || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), "Hidden") {
			t.Errorf("%s: got %v, want %q and no secret", tt.name, err, tt.want)
		}
	}
}

// plain returns a tree in the form of conf.Parse.
func plain(n *Node) any {
	list, block := []any{}, map[string]any{}
	for _, c := range n.Children {
		v := plain(c)
		list, block[c.Key] = append(list, v), v
	}
	switch {
	case n.List:
		return list
	case n.IsBlock():
		return block
	}
	return n.Value
}

// The tree, and the text written from it, equal what the server's parser reads from the files.
func TestTreeEqualsTheParsers(t *testing.T) {
	t.Setenv("NATSCONF_LIST", "[a, $NATSCONF_WORD]")
	t.Setenv("NATSCONF_WORD", "b")
	dir := t.TempDir()
	write(t, dir, "sub/a.conf", "A: included\ninclude b.conf\n")
	write(t, dir, "sub/b.conf", "B { c: [1, 2.5, true] }\n")
	write(t, dir, "empty.conf", "")
	for _, text := range []string{
		`x: "please include empty.conf", y: 'include $A' # include none.conf`,
		"A: first, x: $A\ninclude sub/a.conf\ny: $A, z: $B\nA: last",
		"A: outer, m { include ./sub/a.conf; x: $A }, y: $A",
		`{"a": 1, include empty.conf; "b": $NATSCONF_LIST}`,
		"x: $NATSCONF_WORD, NATSCONF_WORD: own, y: $NATSCONF_WORD",
		`hash: $2a$11$abc, 'q"': "a\"\\\n\x00\xff", day: 2026-01-02T03:04:05Z, size: 1KB, none: ""`,
		"text (\ninclude none.conf\n)\n",
	} {
		path := write(t, dir, "nats.conf", text)
		want, err := conf.ParseFile(path)
		if err != nil {
			t.Fatal(err)
		}
		root := mustLoad(t, Options{Read: ReadFile, Env: os.LookupEnv}, path, text).Root
		w := &writer{written: map[*Node]bool{}}
		w.children(root)
		again, err := conf.Parse(w.String())
		if diff := cmp.Diff([]any{want, want}, []any{plain(root), again}); diff != "" {
			t.Errorf("%s: %v (-parser +ours):\n%s", text, err, diff)
		}
	}
}

func TestUnknowns(t *testing.T) {
	t.Parallel()
	c := mustLoad(t, Options{}, "n", `P: $PASS
port: $LISTEN
tls { cert_file: c.pem, key_file: k.pem }
authorization { users: [{user: a, password: $P}, {user: b, password: $ecret123}
{nkey: $KEY, permissions: $PERMS}] }`)
	var got []string
	for _, u := range c.Unknowns() {
		got = append(got, fmt.Sprint(u.At, " ", u.What, " ", u.Matters))
	}
	want := []string{"n:2:1 $LISTEN false", "n:3:7 c.pem false", "n:4:35 $PASS false", "n:4:60 the variable of password false",
		"n:5:2 $KEY false", "n:5:14 $PERMS true"}
	if diff := cmp.Diff(want, append(got, reasons(c)...)); diff != "" {
		t.Error(diff)
	}
}
