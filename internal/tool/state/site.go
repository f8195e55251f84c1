package state

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply/conf"
)

// siteFile is a file of a server configuration into which apply has written users. It stays at its place, where the server or Helm reads
// it, but a fresh clone lacks it. Writing its users anew would raise their revision, and need a reload.
type siteFile struct {
	Text     []byte   `json:"text"`
	Versions []string `json:"versions"` // the beginnings of the digests of all its texts
}

func shortDigest(text []byte) string { return digest(text)[:16] }

func (s *Session) sitePath(name string) string {
	return filepath.Join(filepath.Dir(s.Pointer.ConfPath()), filepath.FromSlash(name))
}

// RestoreSite writes the configuration's files of users, if they are missing, empty or earlier versions. It keeps a text that the state has
// never had: somebody has edited it, and apply reports what differs.
func (s *Session) RestoreSite() error {
	s.restored = true
	for _, name := range sorted.Keys(s.next.Site) {
		folder, base := locate(s.sitePath(name))
		path, file := filepath.Join(folder, base), s.next.Site[name]
		local, err := readLinked(path)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			err = cmp.Or(files.MkdirAll(folder), files.Replace(path, file.Text))
		case err != nil || bytes.Equal(local, file.Text):
		case len(bytes.TrimSpace(local)) == 0:
			err = files.Rewrite(path, file.Text)
		case slices.Contains(file.Versions, shortDigest(local)) && !s.keptByHand(name):
			fmt.Fprintf(s.notes, "cotalctl: note: %s was an earlier version, and is replaced by that of the state\n", show.Path(path))
			err = files.Rewrite(path, file.Text)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// keptByHand reports whether a file is the main one, or is in git. An earlier version of it may be a deliberate revert.
func (s *Session) keptByHand(name string) bool {
	return IsTracked(s.ctx, s.sitePath(name)) || s.sitePath(name) == s.Pointer.ConfPath()
}

// collectSite reads the files that apply's records name.
func (s *Session) collectSite() error {
	site := map[string]*siteFile{}
	for _, name := range (conf.Target{Records: s.Path(Records)}).Files() {
		text, err := readLinked(s.sitePath(name))
		if err != nil {
			return err
		}
		earlier := cmp.Or(s.next.Site[name], &siteFile{}).Versions
		site[name] = &siteFile{text, slice.AppendNew(slices.Clone(earlier), shortDigest(text))}
	}
	s.next.Site = site
	return nil
}
