//go:build integration

package fitness

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestHintOfRoomForConsumersInAPolicy raises each limit that D038 names. A new durable then gets the stored order.
func TestHintOfRoomForConsumersInAPolicy(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ name, old, limited, says string }{
		{"stream", "ORDERS: {", "ORDERS: {max_consumers: 1, ", `the stream's (max_\w+)`},
		{"account", "streams:", "accounts: {main: {consumers_per_stream: 1}}\nstreams:", `the account's \((\w+) in a policy\)`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := rig.NewHintSite(t, "dir")
			s.Edit("shop.yaml", tt.old, tt.limited)
			s.Edit("shop.yaml", "profiles:", "profiles:\n  first: {consume: ORDERS}\n  second: {consume: ORDERS}")
			s.Edit("shop.yaml", "users: {", "users: {first: [a], second: [a], ")
			s.Applies(0)
			natstest.Must(s.As("first.a", "durable", "ORDERS", "first", ""))(t)
			s.Refuses("maximum consumers", "second.a", "durable", "ORDERS", "second", "")
			doctor := append([]string{"doctor"}, s.Flags...)
			s.Run(3, doctor...)

			key := s.Hint(`^FAIL D038 .*\n.*raise the limit .*` + tt.says + `.*then apply the policy's file`)[0]
			s.Edit("shop.yaml", key+": 1", key+": 5")
			s.Applies(0)
			natstest.Must(s.As("second.a", "durable", "ORDERS", "second", ""))(t)
			rig.PrintedValues(t, natstest.Must(s.As("second.a", "pull", "ORDERS", "second", "ack"))(t), `^orders\.1$`)
			rig.WantText(t, 0, doctor, "^FIT", "!D038")
		})
	}
}

// Under a contract, the stream's limit is raised in the contract's file.
func TestHintOfRoomForConsumersInAContract(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "D")
	contract := t.TempDir()
	resources := filepath.Join(contract, "resources.yaml")
	rig.Command(t, 0, "matrix", "export", contract)
	rig.ReplaceInFile(t, resources, "^  DM:\n", "  DM:\n    max_consumers: 1\n")
	rig.Command(t, 0, "provision", "space", "main", "--dir", dir, "--contract", contract)
	rig.Visit(t, dir, func(d *keydir.Dir, url string) {
		js := rig.Admin(t, d, url, "main", "")
		rig.Command(t, 0, rig.PrincipalArgs("provision", dir)...)
		subject := natstest.Must(js.StreamInfo("DM_main"))(t).Config.Subjects[0]
		natstest.Must(js.Publish(strings.NewReplacer("*", "a", ">", "a").Replace(subject), nil))(t)
		doctor := []string{"doctor", "--dir", dir}
		join := []string{"provision", "principal", "--dir", dir, "--set", "owner=local", "--set", "actor=bob", "--set", "uid=" + strings.Repeat("b", 26)}
		rig.WantText(t, 3, join, "its limit is 1")

		hint := rig.PrintedValues(t, rig.WantText(t, 3, doctor), `^FAIL D038 .*\n.*the stream's (\w+); (cotalctl .*) updates`)
		rig.ReplaceInFile(t, resources, hint[0]+": 1", hint[0]+": 5")
		rig.Paste(t, dir, hint[1])
		rig.Command(t, 0, join...)
		natstest.Must(js.GetMsg("DM_main", 1))(t)
		rig.WantText(t, 0, doctor, "^FIT", "!D038")
	})
}
