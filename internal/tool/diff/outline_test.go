package diff

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

func TestOutline(t *testing.T) {
	const policy = `policy: shop
streams:
  S: {subjects: [s.>]}
profiles:
  web:
    params: {user: token, team: token}
    publish: ["w.{user}.new", "t.{team}"]
    subscribe: [news.>]
    deny: w.admin.>
`
	load := func(text string) *contract.Contract {
		return must.Get(sideOf(t, map[string]string{"p.yaml": text}).Contract())
	}
	for _, tt := range []struct {
		old, next string
		want      []string
	}{
		{"w.admin.>", "w.root.>", nil},
		{"w.{user}", "w.{team}.{user}", []string{"{rail w rekeyed [w.{user}.new] [w.{team}.{user}.new]}"}},
		{"}.new", "}.old", []string{"{rail w changed [w.{user}.new] [w.{user}.old]}"}},
		{`"t.{team}"`, `"t.{team}", "t.{team}.{user}"`, []string{"{rail t changed [] [t.{team}.{user}]}"}},
		{"news.>", "feed.>", []string{"{rail feed added [] [feed.>]}", "{rail news removed [news.>] []}"}},
		{"  S:", "  T:", []string{"{stream S removed [s.>] []}", "{stream T added [] [s.>]}"}},
	} {
		var got []string
		for _, item := range OutlineOf(load(policy), load(strings.Replace(policy, tt.old, tt.next, 1))).Items {
			got = append(got, fmt.Sprint(item))
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got)\n%s", tt.next, diff)
		}
	}
}

func TestExpand(t *testing.T) {
	b := bindings{}
	for _, pair := range [][2]string{{"P", "x.{space}"}, {"v", "get"}, {"v", "put"}, {"v", "get"}, {"a", "1{b}"}, {"b", "2{a}"}} {
		b.bind(pair[0], must.Get(contract.ParseTemplate(pair[1])))
	}
	for text, want := range map[string][]string{"{P}.{v}.{id}": {"x.{space}.get.{id}", "x.{space}.put.{id}"}, "{a}": {"12{a}"}} {
		if diff := cmp.Diff(want, b.expand(must.Get(contract.ParseTemplate(text)))); diff != "" {
			t.Errorf("%s (-want +got)\n%s", text, diff)
		}
	}
}

func TestCodeSpans(t *testing.T) {
	if got, want := codeSpans("a.*", "`@all"), "`a.*`, `` `@all ``"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
