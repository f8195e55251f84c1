package matrix

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
)

// releases has, for each earlier release that changed an embedded contract, a copy of each as users got it.
//
//go:embed releases/*.tar.gz
var releases embed.FS

// ExportRelease is like [Export] for the version of a release, such as "1.0.0". That is the common ancestor of an edited copy and today's
// version, which a merge needs.
func ExportRelease(name, release, dir string) error {
	c, err := Embedded(name)
	if err != nil {
		return err
	}
	if release == c.Release {
		return Export(name, dir)
	}
	packed, err := releases.ReadFile("releases/" + release + ".tar.gz")
	if err != nil {
		files, _ := releases.ReadDir("releases") // it is embedded
		known := slice.Map(files, func(f fs.DirEntry) string { return strings.TrimSuffix(f.Name(), ".tar.gz") })
		known = slice.Filter(known, func(earlier string) bool { return earlier != c.Release }) // a later release changed only other contracts
		return fmt.Errorf("the release must be %s or %s, not %q", strings.Join(known, ", "), c.Release, release)
	}
	texts, err := unpack(packed, name+"/")
	if err != nil {
		return err
	}
	return writeContract(dir, texts)
}

// unpack returns the files of an archive below a prefix.
func unpack(packed []byte, prefix string) (map[string][]byte, error) {
	plain, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	archive := tar.NewReader(plain)
	texts := map[string][]byte{}
	for {
		entry, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return texts, nil
		}
		if err != nil {
			return nil, err
		}
		if file, below := strings.CutPrefix(entry.Name, prefix); below && entry.Typeflag == tar.TypeReg {
			if texts[file], err = io.ReadAll(archive); err != nil {
				return nil, err
			}
		}
	}
}
