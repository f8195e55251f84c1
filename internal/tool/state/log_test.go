package state

import (
	"bytes"
	"context"
	"crypto/rand"
	"os"
	"path"
	"testing"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

func TestOnlyALogIsCutToFit(t *testing.T) {
	var text []byte
	for range 5000 {
		text = append(text, rand.Text()+"\n"...)
	}
	for file, fits := range map[string]bool{keydir.LogFile: true, "users.json": false} {
		open, name := stateInMemory(t), path.Join(Dir, "spaces", "shop", file)
		c := open(Edits)
		c.limit = len(text) / 4
		err := c.attempt(t.Context(), func(_ context.Context, s *Session) error {
			must.OK(os.MkdirAll(s.Path(path.Dir(name)), 0o700))
			return os.WriteFile(s.Path(name), text, 0o600)
		})
		kept := open(Reads).stored.files[name]
		lastLines := len(kept) > 0 && bytes.HasSuffix(text, append([]byte("\n"), kept...))
		if (err == nil) != fits || lastLines != fits {
			t.Errorf("%s: got %v, and %d of %d bytes", file, err, len(kept), len(text))
		}
	}
}
