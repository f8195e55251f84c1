package inventory

import (
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

// chartIncludes finds the files that Helm values include. Only the base name counts, because a volume decides the folder.
type chartIncludes struct {
	*deployment
	inline map[string]*value // the files that stand in the values
	onDisk map[string]string // the paths of the others, once they are read
}

func (d *deployment) includesOf(values *value) *chartIncludes {
	in := &chartIncludes{d, map[string]*value{}, map[string]string{}}
	for _, resource := range values.get("extraResources").list() {
		maps.Copy(in.inline, resource.get("stringData").entries())
		if resource.get("kind").text() == "ConfigMap" {
			maps.Copy(in.inline, resource.get("data").entries())
		}
	}
	maps.Copy(in.inline, values.get("configMap", "merge", "data").entries())
	return in
}

// read is [natsconf.Options.Read]. It looks in the values, among the paths that were named, and beside the values.
func (in *chartIncludes) read(file string) ([]byte, error) {
	name := filepath.Base(file)
	if v := in.inline[name]; v != nil && v.node.Kind == yaml.ScalarNode {
		return []byte(v.text()), nil
	}
	candidates := slice.Filter(in.paths, func(path string) bool { return filepath.Base(path) == name })
	if len(candidates) > 1 {
		candidates = nil // each may belong to other values
	}
	if in.file.dir != "" {
		candidates = append(candidates, filepath.Join(in.file.dir, file), filepath.Join(in.file.dir, name))
	}
	for _, path := range candidates {
		text, err := natsconf.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		path = show.Name(path)
		if slices.Contains(sorted.Values(in.onDisk), path) && in.onDisk[file] == "" {
			return nil, errors.New("another included file has the same name: put each where the values say, relative to them")
		}
		in.onDisk[file] = path
		in.confs.supplied = append(in.confs.supplied, path)
		in.noteApplied(path, text)
		return text, err
	}
	return nil, errors.New("it is not in the values: name the file too, or put it beside them")
}

// position returns where a position in an included file really is, and whether it is in one.
func (in *chartIncludes) position(at problem.Pos) (problem.Pos, bool) {
	if v := in.inline[filepath.Base(at.File)]; v != nil {
		return in.place(v, at), true
	}
	at.File = in.onDisk[at.File]
	return at, at.File != ""
}
