package diff

import (
	"crypto/sha256"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
)

// skippedFile is a file in no known format.
type skippedFile struct {
	sum     [sha256.Size]byte // zero if the file is too large to read
	telling bool              // it looks like a part of a server's configuration, such as a template
}

func (s *Side) skip(path string) {
	var f skippedFile
	if data, err := source.ReadFileUpTo(show.Locate(path), inventory.MaxFile); err == nil {
		f = skippedFile{sha256.Sum256(data), inventory.ResemblesConf(path, data)}
	}
	s.skipped[s.relative(path)] = f
}

// skippedFiles lists the skipped files that differ. One that resembles a configuration makes the comparison partial.
func (r *Report) skippedFiles(old, next *Side) {
	for _, name := range keysOf(old.skipped, next.skipped) {
		switch a, b := old.skipped[name], next.skipped[name]; {
		case a == b:
		case a.telling || b.telling:
			r.Unknown = append(r.Unknown, name+" differs and has keys of a server's configuration, but cannot be read as one; compare the rendered files")
		default:
			r.Skipped = append(r.Skipped, old.hide(next.hide(name)))
		}
	}
}
