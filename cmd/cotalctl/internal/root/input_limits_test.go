package root_test

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

func TestLimitsNameWhatWasPassed(t *testing.T) {
	t.Parallel()
	const (
		user   = "authorization {users: [{user: a, password: p, permissions: {publish: a, subscribe: a}}]}\n"
		values = "config: {merge: {authorization: {users: [{user: a, password: p, permissions: {publish: a, subscribe: a}}]}}}\nnatsBox: {}\n"
	)
	nested := func(n int) string { return strings.Repeat("[", n) + strings.Repeat("]", n) }
	aliases := func(n int) string { // each line has ten times the values of the one before
		text := "a0: &a0 x\n"
		for i := range n {
			text += fmt.Sprintf("a%d: &a%[1]d [%s]\n", i+1, strings.Repeat(fmt.Sprintf("*a%d,", i), 10))
		}
		return text
	}
	tags := func(n int) string { return user + "server_tags: [" + strings.Repeat("a,", n) + "a]" }
	for _, tc := range []struct{ name, file, within, past, says string }{
		{"values", "nats.conf", tags(1000), tags(1 << 20), `nats.conf:2:\d+: .*the limit of 1048576 values`},
		{"levels", "nats.conf", tags(1), user + "server_tags: " + nested(100), `nats.conf:2:\d+: .*the limit of 64 levels`},
		{"YAML levels", "values.yaml", values + "x: " + nested(100), values + "x: " + nested(300), `values.yaml.*the limit .*256 levels of YAML`},
		{"YAML aliases", "values.yaml", values + aliases(3), values + aliases(12), `values.yaml.*the limit .*values`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			rig.Command(t, 0, "audit", rig.KeptFile(t, tc.file, tc.within))
			_, errs := rig.Command(t, 1, "audit", rig.KeptFile(t, tc.file, tc.past))
			rig.WantMatch(t, errs, tc.says, true)
		})
	}
}

// endlessText is a reader that never ends, and counts the bytes that were read.
type endlessText struct{ read int }

func (e *endlessText) Read(p []byte) (int, error) {
	e.read += len(p)
	return copy(p, strings.Repeat("y", len(p))), nil
}

func TestReportSinceStopsAtTheHeadOfOtherInput(t *testing.T) {
	t.Parallel()
	policy := rig.KeptFile(t, "policy.yaml", "policy: p\nprofiles:\n  a: {publish: a}\n")
	since := func(want int, stdin io.Reader) string {
		var errs strings.Builder
		if got := root.Run([]string{"report", policy, "--since", "-", "-o", "-"}, stdin, io.Discard, &errs); got != want {
			t.Errorf("exit %d, want %d:\n%s", got, want, errs.String())
		}
		return errs.String()
	}
	page, _ := rig.Command(t, 0, "report", policy, "-o", "-")
	since(0, strings.NewReader(page))
	endless := new(endlessText)
	rig.WantMatch(t, since(1, endless), "name an unchanged file that cotalctl report wrote", true)
	if endless.read > 64<<10 {
		t.Errorf("read %d bytes, want only the head", endless.read)
	}
}

// TestBaselineStopsAtTheHeadOfAnotherFile uses a large sparse file, because a baseline cannot be a pipe. It is not parallel, because it
// counts the allocations of the process.
func TestBaselineStopsAtTheHeadOfAnotherFile(t *testing.T) {
	const size = 200 << 20
	conf := rig.KeptFile(t, "nats.conf", "port: 4222\n")
	baseline := filepath.Join(t.TempDir(), "baseline.json")
	rig.Command(t, 0, "audit", conf, "--write-baseline", baseline)
	rig.Command(t, 0, "audit", conf, "--baseline", baseline)
	other := rig.KeptFile(t, "other.json", "no baseline")
	must.OK(os.Truncate(other, size))
	for _, flag := range []string{"--baseline", "--write-baseline"} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, errs := rig.Command(t, 1, "audit", conf, flag, other)
		runtime.ReadMemStats(&after)
		rig.WantMatch(t, errs, `other.json`, true)
		if got := after.TotalAlloc - before.TotalAlloc; got > size/2 {
			t.Errorf("%s allocated %d bytes for a file of %d", flag, got, size)
		}
	}
}
