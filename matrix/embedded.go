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

	"github.com/cotalctl/cotalctl/internal/codec"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/source"
	"github.com/cotalctl/cotalctl/profiles"
)

//go:embed */*.yaml
var embedded embed.FS

// EmbeddedNames returns the names of the contracts that ship with the tool, sorted.
func EmbeddedNames() []string { return slices.Clone(embeddedNames()) }

// embeddedNames searches the embedded files once: an audit asks for the names with every invariant.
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

// Embedded loads a contract that ships with the tool. Positions read "<name>/rows.yaml" and "<name>/profiles/….yaml". An
// unknown name is an error that lists the known ones; a contract with errors gives [source.Errors].
func Embedded(name string) (*contract.Contract, error) {
	if c, ok := decode(name); ok {
		return c, nil
	}
	return fromYAML(name)
}

// fromYAML is Embedded without the encoded form.
func fromYAML(name string) (*contract.Contract, error) {
	b, err := embeddedBundle(name)
	if err != nil {
		return nil, err
	}
	return b.load()
}

// embeddedBundles are the parsed files of embedded contracts, by name.
var embeddedBundles sync.Map

// embeddedBundle parses the files of an embedded contract once: every overlay reads its base, and a process may load many.
func embeddedBundle(name string) (*bundle, error) {
	if b, ok := embeddedBundles.Load(name); ok {
		return b.(*bundle).reporting(&source.Report{}), nil
	}
	b, err := parseEmbedded(name)
	if err == nil && b.r.Err() == nil {
		embeddedBundles.Store(name, b.reporting(nil)) // a copy: what this load reports is not the next one's
	}
	return b, err
}

func parseEmbedded(name string) (*bundle, error) {
	names := EmbeddedNames()
	if !slices.Contains(names, name) {
		return nil, fmt.Errorf("contract %q is not embedded, want one of %s", name, strings.Join(names, ", "))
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

// EmbeddedSource is where a position of a contract that ships with the tool stands in the repository of the tool, as a path below
// its root; false where the file is of no such contract.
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

// To parse and check the YAML of a contract takes longer than most commands do. So every contract that ships with the tool is also
// kept as the values that its YAML gives. The YAML stays the source: values that were made of other YAML are not used.

//go:generate go test . -count=1 -run ^TestEncoded$ -update

//go:embed contracts.bin
var encoded string

// decode returns an embedded contract without reading its YAML; false where its encoded form is missing or out of date.
func decode(name string) (*contract.Contract, bool) {
	source, err := sourceOf(name)
	if err != nil {
		return nil, false
	}
	return codec.Decode(encoded, source)
}

// sourceOf is the checksum of the YAML of an embedded contract.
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

// checksum is one of the names and contents of all files of some directories. It finds a forgotten go generate. It need not stop an
// attacker: whoever can change these files can change the program.
func checksum(dirs ...fs.FS) (uint32, error) {
	sum, block := crc32.New(crc32.MakeTable(crc32.Castagnoli)), make([]byte, 4<<10)
	for _, dir := range dirs {
		entries, err := fs.ReadDir(dir, ".")
		if err != nil {
			return 0, err
		}
		for _, e := range entries {
			f, err := dir.Open(e.Name())
			if err != nil {
				return 0, err
			}
			io.WriteString(sum, "\x00"+e.Name()+"\x00")
			if _, err := io.CopyBuffer(sum, f, block); err != nil {
				return 0, err
			}
		}
	}
	return sum.Sum32(), nil
}
