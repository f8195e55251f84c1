package space

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/matrix"
)

// inMemory matches a memory bucket with its records and durables, and a memory durable on a file stream.
func TestInMemory(t *testing.T) {
	t.Parallel()
	c, err := matrix.LoadDir("../../../testdata/tiny")
	if err != nil {
		t.Fatal(err)
	}
	if keepsMemory(c) {
		t.Error("the contract keeps nothing in memory")
	}
	c.Resources["table"].Config["storage"] = "memory"
	c.Consumers["indexD"].Config["mem_storage"] = true
	top, _ := c.Topology("parted")
	in, err := InMemory(record.Loaded{Contract: c, Topology: top, Name: "main"})
	if err != nil || !keepsMemory(c) {
		t.Fatal(err)
	}
	got := map[string]bool{}
	for _, name := range []string{"KV_tiny_main", "KV_tiny_main/x", "tiny_main/=defaults", "LOG_main", "LOG_main/index", "LOG_main/log_ann"} {
		for _, account := range top.Accounts {
			got[account+" "+name] = in(provision.Action{Account: account, Name: name})
		}
	}
	want := map[string]bool{
		"store KV_tiny_main": true, "store KV_tiny_main/x": true, "store tiny_main/=defaults": true,
		"store LOG_main": false, "store LOG_main/index": false, "store LOG_main/log_ann": false,
		"main KV_tiny_main": false, "main KV_tiny_main/x": false, "main tiny_main/=defaults": false,
		"main LOG_main": false, "main LOG_main/index": true, "main LOG_main/log_ann": false,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
