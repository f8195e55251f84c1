package apply_test

import (
	"testing"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/apply"
)

func TestUnrestricted(t *testing.T) {
	type list = jwt.StringList
	narrow := jwt.Permission{Allow: list{"a"}}
	for name, c := range map[string]struct {
		perms jwt.Permissions
		want  bool
	}{
		"no lists":         {jwt.Permissions{}, true},
		"two narrow lists": {jwt.Permissions{Pub: narrow, Sub: narrow}, false},
		"one deny":         {jwt.Permissions{Pub: jwt.Permission{Deny: list{"a.>"}}, Sub: narrow}, true},
		"two tokens":       {jwt.Permissions{Pub: jwt.Permission{Allow: list{"*.>"}}, Sub: narrow}, true},
		"a queue":          {jwt.Permissions{Pub: narrow, Sub: jwt.Permission{Allow: list{"> q"}}}, true},
		"all denied":       {jwt.Permissions{Pub: jwt.Permission{Deny: list{"*", "*.>"}}, Sub: narrow}, false},
		"only answers":     {jwt.Permissions{Sub: narrow, Resp: &jwt.ResponsePermission{}}, false},
	} {
		plan := &apply.Plan{}
		plan.AddOutsider("u", "A", c.perms)
		if got := plan.Outside[0].Unrestricted; got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
