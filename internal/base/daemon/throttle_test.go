package daemon

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestThrottle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		log := Throttled(slog.New(slog.NewTextHandler(&out, nil)))
		for range linesPerSecond + 3 {
			log.Warn("flood")
		}
		log.Warn("rare")
		time.Sleep(time.Second)
		log.Warn("flood")
		var got []string
		for line := range strings.Lines(out.String()) {
			_, message, _ := strings.Cut(strings.TrimSpace(line), "msg=")
			got = append(got, message)
		}
		if diff := cmp.Diff([]string{"flood", "flood", "flood", "flood", "flood", "rare", "flood lines_left_out=3"}, got); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	})
}
