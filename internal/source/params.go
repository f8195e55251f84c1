package source

import (
	"fmt"

	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/contract"
)

// DecodeParams reads a strict YAML or JSON file that holds one map of parameters. Values are string, bool, []any, map[string]any or
// [contract.Null]; the caller, which knows the wanted type, refuses a null. Numbers and dates are refused, because parameters are tokens
// and 0123 must stay "0123".
//
// The second result maps each dotted path ("capabilities.0.endpoint") to the position of its key or list element. typeOf, which may be nil,
// gives the type at a path and selects the hint for an unquoted yes. On error ([Errors]) both maps are nil.
func DecodeParams(file string, data []byte, typeOf func(path string) *contract.Type) (map[string]any, map[string]contract.Pos, error) {
	r := &Report{}
	root := parse(r, file, data, true)
	if root.Given() && !root.IsMap() {
		root.name = "file"
		root.Wrong("a map of parameters")
	}
	values, at := root.params(typeOf)
	if err := r.Err(); err != nil {
		return nil, nil, err
	}
	return values, at, nil
}

// Params is [DecodeParams] for a map of parameters inside another file.
func (n Node) Params() (map[string]any, map[string]contract.Pos) {
	return n.params(nil)
}

func (n Node) params(typeOf func(path string) *contract.Type) (map[string]any, map[string]contract.Pos) {
	d := paramDecoder{at: map[string]contract.Pos{}, typeOf: typeOf}
	if !n.IsMap() {
		return nil, d.at
	}
	return d.fields(n, ""), d.at
}

type paramDecoder struct {
	at     map[string]contract.Pos
	typeOf func(path string) *contract.Type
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
		return contract.Null{}
	case n.IsBool():
		return n.Bool()
	case n.y.Kind == yaml.ScalarNode && d.isBool(path):
		return n.Bool() // reports the error, with a hint
	case n.scalarOf("!!str") && n.y.Value == "":
		return "" // the parameter's own grammar says whether it may be empty
	}
	return n.Text()
}

func (d *paramDecoder) isBool(path string) bool {
	if d.typeOf == nil {
		return false
	}
	t := d.typeOf(path)
	return t != nil && t.Kind == contract.TypeBool
}
