package main

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestCauseIsShown(t *testing.T) {
	pkg := test{Package: "p"}
	one := test{Package: "p", Test: "TestOne"}
	long := "the cause\n" + strings.Repeat("a log\n", headLines-1)
	for name, c := range map[string]struct {
		output, action string
		printed, heads string
	}{
		"a pass":               {"fine\n", "pass", "", ""},
		"a crash after a pass": {"fine\nfatal error: stack overflow\n", "pass", "fine\nfatal error: stack overflow\n", ""},
		"a short failure":      {long, "fail", long, ""},
		"a long failure":       {long + "more\n", "fail", long + "more\n", "The output of TestOne began with:\n" + long},
	} {
		var out strings.Builder
		r := &results{out: &out, output: map[test][]byte{}}
		r.take(event{one, "output", c.output})
		r.take(event{one, c.action, ""})
		r.take(event{pkg, "fail", ""})
		if diff := cmp.Diff([]string{c.printed, c.heads}, []string{out.String(), string(r.heads)}); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
