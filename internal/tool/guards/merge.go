package guards

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// heading begins the line above the entries about one profile.
const heading = "# -- "

// insert puts an entry under the heading of the first profile that it is about, or of its first change. Git reports a conflict for two
// insertions at one place, so a file without headings gets one for each profile.
func (all *Changes) insert(text []byte, entry string) []byte {
	lines := strings.Split(strings.TrimRight(string(text), "\r\n"), "\n")
	if !slices.ContainsFunc(lines, func(line string) bool { return strings.HasPrefix(line, heading) }) {
		for _, name := range contract.DeclaredProfiles(all.base.Contract) {
			lines = append(lines, heading+name)
		}
	}
	own := heading + cmp.Or(cmp.Or(sorted.Set(all.profiles)...), strings.ToLower(all.open()[0].name))
	at := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, heading) && strings.TrimSpace(line) > own })
	if at < 0 {
		at = len(lines)
	}
	return []byte(strings.Join(slices.Insert(lines, at, entry), "\n") + "\n")
}

// mergeByUnion tells git to keep the entries of both sides where they meet all the same, as when both sides have made the file.
func mergeByUnion(accepted string) error {
	file := filepath.Join(filepath.Dir(accepted), ".gitattributes")
	text, err := source.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if bytes.Contains(text, []byte(contract.AcceptedFile)) {
		return nil
	}
	if len(text) > 0 && !bytes.HasSuffix(text, []byte("\n")) {
		text = append(text, '\n')
	}
	return files.Replace(file, append(text, contract.AcceptedFile+" merge=union\n"...))
}
