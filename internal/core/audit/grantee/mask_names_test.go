package grantee_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
)

// confOf is a configuration with one user for each name. NAME in its permissions stands for the name.
func confOf(names []string, permissions func(i int) string) []byte {
	text := []byte("jetstream {}\nauthorization {users: [\n")
	for i, name := range names {
		text = fmt.Appendf(text, "{user: %q, password: p4ssw0rd, permissions: {%s}}\n", name, strings.ReplaceAll(permissions(i), "NAME", name))
	}
	return append(text, "]}\n"...)
}

func TestSetsAreJudgedOnce(t *testing.T) {
	var names []string
	for i := range 1000 {
		names = append(names, fmt.Sprint("user", i))
	}
	data := confOf(names, func(i int) string {
		return fmt.Sprintf(`publish: ["team%d.NAME.>", "$KV.b.NAME"], subscribe: ["_INBOX_NAME.>", "news.NAME.*"]`, i%40)
	})
	r, err := audit.Bytes(audit.Config{}, "s.conf", data)
	Must(t, err)
	if users, sets := counts(r); users != 1000 || sets != 40 || len(Messages(r, "A005")) != 1000 {
		t.Errorf("got %d users, %d sets and %d A005, want 1000, 40 and 1000", users, sets, len(Messages(r, "A005")))
	}
}

func TestMaskedWithoutProfile(t *testing.T) {
	names := append(holderNames(rand.New(rand.NewPCG(1, 2))), "a.b@example.org", "zoë", "111", "1111111", "qqq-qqqq", "app", "log")
	for _, text := range []string{
		`publish: ["app.main.talk.NAME.dev.x", "app.main.status.bob.NAME"], subscribe: ["_INBOX_NAME.>", "app.main.req.NAME.* NAME"]`,
		`publish: {allow: ["$JS.API.DIRECT.GET.KV_NAME.$KV.NAME.>", "$KV.>"], deny: ["$KV.NAME.>"]}, subscribe: "_INBOX_NAME.*"`,
		`publish: ["$JS.ACK.S.c.NAME.>", "$JS.NAME.API.INFO", "$JS.API.NAME", "x.NAME*"], subscribe: ["_INBOX_NAME.>", "_INBOX_bob.>"]`,
		`publish: ["NAME.main.NAME.>", "app.NAME.log.>", "preNAME.x"], subscribe: "NAMEpost.*"`,
	} {
		data := confOf(names, func(int) string { return text })
		for _, c := range []*contract.Contract{nil, AppContract(t)} {
			shared, errors := sameReport(t, audit.Config{Contract: c}, [][]byte{data})
			if errors == 0 || shared == 0 && !strings.Contains(text, "preNAME") {
				t.Errorf("%s: %d shared verdicts and %d errors, want some of each", text, shared, errors)
			}
		}
	}
}

// sourceSubjects returns the string literals in the checks and invariants that look like subjects.
func sourceSubjects(t *testing.T) (subjects []string) {
	literal := regexp.MustCompile(`"([$_][A-Z][\w$.*>{}]*|[A-Z]+\.[\w$.*>{}]*)"|(?:Token|Word) += "(\w+)"`)
	for _, dir := range []string{"checks", "invariants", "deputy", "../../nats/subject", "grantee"} {
		files, err := filepath.Glob("../" + dir + "/*.go")
		if len(files) == 0 {
			t.Fatalf("no source in %s: %v", dir, err)
		}
		for _, file := range slices.DeleteFunc(files, func(f string) bool { return strings.HasSuffix(f, "_test.go") }) {
			data, err := os.ReadFile(file)
			Must(t, err)
			for _, m := range literal.FindAllStringSubmatch(string(data), -1) {
				subjects = deputy.Union(subjects, strings.ReplaceAll(strings.Trim(m[1]+m[2], "."), "{}", "*"))
			}
		}
	}
	for _, r := range jsmodel.Requests {
		subjects = deputy.Union(subjects, r.Fill())
	}
	return subjects
}

// No word of a subject that the checks name is masked. If this fails for a new check, add the word to natsWord.
func TestCodeWords(t *testing.T) {
	var names, entries []string
	for _, text := range sourceSubjects(t) {
		for _, word := range regexp.MustCompile(`[A-Za-z0-9]{3,}`).FindAllString(text, -1) {
			u := &inventory.User{Label: word, May: &inventory.Powers{}}
			if mask, _ := grantee.New(nil, u).Mask(u); !reflect.ValueOf(mask).IsZero() {
				t.Errorf("%s of %s is masked", word, text)
			}
			if !slices.Contains(names, word) {
				names, entries = append(names, word), append(entries, text)
			}
		}
	}
	if len(names) < 40 {
		t.Fatalf("found only the words %v", names)
	}
	sameReport(t, audit.Config{}, [][]byte{confOf(names, func(i int) string {
		return fmt.Sprintf(`publish: [%q, "$JS.API.%[1]s"], subscribe: [%[1]q, "*.NAME.*"]`, entries[i])
	})})
}

// A template can build a word that appears nowhere in the contract. A user with that name must be judged like any other.
func TestMaskedBuiltWords(t *testing.T) {
	c := AppContract(t)
	c.Invariants[2].Families = []contract.Template{Tmpl(t, "vault{space}.>")}
	data := confOf([]string{"alice", "vaultmain"}, func(int) string { return `publish: ["app.main.x", "NAME.x"], subscribe: "x"` })
	if _, errors := sameReport(t, audit.Config{Contract: c}, [][]byte{data}); errors == 0 {
		t.Error("a name like a closed family: no error")
	}
	c = AppContract(t)
	RowOf(c, "STATUS").Op.Subject = Tmpl(t, "{P}.glued.pre{owner}")
	uc := User(t, c, "worker", map[string]any{"owner": "alice", "actor": "prealice", "rooms": []any{"team"}})
	if _, errors := sameReport(t, audit.Config{Contract: c}, [][]byte{Signed(t, uc)}); errors != 0 {
		t.Errorf("a name like a glued word: %d errors", errors)
	}
}

// A user's name may also occur in a parameter that the credential does not state. Masking must not change whether it fits that grammar.
func TestMaskedInUnstatedParameter(t *testing.T) {
	for _, grammar := range []string{"[a-p]+", "[a-z]{6,}"} {
		c := AppContract(t)
		c.Profiles["worker"].Params[3].Type.Elem.Grammar = &contract.Grammar{Token: regexp.MustCompile("^" + grammar + "$"), Source: grammar}
		uc := User(t, c, "worker", map[string]any{"owner": "alice", "actor": "dev", "rooms": []any{"office"}},
			PubAllow("app.main.talk.alice.dev.alice"))
		sameReport(t, audit.Config{Contract: c}, [][]byte{Signed(t, uc)})
	}
}
