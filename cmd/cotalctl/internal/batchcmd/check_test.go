package batchcmd

import (
	"testing"

	"github.com/cotalctl/cotalctl/internal/tool/batch"
)

// Only lines with different actors run at once, so every command that names a principal must have one.
func TestActorOf(t *testing.T) {
	for text, want := range map[string]string{
		`{"command": "principal activate", "space": "main", "name": "alice"}`:     "alice",
		`{"command": "principal retire", "space": "main", "name": "local.alice"}`: "alice",
		`{"command": "endpoint add", "space": "main", "endpoint": "com.acme.a"}`:  "",
	} {
		l, err := parseBatchLine(batch.Line{Text: []byte(text)})
		if got, ok := actorOf(l.cmd); err != nil || got != want || ok != (want != "") {
			t.Errorf("%s: got %q, %t, %v, want %q", text, got, ok, err, want)
		}
	}
}
