package source

import (
	"fmt"

	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/base/problem"
)

// DecodeParams reads a strict YAML or JSON file that holds one map of parameters. Values are string, bool, []any, map[string]any or
// [problem.Null]; the caller, which knows the wanted type, refuses a null. Numbers and dates are refused, because parameters are tokens
// and 0123 must stay "0123".
//
// The second result maps each dotted path ("capabilities.0.endpoint") to the position of its key or list element. isBool, which may be nil,
// says whether a path wants a boolean, which selects the hint for an unquoted yes. On error ([Errors]) both maps are nil.
func DecodeParams(file string, data []byte, isBool func(path string) bool) (map[string]any, map[string]problem.Pos, error) {
	r := &Report{}
	root := parse(r, file, data, MaxBytes, true)
	if root.Given() && !root.IsMap() {
		root.name = "file"
		root.Wrong("a map of parameters")
	}
	values, at := root.params(isBool)
	if err := r.Err(); err != nil {
		return nil, nil, err
	}
	return values, at, nil
}

// Params is [DecodeParams] for a map of parameters inside another file.
func (n Node) Params() (map[string]any, map[string]problem.Pos) {
	return n.params(nil)
}

func (n Node) params(isBool func(path string) bool) (map[string]any, map[string]problem.Pos) {
	d := paramDecoder{at: map[string]problem.Pos{}, isBool: isBool}
	if !n.IsMap() {
		return nil, d.at
	}
	return d.fields(n, ""), d.at
}

type paramDecoder struct {
	at     map[string]problem.Pos
	isBool func(path string) bool
}

func (d *paramDecoder) fields(n Node, prefix string) map[string]any {
	out := make(map[string]any, n.Len())
	for _, f := range n.Entries() {
		path := prefix + f.Name
		d.at[path] = f.Key.Pos()
		out[f.Name] = d.value(f.Value, path)
	}
	return out
}

func (d *paramDecoder) value(n Node, path string) any {
	n.name = path
	switch {
	case n.IsMap():
		return d.fields(n, path+".")
	case n.IsList():
		out := make([]any, 0, n.Len())
		for i, item := range n.Elements() {
			at := fmt.Sprintf("%s.%d", path, i)
			d.at[at] = item.Pos()
			out = append(out, d.value(item, at))
		}
		return out
	case n.IsNull():
		return problem.Null{}
	case n.IsBool():
		return n.Bool()
	case n.y.Kind == yaml.ScalarNode && d.isBool != nil && d.isBool(path):
		return n.Bool() // reports the error, with a hint
	case n.scalarOf("!!str") && n.y.Value == "":
		return "" // the parameter's own grammar says whether it may be empty
	}
	return n.Text()
}
