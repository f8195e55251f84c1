package matrix

import (
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// No stream or bucket stores requests, replies or session frames. Events, which are stored, serve as the control.
func TestCoreRailsAreNotCaptured(t *testing.T) {
	c, err := Embedded("cotal-v0.5")
	if err != nil {
		t.Fatal(err)
	}
	captured := map[subject.Pattern]string{}
	patterns := 0
	for _, r := range sorted.Values(c.Resources) {
		for _, s := range r.Subjects {
			patterns++
			p := subject.Pattern(strings.NewReplacer("{P}", "cotal.main", "{space}", "main").Replace(s.Source))
			for _, rail := range []subject.Pattern{"cotal.main.ep.>", "cotal.main.eps.>", "cotal.main.epe.>"} {
				if subject.Overlaps(p, rail) {
					captured[rail] = r.ID
				}
			}
		}
	}
	if patterns == 0 || captured["cotal.main.epe.>"] == "" {
		t.Fatalf("%d subjects and %v captured, want those of every stream, events among them", patterns, captured)
	}
	for _, rail := range []subject.Pattern{"cotal.main.ep.>", "cotal.main.eps.>"} {
		if id := captured[rail]; id != "" {
			t.Errorf("%s: got captured by %s, want by none", rail, id)
		}
	}
}
