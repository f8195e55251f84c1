package conf

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	natsserver "github.com/nats-io/nats-server/v2/server"
	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

func TestInsertion(t *testing.T) {
	t.Parallel()
	const a = "{user: a, password: pw}"
	for name, c := range map[string]struct{ config, want string }{ // § stands for the inserted section
		"lines":       {"authorization {\n users = [ # all\n" + a + "\n]}", "authorization {\n users = [ # all\n§" + a + "\n]}"},
		"one line":    {"authorization {users: [" + a + "]}", "authorization {users: [\n§  " + a + "]}"},
		"CRLF":        {"authorization {users: [\r\n" + a + "]}\r\n", "authorization {users: [\r\n§" + a + "]}\r\n"},
		"variable":    {"U: [\n" + a + "]\nauthorization {users: $U}", "U: [\n§" + a + "]\nauthorization {users: $U}"},
		"block":       {"A: {users: [\n" + a + "]}\nauthorization: $A", "A: {users: [\n§" + a + "]}\nauthorization: $A"},
		"JSON":        {`{"authorization": {"users": [` + a + "]}}", `{"authorization": {"users": [` + "\n§  " + a + "]}}"},
		"unset":       {"authorization {users: [\n{user: $N, password: $P}]}", "authorization {users: [\n§{user: $N, password: $P}]}"},
		"newer key":   {"novel: 1\nauthorization {users: [\n" + a + "]}", "novel: 1\nauthorization {users: [\n§" + a + "]}"},
		"no list yet": {"accounts {A {\n}, $SYS {users: [" + a + "]}}", "accounts {A {\n  users: [\n§  ]\n}, $SYS {users: [" + a + "]}}"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, c.config)
			f.apply(alice)
			text := f.read("nats.conf")
			f.equal(sections.ReplaceAllString(text, "§"), listen+c.want)
			f.equal(strings.Count(sections.FindString(text), "\r\n") == 4, name == "CRLF")
		})
	}
}

// drawConfig generates a configuration in a random mix of the parser's styles. It includes decoys that only look like user lists.
func drawConfig(t *rapid.T, users int) string {
	pick := func(choices ...string) string { return rapid.SampledFrom(choices).Draw(t, "style") }
	nl := pick("\n", "\r\n")
	key := func(name string) string {
		return pick(name, `"`+name+`"`, "'"+name+"'", strings.ToUpper(name)) + pick(":", " = ", " ")
	}
	gap := func() string { return pick("", " ", nl, " # users: [ ' "+nl, "\t// ] } é"+nl+nl) }
	list := "[" + gap()
	for i := range users {
		list += "{" + gap() + key("user") + fmt.Sprint("u", i) + pick(",", ";", nl) + key("password") +
			pick(`"]}\"#"`, `'a\'`, "p#[{q", `a"b`, "a//b", "'x\n]'", "(\n ] } \n)\n", `"ü\\"`) + gap() + "}"
		if i < users-1 || pick("", ",") != "" {
			list += pick(",", nl, " ,"+nl) + gap()
		}
	}
	list += "]"
	text := pick("", `server_name: "users:["`+nl, "leafnodes {authorization {users: [{user: l, password: l}]}}"+nl)
	if pick("direct", "variable") == "variable" {
		text, list = text+"LIST = "+list+nl, "$LIST"
	}
	return text + key("authorization") + "{" + gap() + key("users") + list + gap() + "}" + pick("", nl)
}

// The server's own parser checks the edited text.
func TestInsertionKeepsEveryUser(t *testing.T) {
	t.Parallel()
	seeded.Check(t, func(t *rapid.T) {
		passwords := func(text string) map[string]string {
			opts, out := &natsserver.Options{}, map[string]string{}
			if err := opts.ProcessConfigString(text); err != nil {
				t.Fatalf("%v in\n%s", err, text)
			}
			for _, u := range opts.Users {
				out[u.Username] = u.Password
			}
			return out
		}
		text := drawConfig(t, rapid.IntRange(0, 4).Draw(t, "users"))
		want, p := passwords(text), place{natsconf.GlobalAccount, usersKey}
		for _, policy := range []string{"one", "two", "one"} {
			s, err := readSite("nats.conf", policy, func(string) ([]byte, error) { return []byte(text), nil })
			if err != nil {
				t.Fatal(err)
			}
			want[policy] = fmt.Sprint("p", len(text))
			d := draft{revision: len(text), lines: map[place][]string{p: {"{user: " + policy + ", password: " + want[policy] + "}"}}}
			for _, e := range s.entries(p) {
				if strings.HasPrefix(e.id(), "u") && rapid.Bool().Draw(t, "cut") {
					d.cuts = append(d.cuts, e)
					delete(want, e.id())
				}
			}
			changed, err := s.edit(d)
			if edited, ok := changed["nats.conf"]; ok {
				text = edited
			}
			if diff := cmp.Diff(want, passwords(text)); diff != "" || err != nil {
				t.Fatalf("%v %s in\n%s", err, diff, text)
			}
		}
	})
}

// FuzzInsertion checks that no text makes the editor panic, and that an edit which passes prove adds exactly one user.
func FuzzInsertion(f *testing.F) {
	for _, seed := range []string{twoUsers, "U=[{user:a}];authorization {users:$U}", "{a: (\n)\n}", "accounts {A {users: [{user: 'x'}]}}"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		before, err := readSite("nats.conf", "shop", func(string) ([]byte, error) { return []byte(text), nil })
		if err != nil || len(before.sections) > 0 {
			return
		}
		d := draft{revision: 1, lines: map[place][]string{{before.candidates()[0], usersKey}: {"{user: new}"}}}
		changed, err := before.edit(d)
		if err != nil {
			return
		}
		if after, err := before.with(changed); err == nil && prove(before, after, d) == nil && len(after.Users()) != len(before.Users())+1 {
			t.Errorf("got %d users after %d in\n%s", len(after.Users()), len(before.Users()), changed)
		}
	})
}

func TestListener(t *testing.T) {
	for config, want := range map[string]string{
		"debug: false": "nats://localhost:4222", "port: 7": "nats://localhost:7", "listen: 7": "nats://localhost:7",
		`listen: "[::]:7"`: "nats://localhost:7", "net: a.test, port: 7": "nats://a.test:7", "port: -1": "", "listen: $L": "", "port: $P": "",
	} {
		s, err := readSite("nats.conf", "shop", func(string) ([]byte, error) { return []byte(config), nil })
		if err != nil || ClientURL(s.Config) != want {
			t.Errorf("%s: got %q (%v), want %q", config, ClientURL(s.Config), err, want)
		}
	}
}
