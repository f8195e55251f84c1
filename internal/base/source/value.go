package source

import "encoding/json"

// Value converts the node to a JSON value: nil, bool, string, json.Number, []any or map[string]any.
func (n Node) Value() any {
	switch {
	case n.y == nil || n.IsNull():
		return nil
	case n.IsBool():
		return n.Bool()
	case n.IsText():
		return n.y.Value
	case n.IsList():
		items := []any{}
		for _, item := range n.Elements() {
			items = append(items, item.Value())
		}
		return items
	case n.IsMap():
		members := map[string]any{}
		for _, f := range n.Entries() {
			members[f.Name] = f.Value.Value()
		}
		return members
	case (n.scalarOf("!!int") || n.scalarOf("!!float")) && json.Valid([]byte(n.y.Value)):
		return json.Number(n.y.Value)
	}
	n.Wrong("a JSON value or a string in quotes")
	return nil
}
