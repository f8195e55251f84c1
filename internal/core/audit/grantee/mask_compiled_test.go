package grantee

import (
	"testing"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/matrix"
)

func TestForms(t *testing.T) {
	c, err := matrix.Embedded("cotal-v0.5")
	if err != nil {
		t.Fatal(err)
	}
	forms := NewForms(c)
	of := func(value, pattern string) Class {
		return forms.Of(compile.Input{Values: map[string]any{"actor": value}},
			&compile.PermissionSet{Space: "zone", Pub: compile.List{Allow: []compile.Entry{{Pattern: pattern}}}})
	}
	for name, tt := range map[string]struct {
		a, b Class
		same bool
	}{
		"renamed":          {of("zora", "cotal.zone.dm_zora"), of("zeno", "cotal.zone.dm_zeno"), true},
		"another's name":   {of("zora", "a.zora"), of("zeno", "a.zora"), false},
		"swapped":          {of("zora.zeno", "zora.zeno"), of("zora.zeno", "zeno.zora"), false},
		"repeated":         {of("zora.zeno", "a"), of("zora.zora", "a"), false},
		"longer":           {of("zora", "a"), of("zoran", "a"), false},
		"contract's word":  {of("zora", "a"), of("auth", "a"), false},
		"server's word":    {of("zora", "a"), of("KICK", "a"), false},
		"the space":        {of("zora", "a"), of("zone", "a"), false},
		"numbers":          {of("7771", "a"), of("7772", "a"), false},
		"zeros":            {of("zora", "a"), of("\x00\x00\x00\x00", "a"), false},
		"names of a space": {of("zora", "cotal.zora.a"), of("Zeno", "cotal.Zeno.a"), false},
	} {
		if (tt.a == tt.b) != tt.same {
			t.Errorf("%s: want the same form = %v", name, tt.same)
		}
	}
}
