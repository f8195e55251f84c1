//go:build integration

package imports_test

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/base/slice"
)

// usesModel reports whether a file must take JetStream's requests from jsmodel.
func usesModel(folder, name string) bool {
	return matchesAny("internal/core/audit/... internal/core/contract internal/tool/whocan internal/tool/diff", folder) ||
		folder == "compile" && strings.HasPrefix(name, "overlay_") ||
		folder == "internal/tool/explain" && name == "describe_permissions.go"
}

var requestPart = regexp.MustCompile(`CONSUMER\.|STREAM\.|DIRECT\.GET|\$JS\.ACK`)

// spellsRequest takes a text with a space for a message.
func spellsRequest(text string) bool {
	return !strings.Contains(text, " ") && requestPart.MatchString(text)
}

// TestOneRequestTable keeps commands from growing their own lists of JetStream's requests.
func TestOneRequestTable(t *testing.T) {
	files := 0
	for _, p := range own(t, list(t)) {
		for _, name := range p.GoFiles {
			if !usesModel(p.short(), name) {
				continue
			}
			files++
			for _, text := range slice.Filter(literals(t, filepath.Join(p.Dir, name)), spellsRequest) {
				t.Errorf("%s/%s spells out %s: use a row of jsmodel.Requests", p.short(), name, text)
			}
		}
	}
	t.Logf("files: %d", files)
	if files == 0 {
		t.Fail()
	}
}

func TestSpellsRequest(t *testing.T) {
	want := []string{"$JS.API.CONSUMER.>", "STREAM.INFO", "DIRECT.GET", "$JS.ACK."}
	others := []string{"deny $JS.ACK.> instead", "consumer.create", "$JS.API."}
	diff := cmp.Diff(want, slice.Filter(slices.Concat(want, others), spellsRequest))
	if diff != "" {
		t.Errorf("texts that spell out a request (-want +got):\n%s", diff)
	}
}
