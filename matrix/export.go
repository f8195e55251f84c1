package matrix

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/profiles"
)

// Files returns the files of a contract by their paths in its folder. name is an embedded contract or a directory. Nothing else is taken
// from a directory, because keys may be stored in it. Beside an error, it returns what could be read.
func Files(name string) (map[string][]byte, error) {
	own := os.DirFS(name)
	ofProfiles := os.DirFS(filepath.Join(name, "profiles"))
	if slices.Contains(EmbeddedNames(), name) { // both exist for every embedded contract
		own, _ = fs.Sub(embedded, name)
		ofProfiles, _ = profiles.FS(name)
	}
	texts := map[string][]byte{}
	var unread source.Report
	rules, err := ruleNames(own, ".", contract.RulesDir)
	read := func(fsys fs.FS, folder string, more ...string) {
		names, _ := fs.Glob(fsys, "*.yaml") // the pattern is valid
		for _, file := range append(slices.DeleteFunc(names, source.Junk), more...) {
			if text, ok := source.ReadFS(&unread, fsys, file, path.Join(name, folder, file)); ok {
				texts[path.Join(folder, file)] = text
			}
		}
	}
	read(own, ".", rules...)
	read(ofProfiles, "profiles")
	return texts, cmp.Or(err, unread.Err())
}

// Export writes a whole copy of an embedded contract into dir, which must be empty or not exist: its YAML with profiles, its rules, and the
// JSON Schema for editors. On error it removes what it wrote.
func Export(name, dir string) error {
	if _, err := Embedded(name); err != nil {
		return err
	}
	texts, err := Files(name)
	if err != nil {
		return err
	}
	for file, text := range texts {
		if up, ok := map[string]string{".": ".", "profiles": ".."}[path.Dir(file)]; ok {
			texts[file] = fmt.Appendf(nil, "# yaml-language-server: $schema=%s/%s\n%s", up, contract.SchemaFile, text)
		}
	}
	texts[contract.SchemaFile] = Schema()
	return writeContract(dir, texts)
}
