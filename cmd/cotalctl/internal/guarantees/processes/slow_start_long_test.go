//go:build integration && unix && long

package processes

import (
	"strings"
	"testing"
	"time"
)

// TestLongTakeoverOutlastsTheStart makes a takeover last longer than the minute that a part of plane serve --all may keep failing.
func TestLongTakeoverOutlastsTheStart(t *testing.T) {
	t.Parallel()
	c := startHost(t, setup{servers: 1, authTimeout: time.Minute})
	p := c.processes[onHost]
	crash(c, []*process{p})
	c.Await(`"msg":"taking over"`, p.working.Output)
	if strings.Contains(p.working.Output(), `"msg":"serving"`) {
		t.Fatal("the start has ended before the takeover")
	}
	time.Sleep(time.Minute) // the takeover cannot end sooner
	c.Await(`"msg":"serving"`, p.working.Output)
	c.wantWorking(p)
	if got := strings.Count(p.working.Output(), `"msg":"taking over"`); got != 1 {
		t.Errorf("got %d takeovers, want 1", got)
	}
}
