package state

import (
	"bytes"
	"fmt"
	"maps"
	"path"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// shortenLogs drops the oldest lines of the logs until the object fits into its store, and returns it sealed. Otherwise a log would one day
// stop every command. It returns nil, and leaves the object as it is, if that does not help.
func (s *Session) shortenLogs(o object) []byte {
	short := object{o.header, maps.Clone(o.files)}
	for cut := true; cut; {
		cut = false
		for name, text := range short.files {
			if path.Base(name) == keydir.LogFile && len(text) > 0 {
				_, short.files[name], _ = bytes.Cut(text[len(text)/4:], []byte("\n"))
				cut = true
			}
		}
		if data, err := short.seal(s.ctx); err == nil && len(data)+s.reserve <= s.limit {
			maps.Copy(o.files, short.files)
			fmt.Fprintf(s.notes, "cotalctl: warning: %s is full, so the oldest entries of its log are dropped\n", s.Pointer)
			return data
		}
	}
	return nil
}
