package keydir

import (
	"bytes"
	"os"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/source"
)

// maxPointer is far above the size of a pointer file, in bytes. The limit avoids reading a large file that cannot be a pointer.
const maxPointer = 64 << 10

var pointerKey = lazy.Regexp(`(?m)^state:`)

// PointerText reads a pointer: the file that takes the place of a directory which is kept in a shared state. It returns false for any other path.
// It returns true for an empty file too, so that the caller reports a damaged pointer.
func PointerText(path string) ([]byte, bool) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || info.Size() > maxPointer {
		return nil, false
	}
	text, err := source.ReadFile(path)
	if err == nil {
		text, err = source.Text(path, text)
	}
	isPointer := pointerKey().Match(text) || len(bytes.TrimSpace(text)) == 0
	return text, err == nil && isPointer
}
