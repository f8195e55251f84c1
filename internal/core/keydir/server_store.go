package keydir

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// This file looks at the names and sizes of the files in a server's store, which is [ServerOptions.Store].

// StreamsOfSingleServer returns the streams in a store that no cluster has used. A member of a cluster deletes them.
func StreamsOfSingleServer(store string) []string {
	files := os.DirFS(filepath.Join(store, "jetstream"))
	group, _ := fs.Glob(files, "*/_js_/_meta_")
	if len(group) > 0 {
		return nil
	}
	streams, _ := fs.Glob(files, "*/streams/*/meta.inf")
	return sorted.Set(slice.Map(streams, func(file string) string { return path.Base(path.Dir(file)) }))
}

// StreamInStore reports whether a store has a stream of the account with a public key, and whether that seems to hold messages.
func StreamInStore(store, account, stream string) (exists, holds bool) {
	blocks, err := os.ReadDir(filepath.Join(store, "jetstream", account, "streams", stream, "msgs"))
	return err == nil, slices.ContainsFunc(blocks, func(block fs.DirEntry) bool {
		info, err := block.Info()
		return err == nil && strings.HasSuffix(block.Name(), ".blk") && info.Size() > 0
	})
}
