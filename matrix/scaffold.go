package matrix

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

//go:embed scaffold overlays schema/contract.schema.json
var scaffoldFiles embed.FS

// scaffoldName is the placeholder for the contract's name in the templates.
const scaffoldName = "CONTRACT_NAME"

// Schema returns the JSON Schema (2020-12) of the contract files.
func Schema() []byte {
	data, err := scaffoldFiles.ReadFile("schema/contract.schema.json")
	if err != nil {
		return nil // cannot happen: the path is embedded
	}
	return data
}

// Scaffold writes a small, commented, valid contract into dir, which must be empty or not exist: its YAML files and the JSON
// Schema for editors. The contract is named after the directory where its name allows that, else "my-contract". On error it
// removes what it wrote.
func Scaffold(dir string) error { return scaffold(dir, "scaffold") }

// OverlayNames returns the sorted names of the embedded contracts that [ScaffoldOverlay] supports.
func OverlayNames() []string {
	entries, err := fs.ReadDir(scaffoldFiles, "overlays")
	if err != nil {
		return nil // cannot happen: the path is embedded
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	return names
}

// ScaffoldOverlay is Scaffold for a small overlay of an embedded contract.
func ScaffoldOverlay(dir, base string) error { return scaffold(dir, path.Join("overlays", base)) }

func scaffold(dir, from string) error {
	name, err := nameOf(dir)
	if err != nil {
		return err
	}
	root, err := fs.Sub(scaffoldFiles, from)
	if err != nil {
		return err
	}
	texts := map[string][]byte{}
	err = fs.WalkDir(root, ".", func(file string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := fs.ReadFile(root, file)
		texts[strings.TrimSuffix(file, ".tmpl")] = []byte(strings.ReplaceAll(string(data), scaffoldName, name))
		return err
	})
	if err != nil {
		return err
	}
	texts[contract.SchemaFile] = Schema()
	return writeContract(dir, texts)
}

// writeContract writes files into an empty or new directory. On error it removes what it wrote.
func writeContract(dir string, texts map[string][]byte) (err error) {
	if err := emptyDir(dir); err != nil {
		return err
	}
	var written, made []string // files written; directories made, parents first
	defer func() {
		if err != nil {
			for _, file := range written {
				err = errors.Join(err, os.Remove(file))
			}
			for _, dir := range slices.Backward(made) {
				_ = os.Remove(dir) // the directory may never have been made
			}
		}
	}()
	for _, name := range sorted.Keys(texts) {
		file := filepath.Join(dir, filepath.FromSlash(name))
		made = append(made, missingDirs(filepath.Dir(file))...)
		if err := writeFile(file, texts[name]); err != nil {
			return err
		}
		written = append(written, file)
	}
	return nil
}

// missingDirs lists the directories of a path that do not exist, the outermost first.
func missingDirs(dir string) []string {
	if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) || filepath.Dir(dir) == dir {
		return nil
	}
	return append(missingDirs(filepath.Dir(dir)), dir)
}

func emptyDir(dir string) error {
	entries, err := source.ReadDir(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("contract directory: %w", err)
	case len(entries) > 0:
		return fmt.Errorf("directory %s is not empty (it contains %q); use an empty or a new directory", dir, entries[0].Name())
	}
	return nil
}

func nameOf(dir string) (string, error) {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return "", fmt.Errorf("contract directory: %w", err)
	}
	// A dot would split the name into two subject tokens.
	if base := filepath.Base(abs); contractName().MatchString(base) && !strings.Contains(base, ".") {
		return base, nil
	}
	return "my-contract", nil
}

// writeFile writes a temporary file and renames it, so that no reader sees a partial file.
func writeFile(path string, data []byte) error {
	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	tmp, err := os.CreateTemp(dir, ".new-*")
	if err != nil {
		return err
	}
	_, err = tmp.Write(data)
	err = errors.Join(err, tmp.Chmod(0o644), tmp.Close())
	if err == nil {
		err = os.Rename(tmp.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(tmp.Name()))
	}
	return nil
}
