//go:build integration

package inbox_test

import (
	"slices"

	"github.com/cotalctl/cotalctl/broker/aep/inbox"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
)

func namesInLists(t rig) {
	onCall := t.as("on-call", t.b)
	call := object{"tool_name": "mcp__github__create_issue", "tool_input": object{"title": "Cart is empty", "repo": "shop"}}
	r, _ := onCall.raise(t.as("coder", t.a), "0b9f6c1e-6a52-4c0e-9d53-1f0e7a44c2d7", inFolder("/srv/web-shop", call))
	isIt := func(row inbox.Row) bool { return row.Key == r.Key }
	rows := onCall.until(func(now inbox.Now) bool { return slices.ContainsFunc(now.Single, isIt) }).Single
	row := rows[slices.IndexFunc(rows, isIt)]
	aeptest.Equal(t, "title", "web-shop (…c2d7)", row.Title)
	aeptest.Equal(t, "command", "github: create_issue (repo: shop, title: Cart is empty)", plain(row.Command))
	aeptest.Equal(t, "answer", "", onCall.answer(r, inbox.Answer{Option: "deny"}))
}

func onlyRoutineWidens(t rig) {
	onCall := t.as("on-call", t.b)
	for command, want := range map[string]bool{
		"npx tsc --noEmit 2>&1":    true,
		"python manage.py test":    true,
		"python manage.py migrate": false,
		"git checkout main":        false,
		"cd web && npm test":       false,
	} {
		r, _ := onCall.raise(t.as("coder", t.a), "widens", bash(command))
		offer := get[inbox.Offer](onCall, "requests/"+r.Key+"/rule")
		aeptest.Equal(t, command, want, slices.ContainsFunc(offer.Choices, func(c inbox.Choice) bool { return c.More }))
		aeptest.Equal(t, "answer", "", onCall.answer(r, inbox.Answer{Option: "deny"}))
	}
}
