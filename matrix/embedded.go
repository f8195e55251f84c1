package matrix

import (
	"embed"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/codec"
	"github.com/cotalctl/cotalctl/profiles"
)

//go:embed */*.yaml */rules
var embedded embed.FS

// EmbeddedNames returns the names of the contracts that ship with the tool, sorted.
func EmbeddedNames() []string { return slices.Clone(embeddedNames()) }

// embeddedNames caches the names, because an audit asks for them with every invariant.
var embeddedNames = sync.OnceValue(func() []string {
	files, err := fs.Glob(embedded, "*/"+contractFile)
	if err != nil {
		return nil // the pattern is constant and valid
	}
	names := make([]string, len(files))
	for i, f := range files {
		names[i] = path.Dir(f)
	}
	return names
})

// Embedded loads a contract that ships with the tool. Positions read "<name>/resources.yaml" or "<name>/profiles/….yaml". The error for an
// unknown name lists the known ones; an invalid contract gives [source.Errors].
func Embedded(name string) (*contract.Contract, error) {
	if c, ok := decode(name); ok {
		return c, nil
	}
	return fromYAML(name)
}

// fromYAML is like Embedded, but always parses the YAML and does not use contracts.bin.
func fromYAML(name string) (*contract.Contract, error) {
	b, err := embeddedBundle(name)
	if err != nil {
		return nil, err
	}
	return b.load()
}

// embeddedBundles caches the parsed files of embedded contracts by name.
var embeddedBundles sync.Map

// embeddedBundle parses the files of an embedded contract once: every overlay reads its base, and a process may load many.
func embeddedBundle(name string) (*bundle, error) {
	if b, ok := embeddedBundles.Load(name); ok {
		return b.(*bundle).reporting(&source.Report{}), nil
	}
	b, err := parseEmbedded(name)
	if err == nil && b.r.Err() == nil {
		embeddedBundles.Store(name, b.reporting(nil)) // store a copy, so that this load's errors do not reach the next load
	}
	return b, err
}

func parseEmbedded(name string) (*bundle, error) {
	names := EmbeddedNames()
	if !slices.Contains(names, name) {
		return nil, fmt.Errorf("contract %q is not embedded; use one of %s", name, strings.Join(names, ", "))
	}
	profileFiles, err := profiles.FS(name)
	if err != nil {
		return nil, fmt.Errorf("profiles of contract %s: %w", name, err)
	}
	b := bundle{r: &source.Report{}}
	b.main(embedded, name, name)
	b.profileFiles(profileFiles, ".", path.Join(name, "profiles"))
	return &b, nil
}

// EmbeddedSource maps the file name in a position of an embedded contract to its path in this repository. It returns false for any other
// file.
func EmbeddedSource(file string) (string, bool) {
	name, rest, ok := strings.Cut(file, "/")
	if !ok || !slices.Contains(EmbeddedNames(), name) {
		return "", false
	}
	if profile, ok := strings.CutPrefix(rest, "profiles/"); ok {
		return path.Join("profiles", name, profile), true
	}
	return path.Join("matrix", name, rest), true
}

// Parsing and checking a contract's YAML takes longer than most commands, so contracts.bin holds every embedded contract already loaded.
// The YAML remains the source: an entry is ignored if the YAML has changed since.

//go:generate go test . -count=1 -run ^TestEncoded$ -update

//go:embed contracts.bin
var encoded string

// decode returns an embedded contract from contracts.bin, or false if the entry is missing or out of date.
func decode(name string) (*contract.Contract, bool) {
	source, err := sourceOf(name)
	if err != nil {
		return nil, false
	}
	return codec.Decode(encoded, source)
}

// sourceOf returns the checksum of an embedded contract's YAML.
func sourceOf(name string) (uint32, error) {
	rows, err := fs.Sub(embedded, name)
	if err != nil {
		return 0, err
	}
	profileFiles, err := profiles.FS(name)
	if err != nil {
		return 0, err
	}
	return checksum(rows, profileFiles)
}

// checksum covers the names and contents of all files in dirs. It detects a forgotten go generate. It need not resist an attacker, who
// could as well change the program.
func checksum(dirs ...fs.FS) (uint32, error) {
	sum, block := crc32.New(crc32.MakeTable(crc32.Castagnoli)), make([]byte, 4<<10)
	for _, dir := range dirs {
		err := fs.WalkDir(dir, ".", func(name string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return err
			}
			f, err := dir.Open(name)
			if err != nil {
				return err
			}
			io.WriteString(sum, "\x00"+name+"\x00")
			_, err = io.CopyBuffer(sum, f, block)
			return err
		})
		if err != nil {
			return 0, err
		}
	}
	return sum.Sum32(), nil
}
