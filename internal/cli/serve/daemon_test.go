package serve

import (
	"encoding/json"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/cli/app"
)

// A plain note between the lines of a service's log would break its readers.
func TestAServiceLogsItsWaits(t *testing.T) {
	log, stderr := io.Pipe()
	a := app.New(nil, strings.NewReader(""), io.Discard, stderr)
	defer a.Close()
	a.SetPatience(func(note string) { _, _ = io.WriteString(stderr, note) })
	var line struct{ Msg string }
	err := Run(a, "", func(a *app.App, _ *Process) error {
		defer retry.Announce(a.Ctx, "a leader", time.Minute)()
		return json.NewDecoder(log).Decode(&line)
	})
	if want := "waiting up to 1m0s for a leader"; err != nil || line.Msg != want {
		t.Errorf("got %q and %v, want %q", line.Msg, err, want)
	}
}
