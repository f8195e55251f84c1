package root_test

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

func TestRepeatedFlags(t *testing.T) {
	t.Parallel()
	warning := regexp.MustCompile(`(?m)^cotalctl: warning: (.*) is given twice, (.*); the last one is used$`)
	missing := filepath.Join(t.TempDir(), "missing.yaml") // each command ends at this file, before it connects or writes
	for _, tt := range []struct {
		args string
		want []string
	}{
		{"apply FILE --dir a --dir b", []string{`--dir as "a" and as "b"`}},
		{"apply FILE --dir=a --dir=b=c", []string{`--dir as "a" and as "b=c"`}},
		{"apply --dir a FILE --yes --dir=b --dir c", []string{`--dir as "a" and as "b"`, `--dir as "b" and as "c"`}},
		{"apply FILE -o json --output text", []string{`--output as "json" and as "text"`}},
		{"apply FILE -ojson -yotext", []string{`--output as "json" and as "text"`}},
		{"apply FILE --dir a --dir=a -o text -otext --output=text", nil},
		{"apply FILE --yes -y --adopt A --adopt B", nil},
		{"compile web --contract FILE --set user=ann --set=user=bob", []string{`--set user as "ann" and as "bob"`}},
		{"compile web --contract FILE --set user=ann --set room=a --set user=ann", nil},
		{"callout explain FILE --token hunter2 --token=hunter22", []string{`--token as "[redacted]" and as "[redacted]"`}},
		{"apply FILE --server nats://ann:hunter2@127.0.0.1:0 --server=nats://hunter2@127.0.0.1:0",
			[]string{`--server as "nats://127.0.0.1:0" and as "nats://127.0.0.1:0"`}},
	} {
		args := strings.Fields(tt.args)
		for i := range args {
			args[i] = strings.Replace(args[i], "FILE", missing, 1)
		}
		_, errs := rig.Command(t, 1, args...)
		var got []string
		for _, m := range warning.FindAllStringSubmatch(errs, -1) {
			got = append(got, m[1]+" "+m[2])
		}
		if diff := cmp.Diff(tt.want, got); diff != "" || strings.Contains(errs, "hunter2") {
			t.Errorf("%s (-want +got):\n%s\n%s", tt.args, diff, errs)
		}
	}
}
