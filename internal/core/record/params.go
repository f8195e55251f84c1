package record

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Params are the sources of a profile's parameters.
type Params struct {
	Values map[string]any // values with the types that a file gives them; they override the files
	Set    []string       // k=v; overrides the files and Values
	IDs    []string       // k=v like Set, but v is any text and is encoded as a subject token; repeat k for each item of a list
	Params []string       // YAML or JSON files; no key may appear in two files
	Files  *source.Files
	Inline compile.Input // counts as one more file
}

// encodedIDs encodes each value of IDs as a subject token, and returns k=v pairs like those in Set.
func (params Params) encodedIDs(p *contract.Profile) ([]string, error) {
	tokens := map[string][]string{}
	for _, pair := range params.IDs {
		name, id, _ := strings.Cut(pair, "=")
		_, hasValue := params.Values[name]
		switch {
		case id == "" || !contract.IsName(name):
			return nil, exit.Usage(errors.New("an id must be written name=value, and cannot be empty"), "write --set-id user=alice@example.com")
		case p.TypeOf(name) == nil:
			return nil, exit.Usage(fmt.Errorf("profile %s has no parameter %q for the id", p.Name, name),
				"cotalctl matrix show --profile "+p.Name+" lists them")
		case tokens[name] != nil && p.TypeOf(name).Kind != contract.TypeList:
			return nil, exit.Usage(fmt.Errorf("parameter %s is no list, but has several ids", name), "give it one")
		case hasValue || slices.ContainsFunc(params.Set, func(set string) bool { return strings.HasPrefix(set, name+"=") }):
			return nil, exit.Usage(fmt.Errorf("parameter %s has both a value and an id", name), "give it one of them")
		}
		tokens[name] = append(tokens[name], subject.Encode(id))
	}
	return slice.Map(sorted.Keys(tokens), func(name string) string { return name + "=" + strings.Join(tokens[name], ",") }), nil
}

// Input merges the files, Values, IDs and Set, in that order, and adds the space's name.
func (params Params) Input(p *contract.Profile, space string) (compile.Input, error) {
	files := make([]compile.Input, len(params.Params))
	reader := params.Files
	if reader == nil {
		reader = &source.Files{}
	}
	for i, file := range params.Params {
		data, err := reader.Read(file, source.MaxBytes)
		if err != nil {
			return files[i], err
		}
		if files[i].Values, files[i].Pos, err = source.DecodeParams(file, data, p.WantsBool); err != nil {
			return files[i], err
		}
	}
	in, err := compile.Join(p, append(files, params.Inline)...)
	if err != nil {
		return in, err
	}
	encodedIDs, err := params.encodedIDs(p)
	if err != nil {
		return in, err
	}
	set, err := compile.ParseSet(p, append(encodedIDs, params.Set...))
	if err != nil {
		return in, exit.Usage(err, "")
	}
	for name := range set { // an overridden value no longer has a position in a file
		for path := range in.Pos {
			if path == name || strings.HasPrefix(path, name+".") {
				delete(in.Pos, path)
			}
		}
	}
	maps.Copy(in.Values, params.Values)
	maps.Copy(in.Values, set)
	if given, ok := in.Values[compile.SpaceParam]; ok && given != space {
		return in, exit.Usage(fmt.Errorf("parameter space is %v, but --space is %q", given, space), "leave it out: --space names the space")
	}
	in.Values[compile.SpaceParam] = space
	return in, nil
}

// StoredValues returns parameters in the form in which records keep them.
func StoredValues(in compile.Input) map[string]any {
	values := map[string]any{}
	for name, v := range in.Values {
		values[name] = v
		if v == (problem.Null{}) {
			values[name] = nil
		}
	}
	delete(values, compile.SpaceParam)
	return values
}
