package natstest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestStorageLimits(t *testing.T) {
	t.Parallel()
	const plain, own = "jetstream: { store_dir: %q }", "jetstream: { store_dir: %q, max_file_store: 1MB }"
	for text, want := range map[string]int64{plain: maxStore, Limited(plain): maxStore, own: 1 << 20, Limited(own): 1 << 20} {
		path := filepath.Join(t.TempDir(), "nats.conf")
		OK(t, os.WriteFile(path, fmt.Appendf(nil, "listen: 127.0.0.1:-1\n"+text, t.TempDir()), 0o600))
		s := StartConfigured(t, path)
		OK(t, s.Reload())
		if got := s.JetStreamConfig(); got.MaxStore != want || got.MaxMemory != maxMemory {
			t.Errorf("%s: got the limits %d and %d, want %d and %d", text, got.MaxStore, got.MaxMemory, want, maxMemory)
		}
	}
}

// verdict is a test with a given result, whose output is kept.
type verdict struct {
	testing.TB
	failed bool
	output *Log
}

func (v verdict) Failed() bool                    { return v.failed }
func (v verdict) Logf(format string, args ...any) { fmt.Fprintf(v.output, format, args...) }

func TestOnlyAFailedTestShowsTheLog(t *testing.T) {
	t.Parallel()
	for _, failed := range []bool{false, true} {
		output := new(Log)
		t.Run(fmt.Sprint(failed), func(t *testing.T) { Start(verdict{t, failed, output}).Warnf("a warning") })
		if strings.Contains(output.String(), "a warning") != failed {
			t.Errorf("failed is %v: got the output %q", failed, output)
		}
	}
}
