package grantee_test

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

// If a template joins a name to other text, an entry with a mask's placeholder there must not pass as the user's own.
func TestMaskedInsideWords(t *testing.T) {
	c := AppContract(t)
	for i, text := range []string{"{P}.glued.pre{owner}", "{P}.glued.{owner}post", "{P}.both.{owner}{actor}"} {
		c.Rows = append(c.Rows, &contract.Row{ID: "GLUED-" + string(rune('A'+i)), Pos: problem.Pos{File: "rows.yaml", Line: 90 + i, Col: 1},
			Profiles: []string{"worker"}, Cite: "§90", Class: contract.ClassDirect,
			Op: contract.Op{Kind: contract.OpPublish, Subject: Tmpl(t, text)}})
	}
	worker := func(owner, actor string, more ...string) []byte {
		return Signed(t, User(t, c, "worker", map[string]any{"owner": owner, "actor": actor, "rooms": []any{"team"}}, func(uc *jwt.UserClaims) {
			if len(more) > 0 { // drop the user's own entry, which would prevent masking
				uc.Pub.Allow = append(slices.DeleteFunc(uc.Pub.Allow, func(e string) bool {
					return strings.Contains(e, "glued") ||
						strings.Contains(e, "both")
				}), more...)
			}
			uc.IssuedAt = Now().Unix() - 120
		}))
	}
	plain := [][]byte{worker("alice", "bobby"), worker("carol", "danny")}
	if _, errors := sameReport(t, audit.Config{Contract: c, Now: Now()}, plain); errors != 0 {
		t.Errorf("plain holders: got %d errors, want none", errors)
	}
	for _, entry := range []string{"app.main.glued.preqqqqq", "app.main.glued.qqqqqpost", "app.main.both.qqqqqxxxxx",
		"app.main.both.alicexxxxx",
		"app.main.both.qqqqqbobby", "app.main.both.alicebobbq", "app.main.glued.preqqqqqqq", "app.main.both.qqqqqqqxxxxxxx"} {
		if _, errors := sameReport(t, audit.Config{Contract: c, Now: Now()},
			append(slices.Clone(plain), worker("alice", "bobby", entry))); errors == 0 {
			t.Errorf("%s: no error", entry)
		}
	}
}

// A mask hides no fault when a name is a word of the contract, or when an entry contains a placeholder.
func TestMaskedForNobody(t *testing.T) {
	c := AppContract(t)
	c.Invariants = append(c.Invariants, &contract.Invariant{Code: "T900", Kind: audit.KindNever, Severity: audit.Error, Cite: "§90",
		Families: []contract.Template{Tmpl(t, "{P}.talk.*.*.forge")}})
	worker := func(owner, actor, room string, more ...string) []byte {
		return Signed(t, User(t, c, "worker", map[string]any{"owner": owner, "actor": actor, "rooms": []any{room}}, func(uc *jwt.UserClaims) {
			uc.Pub.Allow = append(uc.Pub.Allow, more...)
			uc.IssuedAt = Now().Unix() - 120
		}))
	}
	plain := [][]byte{worker("alice", "bob", "team"), worker("carol", "dan", "team"), worker("erika", "eve", "team")}
	if alike, errors := sameReport(t, audit.Config{Contract: c, Now: Now()}, plain); alike != len(plain)-1 || errors != 0 {
		t.Errorf("plain holders: %d of %d share a verdict, %d errors, want all but the first, and none", alike, len(plain), errors)
	}
	bad := [][]byte{worker("alice", "forge", "forge")} // this user's name is also a word in the contract
	for _, letter := range *grantee.StandInLetters {
		for _, n := range []int{3, 5, 7} {
			standIn := strings.Repeat(string(letter), n)
			bad = append(bad, worker("alice", "bob", "team", "app.main.talk.alice."+standIn+".team"),
				worker("alice", "bob", "team", "app.main.talk."+standIn+".bob.team"))
		}
	}
	for i, data := range bad {
		if _, errors := sameReport(t, audit.Config{Contract: c, Now: Now()}, append(slices.Clone(plain), data)); errors == 0 {
			t.Errorf("case %d: no error", i)
		}
	}
}

