package needs_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/needs"
	"github.com/cotalctl/cotalctl/matrix"
)

var shopFiles = map[string]string{
	"contract.yaml": `
contract: shop
base: true
subjects: {P: "shop.{space}"}
grammars:
  user: {token: "[a-z]+", max: 16}
topologies:
  flat: {default: true, accounts: [front], place: {"*": front}}
  deep: {accounts: [front, back], place: {"*": front}}
`,
	"resources.yaml": `
streams:
  ORDERS: {name: "ORDERS_{space}", subjects: ["{P}.order.>"]}
`,
	"profiles/profiles.yaml": `
buyer: {lifetime: 1h, params: {user: user, friend: user, role: {grammar: user, optional: true}, plan: [free, paid, trial]}}
clerk: {lifetime: 1h}
`,
	"rows.yaml": `
- {id: ORDER, profile: buyer, publish: "{P}.order.{user}"}
- {id: NEWS, profile: [buyer, clerk], subscribe: "{P}.news.>"}
- {id: NO-DRAFTS, profile: buyer, effect: deny, subscribe: "{P}.news.draft.>"}
- {id: DOOR, profile: clerk, each: ["[open, close] as verb"], publish: "{P}.door.{verb}"}
- {id: LOCK, profile: clerk, publish: "{P}.door.lock"}
- {id: COUNT, profile: clerk, stream: {stream: ORDERS, verbs: [info]}}
`,
}

// editedShop loads shopFiles with one more row, and with pairs of old and new text replaced.
func editedShop(t *testing.T, row string, pairs ...string) *contract.Contract {
	t.Helper()
	folder := fstest.MapFS{}
	replaced := false
	for file, text := range shopFiles {
		edited := strings.NewReplacer(pairs...).Replace(text)
		replaced = replaced || edited != text
		if file == "rows.yaml" && row != "" {
			edited += "- " + row
		}
		folder[file] = &fstest.MapFile{Data: []byte(edited)}
	}
	if len(pairs) > 0 && !replaced {
		t.Fatalf("%q replaces nothing", pairs)
	}
	c, err := matrix.Load(folder, ".")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestLost(t *testing.T) {
	type list = []string
	old := editedShop(t, "")
	for name, tc := range map[string]struct {
		replace list
		add     string
		want    list
	}{
		"no change":             {},
		"renamed row":           {replace: list{"id: ORDER", "id: BUY"}},
		"renamed deny":          {replace: list{"NO-DRAFTS", "HIDE"}},
		"renamed account":       {replace: list{"front", "counter"}},
		"split by profile":      {replace: list{"[buyer, clerk]", "buyer"}, add: `{id: MORE, profile: clerk, subscribe: "{P}.news.>"}`},
		"split by element":      {replace: list{"open, close", "open"}, add: `{id: MORE, profile: clerk, publish: "{P}.door.close"}`},
		"split by depth":        {replace: list{"news.>", "news.*"}, add: `{id: MORE, profile: [buyer, clerk], subscribe: "{P}.news.*.>"}`},
		"merged into a loop":    {replace: list{"open, close", "open, close, lock", "- {id: LOCK", "#"}},
		"merged into a star":    {replace: list{"door.lock", "door.*", "- {id: DOOR", "#"}},
		"another operation":     {replace: list{"stream: {stream: ORDERS, verbs: [info]}", `api: "STREAM.INFO.{ORDERS}"`}},
		"removed deny":          {replace: list{"- {id: NO-DRAFTS", "#"}},
		"deny of what it lacks": {add: `{id: BAR, profile: buyer, effect: deny, publish: "{P}.news.>"}`},
		"split by condition": {
			replace: list{"id: ORDER,", "id: ORDER, when: {role: present},"},
			add:     `{id: MORE, profile: buyer, when: {role: absent}, publish: "{P}.order.{user}"}`,
		},

		"removed row":       {replace: list{"- {id: NEWS", "#"}, want: list{"buyer NEWS", "clerk NEWS"}},
		"one profile less":  {replace: list{"[buyer, clerk]", "buyer"}, want: list{"clerk NEWS"}},
		"one element less":  {replace: list{"open, close", "open"}, want: list{"clerk DOOR"}},
		"one topology less": {replace: list{"id: LOCK,", "id: LOCK, topologies: [flat],"}, want: list{"clerk LOCK"}},
		"narrower subject":  {replace: list{"news.>", "news.*"}, want: list{"buyer NEWS", "clerk NEWS"}},
		"other direction":   {replace: list{"clerk, publish", "clerk, subscribe"}, want: list{"clerk LOCK"}},
		"other parameter":   {replace: list{"order.{user}", "order.{friend}"}, want: list{"buyer ORDER"}},
		"needs a parameter": {replace: list{"id: ORDER,", "id: ORDER, when: {role: present},"}, want: list{"buyer ORDER"}},
		"needs its absence": {replace: list{"id: ORDER,", "id: ORDER, when: {role: absent},"}, want: list{"buyer ORDER"}},
		"needs some values": {replace: list{"id: ORDER,", "id: ORDER, when: {plan: {in: [free, paid]}},"}, want: list{"buyer ORDER"}},
		"renamed store":     {replace: list{"ORDERS_", "SALES_"}, want: list{"clerk COUNT"}},
		"wider deny":        {replace: list{"news.draft.>", "news.*.>"}, want: list{"buyer NEWS by NO-DRAFTS"}},
		"deny of a part":    {add: `{id: BAR, profile: clerk, effect: deny, subscribe: "{P}.news.sport"}`, want: list{"clerk NEWS by BAR"}},
		"deny for some users": {
			add:  `{id: BAR, profile: buyer, effect: deny, when: {plan: trial}, publish: "{P}.order.>"}`,
			want: list{"buyer ORDER by BAR"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var got list
			for _, loss := range needs.Lost(old, editedShop(t, tc.add, tc.replace...), "main") {
				text := loss.Profile + " " + loss.Row.ID
				if loss.Deny != nil {
					text += " by " + loss.Deny.ID
				}
				got = append(got, text)
			}
			diff := cmp.Diff(tc.want, got)
			if diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}