// A mask hides no fault that depends on a second grammar or on the text around a name.
func TestMaskedBesides(t *testing.T) {
	for _, tt := range []struct {
		name, owner, old, new string
		errors                bool
	}{
		{"as minted", "xylox", "dev", "dev", false},
		{"a name that the grammar of another takes in its masked form alone", "xylox", "dev", "xylox", true},
		{"a stand-in within a word", "alice", "xalice", "xqqqqq", true},
		{"a long stand-in within a word", "alice", "xalice", "xqqqqqqq", true},
	} {
		c := AppContract(t)
		c.Profiles["worker"].Params[1].Type = &contract.Type{Kind: contract.TypeScalar,
			Grammar: &contract.Grammar{Name: "early", Token: regexp.MustCompile(`^(?:[a-w]{1,16})$`), Source: "[a-w]{1,16}"}}
		if strings.HasPrefix(tt.old, "x") {
			c.Rows = append(c.Rows, &contract.Row{ID: "GLUED", Profiles: []string{"worker"}, Cite: "§90", Class: contract.ClassDirect,
				Op: contract.Op{Kind: contract.OpPublish, Subject: Tmpl(t, "{P}.glued.x{owner}")}})
		}
		uc := User(t, c, "worker", map[string]any{"owner": tt.owner, "actor": "dev", "rooms": []any{"team"}}, func(uc *jwt.UserClaims) {
			for _, list := range [][]string{uc.Pub.Allow, uc.Sub.Allow, uc.Tags} {
				for i := range list {
					list[i] = strings.Replace(list[i], tt.old, tt.new, 1)
				}
			}
			uc.IssuedAt = Now().Unix() - 120
		})
		_, errors := sameReport(t, audit.Config{Contract: c, Now: Now()}, [][]byte{Signed(t, uc)})
		if (errors > 0) != tt.errors {
			t.Errorf("%s: %d errors", tt.name, errors)
		}
	}
}

// sameReport audits files with masks and without, and expects the same findings and the same baseline. It returns how many users got the
// verdict of an earlier one, and the number of errors. Its callers must not run in parallel.
func sameReport(t *testing.T, cfg audit.Config, files [][]byte) (shared, errors int) {
	t.Helper()
	dir := t.TempDir()
	for i, data := range files {
		name := fmt.Sprint(i, ".conf")
		if bytes.HasPrefix(data, []byte("eyJ")) {
			name = fmt.Sprint(i, ".jwt")
		}
		WriteFile(t, filepath.Join(dir, name), data)
	}
	got, gotLines := reportLines(t, cfg, dir)
	defer func(letters string) { *grantee.StandInLetters = letters }(*grantee.StandInLetters)
	*grantee.StandInLetters = ""
	if _, want := reportLines(t, cfg, dir); !slices.Equal(want, gotLines) {
		t.Errorf("without masks (-) and with (+):\n%s", cmp.Diff(want, gotLines))
	}
	users, sets := counts(got)
	return users - sets, got.Errors()
}

func reportLines(t *testing.T, cfg audit.Config, dir string) (*audit.Report, []string) {
	t.Helper()
	r := JudgedFiles(t, cfg, dir, nil)
	var text strings.Builder
	base, err := r.NewBaseline(filepath.Join(dir, "baseline.json"), audit.Note)
	Must(t, err)
	Must(t, errors.Join(r.WriteJSON(&text), base.Write(&text)))
	for _, f := range r.Findings {
		fmt.Fprintln(&text, f.Hint)
	}
	return r, strings.Split(text.String(), "\n")
}

// counts reads the numbers of users and of judged sets, which a report shows only in its text.
func counts(r *audit.Report) (users, sets int) {
	v := reflect.ValueOf(r).Elem()
	return v.FieldByName("users").FieldByName("seen").Len(), int(v.FieldByName("sets").Int())
}

// Masking changes only a holder's names, and every flag of its powers affects its class.
func TestMaskedHolder(t *testing.T) {
	c := AppContract(t)
	u := inventory.ReadBytes("u.jwt", Signed(t, User(t, c, "worker", Worker()))).Users[0]
	h := grantee.New(Placed(t, c, ""), u)
	if got := (grantee.Mask{}).Apply(h); !reflect.DeepEqual(h, got) {
		t.Errorf("the empty mask: got %+v, want %+v", got, h)
	}
	_, before := h.Mask(u)
	for field, v := range reflect.ValueOf(&h.Powers).Elem().Fields() {
		if v.Kind() == reflect.Bool {
			v.SetBool(!v.Bool())
			if _, class := h.Mask(u); class == before {
				t.Errorf("%s does not change the class", field.Name)
			}
			v.SetBool(!v.Bool())
		}
	}
}
